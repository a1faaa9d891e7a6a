/**
 * The messages between processes that hold a partition. `src/replication/README.md` specifies the
 * protocol.
 */
import type { EntityName, PartitionId, ProcessId, WriterId } from "../model/ids.ts";
import type { Term } from "../model/term.ts";

/**
 * The processes that own a partition, and the position in its replication stream at which they were
 * set.
 */
export interface Owners {
  readonly processes: readonly ProcessId[];
  /**
   * The stream position at which this owner set was introduced; 0 if it came with the term's
   * snapshot.
   */
  readonly position: number;
  /**
   * Up to 8 earlier owner sets whose replacement is not yet known to be committed or, if they have
   * disks, on those. Each must also agree to every commit (`src/replication/README.md`,
   * "Neighbouring sets").
   */
  readonly previous: readonly PreviousOwners[];
}

/** A partition's former set of owners, which was replaced at stream position `position`. */
export interface PreviousOwners {
  readonly processes: readonly ProcessId[];
  readonly position: number;
  /**
   * Whether any member of this replaced set has a disk. The set then counts in quorums until its
   * replacement is on those disks (rule 27).
   */
  readonly hasDisks: boolean;
}

/**
 * A position in a partition's replication stream during the term `synced`. In every message,
 * `committed` is a count: positions below it are known to be committed; 0 means that not even the
 * snapshot (position 0) is.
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
  /** The last position that the sender's copy holds in the term `synced`. */
  readonly position: number;
  readonly owners: readonly ProcessId[];
  /** The process that the sender believes to be the primary, possibly itself; "" if unknown. */
  readonly primary: ProcessId;
  /**
   * The id of the bootstrap that started this partition's history. When two separate histories
   * meet, the smaller id wins (rule 20).
   */
  readonly genesis: string;
}

/** The change that one run of a handler made to one entity. */
export interface Commit {
  readonly entity: EntityName;
  readonly writer: WriterId;
  readonly sequence: number;
  /**
   * The encoded change. For the kind `whole` it is an encoded entity, and for `reap` it is empty.
   */
  readonly delta: Uint8Array;
  /** The kind of a special commit; absent for an ordinary change by a handler. */
  readonly kind?: CommitKind;
  /**
   * The commits of a transaction, which share one position. The enclosing commit's own data fields
   * are then unused.
   */
  readonly parts?: readonly Commit[];
}

/**
 * The kinds of special commit:
 * - `begin`: a fork creates an entity that its copy did not hold;
 * - `whole`: a whole entity to merge, from a separately bootstrapped cluster (rule 20);
 * - `reap`: an entity that was deleted long ago is removed permanently;
 * - `transaction`: commits of several entities (rule 32). A log holds its parts instead. It needs
 *   format 9.
 */
export type CommitKind = "begin" | "whole" | "reap" | "transaction";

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
       * Whether this election is a leap, in which successors vote with the disks of dead owners
       * (rule 28).
       */
      readonly leap: boolean;
      /**
       * The id of the bootstrap that started the candidate's history. A process with a smaller id
       * replies `hello` instead of promising (rule 20).
       */
      readonly genesis: string;
    }
  | {
      readonly type: "promise";
      readonly term: Term;
      /**
       * The term of the sender's copy. It is `undefined` if the sender promises without a copy, as
       * it may in a leap (rule 28).
       */
      readonly synced: Term | undefined;
      readonly position: number;
      readonly committed: number;
      readonly owners: Owners;
    }
  | { readonly type: "refuse"; readonly term: Term; readonly standing: Standing }
  | { readonly type: "stale"; readonly standing: Standing }
  /**
   * An election candidate requests the best copy of the partition among its voters. `have` is the
   * position of its own copy, if that can serve as a base.
   */
  | { readonly type: "fetch"; readonly term: Term; readonly have: StreamPosition | undefined }
  | { readonly type: "copy"; readonly term: Term; readonly copy: CopyImage }
  | { readonly type: "snapshot"; readonly term: Term; readonly copy: CopyImage }
  | {
      readonly type: "delta";
      readonly term: Term;
      readonly position: number;
      readonly committed: number;
      readonly commit: Commit | undefined;
      /** The partition's new owner set, if this delta changes it. */
      readonly owners: Owners | undefined;
      /** The partition's new deduplication watermark, if this delta advances it. */
      readonly watermark: Watermark | undefined;
      /** Whether the follower should send `synced` once this position is on its disk. */
      readonly sync: boolean;
    }
  /** Announces how many positions are committed, when no delta is due to carry that number. */
  | { readonly type: "committed"; readonly term: Term; readonly committed: number }
  | { readonly type: "ack"; readonly term: Term; readonly position: number }
  /** The sending follower's disk holds everything up to this position. */
  | { readonly type: "synced"; readonly term: Term; readonly position: number }
  /** The owner sets that were replaced up to this position no longer count in quorums (rule 27). */
  | { readonly type: "sets-dropped"; readonly term: Term; readonly position: number }
  /**
   * A follower requests a snapshot. `have` is the position of its own copy, as the base for a
   * partial snapshot; `undefined` requests a full one.
   */
  | { readonly type: "need"; readonly term: Term; readonly have: StreamPosition | undefined }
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
       * A checksum of the full contents of one share of the partition's entities, if this round
       * compares any.
       */
      readonly content: { readonly share: number; readonly sum: number } | undefined;
    }
  /** Dismisses a removed owner: all owners are up to date, so it may drop its copy (rule 14). */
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
 * deduplication (`replication/primary/call-memory.ts`). Neither ever decreases.
 */
export interface Watermark {
  /**
   * Protected calls that expire before this cluster time are refused, so their records can be
   * dropped.
   */
  readonly time: number;
  /**
   * The cluster time until which this partition may deliver outbox calls that have outlasted their
   * first delivery window (rule H9).
   */
  readonly deliveryDeadline: number;
}

/** A watermark together with the stream position at which it was set. */
export interface WatermarkEntry extends Watermark {
  readonly position: number;
}

/**
 * The stream position that a partial snapshot builds on, which the receiver's copy must have
 * reached.
 */
export interface ImageBasis extends StreamPosition {
  /** How many positions of the term `synced` the image's sender knows to be committed. */
  readonly committed: number;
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
  readonly entities: readonly { readonly name: EntityName; readonly image: Uint8Array }[];
  /** The uncommitted log, in stream order. */
  readonly log: readonly LogEntry[];
  /**
   * The base of a partial image; `undefined` for a full one. The image lists only entities changed
   * after this position, which the receiver's copy must have reached.
   */
  readonly from: ImageBasis | undefined;
}

/** A message that carries a copy of a partition. */
export type ImageMessage = Extract<PartitionMessage, { readonly type: "snapshot" | "copy" }>;

/** One chunk of a partition snapshot that is too large for a single message. */
export interface ImagePiece {
  readonly type: "piece";
  /** The id of the image that this piece belongs to, unique for its sender. */
  readonly image: number;
  /** The zero-based index of this piece within its snapshot. */
  readonly index: number;
  readonly entities: CopyImage["entities"];
  readonly log: CopyImage["log"];
  /** The original message without its entities and log. Only the last piece carries it. */
  readonly rest: ImageMessage | undefined;
}

/** A batch of replication messages, for any of the partitions that two nodes share. */
export interface ReplicationMessage {
  readonly entries: readonly {
    readonly partition: PartitionId;
    readonly message: PartitionMessage | ImagePiece;
  }[];
  /**
   * The batch's number, which requests a receipt. It rises with each such batch of the sender.
   * Since protocol 9.
   */
  readonly batch?: number;
  readonly receipt?: Receipt;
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
