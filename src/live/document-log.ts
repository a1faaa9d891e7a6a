/**
 * The latest news of one document, for all its editors. Each of them asks from its own position, so a
 * slow one costs nothing: if it falls behind what is kept, it joins again.
 */
import type { AwarenessEntry, DocumentNews } from "../model/documents.ts";

type Entry = Uint8Array | AwarenessEntry;

const bytesMax = 256 * 1024;
/** What an entry takes in memory beside its content. */
const entryBytes = 128;

export class DocumentLog {
  /** Positions of another log mean nothing here. */
  readonly id: string;
  readonly #entries: Entry[] = [];
  #first = 0;
  #bytes = 0;

  constructor(id: string) {
    this.id = id;
  }

  get end(): number {
    return this.#first + this.#entries.length;
  }

  append(entry: Entry): void {
    this.#entries.push(entry);
    this.#bytes += bytesOf(entry);
    for (; this.#bytes > bytesMax; this.#first += 1) this.#bytes -= bytesOf(this.#entries.shift()!);
  }

  /** `undefined` if it is not kept. */
  since(position: number): Omit<DocumentNews, "canWrite"> | undefined {
    if (position < this.#first || position > this.end) return undefined;
    const updates: Uint8Array[] = [];
    const awareness = new Map<number, AwarenessEntry>();
    for (const entry of this.#entries.slice(position - this.#first)) {
      if (entry instanceof Uint8Array) updates.push(entry);
      else awareness.set(entry[0], entry);
    }
    return { position: this.end, updates, awareness: [...awareness.values()] };
  }
}

function bytesOf(entry: Entry): number {
  return entryBytes + (entry instanceof Uint8Array ? entry : entry[2]).length;
}
