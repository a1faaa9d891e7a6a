/**
 * Restores a consistent backup in two passes, as described in
 * `features/backup/README.md`.
 */
import { setTimeout as pause } from "node:timers/promises";
import { LatticeError } from "latticework";
import type { Operator } from "../operate/operator.ts";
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
const switchMsMax = 30_000;
const switchLookMs = 100;

/**
 * Restores a consistent backup in passes. Invalid lines are reported and skipped. If a valid line
 * cannot be written, no further pass begins. Otherwise, calls from restored keys could recreate the
 * missing key before a resumed restore writes it.
 */
export async function restoreCut(restoring: Restoring): Promise<Restored> {
  const plan = await planOf(restoring.backup);
  const passes = new Passes(restoring, plan);
  await passes.run();
  const codeProblem = await passes.switchCode();
  const { written, isStopped } = passes;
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
    const first = await this.#findFirstActive();
    // Once keys have begun to call each other, one that is missing may have been deleted since.
    // Then the first pass is not repeated, and the second takes all lines, to report the bad ones.
    if (first?.hasBegun === true) return this.#pass("fill", () => true);
    await this.#pass("reserve", () => true);
    if (first === undefined || this.isStopped) return;
    await this.#writeOne("begin", first.line);
    await this.#pass("fill", isActive, first.line);
  }

  /**
   * The backup's code comes with its own `auth`, which may refuse this command, so it begins to run last.
   * @returns why a node does not run that code, if it says so
   */
  async switchCode(): Promise<string | undefined> {
    const { history } = this.#plan;
    const { withCode, terminal, cluster } = this.#restoring;
    if (history === undefined || !withCode || this.isStopped) return undefined;
    await this.#writeOne("reserve", history);
    terminal.comment(
      "The backup also brings back its deployed code, with the auth that it exports: tokens that you have removed since work again.",
    );
    try {
      await cluster.whenSaved();
      return await problemOfSwitch(cluster.next());
    } catch (error) {
      if (error instanceof LatticeError && !error.retryable) return undefined;
      throw error;
    }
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

/** Waits until a node runs a release, or says why it does not. */
async function problemOfSwitch(operator: Operator): Promise<string | undefined> {
  for (let leftMs = switchMsMax; leftMs > 0; leftMs -= switchLookMs) {
    const { code } = await operator.status(switchMsMax);
    if (code?.problem !== undefined || code?.release !== 0) return code?.problem;
    await pause(switchLookMs);
  }
  return undefined;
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
