/**
 * Delivers the outboxes of the entities that this node leads: passes committed entries to
 * `OutboxDelivery`, makes the calls it requests, and records their delivery on the sending entity.
 */
import type { Runtime } from "../feature.ts";
import type { Hooks } from "../hooks.ts";
import { isInternalName } from "../registry/internal-name.ts";
import type { TurnServices } from "../turns/turn-services.ts";
import type { BackgroundAsks } from "./background-asks.ts";
import { batchOperation, type BatchAnswer } from "./batch-messages.ts";
import { sendBatch, serveBatches, type BatchOptions } from "./batches.ts";
import { ConfirmationPace } from "./confirmation-pace.ts";
import type { RefusedSend, SendingEntity } from "./confirmations.ts";
import { endCalls, endOperation } from "./end-operation.ts";
import { fullOutboxes } from "./full-outboxes.ts";
import type { Delivery } from "./lane.ts";
import { OutboxDelivery, type DeliveryEnd, type TrackedSender } from "./outbox-delivery.ts";
import { outboxCaller, sendIdText } from "./outbox-caller.ts";
import type { Confirmed, Moves } from "../turns/ports.ts";
import type { Turns } from "../turns/turns.ts";
import { majority } from "../../model/acks.ts";
import { metadataOfSend, type CallMetadata } from "../../model/call-metadata.ts";
import { LatticeError } from "../../model/error.ts";
import { callId, entityName } from "../../model/ids.ts";
import { limits } from "../../model/limits.ts";
import { traceIdOf } from "../../model/traceparent.ts";
import { hybridTimeToMs } from "../../model/time.ts";
import type { Platform, Timers } from "../../platform/platform.ts";
import type { Replica } from "../../replication/replica.ts";
import type { Entity } from "../../state/entity.ts";
import type { OutboxEntry } from "../../state/envelope/outbox.ts";
import type { SendSet } from "../../state/envelope/send-set.ts";
import { deliveryWindowMs } from "../turns/retention.ts";
import type { Buggify } from "../buggify.ts";
import type { Defects } from "../diagnostics/defects.ts";
import type { Announcer } from "../diagnostics/announcer.ts";
import type { Partitions } from "../partitions/partitions.ts";
import type { NodeCallRequest } from "../calls/node-call-request.ts";
import { recordFailures } from "./record-failures.ts";
import { SettledSends } from "./settled-sends.ts";

/**
 * The timeout of one delivery attempt is the target function's `deadlineMs` plus this allowance for
 * waiting. Attempts are repeated indefinitely.
 */
const deliveryWaitMs = 10_000;

/**
 * How long a delivery waits for an extension of the delivery deadline to be committed, before it
 * tries again.
 */
const extensionCommitMs = 50;

export interface OutboxDriverOptions extends BatchOptions {
  readonly platform: Platform;
  /** Timers that are cancelled when the node stops. */
  readonly timers: Timers;
  readonly defects: Defects;
  readonly turns: Turns;
  readonly moves: Moves;
  readonly partitions: Partitions;
  /** The cluster's time, in milliseconds since the epoch. */
  readonly clusterNow: () => number;
  readonly events: Announcer;
  readonly background?: Pick<BackgroundAsks, "told">;
  readonly buggify?:
    Pick<Buggify, "settledMin" | "promptConfirmations" | "deliveryWindowMs"> | undefined;
}

type Done = (end: DeliveryEnd) => void;

export class OutboxDriver {
  readonly #options: OutboxDriverOptions;
  readonly #delivery: OutboxDelivery;
  readonly #settled: SettledSends;
  readonly #deliveryWindowMs: number;
  readonly #timeoutMsMax: number;
  #inheritedCount = 0;

  constructor(options: OutboxDriverOptions) {
    this.#options = options;
    this.#deliveryWindowMs = options.buggify?.deliveryWindowMs ?? deliveryWindowMs;
    this.#timeoutMsMax = (options.buggify?.deliveryWindowMs ?? Infinity) / 2;
    const { timers } = options;
    const { logger, random } = options.platform;
    this.#settled = new SettledSends({
      calls: options.caller,
      timers,
      logger,
      atOnce: options.buggify?.settledMin,
    });
    this.#delivery = new OutboxDelivery(
      { timers, random },
      {
        mayLinger: (entry) => mayLinger(entry, options),
        isOfFork: ({ partition }, { writer }) => {
          const replica = options.partitions.replica(partition);
          return replica?.serving === "degraded" && replica.writer === writer;
        },
        deliver: (sender, delivery, done) => {
          const hasBegun = options.defects.run(() => {
            this.#deliver(sender, delivery, done);
          });
          if (!hasBegun) done(endOfFirst(new LatticeError("unavailable", "it could not be sent")));
        },
        confirm: (sender, over, refused, done) => {
          this.#confirm(sender, over, refused, done);
        },
        settled: (sender, over, copies) => {
          this.#noteSettled(sender, over, copies);
        },
        refused: ({ name: sender }, { entry, error }) => {
          options.events.tell({
            type: "outbox.failed",
            sender,
            id: sendIdText(entry),
            target: entityName(entry.functionName, entry.key),
            operation: entry.operation,
            code: error.code,
            message: error.message,
            call: callId(outboxCaller(sender, entry.writer), entry.number),
            ...(entry.trace === undefined ? {} : { traceId: traceIdOf(entry.trace) }),
          });
        },
      },
      new ConfirmationPace(timers, options.buggify?.promptConfirmations),
    );
  }

  get depth(): number {
    return this.#delivery.depth;
  }

  get heapBytes(): number {
    return this.#delivery.heapBytes;
  }

  get deliveredCount(): number {
    return this.#delivery.deliveredCount;
  }

  /**
   * The number of deliveries that may be duplicates: retries, and calls inherited from an earlier
   * primary.
   */
  get redeliveredCount(): number {
    return this.#delivery.redeliveredCount + this.#inheritedCount;
  }

  /**
   * Returns the outbox's hooks. They must run after those of all features, because an immediate
   * delivery may change the entity again.
   */
  hooks(services: TurnServices & Pick<Runtime, "isHeld">): Hooks {
    return {
      operations: {
        [endOperation]: endCalls(services, (key, ended) =>
          this.#options.background?.told(key, ended),
        ),
        [batchOperation]: serveBatches(this.#options),
      },
      reports: {
        fullOutboxes: () => fullOutboxes(this.#delivery.senders(), this.#options.clusterNow()),
      },
      onCommit: (partition, entity, cause) => {
        if (cause === "fork" || (entity.outbox.count === 0 && this.depth === 0)) return;
        if (!services.isHeld()) this.#delivery.update(partition, entity);
      },
      onPartition: (partition, leads) => {
        if (!leads) this.#delivery.drop(partition);
      },
    };
  }

  stop(): void {
    this.#delivery.stop();
  }

  #deliver(sender: TrackedSender, delivery: Delivery, done: Done): void {
    const replica = this.#options.partitions.replica(sender.partition);
    const obstacle = obstacleTo(sender, delivery.entries[0]!, replica);
    if (obstacle !== undefined) {
      done(endOfFirst(new LatticeError("unavailable", obstacle)));
    } else if (replica?.diskState === "works" && !replica.isDurable(sender.name)) {
      this.#whenDurable(replica, sender, (problem) => {
        if (problem === undefined) this.#call(sender, delivery, done);
        else done(endOfFirst(problem));
      });
    } else this.#call(sender, delivery, done);
  }

  #call(sender: TrackedSender, delivery: Delivery, done: Done): void {
    const replica = this.#options.partitions.replica(sender.partition);
    // The first call is the oldest, so its delivery deadline is valid for the others too.
    const entry = delivery.entries[0]!;
    const deliveryDeadline = this.#deliveryDeadlineOf(entry, replica?.committedDeliveryDeadline);
    const now = this.#options.clusterNow();
    const timeoutMs = this.#timeoutOf(delivery);
    if (deliveryDeadline < now + timeoutMs) {
      // Do not extend again while an extension is being committed, because each new one would delay
      // the last.
      const isAsked = replica !== undefined && replica.deliveryDeadline >= now + timeoutMs;
      if (!isAsked)
        this.#extendDeliveryDeadline(
          sender,
          now + Math.max(0, timeoutMs - this.#deliveryWindowMs / 2),
        );
      done({ retryInMs: extensionCommitMs });
      return;
    }
    const retryInMs = this.#holdSender(sender, delivery);
    if (retryInMs > 0) {
      done({ retryInMs });
      return;
    }
    this.#send(sender, delivery, this.#requestOf(sender, delivery, deliveryDeadline), (answer) => {
      this.#noteAnswer(sender, delivery, answer);
      done(answer);
    });
  }

  /** Builds the request for the first call of a delivery. */
  #requestOf(sender: TrackedSender, delivery: Delivery, endsAt: number): NodeCallRequest {
    const replica = this.#options.partitions.replica(sender.partition);
    const entry = delivery.entries[0]!;
    const caller = sender.callerOf(entry.writer);
    const name = { caller, number: entry.number, path: "", endsAt };
    const committed =
      sendsIfPacked(sender, replica) ?? replica?.committedEntity(sender.name)?.outbox.pending;
    return {
      functionName: entry.functionName,
      key: entry.key,
      operation: entry.operation,
      isQuery: false,
      input: entry.input,
      metadata: metadataOfSend(name, entry, safeguardsOf(delivery, replica)),
      timeoutMs: this.#timeoutOf(delivery),
      numbers: { settled: settledBelow(entry, committed) },
      isRetry: delivery.attempt > 1 || delivery.isInDoubt || entry.writer !== replica?.writer,
      session: undefined,
    };
  }

  #send(
    sender: SendingEntity,
    { entries }: Delivery,
    first: NodeCallRequest,
    done: (answer: BatchAnswer) => void,
  ): void {
    if (entries.length > 1) {
      sendBatch(this.#options, first, entries, done);
      return;
    }
    this.#options.caller.call(first, (end) => {
      if (end.type === "failed" && end.lateAt !== undefined)
        this.#extendDeliveryDeadline(sender, end.lateAt);
      done(endOfFirst(end.type === "ok" ? undefined : end.error));
    });
  }

  /** Counts inherited calls, and ends the hold of `#holdSender` for those that took no effect. */
  #noteAnswer(
    { partition }: SendingEntity,
    { entries, attempt }: Delivery,
    { ends }: BatchAnswer,
  ): void {
    const { partitions, moves } = this.#options;
    const isInherited = entries[0]!.writer !== partitions.replica(partition)?.writer;
    if (isInherited && attempt === 1) this.#inheritedCount += ends.length;
    for (const [index, entry] of entries.entries()) {
      if (index >= ends.length || ends[index] !== undefined) moves.ended(partition, entry);
    }
  }

  #timeoutOf({ entries }: Delivery): number {
    const { functionName } = entries[0]!;
    const isInternal = entries.every(({ operation }) => isInternalName(operation));
    // A handler that only other nodes have may take as long as any; a relay of events runs none.
    const unknownMs = isInternal ? 0 : limits.deadlineMsMax;
    const deadlineMs = this.#options.registry.deadlineMsOf(functionName) ?? unknownMs;
    return Math.min(deliveryWaitMs + deadlineMs, this.#timeoutMsMax);
  }

  /**
   * Keeps the sender's partition from moving during a call to a stateless target. Such a target
   * keeps no record of the call, so the sender's next primary would run it again.
   * @returns the milliseconds until a retry if the partition is about to move, otherwise 0
   */
  #holdSender({ partition }: SendingEntity, { entries }: Delivery): number {
    const { functionName } = entries[0]!;
    const { registry, moves } = this.#options;
    const target = registry.has(functionName) ? registry.find(functionName) : undefined;
    if (target?.isStateless !== true) return 0;
    const retryInMs = moves.retryAfterMs(partition, target, Infinity);
    if (retryInMs === 0) for (const entry of entries) moves.began(partition, entry, target);
    return retryInMs;
  }

  /**
   * Delays a delivery until the commit that sent the call is on disk. Otherwise a crash could lose
   * that commit but keep the call's effect. The sending handler would then be retried, and send the
   * call again (rule 31 of `replication/README.md`).
   */
  #whenDurable(
    replica: Replica<Entity>,
    sender: SendingEntity,
    done: (problem: LatticeError | undefined) => void,
  ): void {
    const { partitions, platform } = this.#options;
    const now = platform.clock.now();
    const token: Confirmed = {
      confirmed: ({ type }) => {
        const isThere = type === "ok";
        done(
          isThere ? undefined : new LatticeError("unavailable", "its sender is not on disk yet"),
        );
      },
    };
    const deadlineAt = now + Math.min(deliveryWaitMs, this.#timeoutMsMax);
    const waiter = { acks: "durable", token, deadlineAt } as const;
    partitions.perform(sender.partition, replica.confirm(waiter, now));
  }

  #confirm(
    sender: SendingEntity,
    over: readonly OutboxEntry[],
    refused: readonly RefusedSend[],
    done: (copies: number | undefined) => void,
  ): void {
    this.#options.turns.runInternal(
      this.#options.addresses.ofName(sender.name),
      (draft) => {
        recordFailures(draft, refused);
        const failed = new Set(refused.map(({ entry }) => entry));
        draft.confirmSent(over.filter((entry) => !failed.has(entry)));
      },
      (outcome) => {
        for (const entry of over) this.#options.moves.ended(sender.partition, entry);
        done(outcome.type === "ok" ? outcome.copies : undefined);
      },
    );
  }

  #extendDeliveryDeadline({ partition }: SendingEntity, time: number): void {
    const { partitions, platform } = this.#options;
    const effects = partitions
      .replica(partition)
      ?.extendDeliveryDeadline(Math.ceil(time + this.#deliveryWindowMs), platform.clock.now());
    if (effects !== undefined) partitions.perform(partition, effects);
  }

  /**
   * Queues notices that tell the targets of finished outbox calls when they can stop deduplicating
   * them. A call cannot arrive again once a majority has removed it from the outbox and all its
   * attempts have ended.
   */
  #noteSettled(sender: SendingEntity, over: readonly OutboxEntry[], copies: number): void {
    const replica = this.#options.partitions.replica(sender.partition);
    const owners = replica?.owners?.processes.length ?? Infinity;
    if (replica?.serving !== "primary" || copies < majority(owners)) return;
    for (const entry of over) {
      const caller = sender.callerOf(entry.writer);
      const until = this.#deliveryDeadlineOf(entry, replica.deliveryDeadline);
      const target = entityName(entry.functionName, entry.key);
      this.#settled.note(target, { caller, below: entry.number + 1, until });
    }
  }

  /**
   * Returns the cluster time by which all attempts to deliver an entry must end.
   * @param deliveryDeadline the delivery deadline of the sender's partition
   */
  #deliveryDeadlineOf({ hybridTime }: OutboxEntry, deliveryDeadline = 0): number {
    return Math.max(hybridTimeToMs(hybridTime) + this.#deliveryWindowMs, deliveryDeadline);
  }
}

/** The answer for a delivery that sent no batch: only its first call has an end. */
function endOfFirst(end: LatticeError | undefined): BatchAnswer {
  return { ends: [end], runCount: 0 };
}

/**
 * Whether a delivered call may stay in the outbox a little longer, to be removed together with others.
 * A call to a target without state may not, because a failover would run it again. Nor may an event
 * or a redelivered call: only so many of them fit into the outbox, and the next is waiting for room.
 */
function mayLinger(entry: OutboxEntry, { registry }: OutboxDriverOptions): boolean {
  const { functionName, operation, wasParked } = entry;
  if (wasParked === true || isInternalName(operation)) return false;
  return registry.has(functionName) && !registry.find(functionName).isStateless;
}

function safeguardsOf(
  { entries, isInDoubt }: Delivery,
  replica: Replica<Entity> | undefined,
): Pick<CallMetadata, "acks" | "whenSplit"> {
  return {
    // The sender forgets the call when its target has it on disk, wherever there are disks.
    acks: replica?.diskState === "works" ? "durable" : undefined,
    // An event that a fork has taken might take effect on the other side too, and so might all the
    // calls of an unanswered batch.
    whenSplit: isInDoubt || isInternalName(entries[0]!.operation) ? "refuse" : undefined,
  };
}

/**
 * Returns a call number such that all lower-numbered calls with the same `writer` id have been
 * removed from the committed outbox.
 */
function settledBelow({ writer, number }: OutboxEntry, committed: SendSet | undefined): number {
  return Math.min(number, committed?.firstOf(writer)?.number ?? 0);
}

/**
 * Returns the pending sends of a packed sender, if they are known without waking it. Otherwise every
 * retry would read a cold key, and a wave of retries could fill the memory.
 */
function sendsIfPacked(
  { name, digest, pending }: TrackedSender,
  replica: Replica<Entity> | undefined,
): SendSet | undefined {
  const isKnown = replica?.serving === "primary" && replica.summary(name)?.digest === digest;
  return isKnown ? pending : undefined;
}

/**
 * Returns the reason why an outbox entry must not be delivered now, if any. For example, an
 * inherited entry must wait until this node has a majority and has committed the previous primary's
 * log. Until then the entry may be stale: its target may have run and forgotten the call, and would
 * run it again.
 */
function obstacleTo(
  sender: TrackedSender,
  entry: OutboxEntry,
  replica: Replica<Entity> | undefined,
): string | undefined {
  const newest = sendsIfPacked(sender, replica) ?? replica?.tip(sender.name, false)?.outbox.pending;
  if (newest?.has(entry) !== true) return "its delivery is over";
  if (replica?.diskState === "fails") return "too few of the owners can write to their disks";
  const isOurs = entry.writer === replica?.writer || replica?.serving === "primary";
  return isOurs ? undefined : `${sender.name} is served without a majority`;
}
