/**
 * The interface that replication requires of an entity: applying commits and producing images. The
 * contents are opaque to replication; tests use sets of commit ids.
 */
import type { Chunked } from "../model/chunked.ts";
import type { EntitySummary } from "../model/entity-summary.ts";
import type { EntityName, WriterId } from "../model/ids.ts";
import type { PagedImage } from "../model/paged-image.ts";
import type { HybridTime } from "../model/time.ts";
import type { LoggedCommit } from "../state/forks/logged-commit.ts";
import type { RebaseStep } from "../state/forks/rebase.ts";
import type { Commit } from "../wire/replication-messages.ts";

/** One entity's state. All methods are synchronous and deterministic. */
export interface ReplicatedEntity<Self> {
  /** A checksum of at most 53 bits, which is equal for entities with equal sets of commits. */
  readonly digest: number;
  /**
   * A hash of the entity's contents. Copies with the same `digest` have the same hash, unless there
   * is a bug.
   * @param watermark records of calls that expired before this time are left out
   */
  stateHash(watermark: number): number;
  /** The last watermark at which `stateHash` is still the same as at this one. */
  nextCallExpiry(watermark: number): number;
  /**
   * The estimated size of the call records that the entity keeps for retries, beyond a small
   * constant.
   */
  readonly retryBytes: number;
  /**
   * The part of `retryBytes` for idempotency keys that are kept for a day. It is given up if memory
   * runs short, and so counts towards no limit that refuses calls.
   */
  readonly dayBytes?: number;
  /**
   * Drops the dedupe records of calls that expired before the time `watermark`, as they can no
   * longer run.
   */
  expireCalls(watermark: number): void;
  /**
   * Counts the entity's creations and deletions, and is odd while it is deleted. Commits of a lower
   * incarnation have no effect.
   */
  readonly incarnation: number;
  /** Applies one commit. Returns false if the entity already contained it. */
  apply(commit: Commit): boolean;
  /** Merges a whole encoded entity into this one. Returns false if that added nothing. */
  join(image: Chunked): boolean;
  /**
   * Adapts a commit that was made without a majority, if the data that it changed has since been
   * replaced. Returns the rewritten delta, or `undefined` if the commit applies as it is. Only
   * primaries and replicas serving without a majority call this, never followers.
   */
  refit(commit: Commit): Chunked | undefined;
  includes(writer: WriterId, sequence: number): boolean;
  /** The highest sequence number of `writer` that the entity contains; 0 for none. */
  sequenceOf(writer: WriterId): number;
  /** The estimated size of the user's state in the entity. */
  readonly stateBytes: number;
  /** The part of `stateBytes` that is in tables, which can be far larger than other state. */
  readonly tableBytes: number;
  /** The part of `tableBytes` that is only on disk. */
  readonly unreadBytes?: number;
  /** The estimated size of the whole encoded entity. */
  readonly byteSize: number;
  /** Like `byteSize`, but `Infinity` if the entity has parts that are costly to encode or to replace. */
  readonly shippedBytes: number;
  /** Whether the entity needs no attention for now, so that it may be kept as bytes. */
  readonly mayBePacked: boolean;
  /** Whether the entity is deleted or marked as expired, so that it is unlikely to be used again. */
  readonly hasEnded: boolean;
  /** Whether the entity may be packed, and holds nothing that ever needs background work. */
  readonly isPlain: boolean;
  /** Whether the entity is the result of a single commit. */
  readonly hasOneCommit: boolean;
  /** Describes the entity for the time that it is kept as bytes. */
  summary(): EntitySummary;
  /** The results of `encodeChunked` and `summary`, which are cheaper to get together. Without `withHash`, the hash may be unknown. */
  pack(withHash?: boolean): { readonly bytes: Chunked; readonly summary: EntitySummary };
  /**
   * Whether the entity was deleted before `time` and has no pending work, so that it may be removed
   * permanently.
   */
  mayBeReaped(time: HybridTime): boolean;
  /**
   * Whether a call that ran on the entity may still be retried, given that calls expiring before
   * `watermark` are refused.
   */
  mayComeAgain(watermark: number): boolean;
  /** Whether cloning the entity costs less than applying a commit to it. */
  readonly isCheapToClone: boolean;
  /** The commits that wait for earlier ones. While there are any, a further commit may be refused. */
  readonly postponed?: object | undefined;
  clone(): Self;
  /** A clone that holds the open work of these notes itself. */
  withNotes(notes: readonly Uint8Array[]): Self;
  encode(): Uint8Array;
  /** The same bytes as `encode`, without copying the pages of tables. */
  encodeChunked(): Chunked;
}

/** An entity of any type, for protocol code that never returns entities to its caller. */
export interface AnyEntity extends ReplicatedEntity<AnyEntity> {
  clone(): AnyEntity;
  withNotes(notes: readonly Uint8Array[]): AnyEntity;
}

/** Creates empty entities and decodes stored ones. */
export interface EntityFactory<E> {
  /**
   * Creates an empty entity. Without `incarnation`, it takes the incarnation of the first commit
   * applied to it.
   */
  create(name: EntityName, incarnation?: number): E;
  /** With the `stateBytes` of the image's summary, the image is trusted and decoded as it is used. */
  decode(
    name: EntityName,
    image: Chunked,
    options?: { readonly stateBytes?: number | undefined },
  ): E;
  /** Like `decode`, but the entity reads the rows of its tables from `image` as they are used. */
  open?(
    name: EntityName,
    image: PagedImage,
    options?: { readonly stateBytes?: number | undefined },
  ): E;
}

/** What degraded service needs to know about the contents of commits (`state/forks`). */
export interface ForkRules<E> {
  describe(commit: Commit): LoggedCommit;
  /** Rewrites a fork's commits after a takeover has left out some that they were built on. */
  rebase(base: E, steps: readonly RebaseStep[], writer: WriterId): readonly (Commit | undefined)[];
  /** The field of each write that overrides another, or is overridden, if `commit` is merged. */
  conflictsOf(entity: E, commit: Commit): readonly string[];
  /** The commit's delta, with `shift` added to its incarnation. */
  shifted(commit: Commit, shift: number): Uint8Array;
}
