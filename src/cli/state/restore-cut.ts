/**
 * Restores a consistent backup in two passes, as described in
 * `features/backup/README.md`.
 */
import { LatticeError } from "latticework";
import type { Terminal } from "../terminal.ts";
import type { Backup } from "./backup-file.ts";
import type { Cluster } from "./cluster.ts";
import { copyIn } from "./copy-in.ts";
import type { Refusals } from "./refusals.ts";
import { isActive, isCode, RestorePlan } from "./restore-plan.ts";
import { linesOf } from "./text-lines.ts";
import { LineWriter, type Line, type LineWriterOptions } from "./write-lines.ts";

export interface Restoring {
  readonly backup: Backup;
  readonly cluster: Cluster;
  readonly terminal: Terminal;
  readonly refusals: Refusals;
  readonly withCode: boolean;
  readonly isPaused: boolean;
}

export interface Restored {
  readonly written: number;
  readonly leftOut: number;
  /** Whether the restore completed. If not, the remaining keys need a run with `--resume`. */
  readonly isFinished: boolean;
  /** Why a node does not run the backup's code, if one does not. */
  readonly codeProblem?: string | undefined;
}

/**
 * Error codes that mean a backup line itself is at fault, so resuming the restore would not help.
 */
const badLineCodes = new Set(["invalid_argument", "incompatible", "internal"]);

/**
 * Restores a consistent backup in passes. Invalid lines are reported and skipped. If a valid line
 * cannot be written, no further pass begins. Otherwise, calls from restored keys could recreate the
 * missing key before a resumed restore writes it.
 */
export async function restoreCut(restoring: Restoring): Promise<Restored> {
  const plan = await planOf(restoring.backup);
  const passes = new Passes(restoring, plan);
  await passes.run();
  const { written, isStopped, codeProblem } = passes;
  return {
    written,
    leftOut: restoring.withCode ? 0 : plan.codeCount,
    isFinished: !isStopped,
    codeProblem,
  };
}

class Passes {
  written = 0;
  isStopped = false;
  codeProblem: string | undefined;
  readonly #restoring: Restoring;
  readonly #plan: RestorePlan;
  /**
   * The numbers of the rejected backup lines, so that each is reported once rather than in every
   * pass.
   */
  readonly #refused = new Set<number>();

  constructor(restoring: Restoring, plan: RestorePlan) {
    this.#restoring = restoring;
    this.#plan = plan;
  }

  async run(): Promise<void> {
    const { isPaused } = this.#restoring;
    const first = await this.#findFirstActive();
    // Once keys have begun to call each other, one that is missing may have been deleted since.
    // Then the first pass is not repeated, and the second takes all lines, to report the bad ones.
    if (first?.hasBegun !== true) await this.#pass("reserve", () => true);
    // The backup's `auth` may refuse this command, so its code comes last, unless keys would run before.
    if (!isPaused) await this.#switchCode();
    if (first?.hasBegun === true) await this.#pass("fill", () => true);
    else if (first !== undefined && !this.isStopped) {
      await this.#writeOne("begin", first.line);
      await this.#pass("fill", isActive, first.line);
    }
    if (isPaused) await this.#switchCode();
  }

  /** Writes the history of releases. The node answers when that is saved, and all nodes have switched. */
  async #switchCode(): Promise<void> {
    const { history } = this.#plan;
    const { withCode, terminal } = this.#restoring;
    if (history === undefined || !withCode || this.isStopped) return;
    const writer = new LineWriter({
      ...this.#writing("reserve"),
      warned: (_, [problem]) => (this.codeProblem ??= problem?.message),
    });
    await writer.write([history]);
    await writer.end().catch((error: unknown) => {
      if (writer.written === 0 || !isRefusal(error)) throw error;
    });
    this.written += writer.written;
    terminal.comment(
      "The backup also brings back its deployed code. If that exports auth, tokens that you have removed since work again.",
    );
  }

  /**
   * Finds the first valid backup line marked `active`, which means that its key is restored in two
   * passes. That key's state in the cluster shows whether the second pass has begun.
   */
  async #findFirstActive(): Promise<{ line: Line; hasBegun: boolean } | undefined> {
    if (this.#plan.firstActive === undefined) return undefined;
    const { file, manifest } = this.#restoring.backup;
    for await (const { first, texts } of linesOf(file, { bytesMax: manifest.bytes })) {
      for (const [at, text] of texts.entries()) {
        if (!isActive(text)) continue;
        const line = { number: first + at, text: this.#plan.trimmed(text) };
        const { same } = await this.#writeOne("ask", line);
        if (this.isStopped) return undefined;
        if (!this.#refused.has(line.number)) return { line, hasBegun: same > 0 };
      }
    }
    return undefined;
  }

  /** @param counted a line that is written already, and that a retry must not count again */
  async #pass(step: string, isWanted: (text: string) => boolean, counted?: Line): Promise<void> {
    if (this.isStopped) return;
    const { backup, terminal, withCode } = this.#restoring;
    const hasTwoPasses = this.#plan.firstActive !== undefined;
    const { written } = await copyIn({
      label: hasTwoPasses ? `pass ${step === "fill" ? 2 : 1} of 2  ` : undefined,
      ...this.#writing(step),
      terminal,
      path: backup.file,
      bytes: backup.manifest.bytes,
      admits: ({ number }) => number !== counted?.number,
      edit: (text) =>
        isWanted(text) && (withCode ? text !== this.#plan.history?.text : !isCode(text))
          ? this.#plan.trimmed(text)
          : "",
    });
    this.written += written;
  }

  async #writeOne(step: string, line: Line): Promise<LineWriter> {
    const writer = new LineWriter(this.#writing(step));
    await writer.write([line]);
    await writer.end();
    this.written += writer.written;
    return writer;
  }

  #writing(step: string): LineWriterOptions {
    const { cluster, backup, refusals } = this.#restoring;
    return {
      cluster,
      page: pageOf(backup, step),
      refused: (line, problem) => {
        if (this.#refused.has(line.number)) return;
        this.#refused.add(line.number);
        refusals.add(line, problem);
        if (problem !== undefined && !badLineCodes.has(problem.code)) this.isStopped = true;
      },
    };
  }
}

function isRefusal(error: unknown): boolean {
  return (
    error instanceof LatticeError && ["unauthenticated", "permission_denied"].includes(error.code)
  );
}

async function planOf({ file, manifest }: Backup): Promise<RestorePlan> {
  const plan = new RestorePlan();
  for await (const { first, texts } of linesOf(file, { bytesMax: manifest.bytes })) {
    for (const [at, text] of texts.entries()) plan.note(first + at, text);
  }
  return plan;
}

function pageOf({ manifest }: Backup, step: string): string {
  const query = new URLSearchParams({ step, backup: manifest.sha256 });
  return `restore?${query.toString()}`;
}
