/** Collects the lines that an import rejected, by cause, since thousands may share one. */
import { printable } from "../../views/wording.ts";
import type { Terminal } from "../terminal.ts";
import { keysOf } from "./copy-out.ts";
import type { Line, Problem, Remark } from "./write-lines.ts";

/** The maximum number of distinct causes that are reported individually, apart from those with a topic. */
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
  readonly #byTopic = new Map<string, Cause>();
  #untoldCount = 0;

  add(line: number, remarks: readonly Remark[], code?: string): void {
    this.count += 1;
    const counted = new Set<Cause>();
    for (const { message, topic } of remarks) {
      const causes = topic === undefined ? this.#byMessage : this.#byTopic;
      const name = topic ?? message;
      if (!causes.has(name) && (topic !== undefined || causes.size < causesMax))
        causes.set(name, { ...(code !== undefined && { code }), message, line, count: 0 });
      const cause = causes.get(name);
      if (cause !== undefined) counted.add(cause);
    }
    for (const cause of counted) {
      cause.count += 1;
      cause.line = Math.min(cause.line, line);
    }
    if (counted.size === 0) this.#untoldCount += 1;
  }

  get all(): readonly Cause[] {
    return [...this.#byMessage.values(), ...this.#byTopic.values()].sort((a, b) => a.line - b.line);
  }

  tell(terminal: Terminal, mark: string): void {
    for (const { line, count, message } of this.all) {
      const more = count === 1 ? "" : ` and ${(count - 1).toLocaleString("en-US")} more`;
      terminal.comment(`${mark} line ${line}${more}: ${printable(message)}`);
    }
    if (this.#untoldCount > 0)
      terminal.comment(
        `  and ${this.#untoldCount.toLocaleString("en-US")} lines with other causes`,
      );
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
    } else
      this.#failed.add(number, problem.remarks ?? [{ message: problem.message }], problem.code);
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
