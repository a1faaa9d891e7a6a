/**
 * The inner nodes of state: maps from keys to child nodes. Keys with empty contents are dropped, so
 * removed elements leave nothing behind.
 *
 * Only dicts and counters change in place, and only if the changing copy owns them. A clone shares
 * all nodes, after which neither side owns them, and each side copies a node when it first changes
 * it.
 */
import { LatticeError } from "../../model/error.ts";
import type { Value } from "../../model/value.ts";
import { cellBytes, mergeCells, removeFromCell, type CellEntry } from "./cell-entry.ts";
import type { CausalVector } from "./causal-vector.ts";
import {
  counterBytes,
  isCounterPresent,
  mergeCounters,
  removeFromCounter,
  type CounterRun,
} from "./counter-run.ts";
import { LayeredMap } from "./layered-map.ts";
import type { CopyOnWriteToken } from "./copy-on-write.ts";
import type { Removal } from "./seen.ts";
import { mergeTables } from "../tables/table-merge.ts";
import { TableNode } from "../tables/table-node.ts";

export type StateNode = CounterRun | CellEntry | DictNode | TableNode;

/** A dict's children as an image holds them (`../encoding/node-bytes.ts`). */
interface EncodedChildren {
  readonly bytes: Uint8Array;
  /** The vector whose writers `bytes` refers to by index. */
  readonly pairs: readonly number[];
  decode(): LayeredMap<StateNode>;
}

export class DictNode {
  readonly type = "dict";
  readonly token: CopyOnWriteToken;
  /** If the dict holds a record, this caches its fields as `kind` declares them, until a child changes. */
  assembled:
    { readonly kind: object; readonly fields: Readonly<Record<string, Value>> } | undefined =
    undefined;
  #children: LayeredMap<StateNode> | EncodedChildren;
  /** How many children other than `#changingKey` are present. It is counted on first use. */
  #othersCount: number | undefined = undefined;
  /** The only child that may have changed since `#othersCount` was updated. */
  #changingKey = "";

  constructor(
    token: CopyOnWriteToken,
    children: LayeredMap<StateNode> | EncodedChildren = new LayeredMap(),
  ) {
    this.token = token;
    this.#children = children;
  }

  get children(): LayeredMap<StateNode> {
    if (!(this.#children instanceof LayeredMap)) this.#children = this.#children.decode();
    return this.#children;
  }

  /** The encoded children, if they have not been used yet. */
  get encoded(): EncodedChildren | undefined {
    return this.#children instanceof LayeredMap ? undefined : this.#children;
  }

  /** The number of children that readers see, which excludes the tombstones of counters. */
  get presentCount(): number {
    const changing = this.#countAt(this.#changingKey);
    this.#othersCount ??= [...this.children.values()].filter(isPresent).length - changing;
    return this.#othersCount + changing;
  }

  /**
   * Returns a dict in which the holder of `token` may change the child `key`, and no other: this
   * one if it owns it, else a copy.
   */
  openAt(key: string, token: CopyOnWriteToken): DictNode {
    const dict = this.token === token ? this : new DictNode(token, this.children.fork());
    dict.assembled = undefined;
    if (this.#othersCount === undefined) return dict;
    dict.#othersCount = this.presentCount - this.#countAt(key);
    dict.#changingKey = key;
    return dict;
  }

  #countAt(key: string): number {
    return Number(isPresent(this.children.get(key)));
  }
}

/** Estimated encoded bytes of a key in a dict. */
export function keyBytes(key: string): number {
  return key.length + 2;
}

export function nodeBytes(node: StateNode | undefined): number {
  if (node === undefined) return 0;
  switch (node.type) {
    case "counter":
      return counterBytes(node);
    case "cell":
      return cellBytes(node);
    case "table":
      return node.bytes;
    case "dict": {
      let bytes = 0;
      for (const [key, child] of node.children) bytes += keyBytes(key) + nodeBytes(child);
      return bytes;
    }
  }
}

/** Whether a node holds anything visible to readers. The tombstones of counters are invisible. */
export function isPresent(node: StateNode | undefined): boolean {
  if (node === undefined) return false;
  if (node.type === "cell" || node.type === "table") return true;
  if (node.type === "counter") return isCounterPresent(node);
  for (const child of node.children.values()) {
    if (isPresent(child)) return true;
  }
  return false;
}

/** Narrows a node to a counter. @throws LatticeError `incompatible` if it has another type */
export function asCounter(node: StateNode | undefined): CounterRun | undefined {
  if (node !== undefined && node.type !== "counter") throw mixed("a counter", node);
  return node;
}

export function asCell(node: StateNode | undefined): CellEntry | undefined {
  if (node !== undefined && node.type !== "cell") throw mixed("a cell", node);
  return node;
}

export function asDict(node: StateNode | undefined): DictNode | undefined {
  if (node !== undefined && node.type !== "dict") throw mixed("a dict", node);
  return node;
}

export function asTable(node: StateNode | undefined): TableNode | undefined {
  if (node !== undefined && node.type !== "table") throw mixed("a table", node);
  return node;
}

/**
 * Applies a removal to the state node at `path`. It removes the writes that causally precede it, so
 * concurrent writes survive. Returns `undefined` if nothing is left.
 */
export function removeFromNode(
  node: StateNode,
  removal: Removal,
  path: readonly string[],
  token: CopyOnWriteToken,
): StateNode | undefined {
  switch (node.type) {
    case "counter":
      return removeFromCounter(node, removal, path);
    case "cell":
      return removeFromCell(node, removal);
    case "table":
      return unlessEmpty(node.clear(removal));
    case "dict": {
      const children = new Map<string, StateNode>();
      for (const [key, child] of node.children) {
        const kept = removeFromNode(child, removal, [...path, key], token);
        if (kept !== undefined) children.set(key, kept);
      }
      return children.size === 0 ? undefined : new DictNode(token, new LayeredMap(children));
    }
  }
}

/** One replica's copy of a state node, with that replica's version vector. */
export interface NodeCopy {
  readonly node: StateNode | undefined;
  readonly vector: CausalVector;
}

/** Merges two copies of a state node. The dicts of the result are new, and owned by `token`. */
export function mergeNodes(
  a: NodeCopy,
  b: NodeCopy,
  token: CopyOnWriteToken,
): StateNode | undefined {
  const type = a.node?.type ?? b.node?.type;
  switch (type) {
    case undefined:
      return undefined;
    case "counter":
      return mergeCounters(
        { counter: asCounter(a.node), vector: a.vector },
        { counter: asCounter(b.node), vector: b.vector },
      );
    case "cell":
      return mergeCells(
        { cell: asCell(a.node), vector: a.vector },
        { cell: asCell(b.node), vector: b.vector },
      );
    case "table":
      return unlessEmpty(
        mergeTables(
          { table: asTable(a.node) ?? TableNode.empty, vector: a.vector },
          { table: asTable(b.node) ?? TableNode.empty, vector: b.vector },
        ),
      );
    case "dict":
      return mergeDicts(a, b, token);
  }
}

function mergeDicts(a: NodeCopy, b: NodeCopy, token: CopyOnWriteToken): DictNode | undefined {
  const left = asDict(a.node)?.children;
  const right = asDict(b.node)?.children;
  const keys = new Set([...(left?.keys() ?? []), ...(right?.keys() ?? [])]);
  const children = new Map<string, StateNode>();
  for (const key of keys) {
    const node = mergeNodes(
      { node: left?.get(key), vector: a.vector },
      { node: right?.get(key), vector: b.vector },
      token,
    );
    if (node !== undefined) children.set(key, node);
  }
  return children.size === 0 ? undefined : new DictNode(token, new LayeredMap(children));
}

/** Returns `undefined` for a table without rows, which entities do not store. */
export function unlessEmpty(table: TableNode): TableNode | undefined {
  return table.size === 0 ? undefined : table;
}

function mixed(expected: string, node: StateNode): LatticeError {
  return new LatticeError(
    "incompatible",
    `state is damaged: a ${node.type} where ${expected} was expected`,
  );
}

/** The entries of a map, set or record that hold something. */
export function presentIn(node: StateNode | undefined): (readonly [string, StateNode])[] {
  return [...(asDict(node)?.children ?? [])].filter(([, child]) => isPresent(child));
}
