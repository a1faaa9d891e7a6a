/**
 * Stores copies of documents in IndexedDB. Each browser tab locks a copy of its own. If two tabs
 * shared the same unsaved edits, both would merge them into a fresh document, which would duplicate
 * them. A client sees only the copies of its user.
 */
import type { Platform } from "../../platform/platform.ts";
import { LocalCopy, type CopyRecord, type CopyStore } from "../documents/local-copy.ts";
import type { Identity } from "../identity.ts";
import { between, committed, tryLock, type Database, type KeptCopy } from "./database.ts";

type CopyName = Pick<KeptCopy, "id" | "functionName" | "key" | "user">;

/** How long to wait for a copy's lock, which a reloading page holds for a moment. */
const reloadMs = 300;

export class StoredCopies {
  readonly #database: Database;
  readonly #platform: Platform;
  readonly #identity: Identity;

  constructor(database: Database, platform: Platform, identity: Identity) {
    this.#identity = identity;
    this.#database = database;
    this.#platform = platform;
  }

  /**
   * Locks the newest unlocked local copy of a document, preferring copies with unsaved edits. If
   * all are locked, creates a new copy from one of them, without its unsaved edits.
   */
  async take(functionName: string, key: string): Promise<CopyStore> {
    const { user } = this.#identity;
    const copies = this.#own(
      await this.#database.getAllFromIndex("copies", "entity", [functionName, key]),
    );
    copies.sort(
      (a, b) => Math.sign(b.unsavedCount) - Math.sign(a.unsavedCount) || b.writtenAt - a.writtenAt,
    );
    const [latest] = copies;
    let store = latest && (await this.tryTake(latest));
    if (latest !== undefined && store === undefined) {
      await new Promise<void>((resolve) => this.#platform.timers.after(reloadMs, resolve));
    }
    for (const copy of copies) store ??= await this.tryTake(copy);
    if (store !== undefined) return store;
    const records =
      latest === undefined ? await this.#blank(functionName) : savedOf(await this.#read(latest.id));
    return {
      ...(await this.tryTake({ id: this.#platform.ids.unique(), functionName, key, user }))!,
      records,
    };
  }

  async unsaved(): Promise<readonly KeptCopy[]> {
    return this.#own(
      await this.#database.getAllFromIndex("copies", "unsavedCount", between(1, Infinity)),
    );
  }

  /** Picks the current user's copies. One that has no user yet gets this one when it is written. */
  #own(copies: readonly KeptCopy[]): KeptCopy[] {
    const { user } = this.#identity;
    return copies
      .filter((copy) => this.#identity.mayBe(copy.user))
      .map((copy) => ({ ...copy, user }));
  }

  async tryTake(name: CopyName): Promise<CopyStore | undefined> {
    const release = await tryLock(`latticework copy ${name.id}`);
    if (release === undefined) return undefined;
    /** The position of the next record; 0 makes the next write store the whole copy. */
    let position = 0;
    let written = Promise.resolve();
    let isWhole = true;
    return {
      records: await this.#read(name.id),
      write: (copy, record) => {
        const from = record === undefined ? 0 : position;
        const records = from === 0 ? copy.records : [record!];
        position = from + records.length;
        const succeeded = (): void => void (isWhole ||= from === 0);
        return (written = this.#write(name, copy, from, records).then(
          succeeded,
          (error: unknown) => {
            position = 0;
            isWhole = false;
            this.#platform.logger.error("a document could not be stored in the browser", {
              ...name,
              error,
            });
          },
        ));
      },
      close: async () => {
        await written;
        await release();
        return isWhole;
      },
    };
  }

  /**
   * Returns the records of an empty document, so that a document can be created offline. The fields
   * are taken from another stored document of the same function, if there is one.
   */
  async #blank(functionName: string): Promise<readonly CopyRecord[]> {
    const other = await this.#database.getFromIndex("copies", "functionName", functionName);
    return other === undefined
      ? []
      : [{ type: "head", head: { ...other.head, document: 0, canWrite: true } }];
  }

  /** Reads a copy's records, up to the first gap left by a failed write. */
  async #read(id: string): Promise<readonly CopyRecord[]> {
    const { store } = this.#database.transaction("records");
    const [keys, records] = await Promise.all([
      store.getAllKeys(recordsOf(id)),
      store.getAll(recordsOf(id)),
    ]);
    return records.filter((_, at) => keys[at]![1] === at);
  }

  async #write(
    name: CopyName,
    { head, unsaved }: LocalCopy,
    from: number,
    records: readonly CopyRecord[],
  ): Promise<void> {
    const transaction = this.#database.transaction(["copies", "records"], "readwrite");
    const store = transaction.objectStore("records");
    const kept = {
      ...name,
      head: head!,
      writtenAt: this.#platform.clock.wallNow(),
      unsavedCount: unsaved.length,
    };
    await Promise.all([
      transaction.objectStore("copies").put(kept),
      ...(from === 0 ? [store.delete(recordsOf(name.id))] : []),
      ...records.map((record, at) => store.put(record, [name.id, from + at])),
      committed(transaction),
    ]);
  }
}

function recordsOf(id: string): [string, number] {
  return between([id, 0], [id, Infinity]);
}

function savedOf(records: readonly CopyRecord[]): readonly CopyRecord[] {
  const copy = new LocalCopy(records);
  copy.unsaved = [];
  return copy.records;
}
