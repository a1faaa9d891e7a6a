import { LatticeError, type ErrorCode } from "./error.ts";

/**
 * Invalid data: a key, a value, or a change of state. The message begins with the path, which may
 * reveal stored data; `problem` quotes nothing, so anybody may see it.
 */
export class DataError extends LatticeError {
  readonly #problem: string;

  constructor(
    code: Extract<ErrorCode, "invalid_argument" | "too_large">,
    place: string,
    problem: string,
  ) {
    super(code, `${place}: ${problem}`);
    this.#problem = problem;
  }

  /** Whether a thrown value is a `DataError`. The check triggers no getters or proxy traps. */
  static is(thrown: unknown): thrown is DataError {
    return typeof thrown === "object" && thrown !== null && #problem in thrown;
  }

  /** What is wrong, and what to do. */
  get problem(): string {
    return this.#problem;
  }
}
