/**
 * Tracks the repeating timers whose runs keep failing. Such a timer has no caller and leaves no
 * failed work, because it just fires again, so nobody would notice.
 */
import { splitEntityName, type EntityName, type PartitionId } from "../../model/ids.ts";
import type { ErrorCode } from "../../model/error.ts";
import { shortened } from "../../model/shown.ts";
import type { Platform } from "../../platform/platform.ts";
import type { EntityTimer } from "../../state/envelope/timers.ts";

/** A timer keeps failing once it has failed at times this far apart, and never succeeded between. */
const failingMs = 10_000;
/** How many failed timers of one handler are tracked. Others take their places as these recover. */
const trackedMax = 256;
/** The least time between two warnings in the log about one handler. */
const warningPauseMs = 600_000;
const messageLengthMax = 256;

/** A handler with repeating timers that keep failing, and the latest of those failures. */
export interface FailingTimerHandler {
  readonly functionName: string;
  readonly handler: string;
  readonly count: number;
  /** Whether more timers may be failing than are counted. */
  readonly isCapped: boolean;
  readonly entity: EntityName;
  readonly code: ErrorCode;
  readonly message: string;
}

interface Failure {
  readonly code: ErrorCode;
  readonly message: string;
}

/** The failures in a row of one timer, with the error of the last. */
interface Streak extends Failure {
  readonly partition: PartitionId;
  readonly entity: EntityName;
  readonly id: string;
  readonly of: Handler;
  readonly firstAt: number;
  readonly lastAt: number;
}

interface Handler {
  readonly functionName: string;
  readonly handler: string;
  readonly streaks: Set<Streak>;
  /** Whether the log's last word about this handler is a warning. */
  isWarned: boolean;
  warnedAt: number;
}

export class FailingTimers {
  readonly #platform: Pick<Platform, "clock" | "logger">;
  /** By entity and timer id. A streak stays while its key is dormant between two runs. */
  readonly #streaks = new Map<EntityName, Map<string, Streak>>();
  readonly #handlers = new Map<string, Handler>();

  constructor(platform: Pick<Platform, "clock" | "logger">) {
    this.#platform = platform;
  }

  get all(): FailingTimerHandler[] {
    return [...this.#handlers.values()].flatMap((handler) => reportOf(handler) ?? []);
  }

  failed(partition: PartitionId, entity: EntityName, timer: EntityTimer, failure: Failure): void {
    const { id, operation } = timer;
    const lastAt = this.#platform.clock.now();
    const firstAt = this.#streaks.get(entity)?.get(id)?.firstAt ?? lastAt;
    this.forget(entity, id);
    const of = this.#handlerOf(splitEntityName(entity).functionName, operation);
    if (of.streaks.size >= trackedMax) return;
    const message = shortened(failure.message, messageLengthMax);
    const streak = { partition, entity, id, of, firstAt, lastAt, code: failure.code, message };
    of.streaks.add(streak);
    this.#streaks.set(
      entity,
      (this.#streaks.get(entity) ?? new Map<string, Streak>()).set(id, streak),
    );
  }

  /** Ends the streak of a timer, if it has one. */
  forget(entity: EntityName, id: string): void {
    const ofEntity = this.#streaks.get(entity);
    const streak = ofEntity?.get(id);
    if (ofEntity === undefined || streak === undefined) return;
    streak.of.streaks.delete(streak);
    ofEntity.delete(id);
    if (ofEntity.size === 0) this.#streaks.delete(entity);
  }

  /** Forgets the timers that an entity no longer has, or that no longer repeat the same handler. */
  timersChanged(entity: EntityName, timers: readonly EntityTimer[]): void {
    const ofEntity = this.#streaks.size === 0 ? undefined : this.#streaks.get(entity);
    if (ofEntity === undefined) return;
    for (const { id, of } of ofEntity.values()) {
      const timer = timers.find((each) => each.id === id);
      if (timer?.every === undefined || timer.operation !== of.handler) this.forget(entity, id);
    }
  }

  /** Forgets the timers of a partition that this node no longer leads. */
  partitionLost(lost: PartitionId): void {
    for (const { streaks } of this.#handlers.values()) {
      for (const { partition, entity, id } of streaks)
        if (partition === lost) this.forget(entity, id);
    }
  }

  /** Logs the handlers whose timers have begun or ceased to keep failing. Call it periodically. */
  look(): void {
    const { clock, logger } = this.#platform;
    for (const [name, each] of this.#handlers) {
      const report = reportOf(each);
      const fields = { function: each.functionName, handler: each.handler };
      const mayWarn = !each.isWarned && clock.now() >= each.warnedAt + warningPauseMs;
      if (report !== undefined && mayWarn) {
        const { count, entity, code, message: lastError } = report;
        logger.warn("a repeating timer keeps failing", {
          ...fields,
          count,
          entity,
          code,
          lastError,
        });
        each.isWarned = true;
        each.warnedAt = clock.now();
      } else if (report === undefined && each.isWarned) {
        logger.info("no repeating timer of this handler keeps failing here any more", fields);
        each.isWarned = false;
      } else if (mayWarn && each.streaks.size === 0) this.#handlers.delete(name);
    }
  }

  #handlerOf(functionName: string, handler: string): Handler {
    const name = `${functionName}/${handler}`;
    let known = this.#handlers.get(name);
    if (known === undefined) {
      known = { functionName, handler, streaks: new Set(), isWarned: false, warnedAt: -Infinity };
      this.#handlers.set(name, known);
    }
    return known;
  }
}

function reportOf({ functionName, handler, streaks }: Handler): FailingTimerHandler | undefined {
  const long = [...streaks].filter(({ firstAt, lastAt }) => lastAt - firstAt >= failingMs);
  // The set is in the order of the last failures.
  const latest = long.at(-1);
  if (latest === undefined) return undefined;
  const { entity, code, message } = latest;
  const isCapped = streaks.size >= trackedMax;
  return { functionName, handler, count: long.length, isCapped, entity, code, message };
}
