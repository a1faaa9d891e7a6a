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
import { compareSends } from "../../state/envelope/send.ts";
import { WorkQueue } from "../scheduler/work-queue.ts";
import { isFinal, retryDelayMs } from "./redelivery.ts";

/** An entity with an outbox. */
export interface SendingEntity {
  readonly name: EntityName;
  readonly partition: PartitionId;
}

/** The actions that outbox delivery needs: making a sent call, and removing it from its outbox. */
export interface OutboxPort {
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
  /**
   * Commits the removal of the finished calls in `over` from the sender's outbox. `refused` lists
   * those that their targets refused, which are kept for inspection. `done` gets the number of
   * replicas that hold the commit, or `undefined` if it is not known to have succeeded.
   */
  confirm(
    sender: SendingEntity,
    over: readonly OutboxEntry[],
    refused: readonly RefusedSend[],
    done: (copies: number | undefined) => void,
  ): void;
  /**
   * Called once the finished calls in `over` have been removed from the outbox, unless they may
   * have been redelivered in the meantime. `copies` is the number of replicas that hold the
   * removal.
   */
  settled(sender: SendingEntity, over: readonly OutboxEntry[], copies: number): void;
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

export interface RefusedSend {
  readonly entry: OutboxEntry;
  readonly error: LatticeError;
}

/** The maximum number of outbox deliveries that a node has in flight. */
export const deliveriesMax = 256;
/** The retry delay after a failed attempt to remove delivered calls from an outbox. */
const unconfirmed = { retryAfterMs: 50 };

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
  #depth = 0;
  #deliveredCount = 0;
  #redeliveredCount = 0;
  #refusedCount = 0;

  constructor(platform: Pick<Platform, "timers" | "random">, port: OutboxPort) {
    this.#platform = platform;
    this.#port = port;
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
   * lead the entity, and whenever the outbox may have changed. The old and new lists are compared
   * side by side, because this is called very often for an entity that sends much.
   *
   * @param entries in the order of `Outbox.entries`
   */
  update(partition: PartitionId, name: EntityName, entries: readonly OutboxEntry[]): void {
    const senders = (this.#senders[partition] ??= new Map<EntityName, Sender>());
    let sender = senders.get(name);
    if (sender === undefined) {
      if (entries.length === 0) return;
      sender = new Sender(name, partition);
      senders.set(name, sender);
    }
    const { told } = sender;
    const next: Sent[] = [];
    let at = 0;
    for (const entry of entries) {
      while (at < told.length && compareSends(told[at]!.entry, entry) < 0) this.#end(told[at++]!);
      const isKnown = at < told.length && compareSends(told[at]!.entry, entry) === 0;
      next.push(isKnown ? told[at++]! : this.#add(sender, entry));
    }
    while (at < told.length) this.#end(told[at++]!);
    // This is set before any delivery, because a call to the sender itself may re-enter this
    // method.
    sender.told = next;
    if (next.length === 0 && !sender.isConfirming) this.#forget(sender);
    this.#ready.run();
  }

  /** Stops delivering for a partition that this node no longer leads. Its new primary continues. */
  drop(partition: PartitionId): void {
    for (const sender of this.#senders[partition]?.values() ?? []) {
      this.#depth -= sender.told.length;
      this.#forget(sender);
    }
  }

  /**
   * Stops tracking a sender. The results of its calls in flight are ignored, because this node may
   * soon lead the entity again and start over.
   */
  #forget(sender: Sender): void {
    this.#senders[sender.partition]?.delete(sender.name);
    sender.isDropped = true;
  }

  /** Stops delivering for all partitions. */
  stop(): void {
    for (const partition of this.#senders.keys()) this.drop(partition);
  }

  #add(sender: Sender, entry: OutboxEntry): Sent {
    const sent = { entry, isGone: false };
    this.#depth += 1;
    const target = entityName(entry.functionName, entry.key);
    let lane = sender.lanes.get(target);
    if (lane === undefined) {
      lane = { sender, target, waiting: [], attempt: 0 };
      sender.lanes.set(target, lane);
    }
    lane.waiting.push(sent);
    if (lane.waiting.length === 1) this.#ready.add(lane);
    return sent;
  }

  /** Records that a sent call has been removed from its outbox. */
  #end(sent: Sent): void {
    sent.isGone = true;
    this.#depth -= 1;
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
    const sent = sender.isDropped ? undefined : nextWaiting(lane);
    if (sent === undefined) {
      sender.lanes.delete(lane.target);
      this.#ready.ended();
      return;
    }
    lane.attempt += 1;
    if (lane.attempt > 1) this.#redeliveredCount += 1;
    this.#port.deliver(sender, sent.entry, lane.attempt, (end) => {
      try {
        if (!sender.isDropped) this.#delivered(lane, sent, end);
      } finally {
        this.#ready.ended();
      }
    });
  }

  #delivered(lane: Lane, sent: Sent, end: DeliveryEnd): void {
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
    else this.#refuse(lane.sender, { entry: sent.entry, error: end });
    lane.waiting.shift();
    lane.attempt = 0;
    if (lane.waiting.length > 0) this.#ready.add(lane);
    else lane.sender.lanes.delete(lane.target);
    lane.sender.over.push(sent);
    this.#confirmSoon(lane.sender);
  }

  #refuse(sender: Sender, refused: RefusedSend): void {
    this.#refusedCount += 1;
    sender.refused.push(refused);
    this.#port.refused(sender, refused);
  }

  /**
   * Schedules the removal of answered calls from the sender's outbox, in one commit per turn of the
   * event loop.
   */
  #confirmSoon(sender: Sender): void {
    if (sender.isConfirming) return;
    sender.isConfirming = true;
    this.#platform.timers.defer(() => {
      this.#confirm(sender);
    });
  }

  #confirm(sender: Sender): void {
    if (sender.isDropped) return;
    const { over, refused } = sender;
    sender.over = [];
    sender.refused = [];
    const entries = over.map(({ entry }) => entry);
    this.#port.confirm(sender, entries, refused, (copies) => {
      // If this node leads the sender again, its calls may already be in flight once more.
      if (sender.isDropped) return;
      sender.isConfirming = false;
      if (copies !== undefined) {
        this.#port.settled(sender, entries, copies);
        sender.confirmAttempt = 0;
        if (sender.over.length > 0) this.#confirmSoon(sender);
        else if (sender.told.length === 0) this.#forget(sender);
        return;
      }
      sender.over = [...over.filter(({ isGone }) => !isGone), ...sender.over];
      sender.refused = [...refused, ...sender.refused];
      this.#confirmLater(sender);
    });
  }

  #confirmLater(sender: Sender): void {
    if (sender.over.length === 0) return;
    sender.isConfirming = true;
    sender.confirmAttempt += 1;
    const delayMs = retryDelayMs(sender.confirmAttempt, unconfirmed, this.#platform.random);
    this.#platform.timers.after(delayMs, () => {
      this.#confirm(sender);
    });
  }
}

/** One call that is, or was, in the committed outbox. */
interface Sent {
  readonly entry: OutboxEntry;
  /** Whether the call has been removed from the committed outbox. */
  isGone: boolean;
}

class Sender implements SendingEntity {
  readonly name: EntityName;
  readonly partition: PartitionId;
  /** The calls in the entity's committed outbox as of the last update, in order. */
  told: readonly Sent[] = [];
  readonly lanes = new TransientMap<EntityName, Lane>();
  /** The calls that have been answered but are still in the outbox. */
  over: Sent[] = [];
  refused: RefusedSend[] = [];
  isConfirming = false;
  confirmAttempt = 0;
  isDropped = false;

  constructor(name: EntityName, partition: PartitionId) {
    this.name = name;
    this.partition = partition;
  }
}

/** The calls from one entity to another, in order; the first is in flight, ready or backing off. */
interface Lane {
  readonly sender: Sender;
  readonly target: EntityName;
  readonly waiting: Sent[];
  /** The number of attempts made to deliver the first call in this queue. */
  attempt: number;
}

/**
 * Returns the next call in a lane (the queue from one sender to one target), skipping calls that
 * have been removed from the outbox.
 */
function nextWaiting(lane: Lane): Sent | undefined {
  for (;;) {
    const sent = lane.waiting[0];
    if (sent?.isGone !== true) return sent;
    lane.waiting.shift();
    lane.attempt = 0;
  }
}
