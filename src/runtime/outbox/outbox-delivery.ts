/**
 * Delivers what turns have sent. It receives the committed outboxes of the entities that this node
 * leads, retries each call until it is answered, and then removes it:
 *
 *     update ─▶ lane (sender, target) ─▶ deliver ─▶ answered ─▶ confirm: a commit on the sender
 *                  in batches, in order        └▶ not answered: again, after a back-off
 *
 * After a crash anywhere calls are delivered again, which the target's dedupe table absorbs. So
 * nothing here has to survive, and a new primary starts from what the outboxes hold.
 */
import { entityName, type EntityName, type PartitionId, type WriterId } from "../../model/ids.ts";
import type { Platform } from "../../platform/platform.ts";
import { TransientMap } from "../../platform/transient-map.ts";
import type { Entity } from "../../state/entity.ts";
import type { Outbox, OutboxEntry } from "../../state/envelope/outbox.ts";
import { SendSet } from "../../state/envelope/send-set.ts";
import { WorkQueue } from "../scheduler/work-queue.ts";
import type { BatchAnswer } from "./batch-messages.ts";
import { ConfirmationPace } from "./confirmation-pace.ts";
import {
  Confirmations,
  type ConfirmationOptions,
  type ConfirmationPort,
  type ConfirmingSender,
  type RefusedSend,
  type SendingEntity,
} from "./confirmations.ts";
import { Lane, type Delivery } from "./lane.ts";
import { outboxCaller } from "./outbox-caller.ts";
import { isFinal, retryDelayMs } from "./redelivery.ts";

export interface TrackedSender extends ConfirmingSender {
  /** The digest of the entity's state that `pending` was taken from. */
  readonly digest: number;
}

/** What outbox delivery needs to know of an entity. */
interface Committed extends Pick<Entity, "name" | "digest"> {
  readonly outbox: Pick<Outbox, "pending" | "bytes">;
}

/** The actions that outbox delivery needs: making a sent call, and removing it from its outbox. */
export interface OutboxPort extends ConfirmationPort {
  /** Whether a call was sent without a majority, and cannot be removed until there is one again. */
  isOfFork(sender: SendingEntity, entry: OutboxEntry): boolean;
  /** Makes one attempt to deliver calls, and calls `done` once with the outcome. */
  deliver(sender: TrackedSender, delivery: Delivery, done: (end: DeliveryEnd) => void): void;
  /** Reports that a target has permanently refused a sent call (the event `outbox.failed`). */
  refused(sender: SendingEntity, refused: RefusedSend): void;
}

/** The outcome of one delivery attempt. */
export type DeliveryEnd = BatchAnswer | NotMade;

/**
 * The delivery outcome of a call that could not be sent yet. It does not imply a problem with the
 * target.
 */
export interface NotMade {
  readonly retryInMs: number;
}

/** How many outbox deliveries a node has in flight, not counting those that have stalled. */
export const deliveriesMax = 256;

/** The estimated memory of a pending call besides its encoded bytes, if it has a lane to itself. */
const callHeapBytes = 1_024;

export class OutboxDelivery {
  readonly #platform: Pick<Platform, "timers" | "random">;
  readonly #port: OutboxPort;
  /**
   * The entities with pending sends, by partition. Empty maps are kept, because they are usually
   * needed again soon.
   */
  readonly #senders: (Map<EntityName, Sender> | undefined)[] = [];
  /** The lanes (one per sender and target) whose next call is ready for delivery. */
  readonly #ready: WorkQueue<Lane<Sender>>;
  readonly #confirming: ConfirmationOptions;
  #depth = 0;
  #bytes = 0;
  #deliveredCount = 0;
  #redeliveredCount = 0;

  constructor(
    platform: Pick<Platform, "timers" | "random">,
    port: OutboxPort,
    pace = new ConfirmationPace(platform.timers),
  ) {
    this.#platform = platform;
    this.#port = port;
    this.#confirming = { platform, port, pace, onEmpty: (sender) => this.#forget(sender) };
    this.#ready = new WorkQueue(platform.timers, deliveriesMax, (lane, ended) =>
      this.#deliver(lane, ended),
    );
  }

  /** The number of sent calls that are still in the outboxes of this node's entities. */
  get depth(): number {
    return this.#depth;
  }

  /** The estimated memory of those calls, which they take even while their senders are packed. */
  get heapBytes(): number {
    return this.#bytes + this.#depth * callHeapBytes;
  }

  /** The number of sent calls that took effect, not counting retries. */
  get deliveredCount(): number {
    return this.#deliveredCount;
  }

  /** The number of delivery attempts that were retries. */
  get redeliveredCount(): number {
    return this.#redeliveredCount;
  }

  /** Yields the entities that have calls to deliver. */
  *senders(): Generator<ConfirmingSender> {
    for (const senders of this.#senders) yield* senders?.values() ?? [];
  }

  /**
   * Updates the committed outbox of an entity that this node leads. Call it when the node starts to
   * lead the entity, and whenever the outbox may have changed.
   */
  update(partition: PartitionId, entity: Committed): void {
    const { name } = entity;
    const { pending, bytes } = entity.outbox;
    const senders = (this.#senders[partition] ??= new Map<EntityName, Sender>());
    let sender = senders.get(name);
    if (sender === undefined) {
      if (pending.count === 0) return;
      sender = new Sender(name, partition, this.#confirming);
      senders.set(name, sender);
    }
    for (const entry of pending.addedSince(sender.pending)) this.#add(sender, entry);
    this.#depth += pending.count - sender.pending.count;
    this.#bytes += bytes - sender.bytes;
    sender.bytes = bytes;
    sender.digest = entity.digest;
    // This is set before any delivery, because a call to the sender itself may re-enter this
    // method.
    sender.pending = pending;
    this.#resume(sender);
    if (pending.count === 0 && sender.confirmations.isIdle) this.#forget(sender);
    this.#ready.run();
  }

  /** Stops delivering for a partition that this node no longer leads. Its new primary continues. */
  drop(partition: PartitionId): void {
    for (const sender of this.#senders[partition]?.values() ?? []) {
      this.#depth -= sender.pending.count;
      this.#bytes -= sender.bytes;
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
      lane = new Lane(sender, target);
      sender.lanes.set(target, lane);
      this.#ready.add(lane, lane.target);
    }
    lane.add(entry);
  }

  #resume({ paused, pending }: Sender): void {
    if (paused === undefined) return;
    for (const [lane, refused] of paused) {
      // Calls are removed in the order of their answers, so the later lanes have to wait too.
      if (pending.has(refused)) return;
      paused.delete(lane);
      this.#goOn(lane);
    }
  }

  #goOn(lane: Lane<Sender>): void {
    if (lane.isEmpty) lane.sender.lanes.delete(lane.target);
    else this.#ready.add(lane, lane.target);
  }

  #makeReadyAfter(lane: Lane<Sender>, delayMs: number): void {
    this.#platform.timers.after(delayMs, () => {
      if (lane.sender.isDropped) return;
      this.#ready.add(lane, lane.target, lane.attempt > 0);
      this.#ready.run();
    });
  }

  #deliver(lane: Lane<Sender>, ended: () => void): void {
    const { sender } = lane;
    const delivery = sender.isDropped ? undefined : lane.next();
    if (delivery === undefined) {
      sender.lanes.delete(lane.target);
      ended();
      return;
    }
    if (lane.attempt > 1) this.#redeliveredCount += 1;
    this.#port.deliver(sender, delivery, (end) => {
      try {
        if (!sender.isDropped) this.#delivered(lane, delivery, end);
      } finally {
        ended();
      }
    });
  }

  #delivered(lane: Lane<Sender>, delivery: Delivery, end: DeliveryEnd): void {
    if ("retryInMs" in end) {
      lane.attempt -= 1;
      this.#makeReadyAfter(lane, end.retryInMs);
      return;
    }
    const { sender } = lane;
    const last = end.ends.at(-1);
    const mustRetry = last !== undefined && !isFinal(last);
    const ends = mustRetry ? end.ends.slice(0, -1) : end.ends;
    lane.advance(delivery, ends.length, end.runCount);
    if (mustRetry) lane.attempt ||= 1;
    const refused = this.#confirm(sender, delivery, ends);
    if (refused !== undefined && !this.#port.isOfFork(sender, refused)) {
      (sender.paused ??= new Map()).set(lane, refused);
    } else if (mustRetry) {
      this.#makeReadyAfter(lane, retryDelayMs(lane.attempt, last, this.#platform.random));
    } else this.#goOn(lane);
  }

  /** Has the ended calls removed from the outbox. Returns the last refused one that is still there. */
  #confirm(
    sender: Sender,
    { entries }: Delivery,
    ends: BatchAnswer["ends"],
  ): OutboxEntry | undefined {
    for (const [index, error] of ends.entries()) {
      const entry = entries[index]!;
      if (error === undefined) this.#deliveredCount += 1;
      else this.#port.refused(sender, { entry, error });
      sender.confirmations.add(entry, error);
    }
    return entries.findLast(
      (entry, index) => ends[index] !== undefined && sender.pending.has(entry),
    );
  }
}

export class Sender implements TrackedSender {
  readonly name: EntityName;
  readonly partition: PartitionId;
  readonly lanes = new TransientMap<EntityName, Lane<Sender>>();
  /** The lanes that go on once their last refused call has left the outbox (rule B6). */
  paused: Map<Lane<Sender>, OutboxEntry> | undefined = undefined;
  readonly confirmations: Confirmations;
  pending = SendSet.empty;
  bytes = 0;
  digest = NaN;
  isDropped = false;
  /** The last caller id is kept, because each new string would be joined and hashed again. */
  #caller = "";
  #writer = NaN;

  constructor(name: EntityName, partition: PartitionId, options: ConfirmationOptions) {
    this.name = name;
    this.partition = partition;
    this.confirmations = new Confirmations(this, options);
  }

  callerOf(writer: WriterId): string {
    if (writer !== this.#writer) {
      this.#writer = writer;
      this.#caller = outboxCaller(this.name, writer);
    }
    return this.#caller;
  }
}
