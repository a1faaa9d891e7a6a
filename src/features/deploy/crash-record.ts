/**
 * Notices that a node keeps dying of its release. A file in the data folder holds a score and the id of
 * the release. Every death soon after loading adds to the score; an orderly stop or a long run clears it.
 */
import { readFileSync } from "node:fs";
import { witnessCrash } from "../../platform/node/crash-witness.ts";
import type { Platform } from "../../platform/platform.ts";
import { probationMs } from "./probation.ts";
import type { Release } from "./releases.ts";
import { traceNameIn } from "./stack-traces.ts";

/** A death without evidence may be a power cut as well as a crash in native code. */
const points = { crash: 4, unexplained: 1 };
const scoreMax = 8;
/** After this time the release gets another try, because the cause may be a database that was down. */
export const holdMs = 60_000;

export class CrashRecord {
  readonly #file: string;
  readonly #platform: Platform;
  /** What earlier processes have left in the file. */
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

  /** Whether the release must not be loaded yet. The hold begins with the first call. */
  holds(release: Release): boolean {
    if (!this.keepsDyingOf(release)) return false;
    const now = this.#platform.clock.now();
    this.#heldUntil ??= now + holdMs;
    return now < this.#heldUntil;
  }

  /** From now on, a death counts against this release. */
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
