/** Converts committed state to plain values, for watchers, replies and JSON. */
import type { FlagKind, MapKind, RegisterKind } from "../../definition/kinds.ts";
import { setProperty, type Value } from "../../model/value.ts";
import { compareKeys } from "./canonical-key.ts";
import { winner, type CellEntry } from "./cell-entry.ts";
import { counterValue } from "./counter-run.ts";
import {
  asCell,
  asCounter,
  asDict,
  asTable,
  isPresent,
  type DictNode,
  type StateNode,
} from "./dict-node.ts";
import type { AnyKind } from "../any-kind.ts";
import { showValue, storeValue } from "./stored-value.ts";

/**
 * The plain value of a state node, or `undefined` for a maximum or minimum that has no value yet.
 */
export function plainOfNode(kind: AnyKind, node: StateNode | undefined): Value | undefined {
  switch (kind.kind) {
    case "counter":
      return counterValue(asCounter(node));
    case "set":
      return setOf(cells(node).map(([key, cell]) => [key, showValue(winner(cell).value)]));
    case "value-map":
      return recordOf(cells(node).map(([key, cell]) => [key, showValue(winner(cell).value)]));
    case "record":
      return showValue(storedInRecord(kind, asDict(node)));
    case "table":
      return { size: asTable(node)?.size ?? 0 };
    case "map":
      return plainOfMap((kind as MapKind<unknown, unknown>).of, node);
    default:
      return plainOfCell(kind, asCell(node));
  }
}

/** Resolves the concurrent writes to a register, flag, max or min field into its visible value. */
export function plainOfCell(kind: AnyKind, cell: CellEntry | undefined): Value | undefined {
  switch (kind.kind) {
    case "flag":
      return flagValue(cell, (kind as FlagKind).wins === "enable");
    case "max":
      return extreme(cell, 1);
    case "min":
      return extreme(cell, -1);
    default:
      return showValue(storedInRegister(kind, cell));
  }
}

/**
 * Caches a copy of the initial value of each register and record, which all keys share. The original is the
 * user's own object, and could be modified.
 */
const initialValues = new WeakMap<AnyKind, Value>();

/** A register's stored or initial value. Copy or freeze it before passing it to user code. */
export function storedInRegister(kind: AnyKind, cell: CellEntry | undefined): Value {
  if (cell !== undefined) return winner(cell).value;
  const initial = (kind as RegisterKind<Value>).default;
  if (typeof initial !== "object" || initial === null) return initial;
  if (!initialValues.has(kind)) initialValues.set(kind, storeValue(initial, "initial"));
  return initialValues.get(kind)!;
}

export type RecordFields = Readonly<Record<string, Value>>;

/** The initial fields of a record. Copy them before passing them to user code. */
export function initialFields(kind: AnyKind): RecordFields {
  return storedInRegister(kind, undefined) as RecordFields;
}

/**
 * A record's written fields, and the initial values of the others. Stored fields that are not
 * declared stay hidden. Copy or freeze the result before passing it to user code.
 */
export function storedInRecord(kind: AnyKind, dict: DictNode | undefined): RecordFields {
  if (dict === undefined) return initialFields(kind);
  if (dict.assembled?.kind === kind) return dict.assembled.fields;
  const fields = { ...initialFields(kind) };
  for (const name of Object.keys(fields)) {
    const cell = asCell(dict.children.get(name));
    if (cell !== undefined) fields[name] = winner(cell).value;
  }
  dict.assembled = { kind, fields };
  return fields;
}

/** The elements of a set, in an order that does not depend on how copies were merged. */
export function setOf(entries: [string, Value][]): Value {
  return entries.sort(compareKeys).map(([, value]) => value);
}

/** Builds a plain object from entries, skipping `undefined` values. */
export function recordOf(entries: Iterable<readonly [string, Value | undefined]>): Value {
  const record: Record<string, Value> = {};
  for (const [key, value] of entries) {
    if (value !== undefined) setProperty(record, key, value);
  }
  return record;
}

function plainOfMap(kind: AnyKind, node: StateNode | undefined): Value {
  const entries: [string, Value | undefined][] = [];
  for (const [key, child] of asDict(node)?.children ?? []) {
    if (isPresent(child)) entries.push([key, plainOfNode(kind, child)]);
  }
  return recordOf(entries);
}

function cells(node: StateNode | undefined): [string, CellEntry][] {
  const entries: [string, CellEntry][] = [];
  for (const [key, child] of asDict(node)?.children ?? []) entries.push([key, asCell(child)!]);
  return entries;
}

/** Resolves a flag's concurrent writes: any `true` wins if `enableWins`, otherwise any `false`. */
function flagValue(cell: CellEntry | undefined, enableWins: boolean): boolean {
  if (cell === undefined) return false;
  for (let entry: CellEntry | undefined = cell; entry !== undefined; entry = entry.next) {
    if ((entry.value === true) === enableWins) return enableWins;
  }
  return !enableWins;
}

function extreme(cell: CellEntry | undefined, sign: 1 | -1): number | undefined {
  let best: number | undefined;
  for (let entry = cell; entry !== undefined; entry = entry.next) {
    const value = entry.value as number;
    if (best === undefined || value * sign > best * sign) best = value;
  }
  return best;
}
