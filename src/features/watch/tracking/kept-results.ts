/** The results of the nested queries that watched queries have called from this node, within a bound. */
import type { NodePlatform } from "../../../platform/platform.ts";
import { hostOf, seriesOf, type ReadTag } from "./read-tags.ts";
import { reuseMs } from "./read-tree.ts";

/** The share of a node's heap that kept results and their tags may take. */
const heapShare = 1 / 16;
/** The part of that share up to which new tags are made. The rest is left for their results. */
const tagsShare = 7 / 8;
/** The heap that a nested query takes for having a tag of its own, also on its host and where it reads. */
const tagBytes = 2_048;
/** The heap that a scope takes besides its name. */
const scopeBytes = 512;

export interface KeptResult {
  readonly tag: ReadTag;
  /** The encoded result, which is empty for `undefined`. */
  readonly value: Uint8Array;
}

interface Entry extends KeptResult {
  readonly scope: Scope;
  readonly key: string;
  readonly keptAt: number;
}

/** The results of calls that differ only in their keys. They share the name, which holds the input. */
interface Scope {
  readonly name: string;
  readonly entries: Map<string, Entry>;
}

export class KeptResults {
  readonly #platform: Pick<NodePlatform, "clock" | "heapBytesMax">;
  readonly #scopes = new Map<string, Scope>();
  /** All entries, oldest first. */
  readonly #byTag = new Map<ReadTag, Entry>();
  /** The tags of the entries, by the watched query that they were computed for. */
  readonly #bySeries = new Map<string, Set<ReadTag>>();
  #bytes = 0;

  constructor(platform: Pick<NodePlatform, "clock" | "heapBytesMax">) {
    this.#platform = platform;
  }

  get bytes(): number {
    return this.#bytes;
  }

  /** Returns the results of a scope by their keys. */
  of(scope: string): ReadonlyMap<string, KeptResult> | undefined {
    return this.#scopes.get(scope)?.entries;
  }

  /** Returns the tags of all results that belong to the series of a tag. */
  inSeriesOf(tag: ReadTag): ReadTag[] {
    return [...(this.#bySeries.get(seriesKeyOf(tag)) ?? [])];
  }

  /** Sets room aside for the tag of a nested query, and returns false if there is none. */
  reserve(): boolean {
    if (!this.#hasRoom(tagBytes, tagsShare)) return false;
    this.#bytes += tagBytes;
    return true;
  }

  /** Drops the result of a tag that is no longer in use, if it has one, and frees the tag's room. */
  release(tag: ReadTag): void {
    this.delete(tag);
    this.#bytes -= tagBytes;
  }

  /**
   * Whether so many more bytes fit. Only results that are too old to be reused make room. Evicting
   * others would leave a page that is larger than the bound with nothing to reuse.
   */
  #hasRoom(bytes: number, share: number): boolean {
    const { clock, heapBytesMax } = this.#platform;
    const most = heapBytesMax * heapShare * share - bytes;
    if (this.#bytes <= most) return true;
    for (const { tag, keptAt } of this.#byTag.values()) {
      if (this.#bytes <= most || clock.now() < keptAt + reuseMs.any) break;
      this.delete(tag);
    }
    return this.#bytes <= most;
  }

  /** Replaces the result of a call. If the new one does not fit, the call has none. */
  set(name: string, key: string, { tag, value }: KeptResult): void {
    const former = this.of(name)?.get(key);
    if (former !== undefined) this.delete(former.tag);
    if (!this.#hasRoom(scopeBytes + textBytes(name) + textBytes(key) + value.length, 1)) return;
    let scope = this.#scopes.get(name);
    if (scope === undefined) {
      this.#scopes.set(name, (scope = { name, entries: new Map() }));
      this.#bytes += bytesOfScope(scope);
    }
    // The value may be a view of a much larger buffer.
    const copy = new Uint8Array(value);
    const entry = { tag, value: copy, scope, key, keptAt: this.#platform.clock.now() };
    scope.entries.set(key, entry);
    this.#byTag.set(tag, entry);
    const series = seriesKeyOf(tag);
    this.#bySeries.set(series, (this.#bySeries.get(series) ?? new Set<ReadTag>()).add(tag));
    this.#bytes += bytesOfEntry(entry);
  }

  delete(tag: ReadTag): void {
    const entry = this.#byTag.get(tag);
    if (entry === undefined) return;
    const { scope } = entry;
    this.#byTag.delete(tag);
    const series = seriesKeyOf(tag);
    const tags = this.#bySeries.get(series)!;
    tags.delete(tag);
    if (tags.size === 0) this.#bySeries.delete(series);
    scope.entries.delete(entry.key);
    this.#bytes -= bytesOfEntry(entry);
    if (scope.entries.size > 0) return;
    this.#scopes.delete(scope.name);
    this.#bytes -= bytesOfScope(scope);
  }
}

function seriesKeyOf(tag: ReadTag): string {
  return `${seriesOf(tag)}@${hostOf(tag)}`;
}

function bytesOfScope({ name }: Scope): number {
  return scopeBytes + textBytes(name);
}

function bytesOfEntry({ key, value }: Entry): number {
  return textBytes(key) + value.length;
}

function textBytes(text: string): number {
  return 2 * text.length;
}
