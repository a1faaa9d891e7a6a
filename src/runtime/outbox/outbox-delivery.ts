/**
 * Delivers what turns have sent. It receives the committed outboxes of the entities that this node
 * leads, retries each call until it is answered, and then removes it:
 *
 *     update ─▶ lane (sender, target) ─▶ deliver ─▶ answered ─▶ confirm: a commit on the sender
 *                  one at a time, in order     └▶ not answered: again, after a back-off
 *
 * After a crash anywhere calls are delivered again, which the target's dedupe table absorbs. So
 * nothing here has to survive, and a new primary starts from what the outboxes hold.
 */
import type { LatticeError } from "../../model/error.ts";
import { entityName, type EntityName, type PartitionId } from "../../model/ids.ts";
import type { Platform } from "../../platform/platform.ts";
import { TransientMap } from "../../platform/transient-map.ts";
import type { OutboxEntry } from "../../state/envelope/outbox.ts";
import { SendSet } from "../../state/envelope/send-set.ts";
import { WorkQueue } from "../scheduler/work-queue.ts";
import {
  Confirmations,
  type ConfirmationOptions,
  type ConfirmationPort,
  type ConfirmingSender,
  type RefusedSend,
  type SendingEntity,
} from "./confirmations.ts";
import { isFinal, retryDelayMs } from "./redelivery.ts";

/** The actions that outbox delivery needs: making a sent call, and removing it from its outbox. */
export interface OutboxPort extends ConfirmationPort {
  /**
   * Makes one attempt to deliver an outbox entry, and calls `done` once with the outcome. `attempt`
   * counts from 1.
   */
  deliver(
    sender: SendingEntity,
    entry: OutboxEntry,
    attempt: number,
    done: (end: DeliveryEnd) => void,
  ): void;
  /** Reports that a target has permanently refused a sent call (the event `outbox.failed`). */
  refused(sender: SendingEntity, refused: RefusedSend): void;
}

/** The outcome of one delivery attempt. `undefined` means that the call has taken effect. */
export type DeliveryEnd = LatticeError | NotMade | undefined;

/**
 * The delivery outcome of a call that could not be sent yet. It does not imply a problem with the
 * target.
 */
export interface NotMade {
  readonly retryInMs: number;
}

/** The maximum number of outbox deliveries that a node has in flight. */
export const deliveriesMax = 256;

export class OutboxDelivery {
  readonly #platform: Pick<Platform, "timers" | "random">;
  readonly #port: OutboxPort;
  /**
   * The entities with pending sends, by partition. Empty maps are kept, because they are usually
   * needed again soon.
   */
  readonly #senders: (Map<EntityName, Sender> | undefined)[] = [];
  /** The lanes (one per sender and target) whose next call is ready for delivery. */
  readonly #ready: WorkQueue<Lane>;
  readonly #confirming: ConfirmationOptions;
  #depth = 0;
  #deliveredCount = 0;
  #redeliveredCount = 0;
  #refusedCount = 0;

  constructor(platform: Pick<Platform, "timers" | "random">, port: OutboxPort) {
    this.#platform = platform;
    this.#port = port;
    this.#confirming = { platform, port, onEmpty: (sender) => this.#forget(sender) };
    this.#ready = new WorkQueue(platform.timers, deliveriesMax, (lane) => this.#deliver(lane));
  }

  /** The number of sent calls that are still in the outboxes of this node's entities. */
  get depth(): number {
    return this.#depth;
  }

  /** The number of sent calls that took effect, not counting retries. */
  get deliveredCount(): number {
    return this.#deliveredCount;
  }

  /** The number of delivery attempts that were retries. */
  get redeliveredCount(): number {
    return this.#redeliveredCount;
  }

  get refusedCount(): number {
    return this.#refusedCount;
  }

  /**
   * Updates the committed outbox of an entity that this node leads. Call it when the node starts to
   * lead the entity, and whenever the outbox may have changed.
   */
  update(partition: PartitionId, name: EntityName, pending: SendSet): void {
    const senders = (this.#senders[partition] ??= new Map<EntityName, Sender>());
    let sender = senders.get(name);
    if (sender === undefined) {
      if (pending.count === 0) return;
      sender = new Sender(name, partition, this.#confirming);
      senders.set(name, sender);
    }
    for (const entry of pending.addedSince(sender.pending)) this.#add(sender, entry);
    this.#depth += pending.count - sender.pending.count;
    // This is set before any delivery, because a call to the sender itself may re-enter this
    // method.
    sender.pending = pending;
    if (pending.count === 0 && sender.confirmations.isIdle) this.#forget(sender);
    this.#ready.run();
  }

  /** Stops delivering for a partition that this node no longer leads. Its new primary continues. */
  drop(partition: PartitionId): void {
    for (const sender of this.#senders[partition]?.values() ?? []) {
      this.#depth -= sender.pending.count;
      this.#forget(sender);
    }
  }

  /**
   * Stops tracking a sender. The results of its calls in flight are ignored, because this node may
   * soon lead the entity again and start over.
   */
  #forget(sender: ConfirmingSender): void {
    this.#senders[sender.partition]?.delete(sender.name);
    sender.isDropped = true;
  }

  /** Stops delivering for all partitions. */
  stop(): void {
    for (const partition of this.#senders.keys()) this.drop(partition);
  }

  #add(sender: Sender, entry: OutboxEntry): void {
    const target = entityName(entry.functionName, entry.key);
    let lane = sender.lanes.get(target);
    if (lane === undefined) {
      lane = { sender, target, waiting: [], attempt: 0 };
      sender.lanes.set(target, lane);
    }
    lane.waiting.push(entry);
    if (lane.waiting.length === 1) this.#ready.add(lane);
  }

  #makeReadyAfter(lane: Lane, delayMs: number): void {
    this.#platform.timers.after(delayMs, () => {
      if (lane.sender.isDropped) return;
      this.#ready.add(lane);
      this.#ready.run();
    });
  }

  #deliver(lane: Lane): void {
    const { sender } = lane;
    const entry = sender.isDropped ? undefined : nextWaiting(lane);
    if (entry === undefined) {
      sender.lanes.delete(lane.target);
      this.#ready.ended();
      return;
    }
    lane.attempt += 1;
    if (lane.attempt > 1) this.#redeliveredCount += 1;
    this.#port.deliver(sender, entry, lane.attempt, (end) => {
      try {
        if (!sender.isDropped) this.#delivered(lane, entry, end);
      } finally {
        this.#ready.ended();
      }
    });
  }

  #delivered(lane: Lane, entry: OutboxEntry, end: DeliveryEnd): void {
    if (end !== undefined && "retryInMs" in end) {
      lane.attempt -= 1;
      this.#makeReadyAfter(lane, end.retryInMs);
      return;
    }
    if (end !== undefined && !isFinal(end)) {
      this.#makeReadyAfter(lane, retryDelayMs(lane.attempt, end, this.#platform.random));
      return;
    }
    if (end === undefined) this.#deliveredCount += 1;
    else this.#refuse(lane.sender, { entry, error: end });
    lane.waiting.shift();
    lane.attempt = 0;
    if (lane.waiting.length > 0) this.#ready.add(lane);
    else lane.sender.lanes.delete(lane.target);
    lane.sender.confirmations.add(entry, end);
  }

  #refuse(sender: Sender, refused: RefusedSend): void {
    this.#refusedCount += 1;
    this.#port.refused(sender, refused);
  }
}

class Sender implements ConfirmingSender {
  readonly name: EntityName;
  readonly partition: PartitionId;
  readonly lanes = new TransientMap<EntityName, Lane>();
  readonly confirmations: Confirmations;
  pending = SendSet.empty;
  isDropped = false;

  constructor(name: EntityName, partition: PartitionId, options: ConfirmationOptions) {
    this.name = name;
    this.partition = partition;
    this.confirmations = new Confirmations(this, options);
  }
}

/** The calls from one entity to another, in order; the first is in flight, ready or backing off. */
interface Lane {
  readonly sender: Sender;
  readonly target: EntityName;
  readonly waiting: OutboxEntry[];
  /** The number of attempts made to deliver the first call in this queue. */
  attempt: number;
}

/**
 * Returns the next call in a lane (the queue from one sender to one target), skipping calls that
 * have been removed from the outbox.
 */
function nextWaiting(lane: Lane): OutboxEntry | undefined {
  for (;;) {
    const entry = lane.waiting[0];
    if (entry === undefined || lane.sender.pending.has(entry)) return entry;
    lane.waiting.shift();
    lane.attempt = 0;
  }
}
