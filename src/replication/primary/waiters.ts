/**
 * Queues the answers to calls until their log positions are replicated (rule 5), in the order in
 * which they were computed. Most need a majority, and are released from the front of the main
 * queue. Those that asked for more copies wait in a second list, and those that wait for disks
 * (rule 23) in a third.
 */
import { majority, waitsForDisks, type OwnAcks } from "../../model/acks.ts";
import { assert } from "../../model/assert.ts";
import type { EffectBuffer } from "../effect-buffer.ts";
import { timing } from "../timing.ts";

/** A pending answer to a call, which is sent once enough copies have reached its log position. */
export interface Waiter {
  /** What the answer waits for. */
  readonly acks: OwnAcks;
  /** An opaque value that identifies the answer in the `confirmation` effect. */
  readonly token: unknown;
  /**
   * When the waiting answer becomes indeterminate. The wait is extended while replication makes
   * progress.
   */
  readonly deadlineAt: number;
}

/** When the committed position and the kept position last advanced. */
export interface Movement {
  readonly committedAt: number;
  readonly keptAt: number;
}

interface Entry extends Waiter {
  readonly position: number;
}

/** The progress of replication, as the primary knows it. */
export interface Progress {
  /** The number of owners that are not proven dead. */
  readonly livingCount: number;
  /** All positions below this number are committed. */
  readonly committed: number;
  /** Whether any owner has a disk. If none has, whatever is committed is also kept. */
  readonly hasDisks: boolean;
  /** All positions below this number are kept: enough owners hold them, on disk if they have one. */
  readonly kept: number;
  /** All positions below this number are on the disks of a majority. */
  readonly durable: number;
  /** The number of owners that hold `position`, including the primary. */
  copiesAt(position: number): number;
}

export class Waiters {
  #front: Entry[] = [];
  #head = 0;
  /**
   * Whether any answers may be waiting outside the main queue, `#front`. The other lists are
   * usually empty, and this flag saves reading them.
   */
  #hasOthers = false;
  #greedy: Entry[] = [];
  #onDisks: Entry[] = [];
  /** The linearizable reads that have not been assigned a stream position yet. */
  #held: Waiter[] = [];
  #earliestDeadlineAt = Infinity;

  get size(): number {
    return this.#front.length - this.#head + (this.#hasOthers ? this.#otherCount : 0);
  }

  get #otherCount(): number {
    return this.#greedy.length + this.#onDisks.length + this.#held.length;
  }

  /** Whether an answer waits for more than that further positions are committed. */
  wantsMoreThan(committed: number): boolean {
    if (this.#hasOthers) return true;
    return this.#head < this.#front.length && this.#front[this.#head]!.position < committed;
  }

  get holdsSome(): boolean {
    return this.#hasOthers && this.#held.length > 0;
  }

  get holdsForDisks(): boolean {
    return this.#held.some(({ acks }) => waitsForDisks(acks));
  }

  /** When the next waiting answer may time out, so that `expire` must run. */
  get deadlineAt(): number {
    return this.#earliestDeadlineAt;
  }

  /**
   * Confirms a pending answer at once if enough owners have already reached `position`; otherwise
   * queues it. Returns whether it was queued.
   */
  waitFor(position: number, waiter: Waiter, progress: Progress, effects: EffectBuffer): boolean {
    const isFirst = this.#front.length === 0 && position < countFor(waiter, progress);
    if (isFirst && confirmOne(waiter, position, progress, effects)) return false;
    this.add(position, waiter, progress);
    return true;
  }

  add(position: number, { acks, token, deadlineAt }: Waiter, { hasDisks }: Progress): void {
    const isForDisks = hasDisks && waitsForDisks(acks);
    (isForDisks ? this.#onDisks : this.#front).push({ position, acks, token, deadlineAt });
    if (isForDisks) this.#hasOthers = true;
    if (deadlineAt < this.#earliestDeadlineAt) this.#earliestDeadlineAt = deadlineAt;
  }

  /** Keeps an answer waiting until `place` assigns it a stream position. */
  hold(waiter: Waiter): void {
    this.#held.push(waiter);
    this.#hasOthers = true;
    this.#earliestDeadlineAt = Math.min(this.#earliestDeadlineAt, waiter.deadlineAt);
  }

  /** Assigns `position` to all answers that were waiting without one (see `hold`). */
  place(position: number, progress: Progress): void {
    for (const waiter of this.#held) this.add(position, waiter, progress);
    this.#held = [];
  }

  /** Confirms the waiting answers whose position enough owners now hold. */
  confirm(progress: Progress, effects: EffectBuffer): void {
    const front = this.#front;
    while (this.#head < front.length) {
      const entry = front[this.#head]!;
      if (entry.position >= progress.committed) break;
      this.#head++;
      if (confirmOne(entry, entry.position, progress, effects)) continue;
      this.#greedy.push(entry);
      this.#hasOthers = true;
    }
    // A busy queue is never empty, and its answered entries would keep their whole turns alive.
    if (2 * this.#head >= front.length) {
      this.#front = front.slice(this.#head);
      this.#head = 0;
    }
    if (this.#hasOthers) this.#releaseOthers(progress, effects);
    if (this.size === 0) this.#earliestDeadlineAt = Infinity;
  }

  #releaseOthers(progress: Progress, effects: EffectBuffer): void {
    if (this.#greedy.length > 0) {
      this.#greedy = this.#greedy.filter(
        (entry) => !confirmOne(entry, entry.position, progress, effects),
      );
    }
    if (this.#onDisks.length > 0) this.#releaseKept(progress, effects);
    this.#hasOthers = this.#otherCount > 0;
  }

  #releaseKept(progress: Progress, effects: EffectBuffer): void {
    const count = Math.min(progress.committed, progress.kept);
    let done = 0;
    for (const entry of this.#onDisks) {
      if (entry.position >= count) break;
      done++;
      if (!confirmOne(entry, entry.position, progress, effects)) this.#greedy.push(entry);
    }
    if (done > 0) this.#onDisks.splice(0, done);
  }

  /**
   * Reports overdue answers as indeterminate. An answer does not time out while its queue is
   * advancing, because the caller's retry would only lengthen the queue.
   */
  expire(now: number, effects: EffectBuffer, { committedAt, keptAt }: Movement): void {
    if (now < this.#earliestDeadlineAt) return;
    let earliest = Infinity;
    const staying = (movedAt: number) => (entry: Waiter) => {
      const deadlineAt = Math.max(entry.deadlineAt, movedAt + timing.standstillMs);
      if (deadlineAt <= now) {
        effects.emit({
          type: "confirmation",
          token: entry.token,
          outcome: { type: "indeterminate" },
        });
        return false;
      }
      earliest = Math.min(earliest, deadlineAt);
      return true;
    };
    this.#front = this.#front.slice(this.#head).filter(staying(committedAt));
    this.#head = 0;
    this.#greedy = this.#greedy.filter(staying(-Infinity));
    this.#onDisks = this.#onDisks.filter(staying(keptAt));
    this.#held = this.#held.filter(staying(committedAt));
    this.#earliestDeadlineAt = earliest;
  }

  /**
   * Reports all waiting answers as indeterminate, because this process is no longer the primary
   * (rule 10).
   */
  abandon(effects: EffectBuffer): void {
    this.expire(Infinity, effects, { committedAt: 0, keptAt: 0 });
  }
}

function countFor({ acks }: Waiter, { committed, kept }: Progress): number {
  return waitsForDisks(acks) ? Math.min(committed, kept) : committed;
}

function confirmOne(
  entry: Waiter,
  position: number,
  progress: Progress,
  effects: EffectBuffer,
): boolean {
  const copies = progress.copiesAt(position);
  const owners = progress.livingCount;
  if (copies < copiesWanted(entry.acks, owners)) return false;
  const synced = position < progress.durable;
  if (entry.acks === "durable" && !synced) return false;
  assert(position < progress.committed, "rule 5: an answer waits until its position is committed");
  effects.emit({
    type: "confirmation",
    token: entry.token,
    outcome: { type: "ok", copies, synced, degraded: false },
  });
  return true;
}

export function copiesWanted(acks: OwnAcks, owners: number): number {
  if (acks === "all") return owners;
  if (typeof acks === "number" && acks > 1) return acks;
  return acks === "durable" ? 0 : majority(owners);
}
