/** Collects the lines that an import rejected, by cause, since thousands may share one. */
import { printable } from "../../views/wording.ts";
import type { Terminal } from "../terminal.ts";
import { keysOf } from "./copy-out.ts";
import type { Line, Problem } from "./write-lines.ts";

/** The maximum number of distinct causes that are reported individually. */
const causesMax = 20;
const linesShown = 5;

interface Cause extends Partial<Problem> {
  readonly message: string;
  /** The number of the first line with this cause. */
  line: number;
  count: number;
}

/** Counts lines by what is wrong with them. */
export class Causes {
  count = 0;
  readonly #byMessage = new Map<string, Cause>();

  add(line: number, cause: Pick<Cause, "code" | "message">): void {
    this.count += 1;
    const known = this.#byMessage.get(cause.message);
    if (known !== undefined) {
      known.count += 1;
      known.line = Math.min(known.line, line);
    } else if (this.#byMessage.size < causesMax)
      this.#byMessage.set(cause.message, { ...cause, line, count: 1 });
  }

  get all(): readonly Cause[] {
    return [...this.#byMessage.values()].sort((a, b) => a.line - b.line);
  }

  tell(terminal: Terminal, mark: string): void {
    let untold = this.count;
    for (const { line, count, message } of this.all) {
      const more = count === 1 ? "" : ` and ${(count - 1).toLocaleString("en-US")} more`;
      terminal.comment(`${mark} line ${line}${more}: ${printable(message)}`);
      untold -= count;
    }
    if (untold > 0)
      terminal.comment(`  and ${untold.toLocaleString("en-US")} lines with other causes`);
  }
}

export class Refusals {
  /** The numbers of the first few lines that were skipped because the cluster has newer changes. */
  readonly laterLines: number[] = [];
  laterCount = 0;
  readonly #failed = new Causes();

  add({ number }: Line, problem: Problem | undefined): void {
    if (problem === undefined) {
      this.laterCount += 1;
      if (this.laterLines.length < linesShown) this.laterLines.push(number);
    } else this.#failed.add(number, { code: problem.code, message: problem.message });
  }

  get failedCount(): number {
    return this.#failed.count;
  }

  get causes(): readonly Cause[] {
    return this.#failed.all;
  }

  /**
   * Prints which lines were not written, and why.
   * @param replacing the flag or command to suggest for overwriting newer changes
   */
  tell(terminal: Terminal, replacing: string): void {
    this.#failed.tell(terminal, terminal.paint("red", "✖"));
    if (this.laterCount === 0) return;
    const lines = `line${this.laterCount === 1 ? "" : "s"} ${this.laterLines.join(", ")}`;
    const more = this.laterCount > this.laterLines.length ? " …" : "";
    terminal.comment(
      `${terminal.paint("yellow", "●")} ${keysOf(this.laterCount)} skipped, because the cluster has newer changes: ` +
        `${lines}${more}; ${replacing} overwrites them`,
    );
  }
}
