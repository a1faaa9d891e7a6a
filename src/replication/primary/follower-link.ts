/**
 * A primary's state for one follower: an owner, a future owner, or one that an uncommitted change
 * has just removed. A window limits the bytes in flight; a follower that exceeds it gets a snapshot
 * once it has acknowledged what it was sent.
 */
import type { ProcessId } from "../../model/ids.ts";
import type { StreamPosition } from "../../wire/replication-messages.ts";
import { timing } from "../timing.ts";

/** A follower keeps pace after this many quick laps in a row. */
const lapsMin = 8;
/** The time that a follower may take to install one entity of a large snapshot. */
const installMs = 0.02;

export class FollowerLink {
  readonly process: ProcessId;
  /**
   * The highest position that the follower has acknowledged in this term, or −1. It never decreases
   * and never exceeds `sent`.
   */
  acked = -1;
  /**
   * The highest position of this term that the follower has reported as on its disk, or −1. It
   * never decreases.
   */
  synced = -1;
  /** When the lease ends that the follower has granted for this term (rule 36). */
  grantedUntil = -Infinity;
  /**
   * The highest position sent to the follower in this term, or −1. The next delta must be for `sent
   * + 1`.
   */
  sent = -1;
  /**
   * The position of the follower's copy before this term, if known. The first snapshot builds on
   * it.
   */
  before: StreamPosition | undefined;
  /**
   * When the wait for the follower's next acknowledgment began. The resend timeout counts from
   * here.
   */
  progressAt = -Infinity;
  /** The number of snapshots sent since the follower last acknowledged anything new. */
  #repeats = 0;
  #unackedBytes = 0;
  #lagging = false;
  /** The extra time that the follower has for the snapshot that it was last sent. */
  #graceMs = 0;
  /** Whether the follower was sent a large snapshot, and has not caught up since. */
  wasSentBulk = false;
  /** A lap lasts until the follower has acknowledged all that it had been sent when the lap began. */
  #lapEnd = -1;
  /** When the current lap must end to count as quick. */
  lapDueAt = -Infinity;
  #quickLaps = 0;

  constructor(process: ProcessId, before: StreamPosition | undefined) {
    this.process = process;
    this.before = before;
  }

  /** Whether the follower stays close behind a stream that never pauses. */
  get keepsPace(): boolean {
    return this.#quickLaps >= lapsMin;
  }

  /**
   * Whether the follower can be sent the delta at `position`: it was sent all earlier ones, and its
   * window has room.
   */
  takes(position: number): boolean {
    return this.sent === position - 1 && !this.#lagging;
  }

  sentDelta(position: number, bytes: number, windowBytes: number, now: number): void {
    if (this.acked === this.sent) this.progressAt = now;
    this.sent = position;
    this.#unackedBytes += bytes;
    if (this.#unackedBytes > windowBytes) this.#lagging = true;
  }

  sentSnapshot(position: number, now: number, bulkCount = 0): void {
    this.#graceMs = Math.floor(bulkCount * installMs);
    this.wasSentBulk ||= bulkCount > 0;
    this.#quickLaps = 0;
    this.#repeats++;
    this.progressAt = now;
    this.sent = position;
    this.#unackedBytes = 0;
    this.#lagging = false;
  }

  /**
   * Records the follower's acknowledgment. Returns false if the position was already acknowledged.
   */
  ack(position: number, now: number): boolean {
    if (position <= this.acked) return false;
    const open = this.sent - this.acked;
    // The bytes are estimated from the share of positions, which is exact at both ends and needs no
    // list of sizes.
    const left = Math.max(0, this.sent - position);
    if (open > 0) this.#unackedBytes = Math.floor((this.#unackedBytes * left) / open);
    this.acked = position;
    if (position > this.sent) this.sent = position;
    this.progressAt = now;
    this.#repeats = this.#graceMs = 0;
    if (position === this.sent) this.#quickLaps = 0;
    else if (position >= this.#lapEnd) this.#endLap(now);
    if (this.keepsPace || (position === this.sent && !this.#lagging)) this.wasSentBulk = false;
    return true;
  }

  #endLap(now: number): void {
    this.#quickLaps = now < this.lapDueAt ? Math.min(lapsMin, this.#quickLaps + 1) : 0;
    this.#lapEnd = this.sent;
    this.lapDueAt = now + timing.paceMs;
  }

  /** When a follower that stays silent is due another snapshot. */
  get resyncAt(): number {
    const growth = Math.min(timing.resyncGrowthMax, 2 ** this.#repeats);
    return this.progressAt + this.#graceMs + timing.resyncMs * growth;
  }

  /** Whether the follower has acknowledged all that it was sent, but is still behind `position`. */
  needsSnapshot(position: number): boolean {
    return this.acked === this.sent && this.sent < position;
  }
}
