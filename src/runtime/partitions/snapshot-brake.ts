/**
 * Asks other processes to pause their snapshots while this node is short of memory. A network can
 * deliver entities faster than a disk takes them, and they can only be evicted once they are on
 * disk. A snapshot that has begun is finished, because its memory cannot be freed before that.
 */
import type { ProcessId } from "../../model/ids.ts";
import type { Clock, Timer, Timers } from "../../platform/platform.ts";

/** The first protocol version in which snapshots can be paused. */
export const pausesSince = 10;
/** A pause ends after this time, so that copies are repaired even if memory stays short. */
export const pauseMsMax = 5_000;
const pollMs = 20;

export interface SnapshotBrakeOptions {
  readonly clock: Clock;
  readonly timers: Timers;
  /** Whether this node has memory for more snapshots. */
  hasRoom(): boolean;
  /** Asks a process to pause for so long; 0 ends its pause. */
  pause(process: ProcessId, pauseMs: number): void;
}

export class SnapshotBrake {
  readonly #options: SnapshotBrakeOptions;
  readonly #pausedAt = new Map<ProcessId, number>();
  #poll: Timer | undefined;

  constructor(options: SnapshotBrakeOptions) {
    this.#options = options;
  }

  /** Notes that a piece has arrived, and pauses its sender if memory is short. */
  received(from: ProcessId): void {
    const now = this.#options.clock.now();
    const isPaused = now - (this.#pausedAt.get(from) ?? -Infinity) < pauseMsMax / 2;
    if (isPaused || this.#options.hasRoom()) return;
    this.#pausedAt.set(from, now);
    this.#options.pause(from, pauseMsMax);
    this.#resumeLater();
  }

  /** Forgets a process whose link has closed. */
  drop(process: ProcessId): void {
    this.#pausedAt.delete(process);
  }

  #resumeLater(): void {
    this.#poll ??= this.#options.timers.after(pollMs, () => {
      this.#poll = undefined;
      const hasRoom = this.#options.hasRoom();
      for (const [process, pausedAt] of this.#pausedAt) {
        if (hasRoom) this.#options.pause(process, 0);
        if (hasRoom || this.#options.clock.now() - pausedAt >= pauseMsMax) this.drop(process);
      }
      if (this.#pausedAt.size > 0) this.#resumeLater();
    });
  }
}
