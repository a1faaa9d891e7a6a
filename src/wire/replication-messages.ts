/**
 * The messages between processes that hold a partition (rules 1–21 of `src/replication/README.md`).
 */
import type { EntityName, PartitionId, ProcessId, WriterId } from "../model/ids.ts";
import type { Term } from "../model/term.ts";

/** The owner set, and the position of the stream at which it was set. */
export interface Owners {
  readonly processes: readonly ProcessId[];
  /** Stream position of the change that set it; 0: came with the snapshot. */
  readonly position: number;
  /**
   * The sets before it whose replacement is not known to be committed. Until it is, each of them must
   * agree as well (`src/replication/README.md`, "Neighbouring sets"); at most 8.
   */
  readonly previous: readonly PreviousOwners[];
}

/** An owner set that a change at `position` replaced. */
export interface PreviousOwners {
  readonly processes: readonly ProcessId[];
  readonly position: number;
  /** Some of them keep a disk: the set counts until its replacement is on them (rule 27). */
  readonly hasDisks: boolean;
}

/**
 * A position in the stream of a term. In every message, `committed` is a count: positions below it
 * are known to be committed; 0 means that not even the snapshot (position 0) is.
 */
export interface StreamPosition {
  readonly synced: Term;
  readonly position: number;
}

/** What a process tells others about its state in one partition. */
export interface Standing {
  readonly promised: Term | undefined;
  /** The term that the copy belongs to; `undefined` if there is no copy. */
  readonly synced: Term | undefined;
  /** Where in that term's stream the copy stands. */
  readonly position: number;
  readonly owners: readonly ProcessId[];
  /** The primary that it follows, or itself; "" if unknown. */
  readonly primary: ProcessId;
  /** Identity of the bootstrap of this partition's history; the smaller wins when two meet (rule 20). */
  readonly genesis: string;
}

/** One entity's commit: one turn's change. */
export interface Commit {
  readonly entity: EntityName;
  readonly writer: WriterId;
  readonly sequence: number;
  /** The encoded delta; of a `whole` one an encoded entity, of a `reap` nothing. */
  readonly delta: Uint8Array;
  /** Set for special commits only. */
  readonly kind?: CommitKind;
  /** Of a `transaction`: the commits that share its position. Its own fields say nothing. */
  readonly parts?: readonly Commit[];
}

/**
 * - `begin`: the first commit of an entity that the fork's copy did not hold;
 * - `whole`: a whole entity to join, from a cluster that was bootstrapped apart (rule 20);
 * - `reap`: the entity, deleted long ago, is forgotten;
 * - `transaction`: commits of several entities (rule 32). A log holds its parts instead. Needs format 9.
 */
export type CommitKind = "begin" | "whole" | "reap" | "transaction";

/** A commit with a position in the stream that is not known to be committed. */
export interface LogEntry {
  /** 0 for what a new term inherited. */
  readonly position: number;
  readonly commit: Commit;
}

export type PartitionMessage =
  | {
      readonly type: "prepare";
      readonly term: Term;
      readonly handover: boolean;
      /** The disks of dead owners are to speak (rule 28). */
      readonly leap: boolean;
      /** Of another genesis: answered with `hello`, never with a promise. */
      readonly genesis: string;
    }
  | {
      readonly type: "promise";
      readonly term: Term;
      /** `undefined`: it has no copy, which counts in a leap only. */
      readonly synced: Term | undefined;
      readonly position: number;
      readonly committed: number;
      readonly owners: Owners;
    }
  | { readonly type: "refuse"; readonly term: Term; readonly standing: Standing }
  | { readonly type: "stale"; readonly standing: Standing }
  /**
   * A candidate fetches the best promised copy; `have`: the position of its own copy, if it can
   * build on that.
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
      /** Present when this position changes the owner set. */
      readonly owners: Owners | undefined;
      /** Present when this position moves the watermark. */
      readonly watermark: Watermark | undefined;
      /** `synced` is to tell when this position is on disk. */
      readonly sync: boolean;
    }
  /** Tells the committed position when no delta carries it. */
  | { readonly type: "committed"; readonly term: Term; readonly committed: number }
  | { readonly type: "ack"; readonly term: Term; readonly position: number }
  /** Its disk holds everything up to this position. */
  | { readonly type: "synced"; readonly term: Term; readonly position: number }
  /** Replaced owner sets up to this position do not count any more (rule 27). */
  | { readonly type: "sets-dropped"; readonly term: Term; readonly position: number }
  /**
   * Asks for a snapshot. `have`: the position of the copy that it can build on; `undefined` asks
   * for a full one.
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
      /** The same for the contents of one share of the entities. */
      readonly content: { readonly share: number; readonly sum: number } | undefined;
    }
  /** To a removed process: all owners are up to date, so its copy can go (rule 14). */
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
 * How long calls are remembered (`replication/primary/call-memory.ts`), in milliseconds of the cluster's
 * time. Neither ever decreases.
 */
export interface Watermark {
  /** No protected call runs that ended before it. */
  readonly time: number;
  /** No call that an entity of this partition sends ends after it. */
  readonly deliveryDeadline: number;
}

/** The same, with its position in the stream. */
export interface WatermarkEntry extends Watermark {
  readonly position: number;
}

/** The copy that a partial image builds on. */
export interface ImageBasis extends StreamPosition {
  /** How many positions of that stream the sender knows to be committed. */
  readonly committed: number;
}

/** A copy of a partition on the wire. */
export interface CopyImage {
  readonly genesis: string;
  readonly synced: Term;
  readonly position: number;
  readonly committed: number;
  readonly owners: Owners;
  /** The incarnation that new entities start with: above that of every reaped one. */
  readonly newIncarnation: number;
  readonly watermark: WatermarkEntry;
  /** The known-committed part, each entity encoded whole. */
  readonly entities: readonly { readonly name: EntityName; readonly image: Uint8Array }[];
  /** The uncommitted log, in stream order. */
  readonly log: readonly LogEntry[];
  /**
   * If set, the image builds on a copy that holds this stream up to at least this position: it
   * names only entities touched above it, and the receiver replaces its log from `committed` on.
   */
  readonly from: ImageBasis | undefined;
}

/** A message that carries a copy. */
export type ImageMessage = Extract<PartitionMessage, { readonly type: "snapshot" | "copy" }>;

/** A part of a copy that is too large for one message. */
export interface ImagePiece {
  readonly type: "piece";
  /** Identifies the image among those of its sender. */
  readonly image: number;
  /** Counts the pieces of one image, from 0. */
  readonly index: number;
  readonly entities: CopyImage["entities"];
  readonly log: CopyImage["log"];
  /** In the last piece: the message itself, without the entities and commits of the pieces. */
  readonly rest: ImageMessage | undefined;
}

/** Batched over all partitions that two nodes share. */
export interface ReplicationMessage {
  readonly entries: readonly {
    readonly partition: PartitionId;
    readonly message: PartitionMessage | ImagePiece;
  }[];
  /** Asks for a receipt. Rises with each message of a process that does. Since protocol 9. */
  readonly batch?: number;
  readonly receipt?: Receipt;
}

/** Stands for an `ack` of each `delta` in a batch, with that delta's term and position. */
export interface Receipt {
  readonly batch: number;
  /** Indexes of the deltas that it does not acknowledge, ascending. They are answered one by one. */
  readonly except: readonly number[];
}
