/**
 * What holds for a call wherever it goes: who makes it, under which name and until when, what was
 * asked for, and what it is part of. Whoever makes a call states this once; it passes through
 * all layers and nodes as one object. What differs between its attempts, such as the time left,
 * stands beside it.
 *
 * The four ways to make a call stand side by side here, so that the compiler asks for each what
 * becomes of a new field.
 */
import type { Acks, OwnReadFrom, ReadFrom, WhenSplit } from "./acks.ts";
import type { EntityName } from "./ids.ts";
import type { HybridTime } from "./time.ts";

export interface CallMetadata {
  /**
   * With `number`, identifies a call that must not run twice; "" for none. With the number 0 it is
   * an idempotency key: one call, whoever makes it.
   */
  readonly caller: string;
  readonly number: number;
  /**
   * The path from the call (caller, number) to this one: "" for that call itself, otherwise asks
   * and stages.
   */
  readonly path: string;
  /**
   * When the call (caller, number) ends, in milliseconds of the cluster's time. Set once, by its
   * caller. 0 without protection.
   */
  readonly endsAt: number;
  /** On whose behalf it is made: the id of a principal, "" for nobody's. */
  readonly principal: string;
  /** Sent by an outbox: `caller` names the sending entity and its writer. */
  readonly outbox: boolean;
  /** Copies to wait for; `undefined`: as set by the function. */
  readonly acks: Acks | undefined;
  /** `undefined`: as set by the function. */
  readonly whenSplit: WhenSplit | undefined;
  /** Where it may run, if it is a query. */
  readonly readFrom: OwnReadFrom;
  /**
   * Made in a session: it is never served degraded, never on a state older than the session has
   * seen, and calls that it makes are confirmed by a majority.
   */
  readonly inSession: boolean;
  /** Age of the root call, for wait–die; 0 and "" for a root call without one yet. */
  readonly ageTime: HybridTime;
  readonly ageId: string;
  /**
   * Entities of the turns further up this chain of calls, outermost first; at most 16. They are
   * locked, except those marked with `~`, whose functions have no state.
   */
  readonly chain: readonly EntityName[];
  /** The caller's span as a W3C traceparent; "" for a call without a trace. */
  readonly trace: string;
}

/** Of a root call without protection that asks for nothing special. */
export const plainMetadata: CallMetadata = Object.freeze({
  caller: "",
  number: 0,
  path: "",
  endsAt: 0,
  principal: "",
  outbox: false,
  acks: undefined,
  whenSplit: undefined,
  readFrom: "primary",
  inSession: false,
  ageTime: 0,
  ageId: "",
  chain: Object.freeze([]),
  trace: "",
});

/** Under this name a call takes effect once, however often it is sent. */
export type CallName = Pick<CallMetadata, "caller" | "number" | "path" | "endsAt">;

/** Those options of `.with(…)` that go with the call. */
interface Options {
  readonly acks?: Acks | undefined;
  readonly whenSplit?: WhenSplit | undefined;
  readonly readFrom?: ReadFrom | undefined;
  readonly traceparent?: string | null | undefined;
}

/** Of a call through the handle of a client or a node. */
export function metadataOfCall(
  name: CallName,
  behalf: Pick<CallMetadata, "principal" | "inSession">,
  options: Options,
  isQuery: boolean,
): CallMetadata {
  return {
    caller: name.caller,
    number: name.number,
    path: name.path,
    endsAt: name.endsAt,
    principal: behalf.principal,
    outbox: false,
    acks: options.acks,
    whenSplit: options.whenSplit,
    readFrom: isQuery ? (options.readFrom ?? "primary") : "primary",
    inSession: behalf.inSession,
    ageTime: 0,
    ageId: "",
    chain: plainMetadata.chain,
    trace: options.traceparent ?? "",
  };
}

/**
 * Of a call that a turn awaits.
 * @param asking of the call that the turn runs
 */
export function metadataOfAsk(
  name: CallName,
  asking: CallMetadata,
  turn: Pick<CallMetadata, "acks" | "ageTime" | "ageId" | "chain" | "trace">,
): CallMetadata {
  return {
    caller: name.caller,
    number: name.number,
    path: name.path,
    endsAt: name.endsAt,
    principal: asking.principal,
    outbox: false,
    // What a durable call has awaited must not be lost either.
    acks: turn.acks === "durable" ? "durable" : undefined,
    whenSplit: undefined,
    readFrom: "primary",
    inSession: asking.inSession,
    ageTime: turn.ageTime,
    ageId: turn.ageId,
    chain: turn.chain,
    trace: turn.trace,
  };
}

/** Of a later stage of a `pipe`. The stage before it is over, and holds nothing. */
export function metadataOfStage(name: CallName, before: CallMetadata): CallMetadata {
  return {
    caller: name.caller,
    number: name.number,
    path: name.path,
    endsAt: name.endsAt,
    principal: before.principal,
    outbox: false,
    acks: before.acks,
    whenSplit: before.whenSplit,
    readFrom: "primary",
    inSession: before.inSession,
    ageTime: 0,
    ageId: "",
    chain: plainMetadata.chain,
    trace: before.trace,
  };
}

/**
 * Of a call from an outbox.
 * @param sent what the outbox has kept of the sending turn
 */
export function metadataOfSend(
  name: CallName,
  sent: { readonly principal?: string | undefined; readonly trace?: string | undefined },
  delivery: Pick<CallMetadata, "acks" | "whenSplit">,
): CallMetadata {
  return {
    caller: name.caller,
    number: name.number,
    path: name.path,
    endsAt: name.endsAt,
    principal: sent.principal ?? "",
    outbox: true,
    acks: delivery.acks,
    whenSplit: delivery.whenSplit,
    readFrom: "primary",
    inSession: false,
    ageTime: 0,
    ageId: "",
    chain: plainMetadata.chain,
    trace: sent.trace ?? "",
  };
}

/**
 * Copies to wait for. Whoever has a principal is not trusted to weaken what the function asks for.
 * @param own what the function asks for
 */
export function acksFor(metadata: CallMetadata, own: Acks): Acks {
  const { acks } = metadata;
  if (acks === undefined) return own;
  if (metadata.principal === "") return acks;
  if (typeof own === "string") return own;
  return typeof acks === "string" ? acks : Math.max(acks, own);
}

/** What happens without a majority, by the same rule. */
export function whenSplitFor(metadata: CallMetadata, own: WhenSplit): WhenSplit {
  const { whenSplit } = metadata;
  if (whenSplit === undefined) return own;
  return metadata.principal !== "" && own === "refuse" ? own : whenSplit;
}
