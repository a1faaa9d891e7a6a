/**
 * What a copy was told, written down in the same order, so that it outlives the process (rule 22).
 * `replay.ts` makes a copy of it again.
 */
import type { Term } from "../../model/term.ts";
import type {
  Commit,
  CopyImage,
  Watermark,
  Owners,
  StreamPosition,
} from "../../wire/replication-messages.ts";

export type JournalEntry =
  | {
      readonly type: "image";
      readonly image: CopyImage;
      /** See `promised`: a whole image stands for all that was written before it. */
      readonly promised: Term | undefined;
    }
  /** The next position: a commit, an owner set, a watermark, or nothing. */
  | {
      readonly type: "position";
      /** Positions below it were known to be committed then, itself perhaps among them. */
      readonly committed: number;
      readonly commit: Commit | undefined;
      readonly owners: Owners | undefined;
      readonly watermark: Watermark | undefined;
    }
  /** The copy became the snapshot of this term. */
  | {
      readonly type: "begin";
      /** Positions below it were known to be committed before. */
      readonly committed: number;
      readonly term: Term;
      readonly owners: Owners;
    }
  | { readonly type: "sets-dropped"; readonly position: number }
  /** No copy any more. */
  | { readonly type: "dropped"; readonly promised: Term | undefined }
  /** A promise that counts after a restart too (rule 28). */
  | { readonly type: "promised"; readonly term: Term };

export type ImageEntry = Extract<JournalEntry, { readonly type: "image" }>;

/** A whole image whose entities are encoded on demand, as they were when it was taken. */
export interface LazyImage {
  /** The image without its entities. */
  readonly head: ImageEntry;
  readonly entities: IterableIterator<CopyImage["entities"][number]>;
  /** Until this is called, the copy keeps the old form of each unread entity that changes. */
  readonly release: () => void;
}

/** The driver's side: one partition's part of the log on disk. */
export interface Journal {
  write(entry: JournalEntry): void;
  /**
   * Like `write`, for a journal that can spread a large image over time.
   * @param isNews false if the image only repeats what the journal has
   */
  writeLazily?(image: LazyImage, isNews: boolean): void;
  /**
   * Marks what has been written until now. `Replica.onDisk` is called with the mark, or a later one,
   * when all of that is on disk.
   */
  mark(): number;
}

/** Open questions, of which a failed disk answers none. Beyond them the newest stands for the last. */
const askedMax = 256;

/** How much of the present stream is on this process's disk, as far as somebody has asked. */
export class OwnDisk {
  readonly #journal: Journal | undefined;
  readonly #asked: { readonly mark: number; readonly at: StreamPosition }[] = [];
  /** What is known to be on disk. */
  holds: StreamPosition | undefined;
  /** The latest position that somebody wants to know about. */
  awaited: StreamPosition | undefined;

  constructor(journal: Journal | undefined) {
    this.#journal = journal;
  }

  /** `advance` will tell when a copy that stands here now is on disk. */
  ask(at: StreamPosition): void {
    if (this.#journal === undefined) return;
    this.awaited = at;
    if (this.#asked.length === askedMax) this.#asked.pop();
    this.#asked.push({ mark: this.#journal.mark(), at });
  }

  /** All up to this mark is on disk; true if that answers a question. */
  advance(mark: number): boolean {
    const before = this.holds;
    while ((this.#asked[0]?.mark ?? Infinity) <= mark) this.holds = this.#asked.shift()!.at;
    return this.holds !== before;
  }
}
