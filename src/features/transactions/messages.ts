/** What the nodes of a transaction tell each other. Only nodes send it, so nothing is validated. */
import type { LatticeError } from "../../model/error.ts";
import type { EntityName, NodeId } from "../../model/ids.ts";
import type { SeenPosition } from "../../model/log-position.ts";
import type { RequestName } from "../../runtime/operations.ts";
import type { AskRequest, Finding, Probe } from "../../runtime/turns/ports.ts";
import type { Rank } from "../../runtime/turns/transaction-part.ts";

/** What every call within a transaction knows about its attempt. */
export interface Ticket extends Rank {
  readonly id: string;
  readonly coordinator: NodeId;
  readonly root: EntityName;
  /** Whether each handler's calls run one after another, because parallel ones got in each other's way. */
  readonly isSerial: boolean;
}

export function attemptIdOf(transaction: string, run: number): string {
  return `${transaction}.${run}`;
}

/** A call within a transaction. The caller and number in its metadata serve only `ctx.callId`. */
export interface PartRequest extends Pick<AskRequest, "operation" | "input" | "timeoutMs"> {
  readonly ticket: Ticket;
  /** The call's place in the tree of its attempt, such as `2.1.`. It is a prefix of the calls below. */
  readonly path: string;
  readonly metadata: AskRequest["metadata"];
  /** Marks the query of a page, with its conditions, and the queries that it calls, without any. */
  readonly page: { readonly where?: unknown } | undefined;
}

/** Names what an attempt holds on a node. If the node loses that, a later branch has another id. */
export type BranchName = readonly [node: NodeId, id: string];

export type PartAnswer = { readonly branches: readonly BranchName[] } & (
  | { readonly type: "ok"; readonly value: Uint8Array }
  /** After `refused`, the call has left no change. After `failed`, the attempt cannot commit. */
  | { readonly type: "refused" | "failed"; readonly error: LatticeError }
  /** The query of a page has not run: the key no longer matches, or cannot be locked. */
  | { readonly type: "gone" | "unlocked" }
);

export interface Preparation {
  readonly attempt: string;
  readonly branch: string;
  /** Whether to store the intents of the keys that were changed. */
  readonly stores: boolean;
  /** Whether to confirm and release all other locks afterwards, and how safe their state must be. */
  readonly validates: "no" | "in memory" | "on disk";
  readonly inSession: boolean;
}

export interface Prepared {
  /** The keys that now have an intent. */
  readonly written: readonly EntityName[];
  readonly keyCount: number;
  /** How many of those keys only pages have read. */
  readonly pageKeyCount: number;
  readonly bytes: number;
  readonly seen: readonly SeenPosition[];
}

/**
 * Why a branch turns to its coordinator. See `Contender` for the first two. `entangled` means that
 * parallel calls of the attempt depend on each other, and `poll` only asks whether it still runs.
 * `loose` reports that a called handler has left work running.
 */
export type Conflict = "wound" | "die" | "entangled" | "poll" | "loose";

export const prepareRequest: RequestName<Preparation, Prepared> = "(tx-prepare)";
/** Undoes the calls below a path, and returns whether that was possible. */
export const undoRequest: RequestName<readonly [attempt: string, path: string], boolean> =
  "(tx-undo)";
/** Tells a node that an attempt will never commit. Nothing depends on its arrival. */
export const abortRequest: RequestName<string, null> = "(tx-abort)";
/** Returns whether the attempt is still running afterwards. */
export const conflictRequest: RequestName<readonly [attempt: string, Conflict], boolean> =
  "(tx-conflict)";
/** Has a coordinator pass a probe for deadlocks along the open calls of an attempt. */
export const followRequest: RequestName<readonly [attempt: string, Probe], Finding> = "(tx-follow)";

export const callOperation = "(tx-call)";
/** Makes a key apply the intent of an attempt. */
export const applyOperation = "(tx-apply)";
/** Asks a root whether an attempt is certain never to commit. */
export const outcomeOperation = "(tx-outcome)";
