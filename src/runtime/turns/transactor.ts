/** What turns need from transactions, which `features/transactions` implements. */
import type { OwnAcks } from "../../model/acks.ts";
import type { NodeId, PartitionId } from "../../model/ids.ts";
import type { StateCommit } from "../../state/commit.ts";
import type { Entity } from "../../state/entity.ts";
import type { Step } from "../../wire/step-messages.ts";
import type { EntityAddress, OpenEntity } from "./entity-address.ts";
import type { EntityQueue } from "./entity-queue.ts";
import type { Store } from "./ports.ts";
import type { Turn } from "./turn.ts";

/** The commit of a turn's own entity, or the commits of all entities that it has used with `ctx.transact`. */
export type Change = StateCommit | StateCommit[];

export interface Transactor {
  /** The store of turns that are called within a transaction. It keeps their commits back. */
  readonly store: Store;
  /** The store of roots. It shows them the changes that wait for their keys. */
  readonly rootStore: Store;
  /** Whether `admits` must see every query, because changes wait for some key. */
  readonly holdsQueries: boolean;
  /**
   * Sees the turns that are roots from their beginning, those on a key with a ledger, and those on a node
   * that does not lead their key. Returns false if it has made the turn wait.
   * @throws LatticeError that the turn fails with
   */
  admits(turn: Turn, open: OpenEntity): boolean;
  /** Gives a running handler its part as a root. */
  promote(turn: Turn): void;
  /** Makes a handler a root before it begins, because it runs on waiting changes. */
  follow(turn: Turn): void;
  /** Whether the first run of a repeated call may have decided a transaction that is not safe yet. */
  mayHaveDecided(address: EntityAddress, open: OpenEntity): boolean;
  /** Whether a waiting change to a function's keys in a partition may come from code that a deploy has replaced. */
  holdsReplacedCode(functionName: string, partition: PartitionId): boolean;
  /** Locks the keys whose intents a term has inherited, unless that has been done. Returns whether there were any. */
  takeUp(partition: PartitionId, leadership: object): boolean;
  /**
   * Resolves once the committed state of a led partition shows every transaction that has been answered.
   * @param starts the beginnings of the names of the keys that matter, if not all do
   * @throws LatticeError `unavailable` if one stays undecided
   */
  settle(partition: PartitionId, starts?: readonly string[]): Promise<void>;
  /** Returns the keys of a led partition that open transactions change, as they are if those commit. */
  outcomesIn(partition: PartitionId): Entity[];
  receive(from: NodeId, step: Step): void;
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
