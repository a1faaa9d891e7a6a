/**
 * Remembers which rows of large tables have changed, so that only those are uploaded. Every copy of
 * a partition has a log, because any may become the primary. A log holds row keys and no values, so
 * a row that changes often takes no more room than one that changes once.
 */
import type { EntityName } from "../../../model/ids.ts";
import { memoryShares } from "../../../model/memory-shares.ts";
import { recentLimits } from "../../../replication/copy/recent-commits.ts";
import { touchedAfter, type Touched } from "../../../replication/keys/slot.ts";
import type { Replica } from "../../../replication/replica.ts";
import { StateCommit } from "../../../state/commit.ts";
import { isTableField } from "../../../state/crdt/field-tag.ts";
import type { Entity } from "../../../state/entity.ts";
import type { Path } from "../../../state/operation.ts";
import type { Commit, StreamPosition } from "../../../wire/replication-messages.ts";
import type { ChangedRows } from "../format/patch.ts";

/** The estimated memory of a logged row, in addition to its key. */
const rowBytes = 100;

export type History = NonNullable<Replica<Entity>["history"]>;

/** The changed rows of one entity. */
class EntityRows {
  /** Every change that is not logged is at or before this position. */
  start: Touched;
  latest: Touched;
  tableBytes = 0;
  /** The estimated memory of the logged rows. */
  bytes = 0;
  /** When each row last changed, by table. The row key `undefined` means the whole table. */
  #tables = new Map<string, Map<string | undefined, Touched>>();

  constructor(start: Touched) {
    this.start = this.latest = start;
  }

  add(field: string, key: string | undefined, at: Touched): void {
    const rows = this.#tables.get(field) ?? new Map<string | undefined, Touched>();
    if (!rows.has(key)) this.bytes += rowBytes + (key?.length ?? 0);
    this.#tables.set(field, rows.set(key, at));
  }

  after(since: StreamPosition): ChangedRows {
    const changed = new Map<string, string[] | "all">();
    for (const [field, rows] of this.#tables) {
      const keys: (string | undefined)[] = [];
      for (const [key, at] of rows) if (touchedAfter(at, since)) keys.push(key);
      changed.set(field, keys.every((key) => key !== undefined) ? keys : "all");
    }
    return changed;
  }

  keepAfter(since: StreamPosition): void {
    const tables = this.#tables;
    this.#tables = new Map();
    this.bytes = 0;
    for (const [field, rows] of tables)
      for (const [key, at] of rows) if (touchedAfter(at, since)) this.add(field, key, at);
  }

  clear(): void {
    this.start = this.latest;
    this.#tables.clear();
    this.bytes = 0;
  }
}

export class RowLog {
  readonly #entities = new Map<EntityName, EntityRows>();
  /** The log tells nothing of the changes up to this position. */
  #start: Touched;
  /** The incarnation of the entity that is about to change, if a commit can tell all its changes. */
  #incarnation: number | undefined;

  private constructor({ synced, position }: StreamPosition) {
    this.#start = { touchedIn: synced, touchedAt: position };
  }

  /** Returns the log of a copy, which begins now if the copy has none. */
  static of(history: History): RowLog {
    const { watcher } = history;
    return watcher instanceof RowLog ? watcher : (history.watcher = new RowLog(history.at));
  }

  /**
   * Begins the logs of new copies, and keeps all within their memory. It gives up the entities of
   * which the largest share has changed, because uploading those whole wastes the least.
   */
  static maintain(
    held: Iterable<readonly [unknown, Pick<Replica<Entity>, "history">]>,
    heapBytes: number,
  ): void {
    const all: EntityRows[] = [];
    for (const [, { history }] of held)
      if (history) for (const rows of RowLog.of(history).#entities.values()) all.push(rows);
    let excess = all.reduce((sum, { bytes }) => sum + bytes, 0) - memoryShares.rowLogs * heapBytes;
    if (excess <= 0) return;
    for (const rows of all.sort((a, b) => b.bytes / b.tableBytes - a.bytes / a.tableBytes)) {
      excess -= rows.bytes;
      rows.clear();
      if (excess <= 0) return;
    }
  }

  beforeCommit(entity: Entity | undefined): void {
    const isLarge = entity !== undefined && entity.tableBytes >= recentLimits.tableBytesMin;
    // A commit may set off postponed changes, which it does not name.
    this.#incarnation = isLarge && entity.postponed === undefined ? entity.incarnation : undefined;
  }

  changed(name: EntityName, touched: Touched, tableBytes: number, commit?: Commit): void {
    if (tableBytes < recentLimits.tableBytesMin) {
      if (this.#entities.size > 0) this.#entities.delete(name);
      return;
    }
    const rows = this.#entities.get(name) ?? new EntityRows(this.#start);
    this.#entities.set(name, rows);
    rows.latest = { touchedIn: touched.touchedIn, touchedAt: touched.touchedAt };
    rows.tableBytes = tableBytes;
    const paths = commit && pathsOf(commit, this.#incarnation);
    if (paths === undefined) return rows.clear();
    for (const [field, key] of paths) if (isTableField(field!)) rows.add(field!, key, rows.latest);
  }

  /** The rows of an entity that may have changed after a position; `undefined` if any may have. */
  after(name: EntityName, since: StreamPosition): ChangedRows | undefined {
    const rows = this.#entities.get(name);
    if (rows === undefined || touchedAfter(this.#start, since)) return undefined;
    return touchedAfter(rows.start, since) ? undefined : rows.after(since);
  }

  /** Forgets the changes up to a position. Returns whether the log held any at all. */
  keepAfter(since: StreamPosition): boolean {
    if (this.#entities.size === 0 || touchedAfter(this.#start, since)) return false;
    this.#start = { touchedIn: since.synced, touchedAt: since.position };
    for (const [name, rows] of this.#entities) {
      if (touchedAfter(rows.latest, since)) rows.keepAfter(since);
      else this.#entities.delete(name);
    }
    return true;
  }
}

/** What a commit writes or removes in an entity of this incarnation; `undefined` if it may be anything. */
function pathsOf(commit: Commit, incarnation: number | undefined): Path[] | undefined {
  if (commit.kind === "whole") return undefined;
  const decoded = StateCommit.decode(commit);
  if (decoded.incarnation !== incarnation) return undefined;
  const paths: Path[] = [];
  for (const operation of decoded.operations) {
    if (operation.type === "migration") return undefined;
    if (operation.type === "write" || operation.type === "remove") paths.push(operation.path);
  }
  return paths;
}
