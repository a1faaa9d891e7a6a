/**
 * The records of an entity's tasks: cells in a hidden field, keyed by task token and entry name.
 * They are replicated, merged, deleted and backed up with the other fields, but have their own size
 * limit. `features/tasks/stored-task.ts` says what the entries mean.
 */
import type { WriterId } from "../../model/ids.ts";
import type { Value } from "../../model/value.ts";
import { entryBytes, seenInCell, winner, type CellEntry } from "../crdt/cell-entry.ts";
import type { Contents } from "../crdt/contents.ts";
import {
  asCell,
  asDict,
  keyBytes,
  nodeBytes,
  type DictNode,
  type StateNode,
} from "../crdt/dict-node.ts";
import { taskRecordsField } from "../crdt/field-tag.ts";
import { valueBytes } from "../crdt/stored-value.ts";
import type { OperationList } from "../operation-list.ts";

/** A task with any of these entries needs its primary's attention. */
const activeEntries = ["claim", "end", "cancel", "obstacle"];

/** An entity's stored task records, overlaid with the changes of one turn. */
export class TaskRecords {
  readonly #stored: () => StateNode | undefined;
  readonly #root: readonly string[];
  readonly #changes = new Map<string, Map<string, Value | undefined>>();

  /**
   * Takes a getter for the stored field, because a merge may replace the field during an `await`.
   * @param root the path of the node that `stored` returns
   */
  constructor(stored: () => StateNode | undefined, root: readonly string[] = [taskRecordsField]) {
    this.#stored = stored;
    this.#root = root;
  }

  /** Opens the task records in an entity's contents for reading. */
  static of(contents: Contents): TaskRecords {
    return new TaskRecords(() => contents.get(taskRecordsField));
  }

  /**
   * When the first task resumes by itself: `Infinity` if all wait for notifications, and
   * `-Infinity` unless all are suspended.
   */
  get wakeAt(): number {
    return this.tokens().reduce((at, token) => Math.min(at, this.#wakeTimeOf(token)), Infinity);
  }

  tokens(): string[] {
    const stored = asDict(this.#stored())?.children.keys() ?? [];
    if (this.#changes.size === 0) return [...stored];
    return [...new Set([...stored, ...this.#changes.keys()])];
  }

  /**
   * The names of the entries stored for the task identified by `token`, including uncommitted
   * changes, in no particular order.
   */
  entries(token: string): string[] {
    const names = new Set(this.#task(token)?.keys());
    for (const [name, value] of this.#changes.get(token) ?? []) {
      if (value === undefined) names.delete(name);
      else names.add(name);
    }
    return [...names];
  }

  /** The value of a task's entry. It is not a copy, so the caller must not modify it. */
  get(token: string, entry: string): Value | undefined {
    const changes = this.#changes.get(token);
    if (changes?.has(entry) === true) return changes.get(entry);
    const cell = this.#cell(token, entry);
    return cell && winner(cell).value;
  }

  /** Sets a task's entry and takes ownership of `value`. `undefined` removes the entry. */
  set(token: string, entry: string, value: Value | undefined): void {
    const changes = this.#changes.get(token) ?? new Map<string, Value | undefined>();
    this.#changes.set(token, changes.set(entry, value));
  }

  remove(token: string): void {
    for (const entry of this.entries(token)) this.set(token, entry, undefined);
  }

  /** Discards this turn's changes to task records. Called when the turn deletes the entity. */
  reset(): void {
    this.#changes.clear();
  }

  collect(operations: OperationList, writer: WriterId): void {
    for (const [token, changes] of this.#changes) {
      for (const [entry, value] of changes) {
        const cell = this.#cell(token, entry);
        const path = [...this.#root, token, entry];
        const seen = seenInCell(cell, writer);
        if (value !== undefined) operations.push({ type: "write", path, seen, value });
        else if (cell !== undefined) operations.push({ type: "remove", path, seen, floors: [] });
      }
    }
  }

  #wakeTimeOf(token: string): number {
    const has = (entry: string): boolean => this.get(token, entry) !== undefined;
    const wake = this.get(token, "wake") as { at: number | null; awaited: string[] } | undefined;
    if (wake === undefined || !has("start") || activeEntries.some(has)) return -Infinity;
    return wake.awaited.some((name) => has(`note:${name}`)) ? -Infinity : (wake.at ?? Infinity);
  }

  #task(token: string): DictNode["children"] | undefined {
    return asDict(asDict(this.#stored())?.children.get(token))?.children;
  }

  #cell(token: string, entry: string): CellEntry | undefined {
    return asCell(this.#task(token)?.get(entry));
  }
}

/** What one entry adds to `contents.bytes`. */
export function recordBytes(entry: string, value: Value | undefined): number {
  return value === undefined ? 0 : keyBytes(entry) + entryBytes + valueBytes(value);
}

/** The part of `contents.bytes` that task records take up. Computing it visits every entry. */
export function taskRecordsBytes(contents: Contents): number {
  return nodeBytes(contents.get(taskRecordsField));
}
