/**
 * Plugs the outboxes into a node: passes committed ones to `OutboxDelivery`, has the courier make its
 * attempts, and commits the removal of what was delivered.
 */
import { majority } from "../../model/acks.ts";
import { LatticeError } from "../../model/error.ts";
import { callId, entityName } from "../../model/ids.ts";
import { traceIdOf } from "../../model/traceparent.ts";
import type { Timers } from "../../platform/platform.ts";
import type { OutboxEntry } from "../../state/envelope/outbox.ts";
import type { Buggify } from "../buggify.ts";
import type { Addresses } from "../calls/addresses.ts";
import type { NodeCaller } from "../calls/node-caller.ts";
import type { Announcer } from "../diagnostics/announcer.ts";
import type { Defects } from "../diagnostics/defects.ts";
import type { Runtime } from "../feature.ts";
import type { Hooks } from "../hooks.ts";
import { isInternalName } from "../registry/internal-name.ts";
import type { EntityAddress } from "../turns/entity-address.ts";
import type { TurnServices } from "../turns/turn-services.ts";
import type { Turns } from "../turns/turns.ts";
import type { BackgroundAsks } from "./background-asks.ts";
import { batchOperation, endOfFirst } from "./batch-messages.ts";
import { serveBatches, type ServingServices } from "./batch-run.ts";
import { ConfirmationPace } from "./confirmation-pace.ts";
import type { Answered, RefusedSend, SendingEntity } from "./confirmations.ts";
import { Courier, type CourierOptions } from "./courier.ts";
import type { Delivery } from "./delivery.ts";
import { endCalls, endOperation } from "./end-operation.ts";
import { fullOutboxes } from "./full-outboxes.ts";
import { outboxCaller, sendIdText } from "./outbox-caller.ts";
import { OutboxDelivery, type OutboxPort, type TrackedSender } from "./outbox-delivery.ts";
import { recordFailures } from "./record-failures.ts";
import { SettledSends } from "./settled-sends.ts";

export interface OutboxDriverOptions extends CourierOptions, Pick<ServingServices, "countServed"> {
  /** Timers that are cancelled when the node stops. */
  readonly timers: Timers;
  readonly defects: Defects;
  readonly turns: Turns;
  readonly addresses: Addresses;
  readonly caller: Pick<NodeCaller, "call" | "change">;
  readonly events: Announcer;
  readonly background?: Pick<BackgroundAsks, "told">;
  readonly buggify?:
    Pick<Buggify, "settledMin" | "promptConfirmations" | "deliveryWindowMs"> | undefined;
}

export class OutboxDriver implements OutboxPort {
  readonly delivery: OutboxDelivery;
  readonly #options: OutboxDriverOptions;
  readonly #courier: Courier;
  readonly #settled: SettledSends;

  constructor(options: OutboxDriverOptions) {
    const { timers, caller: calls, buggify } = options;
    const { logger, random } = options.platform;
    this.#options = options;
    this.#courier = new Courier(options);
    this.#settled = new SettledSends({ calls, timers, logger, atOnce: buggify?.settledMin });
    const pace = new ConfirmationPace(timers, buggify?.promptConfirmations);
    this.delivery = new OutboxDelivery({ timers, random }, this, pace);
  }

  /**
   * Returns the outbox's hooks. They must run after those of all features, because an immediate
   * delivery may change the entity again.
   */
  hooks(services: TurnServices & Pick<Runtime, "isHeld">): Hooks {
    const { delivery } = this;
    const { background, clusterNow } = this.#options;
    return {
      operations: {
        [endOperation]: endCalls(services, (key, ended) => background?.told(key, ended)),
        [batchOperation]: serveBatches(this.#options),
      },
      reports: { fullOutboxes: () => fullOutboxes(delivery.senders(), clusterNow()) },
      beforeCommit: ({ draft, part, request: { address } }) => {
        // The commit of a transaction may wait for long, or be made again on another state.
        if (draft!.hasOutput && part === undefined)
          delivery.confirmationsOf(address.partition, address.name)?.addTo(draft!);
      },
      onCommit: (partition, entity, cause) => {
        if (cause === "fork" || (entity.outbox.count === 0 && delivery.depth === 0)) return;
        if (!services.isHeld()) delivery.update(partition, entity);
      },
      onPartition: (partition, leads) => {
        if (!leads) delivery.drop(partition);
      },
    };
  }

  stop(): void {
    this.delivery.stop();
    this.#courier.stop();
  }

  addressOf({ functionName, key }: OutboxEntry): EntityAddress {
    return this.#options.addresses.of(functionName, key);
  }

  isInherited({ partition }: SendingEntity, { writer }: OutboxEntry): boolean {
    return writer !== this.#options.partitions.replica(partition)?.writer;
  }

  deliver(sender: TrackedSender, delivery: Delivery): void {
    try {
      this.#courier.deliver(sender, delivery);
    } catch (error) {
      this.#options.defects.note(error);
      delivery.end(endOfFirst(new LatticeError("unavailable", "it could not be sent")));
    }
  }

  /**
   * A call to a target without state may not linger, because a failover would run it again. Nor may an
   * event or a redelivered call: only so many of them fit into the outbox, and the next is waiting for room.
   */
  mayLinger({ functionName, operation, wasParked }: OutboxEntry): boolean {
    const { registry } = this.#options;
    if (wasParked === true || isInternalName(operation)) return false;
    return registry.has(functionName) && !registry.isStateless(functionName);
  }

  confirm(
    sender: SendingEntity,
    over: readonly Answered[],
    done: (isHeld: boolean | undefined) => void,
  ): void {
    const { turns, addresses, moves, partitions } = this.#options;
    turns.runInternal(
      addresses.ofName(sender.name),
      (draft) => {
        recordFailures(draft, over.filter(isRefused));
        draft.confirmSent(over.filter((call) => !isRefused(call)).map(({ entry }) => entry));
      },
      (outcome) => {
        for (const { entry } of over) moves.ended(sender.partition, entry);
        const ownerCount = partitions.replica(sender.partition)?.owners?.processes.length;
        if (outcome.type !== "ok") done(undefined);
        else done(outcome.copies >= majority(ownerCount ?? Infinity));
      },
    );
  }

  settled(sender: SendingEntity, { entry, target }: Answered): void {
    const { partitions, moves } = this.#options;
    // A deploy may have given state to a target that had none when the call left.
    moves.ended(sender.partition, entry);
    const replica = partitions.replica(sender.partition);
    if (replica?.serving !== "primary") return;
    const until = this.#courier.endOf(entry, replica.deliveryDeadline);
    const caller = sender.callerOf(entry.writer);
    this.#settled.note(target, { caller, below: entry.number + 1, until });
  }

  refused({ name: sender }: SendingEntity, { entry, error }: RefusedSend): void {
    this.#options.events.tell({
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
  }
}

function isRefused(call: Answered): call is Answered & RefusedSend {
  return call.error !== undefined;
}
