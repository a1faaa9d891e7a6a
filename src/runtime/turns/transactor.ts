/** What turns need from transactions, which `features/transactions` implements. */
import type { OwnAcks } from "../../model/acks.ts";
import type { StateCommit } from "../../state/commit.ts";
import type { OpenEntity } from "./entity-address.ts";
import type { EntityQueue } from "./entity-queue.ts";
import type { Store } from "./ports.ts";
import type { Turn } from "./turn.ts";

/** The commit of a turn's own entity, or the commits of all entities that it has used with `ctx.transact`. */
export type Change = StateCommit | StateCommit[];

export interface Transactor {
  /** The store of turns that are called within a transaction. It keeps their commits back. */
  readonly store: Store;
  /** Whether `admits` must see every query, because a key is about to commit a transaction. */
  readonly holdsQueries: boolean;
  /**
   * Sees the turns that are roots from their beginning, and those on a key with a ledger. Returns false
   * if it has made the turn wait.
   * @throws LatticeError that the turn fails with
   */
  admits(turn: Turn, open: OpenEntity): boolean;
  /** Gives a running handler its part as a root. */
  promote(turn: Turn): void;
  /** Grants the locks on a key that can be granted, and wounds the holders that older ones wait for. */
  review(queue: EntityQueue): void;
  readonly lines: RootLines;
  readonly joinedKeys: JoinedKeys;
}

/** Begins the roots of one partition one after another. */
export interface RootLines {
  /** Takes a turn that has to wait, or returns false. */
  hold(turn: Turn): boolean;
  /** Notes a root whose handler has begun. */
  began(root: Turn): void;
  /** Notes a root that has committed or failed. */
  ended(root: Turn): void;
}

/** Commits the keys that a turn has used with `ctx.transact`. */
export interface JoinedKeys {
  /** Finishes the drafts of a turn and of its joined keys. */
  finish(turn: Turn): Change | undefined;
  commit(turn: Turn, commits: readonly StateCommit[], acks: OwnAcks): void;
}
