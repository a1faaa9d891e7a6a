/** What turns need from `features/transactions`. A turn outside any transaction uses none of it. */
import type { Acks } from "../../model/acks.ts";
import type { Draft } from "../../state/draft.ts";
import type { StateCommit } from "../../state/commit.ts";
import type { Age } from "./age.ts";
import type { EntityAddress } from "./entity-address.ts";
import type { Calls, Confirmation, Followed } from "./ports.ts";

/** One attempt of a transaction, as the queue of a key sees it. */
export interface Contender {
  readonly rank: Rank;
  /**
   * Asks the attempt to release its locks, unless it is committing already. After a `wound` it
   * runs again by itself. To `die` is to fail with `aborted`, so that its callers release theirs.
   */
  giveWay(how: "wound" | "die"): void;
}

/** The owner of a lock. A probe for deadlocks goes on to all that it waits for, on any node. */
export interface LockOwner extends Contender, Required<Followed> {}

/** What decides between two attempts that want the same key. */
export interface Rank extends Age {
  /** Identifies the transaction across its attempts. */
  readonly transaction: string;
  /** The number of the attempt, counted from 1. */
  readonly run: number;
  /** Whether a plain handler has called the transaction, and keeps its own key locked meanwhile. */
  readonly isNested: boolean;
}

/** The calls that one turn makes within a transaction. */
export interface PartCalls extends Calls {
  /** Notes the promise of a handler's call, which must be awaited. */
  expect(promise: { readonly isAwaited: boolean }): void;
  /** Makes the whole transaction fail with this error, even if the handler catches it. */
  doom(error: unknown): void;
  /** What the handler has begun with `ctx`. It is absent for a query, which leaves nothing half done. */
  readonly work: PartWork | undefined;
  /** Notes a search that locks nothing. */
  searched(functionName: string): void;
  /** Is called when the turn's `ctx` is used although its run is over. */
  usedTooLate(): void;
}

/** Follows a handler's work, so that its transaction does not commit without some of it. */
export interface PartWork {
  /** Counts a promise of `ctx` from its creation (1) until it is settled (−1). */
  count(by: 1 | -1): void;
  /** Notes a sleep that `wake` ends early. Returns the function to call when it has ended. */
  sleeps(wake: () => void): () => void;
  /**
   * Notes an error that `ctx` has thrown into the handler, which some code must catch.
   * @param chained the promise that the handler has made with `then`, if the error has rejected one
   */
  threw(error: unknown, chained?: { readonly isAwaited: boolean }): void;
  /** Runs the code that has waited for a promise of `ctx`, and returns its result or a promise of that. */
  resume<T>(code: () => T | PromiseLike<T>): T | PromiseLike<T>;
  /** Notes a change other than a write to the state, such as a send. */
  changed(): void;
}

interface Part {
  readonly calls: PartCalls;
  /** Runs the turn's code, and returns its result once the turn may commit. */
  run(code: () => unknown): unknown;
  /** Locks a key for `ctx.transact`. If it is not free, the handler runs again once it is. */
  lockNow(address: EntityAddress): boolean;
}

/** The turn that has begun a transaction, and whose commit decides it. */
export interface RootPart extends Part, Contender {
  readonly isRoot: true;
  /** Writes the decision, and returns the acknowledgments that it needs. May throw instead. */
  decide(draft: Draft): Acks;
  /** Whether the transaction changes any key that it has called. It is known once it has decided. */
  readonly changesOthers: boolean;
  /** Is called instead of the commit. If it returns false, the turn then commits as usual. */
  commit(own: readonly StateCommit[], acks: Acks): boolean;
  /** Passes a confirmation on once all keys show the transaction. */
  confirmed(confirmation: Confirmation, answer: (confirmation: Confirmation) => void): void;
  /** Is called when the turn has its outcome, whatever that is. */
  ended(): void;
}

/** A turn that was called within a transaction. Its key is locked already, and its commit waits. */
export interface CalledPart extends Part {
  readonly isRoot: false;
  /** The lock of the turn's key, unless its function has no state. */
  readonly lock: Lock | undefined;
  /** Whether the turn runs the query of a page, or one that such a query has called. */
  readonly isOfPage: boolean;
  /** The conditions of the page, if the turn runs its query. */
  readonly where: unknown;
  /** Notes that the key does not meet `where`, so that the query does not run. */
  skip(): void;
  afterCommit(run: () => void): void;
}

export type TransactionPart = RootPart | CalledPart;

export type LockMode = "none" | "shared" | "exclusive";

/** A transaction's lock on one key. `KeyLocks` raises its `mode` to at least `wanted`. */
export interface Lock {
  readonly address: EntityAddress;
  /** The attempt, or `undefined` once the key stores an intent, which gives way to nobody. */
  readonly owner: LockOwner | undefined;
  mode: LockMode;
  readonly wanted: LockMode;
  /** Whether it may yet commit what code has written that a deploy has since replaced. */
  readonly hasReplacedCode: boolean;
  /** The time by which the key's expiry is judged for as long as the lock lasts. */
  readonly grantedAt: number;
  /** What the attempt has done to the key so far. */
  readonly commits: readonly StateCommit[];
  /** When the call that waits for the lock, or has first got it, times out on the monotonic clock. */
  readonly deadlineAt: number;
  /** When that call asked for the lock. */
  readonly wantedAt: number;
  /** Whether the lock stands for a call of this key, which later calls from outside must not overtake. */
  readonly keepsPlace?: boolean;
  granted(): void;
  /** Is called instead of `granted` if the call could not end in time. */
  shed(): void;
}
