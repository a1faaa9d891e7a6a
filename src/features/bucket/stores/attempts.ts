/** The requests of one store that are under way. Each ends in time, even if its work hangs. */
import { LatticeError } from "../../../model/error.ts";
import type { Timer, Timers } from "../../../platform/platform.ts";

export interface Attempt {
  /** Names the request at the start of error messages. */
  readonly what: string;
  /** Is aborted when the attempt has ended, for whatever reason. */
  readonly signal: AbortSignal;
  /** Replaces the time limit: the attempt fails in `limitMs` from now, and blames `awaited`. */
  allow(limitMs: number, awaited: string): void;
}

export class Attempts {
  readonly #timers: Timers;
  readonly #aborts = new Set<() => void>();

  constructor(timers: Timers) {
    this.#timers = timers;
  }

  /** Runs `work`, which must call `allow` before it first waits. */
  async run<T>(what: string, work: (attempt: Attempt) => Promise<T>): Promise<T> {
    const controller = new AbortController();
    const { signal } = controller;
    let timer: Timer | undefined;
    let fail: (problem: string) => void;
    const failed = new Promise<never>((_, reject) => {
      fail = (problem) => {
        reject(new LatticeError("unavailable", `${what}: ${problem}`));
      };
    });
    const abort = (): void => {
      fail("the store was closed");
    };
    const allow = (limitMs: number, awaited: string): void => {
      timer?.cancel();
      if (signal.aborted) return;
      timer = this.#timers.after(limitMs, () => {
        fail(`waited ${Math.round(limitMs / 1000)} s for ${awaited}`);
      });
    };
    this.#aborts.add(abort);
    try {
      return await Promise.race([failed, work({ what, signal, allow })]);
    } finally {
      this.#aborts.delete(abort);
      timer?.cancel();
      controller.abort();
    }
  }

  abortAll(): void {
    for (const abort of this.#aborts) abort();
  }
}
