/**
 * Progress of long work: one line that is redrawn on a terminal, a plain line every two seconds
 * elsewhere. Colours only on a terminal without `NO_COLOR`.
 */
const barWidth = 28;
const plainIntervalMs = 2_000;
const drawIntervalMs = 100;
/** Work is slow while its code is cold. That lasts for this share of it, or this long at most. */
const coldShare = 0.1;
const coldMsMax = 10_000;
/** An estimate needs this much time of warm work. */
const sampleMsMin = 1_000;

export class Progress {
  readonly #label: string;
  readonly #total: number;
  readonly #startedAt = performance.now();
  readonly #isTerminal = process.stdout.isTTY;
  #drawnAt = -Infinity;
  /** When the cold start ended, and how much was done by then. */
  #warm: { readonly at: number; readonly done: number } | undefined;

  constructor(label: string, total: number) {
    this.#label = label;
    this.#total = total;
  }

  /** Shows how far it is; cheap when called for every step. */
  update(done: number, note = ""): void {
    const now = performance.now();
    if (done >= this.#total * coldShare || now - this.#startedAt >= coldMsMax)
      this.#warm ??= { at: now, done };
    const interval = this.#isTerminal ? drawIntervalMs : plainIntervalMs;
    if (now - this.#drawnAt < interval && done < this.#total) return;
    this.#drawnAt = now;
    const line = this.#line(done, now, note);
    if (this.#isTerminal) process.stdout.write(`\r\x1b[2K${line}`);
    else console.log(line);
  }

  /** Ends the line. */
  end(): void {
    if (this.#isTerminal) process.stdout.write("\n");
  }

  #line(done: number, now: number, note: string): string {
    const filled = Math.round((done / this.#total) * barWidth);
    const bar = "█".repeat(filled) + "░".repeat(barWidth - filled);
    const percent = `${String(Math.floor((done / this.#total) * 100)).padStart(3)} %`;
    return [`  ${this.#label} ${bar} ${percent}`, ...this.#pace(done, now), note].join("  ");
  }

  /** The rate and the time left, once warm work tells them. At the end, the rate and time of it all. */
  #pace(done: number, now: number): string[] {
    const rate = (count: number, ms: number): string => `${Math.round((count / ms) * 1_000)}/s`;
    if (done === this.#total) {
      const elapsedMs = Math.max(1, now - this.#startedAt);
      return [rate(done, elapsedMs), seconds(elapsedMs)];
    }
    if (this.#warm === undefined) return [];
    const [count, ms] = [done - this.#warm.done, now - this.#warm.at];
    if (count === 0 || ms < sampleMsMin) return [];
    return [rate(count, ms), `${seconds(((this.#total - done) / count) * ms)} left`];
  }
}

function seconds(ms: number): string {
  return `${(ms / 1_000).toFixed(1)} s`;
}
