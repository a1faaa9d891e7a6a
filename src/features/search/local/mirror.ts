/**
 * One table with the rows that all primaries have for a function, including this node's own, so that
 * a search is planned and read once. Searches pay for it: each earns as many rows of a node as cost
 * about the same as asking that node. So a function that is written much more often than it is
 * searched is not mirrored.
 */
import type { NodeId } from "../../../model/ids.ts";
import type { RegisteredFunction } from "../../../runtime/registry/registry.ts";
import { indexNamesOf } from "../indexed-values.ts";
import { IndexTable } from "../query/index-table.ts";
import type { Share } from "../shares.ts";
import type { FeedPlace, Rows, RowsWish } from "./messages.ts";
import type { Marks, RowTaker } from "./questions.ts";
import { changesKept } from "./row-feed.ts";

/** What a search earns, and the most that can be saved, in rows of one node. */
const credit = { perSearch: 24, max: 2 * changesKept };
/** What a question costs if the searches must go to the primaries anyway, in rows. */
const vainCost = 4 * credit.perSearch;
const nowhere: FeedPlace = { feed: "", changeCount: 0, after: "" };

export class Mirror {
  readonly registered: RegisteredFunction;
  /** One part for each primary. Their partitions never change, so no two have the same key. */
  readonly parts: readonly MirrorPart[];
  searchedAt = -Infinity;
  readonly #roomBytes: () => number;
  #table: IndexTable;

  /** @param roomBytes returns the memory that is left for the rows of all mirrors */
  constructor(registered: RegisteredFunction, shares: readonly Share[], roomBytes: () => number) {
    this.registered = registered;
    this.parts = shares.map((share) => new MirrorPart(this, share));
    this.#roomBytes = roomBytes;
    this.#table = new IndexTable(indexNamesOf(registered));
  }

  get table(): IndexTable {
    return this.#table;
  }

  /** Whether a search gives what the primaries would have given at their latest answers. */
  get isExact(): boolean {
    return this.parts.every(({ marks, isUndecided }) => marks !== undefined && !isUndecided);
  }

  /** Whether there is memory for all the rows that the primaries have announced. */
  get fits(): boolean {
    const bytes = this.parts.reduce((sum, part) => sum + part.bytes, 0);
    return bytes <= this.#table.rowBytes + this.#roomBytes();
  }

  /** Whether the same nodes lead the same partitions as when the mirror began. */
  isOf(shares: readonly Share[]): boolean {
    return this.parts.every(
      ({ node, digest }, at) => shares[at]?.node === node && shares[at].digest === digest,
    );
  }

  /** Counts a search, and returns whether the mirror can afford to be brought up to date. */
  earn(): boolean {
    return this.parts.map((part) => part.earn()).every(Boolean);
  }

  /** Makes a new table, because a search or a takeover may still read the old one. */
  empty(): void {
    this.#table = new IndexTable(indexNamesOf(this.registered));
    for (const part of this.parts) part.rewind();
  }
}

/** Keeps the rows of one primary in a mirror. */
export class MirrorPart implements RowTaker {
  readonly node: NodeId;
  readonly digest: Share["digest"];
  /** The primary's marks at the moment that the rows show; `undefined` while some are lacking. */
  marks: Marks | undefined = undefined;
  /** Whether a transaction that was open at that moment may change a row (rule T9). */
  isUndecided = false;
  /** The estimated memory of all rows of the primary. */
  bytes = 0;
  readonly #mirror: Mirror;
  #place = nowhere;
  #credit = 0;
  #owedCount = 0;

  constructor(mirror: Mirror, { node, digest }: Share) {
    this.#mirror = mirror;
    this.node = node;
    this.digest = digest;
  }

  /** Whether the part has every key, so that one answer can make it exact. */
  get isFilled(): boolean {
    return this.#place.after === null;
  }

  earn(): boolean {
    this.#credit = Math.min(credit.max, this.#credit + credit.perSearch);
    return this.#credit > this.#owedCount;
  }

  wish(): RowsWish {
    return { place: this.#place, most: Math.max(0, this.#credit) };
  }

  take(answer: Rows | undefined, marks: Marks): void {
    const isUsable = answer !== undefined && answer.digest === this.digest;
    if (!isUsable || answer.isUndecided) this.#credit -= vainCost;
    // Another part may have emptied the mirror while this answer was on its way.
    if (!isUsable || (this.#place === nowhere && !answer.isNew)) return;
    this.bytes = answer.bytes;
    if (this.#mirror.fits) return this.#apply(answer, marks);
    this.#mirror.empty();
    this.#credit = -credit.max;
  }

  rewind(): void {
    this.#place = nowhere;
    this.#owedCount = this.bytes = 0;
    this.marks = undefined;
  }

  #apply({ place, isNew, rows, owedCount, isUndecided }: Rows, marks: Marks): void {
    // A part that has fallen behind its feed would do so again, and must not spend its savings.
    if (isNew && place.feed === this.#place.feed) this.#credit = 0;
    if (isNew && this.#place !== nowhere) this.#mirror.empty();
    const { table } = this.#mirror;
    for (const [key, partition = 0, values, unindexed] of rows)
      table.set(partition, key, values, unindexed?.length ? unindexed : undefined);
    this.#credit -= rows.length;
    this.#place = place;
    this.#owedCount = owedCount;
    this.marks = this.isFilled && owedCount === 0 ? marks : undefined;
    this.isUndecided = isUndecided;
  }
}
