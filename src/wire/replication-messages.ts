/**
 * The messages between processes that hold a partition. `src/replication/README.md` specifies the
 * protocol.
 */
import type { Chunked } from "../model/chunked.ts";
import type { ColdImage } from "../model/cold-image.ts";
import type { EntitySummary } from "../model/entity-summary.ts";
import type { EntityName, PartitionId, ProcessId, WriterId } from "../model/ids.ts";
import type { HybridTime } from "../model/time.ts";
import type { Term } from "../model/term.ts";

/**
 * The processes that own a partition, and the position in its replication stream at which they were
 * set.
 */
export interface Owners {
  readonly processes: readonly ProcessId[];
  /**
   * The position in the replication stream at which this owner set was introduced; 0 if it was part
   * of the snapshot that began the term.
   */
  readonly position: number;
  /**
   * Up to 8 earlier owner sets, each of which must still agree to every commit. A set stays listed
   * until its replacement is known to be committed and, if its members have disks, written to those
   * disks (`src/replication/README.md`, "Neighbouring sets").
   */
  readonly previous: readonly PreviousOwners[];
}

/** A partition's former set of owners, which was replaced at stream position `position`. */
export interface PreviousOwners {
  readonly processes: readonly ProcessId[];
  readonly position: number;
  /**
   * Whether any member of this former owner set has a disk. If so, the set counts in quorums until
   * those disks have recorded that it was replaced (rule 27 of `replication/README.md`).
   */
  readonly hasDisks: boolean;
}

/**
 * A position in a partition's replication stream, within the term given by the field `synced`.
 * Position 0 is the snapshot that begins the term. By contrast, the `committed` field of messages
 * is a count: all positions below it are known to be committed, so 0 means none.
 */
export interface StreamPosition {
  readonly synced: Term;
  readonly position: number;
}

/** A process's replication state for one partition, as reported to its peers. */
export interface Standing {
  readonly promised: Term | undefined;
  /** The term of the sender's copy of the partition; `undefined` if it has no copy. */
  readonly synced: Term | undefined;
  /**
   * The last log position that the sender's copy holds, within the term given by the field
   * `synced`.
   */
  readonly position: number;
  readonly owners: readonly ProcessId[];
  /** The process that the sender believes to be the primary, possibly itself; "" if unknown. */
  readonly primary: ProcessId;
  /** The id of the cluster in which this partition's history began; "" while unknown. */
  readonly genesis: string;
}

/** The change that one run of a handler made to one entity. */
export interface Commit {
  readonly entity: EntityName;
  readonly writer: WriterId;
  readonly sequence: number;
  /**
   * The encoded change. A commit of kind `whole` carries an entire encoded entity here. For kind
   * `reap`, which purges a deleted entity, it is empty.
   */
  readonly delta: Uint8Array;
  /** The entity of a `whole` commit, if it is encoded in chunks. `delta` is then empty. */
  readonly chunks?: readonly Uint8Array[];
  /** The kind of a special commit; absent for an ordinary change by a handler. */
  readonly kind?: CommitKind;
  /**
   * The commits of a transaction, which share one position. The enclosing commit's own data fields
   * are then unused.
   */
  readonly parts?: readonly Commit[];
  /** Set if a fork has created the entity. Only `forked` carries it, and it is never stored. */
  readonly origin?: ForkOrigin;
}

/** A commit on the primary that has just made it. */
export interface NewCommit extends Commit {
  /** Whether applying the commit cannot fail, and gives its entity no table or document. */
  readonly isPlain?: boolean;
  /** The notes that change in the same position. */
  readonly notes?: NoteChanges | undefined;
  /** Is called when the commit has taken its position. */
  readonly onAppended?: (() => void) | undefined;
}

/** The incarnations that a commit builds on, in an entity that a fork has created. */
export interface ForkOrigin {
  /** The incarnation with which the fork began the entity. */
  readonly first: number;
  /** The entity's incarnation in the fork just before the commit. */
  readonly previous: number;
}

/**
 * The kinds of special commit (the rules are in `replication/README.md`):
 * - `begin`: a replica serving without a majority creates an entity that its copy did not hold;
 * - `whole`: a whole entity to merge, with the rows of a large import;
 * - `reap`: an entity that was deleted long ago is removed permanently;
 * - `transaction`: an atomic group of commits to several entities (rule 32). A log stores the
 *   individual commits rather than the group;
 * - `missed`: in the log of a partial image, a committed change that is sent in place of its entity;
 * - `continued`: in a piece, more bytes of the preceding `whole` commit.
 *
 * The last two occur only for entities with tables.
 */
export type CommitKind = "begin" | "whole" | "reap" | "transaction" | "missed" | "continued";

/** A change in a partition's replication log that is not yet known to be committed. */
export interface LogEntry {
  /** The commit's position in the current term; 0 if it was inherited from an earlier term. */
  readonly position: number;
  readonly commit: Commit;
}

export type PartitionMessage =
  | {
      readonly type: "prepare";
      readonly term: Term;
      readonly handover: boolean;
      /**
       * Whether this is a recovery election (a "leap"), held after a majority of the owners has
       * died. Restarted nodes then vote in place of their dead processes, using the data on their
       * disks (rule 28 of `replication/README.md`).
       */
      readonly leap: boolean;
      /** The id of the cluster in which the candidate's history began. */
      readonly genesis: string;
    }
  | {
      readonly type: "promise";
      readonly term: Term;
      /**
       * The term of the sender's copy, or `undefined` if it has none. A process may vote without a
       * copy in a recovery election, held after a majority of the owners has died (rule 28 of
       * `replication/README.md`).
       */
      readonly synced: Term | undefined;
      readonly position: number;
      readonly committed: number;
      readonly owners: Owners;
      /** How long a lease that the sender has granted may still last. */
      readonly pledgedMs: number;
    }
  | { readonly type: "refuse"; readonly term: Term; readonly standing: Standing }
  | { readonly type: "stale"; readonly standing: Standing }
  /**
   * An election candidate requests the partition from the voter that has the best copy. `have` is
   * the position of the candidate's own copy, if only the changes since then are needed.
   */
  | { readonly type: "fetch"; readonly term: Term; readonly have: StreamPosition | undefined }
  | { readonly type: "copy"; readonly term: Term; readonly copy: CopyImage }
  | { readonly type: "snapshot"; readonly term: Term; readonly copy: CopyImage }
  | {
      readonly type: "delta";
      readonly term: Term;
      readonly position: number;
      readonly committed: number;
      /** The commit at this position. A record that may wait is not decoded when it arrives. */
      readonly commit: Commit | undefined;
      /** The same commit as bytes (`record.ts`), unless it is too long for one message. */
      readonly record: Uint8Array | undefined;
      /**
       * If it is set, the commit is applied at once, after the follower's tail up to this position.
       * Otherwise its record may wait in the tail (rule 38).
       */
      readonly after: number | undefined;
      /** The notes that this position adds and drops, if any. */
      readonly notes: NoteChanges | undefined;
      /** The partition's new owner set, if this delta changes it. */
      readonly owners: Owners | undefined;
      /** The partition's new deduplication watermark, if this delta advances it. */
      readonly watermark: Watermark | undefined;
      /** Whether the follower should send `synced` once this position is on its disk. */
      readonly sync: boolean;
      /**
       * Whether the answer waits for disks anyway, so that the follower may send its receipt
       * together with `synced`. It implies `sync`.
       */
      readonly defersAck: boolean;
    }
  | ({ readonly type: "images"; readonly term: Term } & Shipment)
  /**
   * Announces how many log positions are committed. That number normally travels with the next
   * `delta` message, so this is sent only when none is due.
   */
  | { readonly type: "committed"; readonly term: Term; readonly committed: number }
  | { readonly type: "ack"; readonly term: Term; readonly position: number }
  /** The sending follower's disk holds everything up to this position. */
  | { readonly type: "synced"; readonly term: Term; readonly position: number }
  /**
   * Announces that the owner sets that were replaced up to this log position no longer count in
   * quorums (rule 27 of `replication/README.md`).
   */
  | { readonly type: "sets-dropped"; readonly term: Term; readonly position: number }
  /** Announces that everything up to this log position is committed and kept (rule 23). */
  | { readonly type: "kept"; readonly term: Term; readonly position: number }
  /**
   * A follower requests a snapshot. `have` is the position of its own copy, as the base for a
   * partial snapshot; `undefined` requests a full one.
   */
  | { readonly type: "need"; readonly term: Term; readonly have: StreamPosition | undefined }
  /** Announces a `digest` of the position that was just sent. */
  | {
      readonly type: "compare";
      readonly term: Term;
      readonly position: number;
      readonly share: number | undefined;
    }
  /**
   * Anti-entropy: the primary's digest at a committed position; a follower that differs asks for a
   * snapshot.
   */
  | {
      readonly type: "digest";
      readonly term: Term;
      readonly position: number;
      readonly digest: number;
      /**
       * A checksum (`sum`) of the full contents of the entities in one hash bucket (`share`) of the
       * partition. It is `undefined` if this anti-entropy round compares no contents.
       */
      readonly content: { readonly share: number; readonly sum: number } | undefined;
    }
  /**
   * Tells a former owner that it may drop its copy, because all current owners are up to date (rule
   * 14 of `replication/README.md`).
   */
  | { readonly type: "removed"; readonly term: Term; readonly owners: Owners }
  | { readonly type: "handover"; readonly term: Term }
  | { readonly type: "forked"; readonly commits: readonly Commit[] }
  | {
      readonly type: "merged";
      readonly commits: readonly {
        readonly entity: EntityName;
        readonly writer: WriterId;
        readonly sequence: number;
      }[];
    }
  | { readonly type: "hello"; readonly standing: Standing };

/**
 * Two cluster times, in milliseconds, that determine how long calls are remembered for
 * deduplication (`replication/primary/dedupe-retention.ts`). Neither ever decreases.
 */
export interface Watermark {
  /**
   * Deduplicated calls that expire before this cluster time are refused. They can never run again,
   * so their deduplication records can be dropped.
   */
  readonly time: number;
  /**
   * The cluster time until which this partition may keep retrying outbox calls whose initial time
   * limit for delivery has passed. The bound lets receivers eventually drop their deduplication
   * records.
   */
  readonly deliveryDeadline: number;
}

/**
 * A deduplication watermark, together with the position in the replication stream at which it was
 * set.
 */
export interface WatermarkEntry extends Watermark {
  readonly position: number;
}

/**
 * The stream position that a partial snapshot builds on, which the receiver's copy must have
 * reached.
 */
export interface ImageBasis extends StreamPosition {
  /**
   * How many log positions the snapshot's sender knows to be committed, within the term given by
   * the field `synced`.
   */
  readonly committed: number;
}

/** One entity in the image of a partition. Only its name and its bytes cross the wire. */
export interface ImageEntity {
  readonly name: EntityName;
  readonly image: Chunked | ColdImage;
  /** If present, the entity may be packed, and a copy can install it without decoding it. */
  readonly summary?: EntitySummary | undefined;
}

/** Open work of an entity, which its partition keeps beside it (rule 39). */
export interface Note {
  /** No two notes of a copy have the same id. */
  readonly id: number;
  /** The name of the entity, and then whatever the note says. */
  readonly bytes: Uint8Array;
}

export interface NoteChanges {
  readonly added: readonly Note[];
  readonly dropped: readonly number[];
}

/** The images that replace the records in a follower's tail (rule 38). */
export interface Shipment {
  /** The images cover the records after this position. */
  readonly base: number;
  /** The committed position that the images show. They cover the records up to it. */
  readonly position: number;
  readonly entities: readonly ImageEntity[];
}

/** More entities than can be encoded or stored in one step. */
export interface ImageBulk {
  /** There are at most this many. */
  readonly count: number;
  /** Can be read only once. */
  entities(): Iterable<ImageEntity>;
  /** Must be called when the entities have been read, or are no longer needed. */
  release?(): void;
}

/** A copy of a partition on the wire. */
export interface CopyImage {
  readonly genesis: string;
  readonly synced: Term;
  readonly position: number;
  readonly committed: number;
  readonly owners: Owners;
  /**
   * The incarnation number for new entities, which is higher than that of any permanently removed
   * entity.
   */
  readonly newIncarnation: number;
  readonly watermark: WatermarkEntry;
  /** The known-committed state of the entities, each encoded whole. */
  readonly entities: readonly ImageEntity[];
  /** Further entities of a large image. On the wire, they are in its pieces like the others. */
  readonly bulk?: ImageBulk;
  /** The uncommitted log, in stream order. */
  readonly log: readonly LogEntry[];
  /** All notes as of `position`, also in a partial image. */
  readonly notes: readonly Note[];
  /**
   * The base of a partial snapshot; `undefined` for a full one. A partial snapshot lists only the
   * entities changed after this position, which the receiver's copy must have reached.
   */
  readonly from: ImageBasis | undefined;
}

/** A message that carries a copy of a partition. */
export type ImageMessage = Extract<PartitionMessage, { readonly type: "snapshot" | "copy" }>;

/** A message that may be sent in pieces, because it can carry whole entities. */
export type LongMessage = ImageMessage | Delta;

export type Delta = Extract<PartitionMessage, { readonly type: "delta" }>;

/** One piece of a long message, which is usually a partition snapshot. */
export interface ImagePiece {
  readonly type: "piece";
  /** The id of the snapshot (image) that this piece belongs to, unique for its sender. */
  readonly image: number;
  /** The zero-based index of this piece within its snapshot. */
  readonly index: number;
  readonly entities: CopyImage["entities"];
  readonly log: CopyImage["log"];
  /** The original message without its entities and commits. Only the last piece carries it. */
  readonly rest: LongMessage | undefined;
}

/** A batch of replication messages, for any of the partitions that two nodes share. */
export interface ReplicationMessage {
  readonly entries: readonly {
    readonly partition: PartitionId;
    readonly message: PartitionMessage | ImagePiece;
  }[];
  /**
   * The batch's sequence number. If it is present, the receiver is asked to acknowledge the batch
   * with a single `Receipt`. It rises with each numbered batch of the sender.
   */
  readonly batch?: number | undefined;
  /** The latest timestamp of the sender's clock. It comes with `batch`. */
  readonly stamp?: HybridTime | undefined;
  /** The receipts for batches that went the other way, oldest first. */
  readonly receipts?: readonly Receipt[];
}

/**
 * Acknowledges a batch of replication messages at once. Equivalent to an `ack` with the term and
 * position of each `delta` not listed in `except`.
 */
export interface Receipt {
  readonly batch: number;
  /**
   * The ascending indexes of the deltas that this receipt does not acknowledge. They are answered
   * individually.
   */
  readonly except: readonly number[];
}
