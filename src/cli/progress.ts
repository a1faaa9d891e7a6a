/**
 * Reports the progress and remaining time of a long task. Updates one line in place on a terminal,
 * and prints occasional lines otherwise.
 */
import type { Terminal } from "./terminal.ts";

const redrawMs = 200;
const lineMs = 10_000;
/** How long a task must have run before its remaining time is estimated. */
const estimateAfterMs = 2_000;

export class Progress {
  readonly #terminal: Terminal;
  readonly #startedAt = performance.now();
  readonly #shareAtStart: number;
  #saidAt = -Infinity;

  /** @param shareAtStart the fraction of the work that an earlier run has done, 0 to 1 */
  constructor(terminal: Terminal, shareAtStart = 0) {
    this.#terminal = terminal;
    this.#shareAtStart = shareAtStart;
    if (!terminal.isInteractive) this.#saidAt = this.#startedAt;
  }

  /**
   * Shows the progress, unless it was shown very recently.
   * @param keys how many keys are done, or `undefined` if the task counts none
   * @param share the fraction done, 0 to 1, or `undefined` if the total is unknown
   */
  show(keys: number | undefined, share: number | undefined, label = ""): void {
    const { isInteractive, isJson } = this.#terminal;
    const now = performance.now();
    if (now < this.#saidAt + (isInteractive ? redrawMs : lineMs)) return;
    this.#saidAt = now;
    const text = label + this.#textOf(keys, share, now - this.#startedAt);
    if (isInteractive) this.#terminal.progress(text);
    else if (!isJson) this.#terminal.comment(text);
  }

  #textOf(keys: number | undefined, share: number | undefined, passedMs: number): string {
    const parts = keys === undefined ? [] : [`${keys.toLocaleString("en-US")} keys`];
    if (keys !== undefined && passedMs > 0)
      parts.push(`${Math.round(keys / (passedMs / 1_000)).toLocaleString("en-US")}/s`);
    // Work that is counted in partitions stays at 0 to its end if there is only one.
    if (share === undefined || share === 0) return parts.join("  ");
    const done = share - this.#shareAtStart;
    const leftMs = done > 0 ? (passedMs / done) * (1 - share) : Infinity;
    if (passedMs > estimateAfterMs && leftMs < Infinity)
      parts.push(`about ${durationOf(leftMs)} left`);
    return [`${String(Math.floor(share * 100)).padStart(3)} %`, ...parts].join("  ");
  }
}

function durationOf(ms: number): string {
  const seconds = Math.ceil(ms / 1_000);
  if (seconds < 120) return `${seconds} s`;
  const minutes = Math.ceil(seconds / 60);
  return minutes < 120 ? `${minutes} min` : `${(minutes / 60).toFixed(1)} h`;
}
