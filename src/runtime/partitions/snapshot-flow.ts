/**
 * Paces the snapshots that this node sends to future owners of partitions. Those in flight to each
 * process are limited in number and size, and the next is sent when one is answered. Encoding
 * hundreds of snapshots at once would block this node, and decoding them would block the receiver.
 *
 *   mayInvite? ──yes──▶ sent ──▶ answered ──▶ retry a partition that had to wait
 *       └──no──▶ waits ◀───────────────────────────────┘
 */
import type { PartitionId, ProcessId } from "../../model/ids.ts";
import type { Clock, Timer, Timers } from "../../platform/platform.ts";

/** The maximum number of snapshots in flight to one process. */
export const snapshotsUnderWayMax = 8;
/** No further snapshot is sent to a process while those in flight to it have this size. */
export const snapshotBytesUnderWayMax = 16 * 1024 * 1024;
/** An unanswered snapshot that has left its queue stops counting as in flight at this age. */
const unansweredMs = 5_000;
/**
 * A process counts as making progress on its snapshots for this long after it last answered one.
 */
const quietMs = 1_000;
/** The interval at which postponed snapshots are reconsidered if the receiver does not reply. */
const reviewMs = 1_000;

export interface SnapshotFlowOptions {
  readonly clock: Clock;
  readonly timers: Timers;
  /** The maximum number of snapshots in flight to one process. @default `snapshotsUnderWayMax` */
  readonly underWayMax?: number | undefined;
  /**
   * Whether snapshots for new owners are postponed, because they would delay elections and calls
   * after a restart.
   */
  readonly isHeld?: ((isWhole: boolean) => boolean) | undefined;
  /** Whether the partition's snapshot is still queued for the process. */
  isQueued?(to: ProcessId, partition: PartitionId): boolean;
  /** Called when a postponed snapshot of this partition may be sent. */
  look(partition: PartitionId): void;
}

/** The snapshots that are in flight to one process, or waiting to be sent to it. */
interface Flow {
  /** The send time and size of each unanswered snapshot, by partition. */
  readonly underWay: Map<PartitionId, { readonly sentAt: number; readonly bytes: number }>;
  /**
   * The partitions that are waiting to send a snapshot, each with whether it must be a full one.
   */
  readonly waiting: Map<PartitionId, boolean>;
  answeredAt: number;
}

export class SnapshotFlow {
  readonly #options: SnapshotFlowOptions;
  readonly #flows = new Map<ProcessId, Flow>();
  #review: Timer | undefined;

  constructor(options: SnapshotFlowOptions) {
    this.#options = options;
  }

  /**
   * Whether a snapshot may be sent to a future owner now. If not, the partition is queued, and the
   * `look` callback signals when to try again.
   */
  mayInvite(to: ProcessId, partition: PartitionId, isWhole = true): boolean {
    const flow = this.#flows.get(to);
    const hasRoom = flow === undefined || this.#roomIn(flow) > 0;
    if (hasRoom && this.#options.isHeld?.(isWhole) !== true) return true;
    this.#flowTo(to).waiting.set(partition, isWhole);
    this.#reviewLater();
    return false;
  }

  sent(to: ProcessId, partition: PartitionId, bytes = 0): void {
    const flow = this.#flowTo(to);
    flow.waiting.delete(partition);
    flow.underWay.set(partition, { sentAt: this.#options.clock.now(), bytes });
  }

  /** How many more snapshots may be sent, if they turn out to be small. */
  #roomIn({ underWay }: Flow): number {
    const room = (this.#options.underWayMax ?? snapshotsUnderWayMax) - underWay.size;
    if (room <= 0) return 0;
    let sum = 0;
    for (const { bytes } of underWay.values()) sum += bytes;
    return sum < snapshotBytesUnderWayMax ? room : 0;
  }

  #flowTo(to: ProcessId): Flow {
    let flow = this.#flows.get(to);
    if (flow === undefined) {
      flow = { underWay: new Map(), waiting: new Map(), answeredAt: -Infinity };
      this.#flows.set(to, flow);
    }
    return flow;
  }

  /** Records that a process has answered a partition's snapshot, which makes room for the next. */
  answered(from: ProcessId, partition: PartitionId): void {
    const flow = this.#flows.get(from);
    if (flow?.underWay.delete(partition) !== true) return;
    flow.answeredAt = this.#options.clock.now();
    this.#lookOn(from, flow);
  }

  /**
   * Whether the partition's snapshot is unanswered, but process `to` has recently answered others.
   * The snapshot is then probably waiting its turn rather than lost.
   */
  isMoving(to: ProcessId, partition: PartitionId): boolean {
    const flow = this.#flows.get(to);
    if (flow?.underWay.has(partition) !== true) return false;
    return this.#options.clock.now() - flow.answeredAt < quietMs;
  }

  /** Forgets the queued and in-flight snapshots for a process whose link has closed. */
  drop(process: ProcessId): void {
    this.#flows.delete(process);
  }

  close(): void {
    this.#review?.cancel();
    this.#flows.clear();
  }

  /** Lets waiting partitions send their snapshots, up to the limit for this process. */
  #lookOn(process: ProcessId, flow: Flow): void {
    let room = this.#roomIn(flow);
    for (const [partition, isWhole] of flow.waiting) {
      if (this.#options.isHeld?.(isWhole) === true) continue;
      if (room-- <= 0 || this.#roomIn(flow) === 0) return;
      flow.waiting.delete(partition);
      this.#options.look(partition);
    }
    const isIdle = flow.underWay.size === 0 && flow.waiting.size === 0;
    if (isIdle && this.#flows.get(process) === flow) this.#flows.delete(process);
  }

  #reviewLater(): void {
    this.#review ??= this.#options.timers.after(reviewMs, () => {
      this.#review = undefined;
      const before = this.#options.clock.now() - unansweredMs;
      for (const [process, flow] of this.#flows) {
        for (const [partition, { sentAt }] of flow.underWay) {
          if (sentAt < before && this.#options.isQueued?.(process, partition) !== true)
            flow.underWay.delete(partition);
        }
        this.#lookOn(process, flow);
        if (flow.waiting.size > 0) this.#reviewLater();
      }
    });
  }
}
