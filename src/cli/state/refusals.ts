/** Collects the lines that an import rejected, by cause, since thousands may share one. */
import type { Terminal } from "../terminal.ts";
import { keysOf } from "./copy-out.ts";
import type { Line, Problem } from "./write-lines.ts";

/** The maximum number of distinct causes that are reported individually. */
const causesMax = 20;
const linesShown = 5;

interface Cause extends Problem {
  /** The number of the first line that failed for this cause. */
  readonly line: number;
  count: number;
}

export class Refusals {
  failedCount = 0;
  /** The numbers of the first few lines that were skipped because the cluster has newer changes. */
  readonly laterLines: number[] = [];
  laterCount = 0;
  readonly #causes = new Map<string, Cause>();

  add({ number }: Line, problem: Problem | undefined): void {
    if (problem === undefined) {
      this.laterCount += 1;
      if (this.laterLines.length < linesShown) this.laterLines.push(number);
      return;
    }
    this.failedCount += 1;
    const known = this.#causes.get(problem.message);
    if (known !== undefined) known.count += 1;
    else if (this.#causes.size < causesMax) {
      const { code, message } = problem;
      this.#causes.set(message, { code, message, line: number, count: 1 });
    }
  }

  get causes(): readonly Cause[] {
    return [...this.#causes.values()].sort((a, b) => a.line - b.line);
  }

  /**
   * Prints which lines were not written, and why.
   * @param replacing the flag or command to suggest for overwriting newer changes
   */
  tell(terminal: Terminal, replacing: string): void {
    let untold = this.failedCount;
    for (const { line, count, message } of this.causes) {
      const more = count === 1 ? "" : ` and ${(count - 1).toLocaleString("en-US")} more`;
      terminal.comment(`${terminal.paint("red", "✖")} line ${line}${more}: ${message}`);
      untold -= count;
    }
    if (untold > 0)
      terminal.comment(`  and ${untold.toLocaleString("en-US")} lines with other causes`);
    if (this.laterCount === 0) return;
    const lines = `line${this.laterCount === 1 ? "" : "s"} ${this.laterLines.join(", ")}`;
    const more = this.laterCount > this.laterLines.length ? " …" : "";
    terminal.comment(
      `${terminal.paint("yellow", "●")} ${keysOf(this.laterCount)} skipped, because the cluster has newer changes: ` +
        `${lines}${more}; ${replacing} overwrites them`,
    );
  }
}
