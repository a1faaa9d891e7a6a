/**
 * Chooses the stored entities whose images are written to the log. Each method adds them to `out`,
 * and returns the bytes that it dealt with. The catalog must be loaded.
 */
import { byteCountOf } from "../../model/cold-image.ts";
import type { EntityName } from "../../model/ids.ts";
import type { StoredEntity } from "./cold.ts";
import type { Entries } from "./entries.ts";
import { flags } from "./packed-store.ts";

/** A checkpoint leaves out smaller entities, whose commits are about as quick to replay. */
const checkpointBytesMin = 512;
/** Folding is cheap if it writes at most this much for each commit. */
const bytesPerCommitMax = 32 * 1024;

export type Folding = "cheap" | "any";

export class WriteBack<E> {
  readonly #entries: Entries<E>;
  readonly #loadImage: (name: EntityName) => StoredEntity;
  /** The entities that the checkpoint under way has yet to look at. */
  #unvisited: Iterator<EntityName, undefined> | undefined = undefined;
  /** Whether an entity may have come to need a checkpoint since the last one began. */
  hasNews = false;

  constructor(entries: Entries<E>, loadImage: (name: EntityName) => StoredEntity) {
    this.#entries = entries;
    this.#loadImage = loadImage;
  }

  /** Evicts packed entities, oldest first. Those without a place leave memory once they have one. */
  evict(bytesWanted: number, out: StoredEntity[]): number {
    const entries = this.#entries;
    let bytes = 0;
    for (const name of entries.listEvictable()) {
      if (bytes >= bytesWanted) break;
      if (this.#isUnwritten(entries.recordOf(name)!)) this.#write(name, out);
      entries.update(name, (records, top) => {
        bytes += records.byteCount(records.base(top));
        records.evict(records.base(top));
        return top;
      });
    }
    entries.compact();
    return bytes;
  }

  /** Folds changed entities, oldest first, until `bytesMax` are written. */
  loadFolded(bytesMax: number, which: Folding, out: StoredEntity[]): number {
    let bytes = 0;
    for (const name of this.#entries.changed) {
      if (bytes >= bytesMax) break;
      if (which === "any" || this.#isCheapToFold(this.#entries.recordOf(name)!))
        bytes += this.#write(name, out);
    }
    return bytes;
  }

  /** Writes about `bytesMax` of the entities that a start would have to rebuild from commits. */
  loadCheckpoint(bytesMax: number, out: StoredEntity[]): number {
    let bytes = 0;
    while (bytes < bytesMax && (this.#unvisited !== undefined || this.hasNews)) {
      if (this.#unvisited === undefined) this.hasNews = false;
      const name = (this.#unvisited ??= this.#entries.byName.keys()).next().value;
      if (name === undefined) this.#unvisited = undefined;
      else if (this.#needsCheckpoint(name)) bytes += this.#write(name, out);
    }
    return bytes;
  }

  /** Gives up the writes that are under way, because the journal has lost them. */
  abandon(): void {
    const entries = this.#entries;
    for (const name of entries.byName.keys()) {
      const top = entries.recordOf(name);
      if (top === undefined || !entries.records.is(top, flags.writing)) continue;
      entries.update(name, (records) => records.clear(top, flags.writing | flags.evicting));
      this.hasNews = true;
    }
  }

  #needsCheckpoint(name: EntityName): boolean {
    const { byName, changed, records } = this.#entries;
    const top = byName.get(name);
    if (typeof top !== "number") return false;
    if (changed.has(name)) return this.#isCheapToFold(top);
    return this.#isUnwritten(top) && records.byteCount(top) > checkpointBytesMin;
  }

  #isUnwritten(top: number): boolean {
    const { records } = this.#entries;
    return !records.is(records.base(top), flags.placed) && !records.is(top, flags.writing);
  }

  #isCheapToFold(top: number): boolean {
    const { records } = this.#entries;
    return records.byteCount(records.base(top)) <= bytesPerCommitMax * records.height(top);
  }

  #write(name: EntityName, out: StoredEntity[]): number {
    const entity = this.#loadImage(name);
    out.push(entity);
    this.#entries.update(name, (records, top) => records.mark(top, flags.writing));
    return byteCountOf(entity.image);
  }
}
