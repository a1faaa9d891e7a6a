/**
 * Makes one attempt at a delivery. A first attempt goes straight to the target's primary: into turns
 * on this node, or as one message to another. Only a retry goes through `NodeCaller`, which looks for
 * other owners and may accept degraded service.
 */
import { metadataOfSend, type CallMetadata } from "../../model/call-metadata.ts";
import { LatticeError } from "../../model/error.ts";
import type { NodeId, PartitionId } from "../../model/ids.ts";
import { limits } from "../../model/limits.ts";
import { hybridTimeToMs } from "../../model/time.ts";
import { DeadlineWheel } from "../../platform/deadline-wheel.ts";
import type { Platform } from "../../platform/platform.ts";
import type { Replica } from "../../replication/replica.ts";
import type { Entity } from "../../state/entity.ts";
import type { OutboxEntry } from "../../state/envelope/outbox.ts";
import type { Buggify } from "../buggify.ts";
import type { Attempts } from "../calls/attempts.ts";
import type { NodeCaller } from "../calls/node-caller.ts";
import type { Routes } from "../cluster/routes.ts";
import type { Links } from "../links/links.ts";
import type { Partitions } from "../partitions/partitions.ts";
import { isInternalName } from "../registry/internal-name.ts";
import type { Registry } from "../registry/registry.ts";
import { ageIdOf } from "../turns/age.ts";
import type { Confirmed } from "../turns/ports.ts";
import { deliveryWindowMs } from "../turns/retention.ts";
import { endOfFirst, unanswered, type BatchAnswer } from "./batch-messages.ts";
import type { BatchServices } from "./batch-run.ts";
import type { Delivery, RemoteServices } from "./delivery.ts";
import { LoggedSend } from "./logged-sends.ts";
import type { Sender } from "./sender.ts";

/** An attempt's timeout is the target function's `deadlineMs`, plus this allowance for waiting. */
const deliveryWaitMs = 10_000;
/** How long a delivery waits for a later delivery deadline to be committed, before it tries again. */
const extensionCommitMs = 50;

export interface DeliveryDispatcherOptions extends BatchServices {
  readonly self: NodeId;
  readonly platform: Platform;
  readonly registry: Registry;
  readonly partitions: Partitions;
  readonly routes: Pick<Routes, "primaryOf" | "ownersOf" | "tableId">;
  readonly links: Pick<Links, "link">;
  readonly attempts: Pick<Attempts, "send" | "cancel">;
  readonly caller: Pick<NodeCaller, "call">;
  /** The cluster's time, in milliseconds since the epoch. */
  readonly clusterNow: () => number;
  readonly buggify?: Pick<Buggify, "deliveryWindowMs"> | undefined;
}

export class DeliveryDispatcher {
  readonly #options: DeliveryDispatcherOptions;
  readonly #remote: RemoteServices;
  readonly #windowMs: number;
  readonly #timeoutMsMax: number;

  constructor(options: DeliveryDispatcherOptions) {
    const { platform, routes, attempts, buggify } = options;
    this.#options = options;
    this.#remote = { routes, attempts, wheel: new DeadlineWheel(platform.clock, platform.timers) };
    this.#windowMs = buggify?.deliveryWindowMs ?? deliveryWindowMs;
    this.#timeoutMsMax = (buggify?.deliveryWindowMs ?? Infinity) / 2;
  }

  /** Makes the attempt as soon as its calls may leave. */
  deliver(sender: Sender, delivery: Delivery): void {
    const replica = this.#options.partitions.replica(sender.partition);
    if (replica?.serving !== "primary") delivery.end(unavailable("its sender has no majority"));
    else if (replica.disksFail) delivery.end(unavailable("too few disks work"));
    else if (isOver(delivery, sender, replica)) delivery.end(unavailable("it is over"));
    else if (!replica.isKept(sender.name)) this.#whenKept(replica, sender, delivery);
    else this.#leave(replica, sender, delivery);
  }

  /**
   * Returns the cluster time by which all attempts to deliver a call must end.
   * @param deliveryDeadline the delivery deadline of the sender's partition
   */
  endOf({ hybridTime }: Pick<OutboxEntry, "hybridTime">, deliveryDeadline: number): number {
    return Math.max(hybridTimeToMs(hybridTime) + this.#windowMs, deliveryDeadline);
  }

  stop(): void {
    this.#remote.wheel.clear();
  }

  /**
   * Delays a delivery until the commit that sent its calls is on disk. Otherwise a crash could lose
   * that commit but keep their effects, and the sending handler would send them again (rule 31 of
   * `replication/README.md`). That commit has already asked the disks to report.
   */
  #whenKept(replica: Replica<Entity>, sender: Sender, delivery: Delivery): void {
    const { partitions, platform } = this.#options;
    const now = platform.clock.now();
    const token: Confirmed = {
      confirmed: ({ type }) => {
        if (type === "ok") this.#leave(replica, sender, delivery);
        else delivery.end(unavailable("its sender is not on disk yet"));
      },
    };
    const deadlineAt = now + Math.min(deliveryWaitMs, this.#timeoutMsMax);
    const waiter = { acks: "kept", token, deadlineAt } as const;
    partitions.perform(sender.partition, replica.confirm(waiter, now));
  }

  #leave(replica: Replica<Entity>, sender: Sender, delivery: Delivery): void {
    this.#fillIn(replica, sender, delivery);
    const { partition } = sender;
    const retryInMs = this.#waitForDeadline(replica, partition, delivery);
    if (retryInMs > 0) return delivery.end({ retryInMs });
    if (delivery.attempt > 1) return this.#retry(partition, delivery);
    const node = this.#nodeFor(delivery);
    if (node === this.#options.self) delivery.runHere(this.#options);
    else if (node !== undefined) delivery.sendTo(node, this.#remote);
    else delivery.end(unanswered(0));
  }

  /** Fills in what the target must know of a delivery. */
  #fillIn(replica: Replica<Entity>, sender: Sender, delivery: Delivery): void {
    // The first call is the oldest, so its deadline holds for the others too.
    const first = delivery.calls[0]!;
    const { writer, number } = first;
    const endsAt = this.endOf(first, replica.committedDeliveryDeadline);
    const name = { caller: sender.callerOf(writer), number, path: "", endsAt };
    delivery.metadata = metadataOfSend(name, first, safeguardsOf(delivery, replica));
    // All of the writer's calls below this number have left the log and the committed outbox.
    const { pending, logged } = sender;
    const firstPending = pending.count === 0 ? undefined : pending.firstOf(writer);
    delivery.settled = Math.min(number, firstPending?.number ?? Infinity, logged.firstNumber);
    delivery.retry = delivery.attempt > 1 || delivery.isInDoubt || writer !== replica.writer;
    delivery.timeoutMs = this.#timeoutOf(delivery);
  }

  #timeoutOf({ address, calls }: Delivery): number {
    // A handler that only other nodes have may take as long as any; a relay of events runs none.
    const deadlineMs =
      this.#options.registry.deadlineMsOf(address.functionName) ??
      (calls.every(({ operation }) => isInternalName(operation)) ? 0 : limits.deadlineMsMax);
    return Math.min(deliveryWaitMs + deadlineMs, this.#timeoutMsMax);
  }

  /** Extends the delivery deadline if the attempt could outlast it, and returns how long to wait for that. */
  #waitForDeadline(replica: Replica<Entity>, partition: PartitionId, delivery: Delivery): number {
    const { metadata, timeoutMs } = delivery;
    const now = this.#options.clusterNow();
    if (metadata.endsAt >= now + timeoutMs) return 0;
    // Each further extension would delay the one that is being committed.
    if (replica.deliveryDeadline < now + timeoutMs)
      this.#extend(partition, now + Math.max(0, timeoutMs - this.#windowMs / 2));
    return extensionCommitMs;
  }

  /** Returns the node that runs a delivery, or else a linked owner that can pass it on. */
  #nodeFor({ address }: Delivery): NodeId | undefined {
    const { self, partitions, routes } = this.#options;
    const { partition } = address;
    if (partitions.isPrimary(partition)) return self;
    const primary = routes.primaryOf(partition);
    return this.#isLinked(primary) ? primary : routes.ownersOf(partition).find(this.#isLinked);
  }

  readonly #isLinked = (node: NodeId): boolean => this.#options.links.link(node) !== undefined;

  #retry(partition: PartitionId, delivery: Delivery): void {
    const { address, operation, input, timeoutMs, calls } = delivery;
    const age = { ageTime: calls[0]!.hybridTime, ageId: ageIdOf(delivery.metadata) };
    const request = {
      functionName: address.functionName,
      key: address.key,
      operation,
      isQuery: false,
      input,
      metadata: { ...delivery.metadata, ...age },
      timeoutMs,
      numbers: delivery,
      isRetry: true,
      session: undefined,
    };
    this.#options.caller.call(request, (end) => {
      if (end.type === "failed" && end.lateAt !== undefined) this.#extend(partition, end.lateAt);
      delivery.end(endOfFirst(end.type === "ok" ? undefined : end.error));
    });
  }

  /** Moves a partition's delivery deadline to a whole window after the cluster time `time`. */
  #extend(partition: PartitionId, time: number): void {
    const { partitions, platform } = this.#options;
    const effects = partitions
      .replica(partition)
      ?.extendDeliveryDeadline(Math.ceil(time + this.#windowMs), platform.clock.now());
    if (effects !== undefined) partitions.perform(partition, effects);
  }
}

function unavailable(why: string): BatchAnswer {
  return endOfFirst(new LatticeError("unavailable", why));
}

/**
 * Whether the log has removed a call that may have been delivered before. If an earlier primary did that,
 * the target may have forgotten the call, and would run it again.
 */
function isOver(delivery: Delivery, sender: Sender, replica: Replica<Entity>): boolean {
  const call = delivery.calls[0]!;
  if (delivery.attempt === 1 && call.writer === replica.writer) return false;
  if (call instanceof LoggedSend && call.stage !== "moved") return false;
  // A packed sender is not woken, or a wave of retries could fill the memory with cold keys.
  const isUnchanged = replica.summary(sender.name)?.digest === sender.digest;
  const newest = isUnchanged ? sender.pending : replica.tip(sender.name, false)?.outbox.pending;
  return newest?.has(call) !== true;
}

function safeguardsOf(
  { operation, isInDoubt }: Delivery,
  replica: Replica<Entity>,
): Pick<CallMetadata, "acks" | "whenSplit"> {
  return {
    // The sender forgets the call when its target has it on disk, wherever there are disks.
    acks: replica.hasDisks ? "kept" : undefined,
    // An event that a fork has taken might take effect on the other side too, and so might all the
    // calls of an unanswered batch.
    whenSplit: isInDoubt || isInternalName(operation) ? "refuse" : undefined,
  };
}
