/**
 * Tells `TimerDelivery` which committed timers may fire, and runs their handlers on this node when
 * they are due.
 */
import type { Runtime } from "../../runtime/feature.ts";
import type { EntityAddress } from "../../runtime/turns/entity-address.ts";
import type { TurnOutcome } from "../../runtime/turns/ports.ts";
import { TimerDelivery, type TimerDone, type TimerTask } from "./timer-delivery.ts";
import { ownTurnError } from "../../runtime/turns/turn-failures.ts";
import { isOfEarlierRun } from "../../model/earlier-runs.ts";
import { LatticeError } from "../../model/error.ts";
import type { EntitySummary } from "../../model/entity-summary.ts";
import type { EntityName, PartitionId } from "../../model/ids.ts";
import { LedKeys } from "../../model/led-keys.ts";
import { isInternalName } from "../../runtime/registry/internal-name.ts";
import type { Draft } from "../../state/draft.ts";
import { Entity } from "../../state/entity.ts";
import { noTimers, type EntityTimer } from "../../state/envelope/timers.ts";
import { isDeliberate } from "../../runtime/turns/deliberate-refusal.ts";
import { FailingTimers } from "./failing-timers.ts";
import { HeldTimers } from "./held-timers.ts";
import { Leases } from "./leases.ts";
import { recordAlias } from "../../runtime/context/work.ts";
import { outboxCaller } from "../../runtime/outbox/outbox-caller.ts";
import type { SendId, SendRequest } from "../../state/envelope/send.ts";
import { ageOfTimer, callOfTimer, workOfTimer } from "./timer-turn.ts";
import { expiryTimerId } from "../../state/envelope/expiry.ts";

/**
 * How long a due timer waits for a handler that this node lacks. The handler may yet be deployed,
 * because the timer may have been set by newer code, during a deploy or before a rollback.
 */
const missingHandlerMs = 24 * 3_600_000;

/** A rule by which a feature changes which timers an entity runs. */
export interface TimerRule {
  /** @param timers the timers that the entity stores */
  timersOf(entity: Entity, timers: readonly EntityTimer[]): readonly EntityTimer[];
  /** The number of those timers in a packed entity. It must not depend on the time. */
  countOf(name: EntityName, summary: EntitySummary, storedCount: number): number;
  /** The call to keep if one of the timers that this rule has added fails. */
  keptCall?(
    timer: EntityTimer,
    entity: Entity,
  ): Pick<EntityTimer, "operation" | "input"> | undefined;
}

export class TimerDriver {
  readonly delivery: TimerDelivery;
  readonly failing: FailingTimers;
  readonly #runtime: Runtime;
  /** The entities whose timers have been passed to `delivery`. */
  readonly #told = new LedKeys<EntityName>();
  readonly #rules: TimerRule[] = [];
  readonly #held: HeldTimers;
  readonly #leases: Leases;
  /** The number of timers in each partition's dormant keys, which `delivery` does not hold. */
  readonly #dormantCounts = new Map<PartitionId, number>();

  constructor(runtime: Runtime) {
    this.#runtime = runtime;
    const { scheduler, clusterNow, platform, events } = runtime;
    this.failing = new FailingTimers(platform);
    this.delivery = new TimerDelivery({
      scheduler,
      clusterNow,
      random: platform.random,
      perform: (task, done) => {
        const hasBegun = runtime.defects.run(() => this.#perform(task, done));
        if (!hasBegun) done(new LatticeError("unavailable", "it did not begin"));
      },
      ran: (task, error) => this.#ran(task, error),
      refused: ({ entity, timer: { id, operation } }, { code, message }) => {
        events.tell({ type: "timer.failed", entity, id, operation, code, message });
      },
    });
    this.#held = new HeldTimers({ clock: platform.clock, timers: scheduler }, this.#released);
    this.#leases = new Leases(runtime, this.#released);
  }

  /** Whether any timers are waiting for an import to end, or for a client to leave. */
  get holdsTimers(): boolean {
    return !this.#held.isEmpty || !this.#leases.isEmpty;
  }

  /** The number of timers that wait on this node. */
  get count(): number {
    let { count } = this.delivery;
    for (const dormantCount of this.#dormantCounts.values()) count += dormantCount;
    return count;
  }

  /** The number of timers that a packed entity has to run. */
  countOf(name: EntityName, summary: EntitySummary): number {
    let count = summary.timerCount;
    for (const rule of this.#rules) count = rule.countOf(name, summary, count);
    return count;
  }

  addRule(rule: TimerRule): void {
    this.#rules.push(rule);
  }

  /**
   * Keeps an entity's timers from firing until the import that is about to write the entity has
   * finished.
   */
  hold(name: EntityName): void {
    this.#held.add(name);
  }

  /** Keeps holding the timers of imported entities, because their import goes on. */
  prolongHold(): void {
    this.#held.prolong();
  }

  /** Reschedules an entity's timers after a commit. */
  entityChanged(partition: PartitionId, entity: Entity): void {
    let present = entity.timers;
    this.failing.timersChanged(entity.name, present);
    for (const rule of this.#rules) present = rule.timersOf(entity, present);
    // Fast path: most entities have none.
    if (present.length === 0 && this.#told.size === 0) return;
    const { name } = entity;
    const timers = this.#held.has(name) || this.#runtime.isHeld() ? noTimers : present;
    if (timers.length === 0 && this.#told.get(partition, name) === undefined) return;
    this.delivery.update(name, this.#leases.free(name, timers));
    if (timers.length > 0) this.#told.set(partition, name, name);
    else this.#told.delete(partition, name);
  }

  /** Keeps only the number of a key's timers while it is dormant. */
  dormancyChanged(
    partition: PartitionId,
    name: EntityName,
    summary: EntitySummary,
    isDormant: boolean,
  ): void {
    const change = (isDormant ? 1 : -1) * this.countOf(name, summary);
    this.#dormantCounts.set(partition, (this.#dormantCounts.get(partition) ?? 0) + change);
    if (!isDormant) return;
    this.delivery.update(name, noTimers);
    this.#told.delete(partition, name);
  }

  /** Cancels a partition's timers if this node no longer leads it. Its new primary fires them. */
  partitionChanged(partition: PartitionId, leads: boolean): void {
    this.#dormantCounts.delete(partition);
    if (leads) return;
    this.failing.partitionLost(partition);
    for (const name of this.#told.take(partition)) {
      this.delivery.update(name, noTimers);
      this.#leases.drop(name);
    }
  }

  readonly #released = (name: EntityName): void => {
    const { partitions, dormantKeys } = this.#runtime;
    const partition = partitions.partitionOf(name);
    if (!partitions.isPrimary(partition)) return;
    const replica = partitions.replica(partition)!;
    if (replica.summary(name) !== undefined) dormantKeys.announceAgain(name);
    else this.entityChanged(partition, replica.committedEntity(name) ?? Entity.create(name));
  };

  /** Notes how a run of a repeating timer has ended. With `ctx.fail`, a handler skips a period on purpose. */
  #ran({ entity, timer }: TimerTask, error: LatticeError | undefined): void {
    if (timer.every === undefined) return;
    if (error === undefined || isDeliberate(error)) return this.failing.forget(entity, timer.id);
    const { partitions, turns } = this.#runtime;
    const message = turns.meter.failures.thrownFor(error) ?? error.message;
    this.failing.failed(partitions.partitionOf(entity), entity, timer, {
      code: error.code,
      message,
    });
  }

  #perform(task: TimerTask, done: TimerDone): void {
    const address = this.#runtime.addresses.ofName(task.entity);
    if (this.#isMissing(task, address)) {
      const what = `${address.name}: its handler ${task.timer.operation} is not in this version`;
      done(new LatticeError("unavailable", what), true);
    } else if (task.failure !== undefined) this.#drop(task, address, done);
    else this.#inConfirmedTerm(address, done, () => this.#fire(task, address, done));
  }

  #fire({ timer, attempts }: TimerTask, address: EntityAddress, done: TimerDone): void {
    const hasAge = attempts > 0 || timer.id === expiryTimerId;
    const call = callOfTimer(timer, hasAge ? ageOfTimer(timer, address.name) : undefined);
    const settle = (outcome: TurnOutcome): void => {
      if (outcome.type === "ok") return done(undefined);
      const error = ownTurnError(outcome);
      // That is how a handler is refused while it is in quarantine.
      const isPutOff = error.code === "unavailable" && error.retryAfterMs !== undefined;
      done(error, call.trigger.hasBegun || isPutOff);
    };
    this.#runtime.turns.submitOwn({ ...call, address, settle });
  }

  /**
   * Fires once a lease or a majority confirms that this node still leads the key. A primary that has
   * been replaced may hold timers that were cancelled since. All that wait share one round trip.
   */
  #inConfirmedTerm(
    address: EntityAddress,
    fail: (error: LatticeError) => void,
    fire: () => void,
  ): void {
    const { partitions, platform, defects } = this.#runtime;
    if (partitions.replica(address.partition) === undefined) return fire();
    if (partitions.leases.covers(address.partition, platform.clock.now())) return fire();
    partitions.confirmTerm(address.partition, "majority", {
      confirmed: ({ type }) => {
        if (type !== "ok" || !defects.run(fire))
          fail(new LatticeError("unavailable", "no majority of the owners is reachable"));
      },
    });
  }

  #drop(task: TimerTask, address: EntityAddress, done: TimerDone): void {
    this.#runtime.turns.runInternal(
      address,
      (draft) => this.#end(draft, task, address),
      (outcome) => done(outcome.type === "ok" ? undefined : ownTurnError(outcome)),
    );
  }

  /** Gives a timer up. If it is parked, its retry keeps the ids of the firing. */
  #end(draft: Draft, task: TimerTask, address: EntityAddress): void {
    const work = workOfTimer(task.timer, draft.entity, this.#runtime.values);
    const parked = this.#giveUp(draft, task, address);
    if (parked === undefined) return;
    const send = { caller: outboxCaller(address.name, parked.writer), number: parked.number };
    recordAlias(draft, this.#runtime, send, work);
  }

  /**
   * Removes a failed timer. Its call is parked for an operator, as a send
   * to its own key. Nothing else may run it again: the handler may have had outside effects. Only
   * the call of a missing handler is really sent, and waits for its code like any send.
   * @returns the id of the parked call
   * @throws LatticeError `overloaded` if the outbox has no room for that; the timer then stays
   */
  #giveUp(
    draft: Draft,
    { timer, failure }: TimerTask,
    { functionName, key }: EntityAddress,
  ): SendId | undefined {
    const { clusterNow, registry } = this.#runtime;
    if (!draft.take(timer, clusterNow()) || failure === undefined) return undefined;
    const park = (call: SendRequest): SendId =>
      draft.envelope.parkUnsent(call, failure, isDeliberate(failure));
    for (const rule of this.#rules) {
      const kept = rule.keptCall?.(timer, draft.entity);
      if (kept !== undefined) return park({ functionName, key, ...kept });
    }
    // The next firing makes up for a failed one, but not for one that is half done.
    if (timer.every !== undefined && !isOfEarlierRun(failure)) return undefined;
    if (isInternalName(timer.operation)) return undefined;
    const { operation, input, principal } = timer;
    const call = { functionName, key, operation, input, principal };
    const neverRan =
      failure.code === "not_found" && !registry.hasOperation(functionName, operation);
    if (!neverRan) return park(call);
    draft.envelope.send(call);
    return undefined;
  }

  #isMissing({ timer, failure }: TimerTask, { functionName }: EntityAddress): boolean {
    const { registry, operations, clusterNow } = this.#runtime;
    if (failure !== undefined || operations.get(timer.operation) !== undefined) return false;
    if (registry.hasOperation(functionName, timer.operation)) return false;
    return clusterNow() < timer.at + missingHandlerMs;
  }
}
