/** Decides what becomes of an import's doubtful and rejected lines, and reports them at the end. */
import { openSync, writeSync } from "node:fs";
import type { Terminal } from "../terminal.ts";
import { UsageError } from "../usage-error.ts";
import { keysOf } from "./copy-out.ts";
import type { ImportFlags } from "./import-flags.ts";
import type { Pruned } from "./prune.ts";
import { Causes, Refusals } from "./refusals.ts";
import { RepeatedKeys } from "./repeated-keys.ts";
import type { Line, LineWriter, Problem } from "./write-lines.ts";

const takenAdvice =
  "If unique values have moved between keys, free them with a handler that calls ctx.claim(name, null), then import again with --replace.";

export class ImportReport {
  sentCount = 0;
  pruned: Pruned | undefined;
  readonly #flags: ImportFlags;
  readonly #refusals = new Refusals();
  readonly #warnings = new Causes();
  readonly #repeated = new RepeatedKeys();
  #skippedCount = 0;
  readonly #reject: (text: string) => void;

  /** @param header the header of a CSV file, with which the file of rejected rows begins too */
  constructor(flags: ImportFlags, header: string | undefined) {
    this.#flags = flags;
    this.#reject = rejectsTo(flags.rejects);
    if (header !== undefined) this.#reject(header);
  }

  get laterCount(): number {
    return this.#refusals.laterCount;
  }

  get hasFailures(): boolean {
    return this.#refusals.failedCount + (this.pruned?.notDeleted ?? 0) > 0;
  }

  readonly admits = (line: Line): boolean => {
    const repetition = this.#repeated.note(line);
    if (repetition !== undefined) {
      const message = `line ${repetition.firstLine} has the same key`;
      if (!repetition.isDated) {
        this.#skip(line, `${message}, so this one is skipped`);
        return false;
      }
      this.warned(line, `${message}, and only one of them stays`);
    }
    this.sentCount += 1;
    return true;
  };

  readonly warned = ({ number }: Line, message: string): void => {
    this.#warnings.add(number, { message });
  };

  readonly refused = (line: Line, problem: Problem | undefined): void => {
    this.#refusals.add(line, problem);
    this.#reject(line.original ?? line.text);
    if (problem === undefined || this.#flags.strict !== true) return;
    throw new UsageError(`line ${line.number}: ${problem.message}`);
  };

  tell({ written, same }: Pick<LineWriter, "written" | "same">, terminal: Terminal): void {
    const { laterCount, failedCount: failed, causes: problems } = this.#refusals;
    const { dryRun = false } = this.#flags;
    const later = laterCount + this.#skippedCount;
    const warnings = this.#warnings.count > 0 ? this.#warnings.all : undefined;
    const { pruned } = this;
    const would = dryRun ? "would be " : "";
    const deleted = pruned ? `, ${pruned.deleted.toLocaleString("en-US")} ${would}deleted` : "";
    terminal.result(
      { written, same, later, failed, problems, dryRun, warnings, ...pruned },
      () =>
        `${keysOf(written)} ${would}written, ${same.toLocaleString("en-US")} already up to date${deleted}`,
    );
    if (this.sentCount + failed === 0)
      terminal.comment(`${terminal.paint("yellow", "●")} the file has no keys`);
    this.tellLines(terminal);
  }

  tellLines(terminal: Terminal): void {
    this.#warnings.tell(terminal, terminal.paint("yellow", "●"));
    this.#refusals.tell(terminal, "--replace");
    if (this.#refusals.causes.some(({ code }) => code === "already_exists"))
      terminal.comment(takenAdvice);
  }

  /** Skips a repeated key. In CSV that is an error, because the key column is probably the wrong one. */
  #skip(line: Line, message: string): void {
    if (this.#flags.function !== undefined)
      return this.refused(line, { code: "invalid_argument", message });
    this.#skippedCount += 1;
    this.warned(line, message);
    this.#reject(line.text);
  }
}

/** Returns a function that saves a rejected line to the `--rejects` file, if one was given. */
function rejectsTo(path: unknown): (text: string) => void {
  if (typeof path !== "string") return () => undefined;
  try {
    const file = openSync(path, "w");
    return (text) => void writeSync(file, `${text}\n`);
  } catch (error) {
    throw new UsageError(`${path} cannot be written: ${(error as Error).message}`);
  }
}
