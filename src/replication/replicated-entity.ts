/**
 * All that replication needs of an entity: commits go in, images come out. It does not know what
 * entities mean; tests replicate sets of commit ids.
 */
import type { EntityName, WriterId } from "../model/ids.ts";
import type { HybridTime } from "../model/time.ts";
import type { Commit } from "../wire/replication-messages.ts";

/** One entity's state. All methods are synchronous and deterministic. */
export interface ReplicatedEntity<Self> {
  /** Equal for equal sets of commits; a whole number of 53 bits at most. */
  readonly digest: number;
  /**
   * A hash of the contents: equal wherever `digest` is, unless there is a defect.
   * @param watermark calls that ended before it do not count
   */
  stateHash(watermark: number): number;
  /** Estimated bytes that it remembers of calls that may come again, beyond a small constant. */
  readonly retryBytes: number;
  /** Forgets calls that ended before this time: they cannot run any more. */
  expireCalls(watermark: number): void;
  /** Counts its lives and deaths: odd while it is deleted. Commits of a lower one change nothing. */
  readonly incarnation: number;
  /** Adds one commit; false when it was known. */
  apply(commit: Commit): boolean;
  /** Joins a whole encoded entity (rule 20); false when it brought nothing new. */
  join(image: Uint8Array): boolean;
  /**
   * The delta that a fork's commit needs here, if what it changed has been replaced meanwhile;
   * `undefined`: its own. Only for whoever adds it to a stream, or to a state of its own.
   */
  refit(commit: Commit): Uint8Array | undefined;
  includes(writer: WriterId, sequence: number): boolean;
  /** The highest sequence of `writer` that is in; 0 for none. */
  sequenceOf(writer: WriterId): number;
  /** Estimated bytes of what users keep in it. */
  readonly stateBytes: number;
  /** It is small, and nothing of it waits: it may be kept as bytes until somebody looks at it. */
  readonly mayBePacked: boolean;
  /** It was deleted before `time`, and nothing of it waits. */
  mayBeReaped(time: HybridTime): boolean;
  /** Whether a call that ran on it may come again, where none runs that ended before `watermark`. */
  mayComeAgain(watermark: number): boolean;
  /** A clone costs less than applying a commit. */
  readonly isCheapToClone: boolean;
  clone(): Self;
  encode(): Uint8Array;
}

/** For the rules, which hand no entity out and so need not know its type. */
export interface AnyEntity extends ReplicatedEntity<AnyEntity> {
  clone(): AnyEntity;
}

/** Makes entities. */
export interface EntityFactory<E> {
  /** @param incarnation of its first commit; without it that is told by the commit */
  create(name: EntityName, incarnation?: number): E;
  decode(name: EntityName, image: Uint8Array): E;
}
