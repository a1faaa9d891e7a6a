/**
 * A client's copy of a document, as two lists of updates: saved and unsaved. If the document is
 * replaced, the unsaved ones are converted to patches against the saved ones (`replace.ts`).
 */
import type { Joined } from "../../model/documents.ts";

export type CopyHead = Pick<Joined, "document" | "fields" | "canWrite">;

/** One change to a local copy of a document. Replaying the records in order rebuilds the copy. */
export type CopyRecord =
  | { readonly type: "head"; readonly head: CopyHead }
  | { readonly type: "received" | "edited"; readonly updates: readonly Uint8Array[] }
  | { readonly type: "saved"; readonly count: number };

/** Storage that keeps a document's local copy across page loads. Its methods never reject. */
export interface CopyStore {
  readonly records: readonly CopyRecord[];
  /** Appends `record` to the stored copy, or rewrites the whole copy if there is no record. */
  write(copy: LocalCopy, record?: CopyRecord): Promise<void>;
  /** Resolves with false if the stored copy lacks something, because a write has failed. */
  close(): Promise<boolean>;
}

const slackBytes = 64 * 1024;
const updateBytes = 128;

export class LocalCopy {
  head: CopyHead | undefined;
  saved: Uint8Array[] = [];
  unsaved: Uint8Array[] = [];
  readonly #store: CopyStore | undefined;
  #savedBytes = 0;

  constructor(records: readonly CopyRecord[], store?: CopyStore) {
    this.#store = store;
    for (const record of records) this.#apply(record);
  }

  /** Whether the saved updates have grown enough to be worth merging into one. */
  get isLong(): boolean {
    return this.#savedBytes > 2 * (this.saved[0]?.length ?? 0) + slackBytes;
  }

  get records(): readonly CopyRecord[] {
    const { head, saved, unsaved } = this;
    if (head === undefined) return [];
    return [
      { type: "head", head },
      { type: "received", updates: saved },
      { type: "edited", updates: unsaved },
    ];
  }

  add(record: CopyRecord): void {
    this.#apply(record);
    void this.#store?.write(this, record);
  }

  async reset(head: CopyHead, saved: Uint8Array, unsaved: Uint8Array[]): Promise<void> {
    Object.assign(this, { head, saved: [saved], unsaved });
    this.#savedBytes = saved.length;
    await this.#store?.write(this);
  }

  #apply(record: CopyRecord): void {
    if (record.type === "head") this.head = record.head;
    else if (record.type === "edited")
      for (const update of record.updates) this.unsaved.push(update);
    else {
      for (const update of record.type === "saved"
        ? this.unsaved.splice(0, record.count)
        : record.updates) {
        this.saved.push(update);
        this.#savedBytes += updateBytes + update.length;
      }
    }
  }
}
