/** What the nodes of a transaction tell each other. Only nodes send it, so nothing is validated. */
import type { LatticeError } from "../../model/error.ts";
import type { EntityName, NodeId } from "../../model/ids.ts";
import type { RequestName } from "../../runtime/operations.ts";
import type { Age } from "../../runtime/turns/age.ts";
import type { AskRequest } from "../../runtime/turns/ports.ts";
import type { LockReport, Step } from "../../wire/step-messages.ts";

/** What decides between two attempts that want the same key. */
export interface Rank extends Age {
  /** Identifies the transaction across its attempts. */
  readonly transaction: string;
  /** The number of the attempt, counted from 1. */
  readonly run: number;
}

/** What every call within a transaction knows about its attempt. */
export interface Ticket extends Rank {
  readonly id: string;
  readonly coordinator: NodeId;
  readonly root: EntityName;
  /** Whether each handler's calls run one after another, because parallel ones got in each other's way. */
  readonly isSerial: boolean;
  /** The functions that earlier runs of the root's handler have searched and changed. Their guards are taken alone at once. */
  readonly guardedWrites: readonly string[];
}

export function attemptIdOf(transaction: string, run: number): string {
  return `${transaction}.${run}`;
}

/**
 * What the root knows of a run of its work by version 0.8.0 or an earlier one: nothing, that it has left a `noted`
 * call, or that an operator has `forced` the work to run in any case.
 */
export type EarlierRun = "unknown" | "noted" | "forced";

/** A call within a transaction. The caller and number in its metadata serve only `ctx.callId`. */
export interface PartRequest extends Pick<AskRequest, "operation" | "input" | "timeoutMs"> {
  readonly ticket: Ticket;
  readonly earlierRun: EarlierRun;
  /** The call's place in the tree of its attempt, such as `2.1.`. It is a prefix of the calls below. */
  readonly path: string;
  readonly metadata: AskRequest["metadata"];
  /** Whether a handler that has led to the call is wrapped in `transaction`. */
  readonly isWrapped: boolean;
  /** Whether the call reads a function that serves in a split, and does without a lock if there is no majority. */
  readonly mayGoUnlocked: boolean;
  /** The paths of the calls that the callers have given up so far (rule T10). */
  readonly abandoned: readonly string[];
  /** The branches on which the callers have run on waiting changes (rule T13). */
  readonly followed: readonly BranchName[];
  /** Marks the query of a page, with its conditions, and the queries that it calls, without any. */
  readonly page: { readonly where?: unknown } | undefined;
}

/**
 * Names what an attempt holds on a node. If the node loses that, a later branch has another id. A call's
 * answer also says how many keys and bytes the branch had then, and whether it had run on a waiting change.
 */
export type BranchName = readonly [
  node: NodeId,
  id: string,
  keyCount?: number,
  bytes?: number,
  hasFollowed?: true,
];

/** A changed key for which others wait, with its node and their number. */
export type WantedKey = readonly [key: EntityName, node: NodeId, count: number];

/** What a call has left behind, together with the calls below it. */
export interface Footprint {
  readonly branches: readonly BranchName[];
  /** The paths of the calls that were given up. */
  readonly abandoned: readonly string[];
  /** The functions that have a changed key. */
  readonly changed: readonly string[];
  /** The functions whose guards are locked. */
  readonly searched: readonly string[];
  /** The most wanted of the changed keys, if others wait for any. */
  readonly wanted: WantedKey | undefined;
}

export const noFootprint: Footprint = {
  branches: [],
  abandoned: [],
  changed: [],
  searched: [],
  wanted: undefined,
};

export type PartAnswer = { readonly footprint: Footprint } & (
  | {
      readonly type: "ok";
      readonly value: Uint8Array;
      /** Whether the result may hold a random number. */
      readonly hasDrawn: boolean;
    }
  /**
   * After `refused`, the call has left no change. After `failed`, the attempt can commit only if it
   * abandons the call. After `fatal`, it cannot commit.
   */
  | { readonly type: "refused" | "failed" | "fatal"; readonly error: LatticeError }
  /** A read has not run: the key no longer matches its page, or cannot be locked. */
  | { readonly type: "gone" | "unlocked" }
);

/** What a branch tells its coordinator. */
export type Report =
  | LockReport
  /** Parallel calls of the attempt have seen each other's changes, and one has to be undone. */
  | "entangled"
  /** A called handler has left work running. */
  | "loose"
  /** It only asks whether the attempt still runs. */
  | "poll"
  /** A call waits for this key, which a parallel call uses while it calls others. */
  | { readonly crossing: EntityName };

type Paths = readonly [attempt: string, paths: readonly string[]];

/** Carries a step between two nodes that have no link. */
export const stepRequest: RequestName<readonly [from: NodeId, Step], null> = "(tx-step)";
/** Returns the name of an attempt's branch with its present load, if there is one. */
export const loadRequest: RequestName<string, BranchName | null> = "(tx-load)";
/** Undoes the calls below some paths, and returns whether that was possible. */
export const undoRequest: RequestName<Paths, boolean> = "(tx-undo)";
/** Like `undoRequest`, for calls that may still run or arrive. */
export const abandonRequest: RequestName<Paths, boolean> = "(tx-abandon)";
/** Releases the keys that only the calls below some paths have used. Nothing depends on its arrival. */
export const releaseRequest: RequestName<Paths, boolean> = "(tx-release)";
/** Waits for the changes that a branch has run on, and returns whether they have taken effect. */
export const followedRequest: RequestName<readonly [attempt: string, branch: string], boolean> =
  "(tx-followed)";
/** Returns whether the attempt is still running afterwards. */
export const reportRequest: RequestName<readonly [attempt: string, Report], boolean> =
  "(tx-report)";

export const callOperation = "(tx-call)";
/** Makes a key apply the intent of an attempt. */
export const applyOperation = "(tx-apply)";
/** Asks a decider for its `Verdict` on an attempt. */
export const outcomeOperation = "(tx-outcome)";

/** The function name of the keys that guard searches (rule T12). It has no definition, and its keys no state. */
export const guardFunction = "latticework.guard";
/** The operations that do nothing but lock a guard. */
export const guardOperations = {
  shared: "(guard-shared)",
  exclusive: "(guard-exclusive)",
} as const;
