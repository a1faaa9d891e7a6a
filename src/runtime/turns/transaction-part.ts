/** What one turn knows of the transaction that it belongs to. */
import type { OwnAcks } from "../../model/acks.ts";
import type { LatticeError } from "../../model/error.ts";
import type { StateCommit } from "../../state/commit.ts";
import type { EntityAddress } from "./entity-address.ts";
import type { Ask, AskEnd, AskRequest, Calls, Confirmation } from "./ports.ts";
import type { Prelude } from "./turn-request.ts";

/** The calls that one turn makes within a transaction. */
export interface PartCalls extends Calls {
  /** Whether the turn, or one that has led to it, is wrapped in `transaction`. */
  readonly isWrapped: boolean;
  /** Whether the turn has neither called nor locked anything. */
  readonly isEmpty: boolean;
  /** Notes the promise of a handler's call, which a wrapped handler must await. */
  expect(promise: { readonly isAwaited: boolean }): void;
  /** Calls an autonomous handler, once nothing that the transaction has seen can be undone by another one. */
  askAutonomous(request: AskRequest, done: (end: AskEnd) => void): Ask;
  /** Makes the whole transaction fail with this error, even if the handler catches it. */
  doom(error: unknown): void;
  /** Locks the guard of a function that the turn is about to search. */
  guard(functionName: string, limits: Pick<AskRequest, "timeoutMs" | "signal">): Promise<void>;
  /** Releases the locks of the calls that have changed nothing, because the handler sleeps. */
  sleeps(): void;
  /** Is called when the handler's own code has ended. Work that it has left may still go on. */
  handlerEnded(hasReturned: boolean): void;
  /**
   * Waits for the open calls, and then confirms what the turn has read, unless it is about to commit.
   * @throws the reason why the transaction cannot commit, if it has one
   */
  conclude(isSuccess: boolean): Promise<void>;
  /** Is called when the turn's `ctx` is used although its run is over. */
  usedTooLate(): void;
}

interface Part {
  readonly calls: PartCalls;
  /** Runs the turn's code. */
  run(code: () => unknown): unknown;
  /** Locks a key for `ctx.transact`. If it is not free, the handler runs again once it is. */
  lockNow(address: EntityAddress): boolean;
}

/** The turn that has begun a transaction, and whose commit decides it. */
export interface RootPart extends Part {
  readonly isRoot: true;
  /** Returns the acknowledgments that its commit needs. @throws LatticeError if it cannot commit */
  checkCommit(): OwnAcks;
  /** Whether every retry of the call waits for a majority and its disks. */
  readonly isRetriedSafely: boolean;
  /** Is called instead of the commit. If it returns false, the turn then commits as usual. */
  commit(own: readonly StateCommit[], acks: OwnAcks): boolean;
  /** Is called when the turn has been told the outcome of its commit. */
  confirmed(confirmation: Confirmation): void;
  /**
   * Is called when the turn runs out of time after `commit`. The commit is then `undone`, its outcome
   * is `unknown`, or it is decided and the turn has got a `later` deadline.
   */
  expireCommit(): "undone" | "later" | "unknown";
  /** Is called when the turn runs out of time. Returns an error if its work is to be given up. */
  missedDeadline(): LatticeError | undefined;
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
  /** Notes that the turn is about to fail, because a prelude must run on its key first. */
  needsPrelude(prelude: Prelude): void;
  afterCommit(run: () => void): void;
}

export type TransactionPart = RootPart | CalledPart;

export type LockMode = "none" | "shared" | "exclusive";

/** A transaction's lock on one key. */
export interface Lock {
  readonly address: EntityAddress;
  readonly mode: LockMode;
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
  /** Notes that a waiting change, which the lock's calls may have seen, has been undone. */
  spoil(): void;
}
