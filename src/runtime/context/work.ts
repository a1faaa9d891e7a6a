/**
 * *Work* is a root call or a trigger with all its runs. Its name is what the ids of its calls, timers and
 * tasks are made from. An operator's retry is a new call, so an *alias* tells it which work it continues.
 */
import { decodeValue, encodeValue } from "../../codec/value-bytes.ts";
import { lastingMark, type CallName } from "../../model/call-metadata.ts";
import { LatticeError } from "../../model/error.ts";
import type { EntityName } from "../../model/ids.ts";
import type { Draft } from "../../state/draft.ts";
import type { Entity } from "../../state/entity.ts";
import { okOutcome } from "../../state/envelope/outcome.ts";
import { callerAfter, triggerCaller } from "../outbox/outbox-caller.ts";
import { lastingMs } from "../turns/retention.ts";
import type { Trigger } from "../turns/turn-request.ts";
import { clusterMs, type TurnServices } from "../turns/turn-services.ts";
import type { Turn } from "../turns/turn.ts";
import { idOf } from "./id-of.ts";

export type WorkName = Pick<CallName, "caller" | "number">;

/** What the retries of failed work have changed about it. */
export interface Retried {
  /** What the `ctx.callId` of the work's own handler is made from, if that is not its present call. */
  readonly origin?: Trigger["identity"] | undefined;
  /** Whether an operator has forced the work to run, although an earlier version may have done a part of it. */
  readonly isForced?: boolean | undefined;
}

export type Work = WorkName & Retried;

/** A trigger that keeps its name in a retry needs no alias, and says by itself what has changed. */
export interface RetriedTrigger extends Trigger {
  readonly retried?: Retried | undefined;
}

/** The result of an alias record. Version 0.8.0 has stored only the first two fields. */
type StoredWork = readonly [
  caller: string,
  number: number,
  origin?: Trigger["identity"] | null,
  isForced?: boolean,
];

/** How many hexadecimal digits tell the triggers of one key apart. */
const seriesDigits = 16;
/** The share of a node's memory for call records that may be in use for it to add an alias. */
const fillMax = 1 / 2;
/** A record with an empty path would be taken for that of a send, and replace those before it. */
const aliasPath = "?";
const unsettled = { received: 0, settled: 0 };
const noRoom =
  "this node has too little memory left to remember the ids of failed work: add memory or nodes, or try again later";

/** Whether another run of a turn's call would have the same name. */
export function hasName({ request }: Turn): boolean {
  return request.trigger !== undefined || request.metadata.caller !== "";
}

/** Returns the work of a turn that has begun. */
export function workOf({ name, request: { trigger, metadata }, draft }: Turn): Work {
  if (trigger === undefined) return metadata.outbox ? workUnder(metadata, draft!.entity) : metadata;
  const { retried }: RetriedTrigger = trigger;
  return { ...workUnder(nameOfTrigger(name, trigger), draft!.entity), ...retried };
}

/** Returns the work that a key's send or trigger belongs to. */
export function workUnder(own: WorkName, { dedupeIfAny: dedupe, retryBytes }: Entity): Work {
  const { caller, number } = own;
  if (dedupe === undefined || retryBytes === 0) return { caller, number };
  const alias = dedupe.lookup(aliasName(caller), { number, path: aliasPath }, unsettled);
  if (alias.type === "hit" && alias.outcome.type === "ok") {
    const stored = decodeValue(alias.outcome.value) as unknown as StoredWork;
    return {
      caller: stored[0],
      number: stored[1],
      origin: stored[2] ?? undefined,
      isForced: stored[3],
    };
  }
  // Version 0.8.0 has stored a mark for failed work, and given the work after it another caller id.
  const marked = dedupe.numberBelow(`${lastingMark}>${caller}`, number);
  return { caller: marked === undefined ? caller : callerAfter(caller, marked), number };
}

/**
 * Makes the send or trigger `own` of a draft's key continue `work`.
 * @throws LatticeError `overloaded` if memory is short. Without an alias, the retry would get another `ctx.callId`
 */
export function recordAlias(draft: Draft, services: TurnServices, own: WorkName, work: Work): void {
  const { caller, number, origin = null, isForced = false } = work;
  if (!isForced && (services.store.retryFill ?? 0) > fillMax)
    throw new LatticeError("overloaded", `${draft.entity.name}: ${noRoom}`);
  draft.recordNote({
    caller: aliasName(own.caller),
    number: own.number,
    path: aliasPath,
    ...unsettled,
    until: Math.ceil(clusterMs(services)) + lastingMs,
    digest: 0,
    outcome: okOutcome(encodeValue([caller, number, origin, isForced] satisfies StoredWork)),
  });
}

function aliasName(caller: string): string {
  return `${lastingMark}=${caller}`;
}

const namesOfTriggers = new WeakMap<object, WorkName>();

/** If the last part of a trigger's identity is a number, the triggers that differ only in it share a caller id. */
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
