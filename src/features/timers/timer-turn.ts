/** The turn that runs a timer's handler when the timer fires. */
import { operationNotFound } from "../../definition/calling/handle.ts";
import type { Caller } from "../../definition/contexts.ts";
import { plainMetadata } from "../../model/call-metadata.ts";
import type { EntityName } from "../../model/ids.ts";
import { ageOfExpiry, ageSince, type Age } from "../../runtime/turns/age.ts";
import { nothing, turnError } from "../../runtime/turns/turn-failures.ts";
import type { OwnCall, Trigger } from "../../runtime/turns/turn-request.ts";
import { nameOfTrigger, workUnder, type Work } from "../../runtime/context/work.ts";
import type { Entity } from "../../state/entity.ts";
import {
  clusterMs,
  type TurnServices,
  type ValueCodec,
} from "../../runtime/turns/turn-services.ts";
import type { Turn } from "../../runtime/turns/turn.ts";
import { expiryTimerId } from "../../state/envelope/expiry.ts";
import type { EntityTimer } from "../../state/envelope/timers.ts";
import { firstSetterOf, type Setter } from "./restored-timers.ts";

class TimerTrigger implements Trigger {
  readonly timer: EntityTimer;
  /** Whether the turn has got as far as its handler. */
  hasBegun = false;
  /** The commit that has set the timer. That of a restored one is known once its turn has begun. */
  setter: Setter;

  constructor(timer: EntityTimer) {
    this.timer = this.setter = timer;
  }

  get caller(): Caller {
    return { type: "timer", id: this.timer.id, at: this.timer.at };
  }

  /**
   * Identifies one firing of the timer, by the timer's id and the commit that scheduled it. A
   * periodic timer is rescheduled by a new commit each time, so each firing has its own identity.
   */
  get identity(): Trigger["identity"] {
    return ["timer", this.timer.id, this.setter.writer, this.setter.sequence];
  }
}

/**
 * Builds the call that a timer makes, on behalf of the principal who set it. The call starts a new
 * trace, because the call that set the timer may be long over, and a periodic timer would extend
 * that call's trace forever.
 * @param age without one, the call counts from its own beginning
 */
export function callOfTimer(
  timer: EntityTimer,
  age?: Age,
): OwnCall & { readonly trigger: TimerTrigger } {
  const { operation, input, principal } = timer;
  const usual = principal === undefined ? plainMetadata : { ...plainMetadata, principal };
  const metadata = age === undefined ? usual : { ...usual, ...age };
  return { operation, input, metadata, trigger: new TimerTrigger(timer) };
}

/** The age that a timer keeps over its retries. */
export function ageOfTimer({ id, at }: EntityTimer, key: EntityName): Age {
  return id === expiryTimerId ? ageOfExpiry(at, key) : ageSince(at, `${key} ${id}`);
}

/**
 * Removes the timer that started the turn, or advances it to its next period, before the handler
 * runs. This is committed together with the handler's changes, so the timer fires again only after
 * a crash before that commit, and fired timers need not be remembered.
 * @throws LatticeError `aborted` if the timer is gone or not due; `not_found` if its handler no
 *   longer exists
 */
export function takeTimer(turn: Turn, services: TurnServices): void {
  const { trigger } = turn.request;
  if (!(trigger instanceof TimerTrigger)) return;
  trigger.hasBegun = true;
  const { function: registered, name, isQuery } = turn.operation;
  if (isQuery) {
    const { handlers } = registered;
    throw operationNotFound(registered.name, name, { handlers, queries: [] });
  }
  const { timer } = trigger;
  trigger.setter = firstSetterOf(timer, turn.draft!.entity, services.values);
  const now = clusterMs(services);
  if (timer.at <= now && turn.draft!.take(timer, now)) return;
  const why = "its timer has already fired, was cancelled or replaced, or is not due yet";
  throw turnError(turn, "aborted", `${why}; ${nothing}`);
}

/** Returns the work of a timer's firing. */
export function workOfTimer(timer: EntityTimer, entity: Entity, values: ValueCodec): Work {
  const trigger = new TimerTrigger(timer);
  trigger.setter = firstSetterOf(timer, entity, values);
  return { ...workUnder(nameOfTrigger(entity.name, trigger), entity), origin: trigger.identity };
}
