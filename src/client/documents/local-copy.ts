/**
 * A client's copy of a document as updates: those that the cluster has, apart from those that it may not
 * have. If the document is replaced, the second are put into words against the first (`replace.ts`).
 */
import type { Joined } from "../../model/documents.ts";

export type CopyHead = Pick<Joined, "document" | "fields" | "canWrite">;

/** A copy is what a list of these adds up to. */
export type CopyRecord =
  | { readonly type: "head"; readonly head: CopyHead }
  | { readonly type: "received" | "edited"; readonly updates: readonly Uint8Array[] }
  | { readonly type: "saved"; readonly count: number };

/** Where a copy outlasts its page. Never rejects. */
export interface CopyStore {
  readonly records: readonly CopyRecord[];
  /** @param record the latest; `undefined`: all of the copy is new */
  write(copy: LocalCopy, record?: CopyRecord): Promise<void>;
  close(): Promise<void>;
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

  /** Whether one update would be much smaller than those that it has. */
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
