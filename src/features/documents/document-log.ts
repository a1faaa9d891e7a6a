/**
 * The recent updates of one document, shared by all its editors. Each editor polls from its own
 * position, so a slow one costs nothing: if it falls behind the retained updates, it joins again.
 */
import { editorLimits, type AwarenessEntry, type DocumentNews } from "../../model/documents.ts";

type News = Omit<DocumentNews, "canWrite">;

const bytesMax = 256 * 1024;
/** The estimated memory overhead of an update, in addition to its content. */
const updateBytes = 128;

export class DocumentLog {
  /** The log's unique id. A position is valid only in the log that issued it. */
  readonly id: string;
  readonly #updates: { readonly at: number; readonly update: Uint8Array }[] = [];
  /**
   * The latest awareness (presence) entry of each client. Evicting an entry does not force editors
   * to rejoin. If it did, each rejoin would add an entry and evict another, in an endless loop.
   */
  readonly #awareness = new Map<number, { readonly at: number; readonly entry: AwarenessEntry }>();
  #first = 0;
  #end = 0;
  #bytes = 0;
  /** The last result of `since`, cached because most editors poll from the same position. */
  #told: { readonly from: number; readonly news: News } | undefined;

  constructor(id: string) {
    this.id = id;
  }

  get end(): number {
    return this.#end;
  }

  append(update: Uint8Array): void {
    this.#updates.push({ at: this.#end++, update });
    this.#bytes += updateBytes + update.length;
    while (this.#bytes > bytesMax) {
      const oldest = this.#updates.shift()!;
      this.#bytes -= updateBytes + oldest.update.length;
      this.#first = oldest.at + 1;
    }
  }

  tell(entry: AwarenessEntry): void {
    this.#awareness.delete(entry[0]);
    this.#awareness.set(entry[0], { at: this.#end++, entry });
    // The limit is doubled to leave room for the entries of editors that have left.
    const [oldest] = this.#awareness.keys();
    if (this.#awareness.size > 2 * editorLimits.awareEditorsMax) this.#awareness.delete(oldest!);
  }

  /** Returns the changes since a position, or `undefined` if they are no longer retained. */
  since(from: number): News | undefined {
    if (from < this.#first || from > this.#end) return undefined;
    if (this.#told?.from === from && this.#told.news.position === this.#end) return this.#told.news;
    const known = this.#updates.findLastIndex(({ at }) => at < from);
    const updates = this.#updates.slice(known + 1).map(({ update }) => update);
    const awareness = [...this.#awareness.values()]
      .filter(({ at }) => at >= from)
      .map(({ entry }) => entry);
    this.#told = { from, news: { position: this.#end, updates, awareness } };
    return this.#told.news;
  }
}
