/**
 * Delivers the outboxes of the entities that this node leads: tells the scheduler what is
 * committed, makes its calls, and commits on the sender that they have arrived.
 */
import { sendIdText } from "../../functions/failed-send-operations.ts";
import { isInternalName } from "../../functions/internal-name.ts";
import { OutboxDelivery, type RefusedSend } from "../../functions/outbox-delivery.ts";
import { outboxCaller } from "../../functions/outbox-caller.ts";
import type { Confirmed } from "../../functions/ports.ts";
import type { Registry } from "../../functions/registry.ts";
import type { Turns } from "../../functions/turns.ts";
import { majority } from "../../model/acks.ts";
import { plainTerms, type CallTerms } from "../../model/call-terms.ts";
import { LatticeError } from "../../model/error.ts";
import { callId, entityName, type EntityName, type PartitionId } from "../../model/ids.ts";
import { traceIdOf } from "../../model/traceparent.ts";
import { hybridTimeToMs } from "../../model/time.ts";
import type { Platform } from "../../platform/platform.ts";
import type { Replica } from "../../replication/replica.ts";
import type { Entity } from "../../state/entity.ts";
import type { OutboxEntry } from "../../state/outbox.ts";
import { isSameSend } from "../../state/send.ts";
import type { SendId } from "../../state/send.ts";
import type { Buggify } from "../buggify.ts";
import type { Defects } from "../defects.ts";
import type { Announcer } from "../events/announcer.ts";
import type { Partitions } from "../partitions/partitions.ts";
import type { Addresses } from "./addresses.ts";
import { LedEntities } from "./led-entities.ts";
import type { Numbers } from "./node-call-request.ts";
import type { NodeCaller } from "./node-caller.ts";
import { SettledSends } from "./settled-sends.ts";

/** Timeout of one attempt; the scheduler retries for ever. */
const deliveryTimeoutMs = 10_000;
/**
 * Attempts may end up to so long after the commit that sent the call; later ones need a larger
 * reach of the partition.
 */
const sendReachMs = 60_000;

/** A later end of attempts is usually committed within this time. */
const reachCommitMs = 50;

export interface OutboxDriverOptions {
  readonly platform: Platform;
  readonly defects: Defects;
  readonly registry: Registry;
  readonly turns: Turns;
  readonly addresses: Addresses;
  readonly caller: NodeCaller;
  readonly partitions: Partitions;
  /** The cluster's time, in milliseconds since the epoch. */
  readonly clusterNow: () => number;
  readonly events: Announcer;
  readonly buggify?: Pick<Buggify, "settledMin" | "sendReachMs"> | undefined;
}

type Done = Parameters<ConstructorParameters<typeof OutboxDelivery>[1]["deliver"]>[3];

export class OutboxDriver {
  readonly #options: OutboxDriverOptions;
  readonly #delivery: OutboxDelivery;
  /** Entities with outboxes that the scheduler knows. */
  readonly #told = new LedEntities();
  readonly #settled: SettledSends;
  readonly #reachMs: number;
  readonly #timeoutMs: number;
  #inheritedCount = 0;

  constructor(options: OutboxDriverOptions) {
    this.#options = options;
    this.#reachMs = options.buggify?.sendReachMs ?? sendReachMs;
    this.#timeoutMs = Math.min(deliveryTimeoutMs, this.#reachMs / 2);
    const { timers, logger } = options.platform;
    this.#settled = new SettledSends({
      ...{ calls: options.caller, timers, logger },
      atOnce: options.buggify?.settledMin,
    });
    this.#delivery = new OutboxDelivery(options.platform, {
      deliver: (sender, entry, attempt, done) => {
        const hasBegun = options.defects.run(() => {
          this.#deliver(sender, entry, attempt, done);
        });
        if (!hasBegun) done(new LatticeError("unavailable", "it could not be sent"));
      },
      confirm: (sender, over, refused, done) => {
        this.#confirm(sender, over, refused, done);
      },
      settled: (sender, over, copies) => {
        this.#noteSettled(sender, over, copies);
      },
      refused: (sender, { entry, error }) => {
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
    });
  }

  get depth(): number {
    return this.#delivery.depth;
  }

  get deliveredCount(): number {
    return this.#delivery.deliveredCount;
  }

  /** Deliveries that may have been made before: repeated ones, and those of an earlier primary. */
  get redeliveredCount(): number {
    return this.#delivery.redeliveredCount + this.#inheritedCount;
  }

  partitionEnded(partition: PartitionId): void {
    for (const name of this.#told.take(partition)) this.#delivery.drop(name);
  }

  /** The committed state of an entity that this node leads moved on. */
  entityChanged(partition: PartitionId, entity: Entity): void {
    const { entries } = entity.outbox;
    // Fast path: most entities send nothing.
    if (entries.length > 0 || !this.#told.isEmpty) this.#update(partition, entity.name, entries);
  }

  #update(partition: PartitionId, name: EntityName, entries: readonly OutboxEntry[]): void {
    if (entries.length === 0 && !this.#told.has(partition, name)) return;
    // Before the calls are made, because one that is delivered at once may come back here.
    if (entries.length > 0) this.#told.add(partition, name);
    else this.#told.delete(partition, name);
    this.#delivery.update(name, entries);
  }

  stop(): void {
    this.#delivery.stop();
    this.#settled.stop();
  }

  #deliver(sender: EntityName, entry: OutboxEntry, attempt: number, done: Done): void {
    const { partitions } = this.#options;
    const replica = partitions.replica(partitions.partitionOf(sender));
    const obstacle = obstacleTo(sender, entry, replica);
    if (obstacle !== undefined) {
      done(new LatticeError("unavailable", obstacle));
    } else if (replica?.diskState === "works" && !replica.isDurable(sender)) {
      this.#whenDurable(replica, sender, (problem) => {
        if (problem === undefined) this.#call(sender, entry, attempt, done);
        else done(problem);
      });
    } else this.#call(sender, entry, attempt, done);
  }

  #call(sender: EntityName, entry: OutboxEntry, attempt: number, done: Done): void {
    const { caller, partitions } = this.#options;
    const replica = partitions.replica(partitions.partitionOf(sender));
    const isInherited = entry.writer !== replica?.writer;
    if (isInherited && attempt === 1) this.#inheritedCount += 1;
    const reach = this.#reachOf(entry, replica?.committedReach);
    const now = this.#options.clusterNow();
    if (reach < now + this.#timeoutMs) {
      // Not again while an extension is being committed: each one would make the last wait for more.
      const isAsked = replica !== undefined && replica.reach >= now + this.#timeoutMs;
      if (!isAsked) this.#extendReach(sender, now);
      done({ retryInMs: reachCommitMs });
      return;
    }
    caller.call(
      {
        functionName: entry.functionName,
        key: entry.key,
        operation: entry.operation,
        isQuery: false,
        input: entry.input,
        terms: this.#termsOf(sender, entry, reach),
        timeoutMs: this.#timeoutMs,
        numbers: this.#numbersOf(sender, entry),
        isRetry: attempt > 1 || isInherited,
        session: undefined,
      },
      (end) => {
        if (end.type === "failed" && end.lateAt !== undefined)
          this.#extendReach(sender, end.lateAt);
        done(end.type === "ok" ? undefined : end.error);
      },
    );
  }

  /**
   * Rule 31: the effect of a call must not outlast its cause, or the caller of the sender would try
   * again, and send it twice.
   */
  #whenDurable(
    replica: Replica<Entity>,
    sender: EntityName,
    done: (problem: LatticeError | undefined) => void,
  ): void {
    const { partitions, platform } = this.#options;
    const now = platform.clock.now();
    const token: Confirmed = {
      released: ({ type }) => {
        const isThere = type === "ok";
        done(
          isThere ? undefined : new LatticeError("unavailable", "its sender is not on disk yet"),
        );
      },
    };
    const waiter = { acks: "durable", token, deadlineAt: now + this.#timeoutMs } as const;
    partitions.perform(partitions.partitionOf(sender), replica.confirm(waiter, now));
  }

  #termsOf(sender: EntityName, entry: OutboxEntry, endsAt: number): CallTerms {
    const { registry, partitions } = this.#options;
    const hasDisks = partitions.replica(partitions.partitionOf(sender))?.diskState === "works";
    const { functionName, number, writer, trace = "", principal = "" } = entry;
    const whenSplit = registry.has(functionName)
      ? registry.find(functionName).settings.whenSplit
      : "serve";
    return {
      caller: outboxCaller(sender, writer),
      number,
      path: "",
      endsAt,
      principal,
      outbox: true,
      // The sender forgets the call when its target has it on disk, wherever there are disks.
      acks: hasDisks ? "durable" : undefined,
      // An event that a fork has taken might take effect on the other side too.
      whenSplit: isInternalName(entry.operation) ? "refuse" : whenSplit,
      readFrom: "primary",
      inSession: false,
      ageTime: 0,
      ageId: "",
      chain: plainTerms.chain,
      trace,
    };
  }

  #confirm(
    sender: EntityName,
    over: readonly OutboxEntry[],
    refused: readonly RefusedSend[],
    done: (copies: number | undefined) => void,
  ): void {
    this.#options.turns.runInternal(
      this.#options.addresses.ofName(sender),
      (draft) => {
        for (const { entry, error } of refused) draft.failSent(entry, error);
        const isRefused = (id: SendId): boolean =>
          refused.some(({ entry }) => isSameSend(entry, id));
        draft.confirmSent(over.filter((entry) => !isRefused(entry)));
      },
      (outcome) => {
        done(outcome.type === "ok" ? outcome.copies : undefined);
      },
    );
  }

  /** Below `settled` the committed outbox holds nothing more of this entry's writer. */
  #numbersOf(sender: EntityName, { writer, number }: OutboxEntry): Numbers {
    const { partitions } = this.#options;
    return {
      get settled() {
        const replica = partitions.replica(partitions.partitionOf(sender));
        const entries = replica?.committedEntity(sender)?.outbox.entries ?? [];
        return Math.min(number, entries.find((entry) => entry.writer === writer)?.number ?? 0);
      },
    };
  }

  #extendReach(sender: EntityName, time: number): void {
    const { partitions, platform } = this.#options;
    const partition = partitions.partitionOf(sender);
    const effects = partitions
      .replica(partition)
      ?.extendReach(Math.ceil(time + this.#reachMs), platform.clock.now());
    if (effects !== undefined) partitions.perform(partition, effects);
  }

  /**
   * Notes calls that are over: once a majority knows that and all attempts have ended, they cannot
   * come again.
   */
  #noteSettled(sender: EntityName, over: readonly OutboxEntry[], copies: number): void {
    const { partitions } = this.#options;
    const replica = partitions.replica(partitions.partitionOf(sender));
    const owners = replica?.owners?.processes.length ?? Infinity;
    if (replica?.serving !== "primary" || copies < majority(owners)) return;
    for (const entry of over) {
      const caller = outboxCaller(sender, entry.writer);
      const until = this.#reachOf(entry, replica.reach);
      const target = entityName(entry.functionName, entry.key);
      this.#settled.note(target, { caller, below: entry.number + 1, until });
    }
  }

  /** When attempts must end at the latest. @param reach of its partition */
  #reachOf({ hybridTime }: OutboxEntry, reach = 0): number {
    return Math.max(hybridTimeToMs(hybridTime) + this.#reachMs, reach);
  }
}

/**
 * Why it must not be sent now, if so. Without a majority, or while a predecessor's log is
 * uncommitted, the call may have been delivered already and its target may have forgotten it.
 */
function obstacleTo(
  sender: EntityName,
  entry: OutboxEntry,
  replica: ReturnType<Partitions["replica"]>,
): string | undefined {
  const newest = replica?.tip(sender, false);
  if (newest?.outbox.get(entry) === undefined) return "its delivery is over";
  if (replica?.diskState === "fails") return "too few of the owners can write to their disks";
  const isOurs = entry.writer === replica?.writer || replica?.serving === "primary";
  return isOurs ? undefined : `${sender} is served without a majority`;
}
