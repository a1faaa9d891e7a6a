/**
 * The data that accompanies a call through all layers and nodes: its caller, identity, deadline,
 * options and trace. The caller sets it once. Whatever differs between attempts, such as the time
 * left, is kept outside it.
 *
 * All four ways to make a call build their metadata here, so that the compiler makes each handle a
 * new field.
 */
import {
  stricterAcks,
  type Acks,
  type OwnAcks,
  type OwnReadFrom,
  type ReadFrom,
  type WhenSplit,
} from "./acks.ts";
import type { EntityName } from "./ids.ts";
import type { HybridTime } from "./time.ts";

export interface CallMetadata {
  /**
   * The caller id that, with `number`, identifies a call which must not run twice; "" for none. If
   * `number` is 0, this is an idempotency key, shared by all callers.
   */
  readonly caller: string;
  readonly number: number;
  /**
   * This call's position in the tree of calls that one root call starts through `ctx.get` and
   * `pipe`; "" for the root itself.
   */
  readonly path: string;
  /**
   * The root call's deadline in milliseconds of cluster time, set once by its caller; 0 for a call
   * that is not deduplicated.
   */
  readonly endsAt: number;
  /** The id of the principal on whose behalf the call is made; "" for none. */
  readonly principal: string;
  /**
   * The id of the user whose request a route serves with a trusted call that has an idempotency key; ""
   * for none. No other user is given that call's result.
   */
  readonly user: string;
  /**
   * Whether the call comes from an entity's outbox. If so, `caller` names that entity and its
   * writer id.
   */
  readonly outbox: boolean;
  /**
   * How many replicas must acknowledge the call's changes; `undefined` uses the function's setting.
   */
  readonly acks: OwnAcks | undefined;
  /** Whether to serve the call without a majority; `undefined` uses the function's setting. */
  readonly whenSplit: WhenSplit | undefined;
  /** Which copies may answer the call, if it is a query. */
  readonly readFrom: OwnReadFrom;
  /**
   * Whether the call belongs to a session. If so, it is never served without a majority, or from a
   * state older than the session has seen. The calls that it makes are also confirmed by a
   * majority.
   */
  readonly inSession: boolean;
  /**
   * When the root call began, which gives it priority in a conflict; 0 (and
   * `ageId` "") until assigned.
   */
  readonly ageTime: HybridTime;
  /** Tells root calls of the same age apart. One from `latticework/http` has it from the start. */
  readonly ageId: string;
  /**
   * The entities whose handlers led to this nested call, outermost first; at most 16. They are
   * locked, except those that are marked (`runtime/turns/call-chain.ts`).
   */
  readonly chain: readonly EntityName[];
  /** The caller's span as a W3C traceparent; "" for a call without a trace. */
  readonly trace: string;
  /** The run of a watched query that this call belongs to; "" for none. */
  readonly readTag: string;
}

/** The metadata of a top-level call that has default options and is not deduplicated. */
export const plainMetadata: CallMetadata = Object.freeze({
  caller: "",
  number: 0,
  path: "",
  endsAt: 0,
  principal: "",
  user: "",
  outbox: false,
  acks: undefined,
  whenSplit: undefined,
  readFrom: "primary",
  inSession: false,
  ageTime: 0,
  ageId: "",
  chain: Object.freeze([]),
  trace: "",
  readTag: "",
});

/** The identity of a call, which lets it take effect once however often it is sent. */
export type CallName = Pick<CallMetadata, "caller" | "number" | "path" | "endsAt">;

/** The options of a handle's `.with(…)` that are sent along with each call. */
interface Options {
  readonly acks?: Acks | undefined;
  readonly whenSplit?: WhenSplit | undefined;
  readonly readFrom?: ReadFrom | undefined;
  readonly traceparent?: string | null | undefined;
}

/** Who makes a call. */
interface CallOrigin extends Pick<CallMetadata, "principal" | "inSession"> {
  readonly user?: string | undefined;
  /** Whether the caller's session needs a majority's word on the partition, even for a handler. */
  readonly mustConfirm?: boolean | undefined;
}

/** Builds the metadata of a call made through a client's or node's handle. */
export function metadataOfCall(
  name: CallName,
  behalf: CallOrigin,
  options: Options,
  isQuery: boolean,
): CallMetadata {
  const readFrom = isQuery ? (options.readFrom ?? "primary") : "primary";
  return {
    caller: name.caller,
    number: name.number,
    path: name.path,
    endsAt: name.endsAt,
    principal: behalf.principal,
    user: behalf.user ?? "",
    outbox: false,
    acks: options.acks,
    whenSplit: options.whenSplit,
    // In a session, a query of several owners asks a majority anyway.
    readFrom: behalf.mustConfirm && typeof readFrom !== "number" ? "linearizable" : readFrom,
    inSession: behalf.inSession,
    ageTime: 0,
    ageId: "",
    chain: plainMetadata.chain,
    trace: options.traceparent ?? "",
    readTag: "",
  };
}

/** Builds plain metadata with some changes. Unlike a spread copy, it has the shape that V8 knows. */
export function plainMetadataWith(changes: Partial<CallMetadata>): CallMetadata {
  return Object.assign(metadataOfCall(plainMetadata, plainMetadata, {}, true), changes);
}

/**
 * Builds the metadata of a call made with `ctx.get`.
 * @param asking the metadata of the call whose handler makes it
 */
export function metadataOfAsk(
  name: CallName,
  asking: CallMetadata,
  turn: Pick<CallMetadata, "acks" | "readFrom" | "ageTime" | "ageId" | "chain" | "trace">,
): CallMetadata {
  return {
    caller: name.caller,
    number: name.number,
    path: name.path,
    endsAt: name.endsAt,
    principal: asking.principal,
    user: "",
    outbox: false,
    // What a durable call has awaited must not be lost either.
    acks: turn.acks === "durable" ? "durable" : undefined,
    whenSplit: undefined,
    readFrom: turn.readFrom,
    inSession: asking.inSession,
    ageTime: turn.ageTime,
    ageId: turn.ageId,
    chain: turn.chain,
    trace: turn.trace,
    readTag: asking.readTag,
  };
}

/**
 * Builds the metadata of a call after the first in a `pipe` (a chain of calls). The previous call
 * has ended and holds no locks.
 */
export function metadataOfStage(name: CallName, before: CallMetadata): CallMetadata {
  return {
    caller: name.caller,
    number: name.number,
    path: name.path,
    endsAt: name.endsAt,
    principal: before.principal,
    user: "",
    outbox: false,
    acks: before.acks,
    whenSplit: before.whenSplit,
    readFrom: "primary",
    inSession: before.inSession,
    ageTime: 0,
    ageId: "",
    chain: plainMetadata.chain,
    trace: before.trace,
    readTag: "",
  };
}

/**
 * Builds the metadata of a call from an outbox.
 * @param sent the principal and trace of the handler that sent the call, as stored in the outbox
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
    user: "",
    outbox: true,
    acks: delivery.acks,
    whenSplit: delivery.whenSplit,
    readFrom: "primary",
    inSession: false,
    ageTime: 0,
    ageId: "",
    chain: plainMetadata.chain,
    trace: sent.trace ?? "",
    readTag: "",
  };
}

/**
 * Returns how many replicas must acknowledge a call. The call's own option applies, except that a
 * caller with a principal (an authenticated identity) cannot weaken the function's setting.
 * @param own the function's setting
 */
export function acksFor(metadata: CallMetadata, own: OwnAcks): OwnAcks {
  const { acks } = metadata;
  if (acks === undefined) return own;
  if (metadata.principal === "" && acks !== "kept") return acks;
  // Only a larger number demands as many copies as the function's own count does.
  const countsCopies = own === "all" || (typeof own === "number" && own > 1);
  return countsCopies && typeof acks === "string" ? own : stricterAcks(acks, own);
}

/**
 * Returns whether a call is served or refused when no majority is reachable. A caller with a
 * principal (an authenticated identity) cannot override the function's `"refuse"`.
 */
export function whenSplitFor(metadata: CallMetadata, own: WhenSplit): WhenSplit {
  const { whenSplit } = metadata;
  if (whenSplit === undefined) return own;
  return metadata.principal !== "" && own === "refuse" ? own : whenSplit;
}

/** Begins the names of the records that last for a retry of failed work. Clients may not use it. */
export const lastingMark = "\t";

export function isLastingName(name: string): boolean {
  return name.startsWith(lastingMark);
}
