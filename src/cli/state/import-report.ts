/** Decides what becomes of an import's doubtful and rejected lines, and reports them at the end. */
import { openSync, writeSync } from "node:fs";
import { printable } from "../../views/wording.ts";
import type { Terminal } from "../terminal.ts";
import { UsageError } from "../usage-error.ts";
import { keysOf } from "./copy-out.ts";
import type { ImportFlags } from "./import-flags.ts";
import type { Pruned } from "./prune.ts";
import { Causes, Refusals } from "./refusals.ts";
import { RepeatedKeys } from "./repeated-keys.ts";
import { jsonReadingsOf } from "./tabular/backslashes.ts";
import type { Line, LineWriter, Problem, Remark } from "./write-lines.ts";

const takenAdvice =
  "If unique values have moved between keys, free them with a handler that calls ctx.claim(name, null), then import again with --replace.";

const copyWarning =
  "doubled backslashes are read as JSON defines them. That is right unless PostgreSQL's COPY wrote this file: then print its lines with psql -At instead";
/** Longer lines are left to the nodes, because parsing them here too would take too much time and memory. */
const parsedLengthMax = 16 * 1024 * 1024;

export class ImportReport {
  sentCount = 0;
  pruned: Pruned | undefined;
  readonly #flags: ImportFlags;
  readonly #refusals = new Refusals();
  readonly #warnings = new Causes();
  readonly #repeated = new RepeatedKeys();
  #skippedCount = 0;
  /** The function of the first line that neither comes from an export nor lists unique values. */
  #unclaimed: string | undefined;
  /** The lines that would mean something else if `COPY` had written them; `undefined` once a line shows that it has not. */
  #maybeCopied: number[] | undefined = [];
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
    const { failedCount, laterCount } = this.#refusals;
    // `--prune` promises the keys of the export, so a newer key that stays is a failure too.
    const differing = this.pruned === undefined ? 0 : this.pruned.notDeleted + laterCount;
    return failedCount + differing > 0;
  }

  readonly admits = (line: Line): boolean => {
    const entry = line.text.length > parsedLengthMax ? {} : parsed(line.text);
    // Exports say when a key changed, by which the nodes decide between two lines for one key.
    const isExported = Boolean(entry["changedAt"] ?? entry["image"]);
    const firstLine = this.#repeated.note(line.number, entry);
    if (firstLine !== undefined) {
      const message = `line ${firstLine} has the same key`;
      if (!isExported) {
        this.#skip(line, `${message}, so this one is skipped`);
        return false;
      }
      this.warned(line, [{ message: `${message}, and only one of them stays` }]);
    }
    if (!isExported && typeof entry["function"] === "string") {
      if (entry["claims"] === undefined) this.#unclaimed ??= entry["function"];
      if (line.original === undefined) this.#noteBackslashes(line);
    }
    this.sentCount += 1;
    return true;
  };

  readonly warned = ({ number }: Line, remarks: readonly Remark[]): void => {
    this.#warnings.add(number, remarks);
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
    for (const line of this.#maybeCopied ?? [])
      this.#warnings.add(line, [{ message: copyWarning }]);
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
    if (written > 0 && this.#unclaimed !== undefined)
      terminal.comment(
        "Newly imported keys hold no unique values yet. If your code uses ctx.claim, run a handler that " +
          `claims them on every key: latticework each ${printable(this.#unclaimed)} HANDLER`,
      );
  }

  tellLines(terminal: Terminal): void {
    this.#warnings.tell(terminal, terminal.paint("yellow", "●"));
    this.#refusals.tell(terminal, "--replace");
    if (this.#refusals.causes.some(({ code }) => code === "already_exists"))
      terminal.comment(takenAdvice);
  }

  #noteBackslashes({ number, text }: Line): void {
    if (this.#maybeCopied === undefined || !text.includes("\\")) return;
    if (jsonReadingsOf(text).size > 1) this.#maybeCopied.push(number);
    else this.#maybeCopied = undefined;
  }

  /** Skips a repeated key. In a table's rows that is an error, because the key column is probably the wrong one. */
  #skip(line: Line, message: string): void {
    if (this.#flags.function !== undefined)
      return this.refused(line, { code: "invalid_argument", message });
    this.#skippedCount += 1;
    this.warned(line, [{ message }]);
    this.#reject(line.text);
  }
}

function parsed(text: string): Readonly<Record<string, unknown>> {
  try {
    return (JSON.parse(text) ?? {}) as Record<string, unknown>;
  } catch {
    // The node says what is wrong with it.
    return {};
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
