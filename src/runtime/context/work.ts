/**
 * The name of a handler's *work*: the caller id and number that its calls and its journal are recorded
 * under. That is the name of its root call or trigger, with two exceptions for failed background work.
 *
 * - An operator's retry is a new send. An *alias* gives it the name of the work that has failed.
 * - The sends of one sender, and the firings of one timer, share a caller id, and each drops the records
 *   of those before it. So failed work leaves a *mark*, and the work after it takes another caller id.
 */
import { decodeValue, encodeValue } from "../../codec/value-bytes.ts";
import { lastingMark } from "../../model/call-metadata.ts";
import type { EntityName } from "../../model/ids.ts";
import type { Entity } from "../../state/entity.ts";
import type { EndedCall } from "../../state/envelope/call-record.ts";
import { okOutcome } from "../../state/envelope/outcome.ts";
import { warnOnce } from "../diagnostics/warn-once.ts";
import { callerAfter, triggerCaller } from "../outbox/outbox-caller.ts";
import { untoldAskMs } from "../turns/retention.ts";
import type { Trigger } from "../turns/turn-request.ts";
import { clusterMs, type TurnServices } from "../turns/turn-services.ts";
import type { Turn } from "../turns/turn.ts";
import { idOf } from "./call-id.ts";
import type { Work, WorkName } from "./work-name.ts";

/** How many hexadecimal digits tell the triggers of one key apart. */
const seriesDigits = 16;
/** A mark that is in use is renewed once it is this old. */
const markRenewalMs = 24 * 60 * 60 * 1_000;
/** The shares of a node's memory for call records that may be in use for it to keep those of failed work. */
const fillMax = { accident: 1 / 2, refusal: 1 / 4 };
const unsettled = { received: 0, settled: 0 };

/** Returns the name of a turn's work. */
export function workOf(turn: Turn, entity?: Entity): Work {
  if (turn.work !== undefined) return turn.work;
  const own = ownNameOf(turn);
  const { trigger, metadata } = turn.request;
  const isRoot = trigger !== undefined || (metadata.outbox && metadata.path === "");
  return (turn.work = isRoot ? workUnder(own, entity ?? turn.draft!.entity) : plainWork(own));
}

/** Returns the name of the work of a key's send or trigger. */
export function workUnder(own: WorkName, entity: Entity): Work {
  if (entity.retryBytes === 0) return plainWork(own);
  const alias = aliasOf(own, entity);
  if (alias !== undefined) return { ...alias, isKept: true, mark: undefined };
  const caller = markName(own.caller);
  const number = entity.dedupe.numberBelow(caller, own.number);
  if (number === undefined) return plainWork(own);
  const known = entity.dedupe.lookup(caller, { number, path: markPath }, unsettled);
  const mark = { caller, number, until: known.type === "hit" ? known.until : 0 };
  return { caller: callerAfter(own.caller, number), number: own.number, isKept: false, mark };
}

function plainWork({ caller, number }: WorkName): Work {
  return { caller, number, isKept: false, mark: undefined };
}

/** The name of a turn's root call or trigger. */
export function ownNameOf({ name, request }: Turn): WorkName {
  return request.trigger === undefined ? request.metadata : nameOfTrigger(name, request.trigger);
}

const namesOfTriggers = new WeakMap<object, WorkName>();

/** The turns of a series share a caller id, so the records of each replace those of the last. */
export function nameOfTrigger(entity: EntityName, trigger: Pick<Trigger, "identity">): WorkName {
  let name = namesOfTriggers.get(trigger);
  if (name !== undefined) return name;
  const { identity } = trigger;
  const last = identity.at(-1);
  const [series, number] = typeof last === "number" ? [identity.slice(0, -1), last] : [identity, 0];
  // The number 0 would mean an idempotency key.
  name = { caller: triggerCaller(entity, idOf(series).slice(0, seriesDigits)), number: number + 1 };
  namesOfTriggers.set(trigger, name);
  return name;
}

/** A send or a timer that has failed, and is kept for an operator. */
interface FailedWork {
  readonly functionName: string;
  /** The name of the send or timer. */
  readonly own: WorkName;
  readonly work: Work;
  /** The name of the failed send that the operator sees, which a timer has become. */
  readonly send: WorkName;
  /** Whether its handler has thrown, rather than refused. */
  readonly isAccident: boolean;
}

/** Returns the records that let a retry find failed work, and marks it as kept, unless memory is short. */
export function keepWork(services: TurnServices, failed: FailedWork): EndedCall[] {
  const { own, work, send } = failed;
  const now = clusterMs(services);
  if (work.isKept) return [aliasRecord(send, work, now)];
  if ((services.store.retryFill ?? 0) > fillMax[failed.isAccident ? "accident" : "refusal"]) {
    warnOnce(services.platform.logger, failed.functionName, noRoomWarning);
    return [];
  }
  work.isKept = true;
  return [aliasRecord(send, work, now), markRecord(markName(own.caller), own.number, now)];
}

const noRoomWarning =
  "this node has too little memory left to remember what failed work has called, " +
  "so a retry of such work may repeat its ctx.get calls";

/** Returns the record that renews the mark that a work's name rests on, if that is due. */
export function markRenewalOf({ mark }: Work, now: number): EndedCall | undefined {
  const isDue = mark !== undefined && mark.until < now + untoldAskMs - markRenewalMs;
  return isDue ? markRecord(mark.caller, mark.number, now) : undefined;
}

/** Returns the name of the failed work that a key's send or trigger continues, if it does. */
export function aliasOf({ caller, number }: WorkName, { dedupe }: Entity): WorkName | undefined {
  const known = dedupe.lookup(aliasName(caller), { number, path: markPath }, unsettled);
  if (known.type !== "hit" || known.outcome.type !== "ok") return undefined;
  const name = decodeValue(known.outcome.value) as readonly [string, number];
  return { caller: name[0], number: name[1] };
}

/** Returns the record that makes the send or trigger `own` continue `work`. */
export function aliasRecord(own: WorkName, work: WorkName, now: number): EndedCall {
  const outcome = okOutcome(encodeValue([work.caller, work.number]));
  return { ...markRecord(aliasName(own.caller), own.number, now), outcome };
}

/** A record with an empty path would be taken for that of a send, and replace those before it. */
const markPath = "?";

function markRecord(caller: string, number: number, now: number): EndedCall {
  const until = Math.ceil(now) + untoldAskMs;
  // A record with a short result is not counted in `Entity.retryBytes` while it is the only one.
  const outcome = okOutcome(encodeValue("failed work"));
  return { caller, number, path: markPath, ...unsettled, until, digest: 0, outcome };
}

function aliasName(caller: string): string {
  return `${lastingMark}=${caller}`;
}

function markName(caller: string): string {
  return `${lastingMark}>${caller}`;
}
