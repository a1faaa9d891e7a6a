/**
 * Ends the records that the asks of sends and triggers leave. Such a handler is repeated for as long as
 * it takes, so its callees keep *lasting* records (`turns/call-records.ts`) until they are told that
 * it has its final outcome. Each callee passes that on to the keys that it has called itself.
 *
 * Who has called whom is only in memory. A notice that is lost with it costs nothing but the memory of
 * a record, which ends by itself after `untoldAskMs`.
 */
import { splitEntityName, type EntityName } from "../../model/ids.ts";
import { limits } from "../../model/limits.ts";
import type { Logger } from "../../platform/platform.ts";
import type { WorkName } from "../context/work-name.ts";
import { LogThrottle } from "../diagnostics/log-throttle.ts";
import type { Hooks } from "../hooks.ts";
import type { Registry } from "../registry/registry.ts";
import { lastingName, rootOf } from "../turns/call-records.ts";
import type { TurnOutcome } from "../turns/ports.ts";
import { idempotencyKeyMs } from "../turns/retention.ts";
import type { Background } from "../turns/turn-services.ts";
import type { Turn } from "../turns/turn.ts";
import type { EndedCalls } from "./end-operation.ts";
import { isFinal } from "./redelivery.ts";
import { SettledSends, type SettledSendsOptions } from "./settled-sends.ts";

/** The calls of a key are forgotten after one to two times this delay, if nothing has ended or renewed them. */
const patienceMs = 60 * 60_000;
/** How long the records of a trigger's asks outlast its deadline, for those that are still in flight. */
const triggerMarginMs = 30_000;

export interface BackgroundAsksOptions extends Omit<SettledSendsOptions, "isSure"> {
  readonly registry: Pick<Registry, "deadlineMsOf">;
  /** The cluster's time, in milliseconds since the epoch. */
  readonly clusterNow: () => number;
}

/** The keys that one key has called under one lasting name, each with the number of the latest call. */
type Called = Map<EntityName, number>;

export class BackgroundAsks implements Background {
  readonly #options: BackgroundAsksOptions;
  readonly #notices: SettledSends;
  readonly #throttle: LogThrottle;
  /** The calls of the current period and of the one before, by `idOf`. */
  #called = new Map<string, Called>();
  #calledBefore = new Map<string, Called>();
  /** The `below` of the latest notice that has been passed on to these keys. */
  readonly #passedBelow = new WeakMap<Called, number>();
  #isArmed = false;
  #isLeaving = false;
  #changedCount = 0;

  constructor(options: BackgroundAsksOptions) {
    this.#options = options;
    this.#notices = new SettledSends({ ...options, isSure: true });
    this.#throttle = new LogThrottle(options.timers, options.logger);
  }

  /** Whether any key of this node has left records that are not ended yet. */
  get hasRecords(): boolean {
    return this.#called.size + this.#calledBefore.size > 0;
  }

  get hooks(): Hooks {
    return {
      onSettled: (turn, outcome) => {
        if (turn.recordingKeys !== undefined || this.hasRecords) this.#settled(turn, outcome);
      },
      onNode: ({ type }) => {
        if (type !== "leaving") return;
        this.#isLeaving = true;
        this.#notices.flush();
      },
      pendingWork: (goal) =>
        goal === "leave" && this.#isLeaving && this.#notices.isTelling
          ? "ends the records of finished calls"
          : undefined,
      metrics: () => [
        {
          name: "changed_calls_total",
          help: "calls that a timer, expiry or task made differently when it ran again",
          value: this.#changedCount,
        },
      ],
    };
  }

  changed(logger: Logger, called: string): void {
    this.#changedCount += 1;
    if (!this.#throttle.admits("changed calls")) return;
    const what = "a handler has run again, and one of its calls differs, so both take effect";
    const advice = "use ctx.now() and ctx.random() instead of Date.now() and Math.random()";
    logger.warn(`${what}: ${advice}`, { called });
  }

  /** Reports that the work of a key's trigger will not run again. */
  end(key: EntityName, { caller, number }: WorkName): void {
    if (!this.hasRecords) return;
    const { registry, clusterNow } = this.#options;
    const deadlineMs =
      registry.deadlineMsOf(splitEntityName(key).functionName) ?? limits.deadlineMsMax;
    const until = Math.ceil(clusterNow()) + deadlineMs + triggerMarginMs;
    this.told(key, { caller: lastingName(caller, key), below: number + 1, until });
  }

  /** Passes a key's notice on to the keys that it has called under that name. */
  told(key: EntityName, ended: EndedCalls): void {
    const id = idOf(key, ended.caller);
    const called = this.#called.get(id) ?? this.#calledBefore.get(id);
    if (called === undefined) return;
    // A key may be among its own targets, or those of its targets, so a notice is passed on only once.
    const isNew = ended.below > (this.#passedBelow.get(called) ?? 0);
    if (isNew) this.#passedBelow.set(called, ended.below);
    for (const [target, number] of called) {
      const isOver = number < ended.below;
      if (isOver) called.delete(target);
      if (isOver || isNew) this.#notices.note(target, ended);
    }
    if (called.size === 0 && !this.#called.delete(id)) this.#calledBefore.delete(id);
    if (this.#isLeaving) this.#notices.flush();
  }

  #settled(turn: Turn, outcome: TurnOutcome): void {
    const { recordingKeys, name, work } = turn;
    const { trigger, metadata } = turn.request;
    if (work === undefined) return;
    const { caller, number } = work;
    if (recordingKeys !== undefined) {
      const called = this.#calledBy(name, lastingName(caller, rootOf(turn)));
      for (const target of recordingKeys) called.set(target, number);
      // The feature of a trigger that has failed decides whether it runs again.
      if (trigger !== undefined && outcome.type === "ok") this.end(name, work);
    }
    if (!metadata.outbox || !endsAsks(turn, outcome)) return;
    const until = metadata.endsAt + idempotencyKeyMs;
    this.told(name, { caller: lastingName(caller, name), below: number + 1, until });
  }

  #calledBy(key: EntityName, name: string): Called {
    const id = idOf(key, name);
    let called = this.#called.get(id);
    if (called !== undefined) return called;
    called = this.#calledBefore.get(id) ?? new Map<EntityName, number>();
    this.#calledBefore.delete(id);
    this.#called.set(id, called);
    this.#arm();
    return called;
  }

  #arm(): void {
    if (this.#isArmed) return;
    this.#isArmed = true;
    this.#options.timers.after(patienceMs, () => {
      this.#isArmed = false;
      this.#calledBefore = this.#called;
      this.#called = new Map();
      if (this.#calledBefore.size > 0) this.#arm();
    });
  }
}

/** Whether a send has its final outcome, and this run or the one whose record has answered it has made asks. */
function endsAsks({ recordingKeys, work }: Turn, outcome: TurnOutcome): boolean {
  if (outcome.type === "ok") return recordingKeys !== undefined || outcome.fromDedupe;
  return outcome.type === "failed" && isFinal(outcome.error) && !work!.isKept;
}

function idOf(key: EntityName, name: string): string {
  return key + name;
}
