/**
 * The journal records every change of a copy, in order, so that the copy outlives the process (rule
 * 22). `replay.ts` rebuilds a copy from it.
 */
import type { Term } from "../../model/term.ts";
import type {
  Commit,
  CopyImage,
  NoteChanges,
  Watermark,
  Owners,
  StreamPosition,
} from "../../wire/replication-messages.ts";
import type { Eviction, StoredEntity } from "../keys/cold.ts";

export type JournalEntry =
  | {
      readonly type: "image";
      readonly image: CopyImage;
      /**
       * The highest promised term. It is repeated here because a full image replaces all earlier
       * journal entries.
       */
      readonly promised: Term | undefined;
    }
  /**
   * The next position of the stream, which holds a commit, an owner set, a watermark, or nothing.
   */
  | {
      readonly type: "position";
      /**
       * All positions below this number were known to be committed when the entry was written. They
       * may include the entry's own.
       */
      readonly committed: number;
      readonly commit: Commit | undefined;
      /** The encoded commit, if it is at hand. It then stands for `commit`, which may be missing. */
      readonly record?: Uint8Array | undefined;
      readonly notes?: NoteChanges | undefined;
      readonly owners: Owners | undefined;
      readonly watermark: Watermark | undefined;
    }
  /** This process became the primary of `term`, and its copy became position 0 of that term. */
  | {
      readonly type: "begin";
      /** How many positions of the previous term were known to be committed. */
      readonly committed: number;
      readonly term: Term;
      readonly owners: Owners;
    }
  /** Images from which these entities can be read singly. The entry only repeats what the journal holds. */
  | ({ readonly type: "evicted" } & Eviction)
  | { readonly type: "sets-dropped"; readonly position: number }
  /** This process no longer has a copy of the partition. */
  | { readonly type: "dropped"; readonly promised: Term | undefined }
  /**
   * This process promised a term in an election, and must keep the promise after a restart (rule
   * 28).
   */
  | { readonly type: "promised"; readonly term: Term };

export type ImageEntry = Extract<JournalEntry, { readonly type: "image" }>;

/**
 * A full image of a partition's copy. Its entities are encoded on demand, as they were when the
 * image was taken.
 */
export interface LazyImage {
  /** The image without its entities. */
  readonly head: ImageEntry;
  readonly entities: IterableIterator<StoredEntity>;
  /** The size of the packed entities, which cannot leave memory before the image is written. */
  readonly packedBytes: number;
  /**
   * Releases the image. Until then, the copy keeps the old state of each entity that changes before
   * it is read.
   */
  readonly release: () => void;
}

/** Writes one partition's entries to the log on disk. The driver implements it. */
export interface Journal {
  write(entry: JournalEntry): void;
  /**
   * Writes a full image, if the journal can spread that work over time.
   * @param isNews false if the image only repeats what the journal already holds
   */
  writeLazily?(image: LazyImage, isNews: boolean): void;
  /** Whether new data, such as a copy from another node, is still on its way to the disk. */
  readonly hasUnsyncedNews?: boolean;
  /**
   * Returns a marker for all entries written so far. Once they are on disk, `Replica.onDisk` is
   * called with this marker or a later one.
   */
  mark(): number;
}

/**
 * The maximum number of stream positions tracked while they wait for a disk sync. Without a limit,
 * the list would grow forever on a failed disk. At the limit, a new position replaces the latest
 * one.
 */
const askedMax = 256;

/**
 * Tracks how much of the partition's stream is on this process's disk, for the positions passed to
 * `ask`.
 */
export class OwnDisk {
  readonly #journal: Journal | undefined;
  readonly #asked: { readonly mark: number; readonly at: StreamPosition }[] = [];
  /** The latest stream position that is known to be on this process's disk. */
  holds: StreamPosition | undefined;

  constructor(journal: Journal | undefined) {
    this.#journal = journal;
  }

  /**
   * Starts waiting for the copy's current position `at` to reach the disk. `advance` reports when
   * it has.
   */
  ask(at: StreamPosition): void {
    if (this.#journal === undefined) return;
    if (this.#asked.length === askedMax) this.#asked.pop();
    this.#asked.push({ mark: this.#journal.mark(), at });
  }

  /**
   * Notes that the journal is on disk up to `mark`. Returns true if that confirms an awaited
   * position.
   */
  advance(mark: number): boolean {
    const before = this.holds;
    while ((this.#asked[0]?.mark ?? Infinity) <= mark) this.holds = this.#asked.shift()!.at;
    return this.holds !== before;
  }
}
