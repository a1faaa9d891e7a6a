/**
 * Detects a release that keeps crashing its node. A file in the data folder holds the release's id
 * and a score. Each exit soon after loading adds to the score; a clean stop or a long run clears
 * it.
 */
import { readFileSync } from "node:fs";
import { witnessCrash } from "../../platform/node/crash-witness.ts";
import type { Platform } from "../../platform/platform.ts";
import { probationMs } from "./probation.ts";
import type { Release } from "./releases.ts";
import { traceNameIn } from "./stack-traces.ts";

/**
 * What a process death adds to a release's crash score. An unexplained death counts less, because
 * it may be a power cut rather than a native crash.
 */
const points = { crash: 4, unexplained: 1 };
const scoreMax = 8;
/**
 * A failing release is tried again after this time, because the cause may be temporary, such as a
 * database outage.
 */
export const holdMs = 60_000;

export class CrashRecord {
  readonly #file: string;
  readonly #platform: Platform;
  /** The release id and crash score that earlier processes left on disk. */
  readonly #found: { readonly id: string; readonly score: number } | undefined;
  #heldUntil: number | undefined;
  #watchedId: string | undefined;
  #endWatch: (() => void) | undefined;

  constructor(file: string, platform: Platform) {
    this.#file = file;
    this.#platform = platform;
    try {
      this.#found = JSON.parse(readFileSync(file, "utf8")) as { id: string; score: number };
    } catch {
      // The file is missing or empty unless the last process died.
    }
  }

  keepsDyingOf(release: Release): boolean {
    return this.#scoreOf(release) >= scoreMax;
  }

  /**
   * Whether loading the release must wait because it keeps crashing the node. The wait ends
   * `holdMs` after this method first returns true.
   */
  holds(release: Release): boolean {
    if (!this.keepsDyingOf(release)) return false;
    const now = this.#platform.clock.now();
    this.#heldUntil ??= now + holdMs;
    return now < this.#heldUntil;
  }

  /** Starts monitoring the release: if this process now dies, the release's crash score rises. */
  watch(release: Release): void {
    const { id, bundle } = release;
    if (id === this.#watchedId) return;
    this.close();
    this.#watchedId = id;
    if (bundle === undefined) return;
    const score = this.#scoreOf(release);
    const endWitness = witnessCrash({
      file: this.#file,
      well: JSON.stringify({ id, score: score + points.unexplained }),
      crashed: JSON.stringify({ id, score: score + points.crash }),
      isCrash: (code) => code !== 0 || traceNameIn(new Error("exit")) !== undefined,
      watchesHealth: score > 0,
    });
    const timer = this.#platform.timers.after(probationMs, () => this.close());
    this.#endWatch = () => {
      timer.cancel();
      endWitness();
    };
  }

  close(): void {
    this.#endWatch?.();
    this.#endWatch = undefined;
  }

  #scoreOf({ id }: Release): number {
    return this.#found?.id === id ? this.#found.score : 0;
  }
}
