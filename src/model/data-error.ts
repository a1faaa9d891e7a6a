import { LatticeError, withDetails, type ErrorCode, type InputIssue } from "./error.ts";

/**
 * An error about an invalid key, value or state change. Its message begins with the path to the
 * invalid part, which may reveal stored data; `problem` quotes no data, so it is safe to show to
 * anyone.
 */
export class DataError extends LatticeError {
  readonly #problem: string;
  readonly #path: InputIssue["path"] | undefined;

  constructor(
    code: Extract<ErrorCode, "invalid_argument" | "too_large" | "handler_error">,
    place: string | undefined,
    problem: string,
    path?: InputIssue["path"],
  ) {
    super(code, place === undefined ? problem : `${place}: ${problem}`);
    this.#problem = problem;
    this.#path = path;
  }

  /** Whether a thrown value is a `DataError`. The check triggers no getters or proxy traps. */
  static is(thrown: unknown): thrown is DataError {
    return typeof thrown === "object" && thrown !== null && #problem in thrown;
  }

  /** What is wrong with the data and how to fix it, without quoting the data or its path. */
  get problem(): string {
    return this.#problem;
  }

  /** Returns the error with its path as `issues`. Only the author of the data may see them. */
  withIssues(): LatticeError {
    if (this.#path === undefined) return this;
    const issues = [{ path: this.#path, message: this.#problem }];
    return withDetails(this, { data: { issues, issueCount: 1 } });
  }
}
