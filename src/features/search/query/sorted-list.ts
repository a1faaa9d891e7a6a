/**
 * Items sorted by a value and then by their key. It is a B+ tree whose nodes know their sizes, so
 * that counting a range and jumping to a position take logarithmic time, as changes do. Nodes are
 * freed when empty and never merged (Johnson and Shasha, "B-trees with inserts and deletes").
 */
import type { IndexValue } from "../../../definition/search.ts";
import { bisect } from "../../../model/bisect.ts";
import { comparesNatively, compareTexts, compareValues } from "./order.ts";

const widthMax = 64;

interface Keyed {
  readonly key: string;
}

/** In a branch, `values` and `items` are the lower bounds of all children but the first. */
interface TreeNode<T> {
  values: IndexValue[];
  items: T[];
  readonly children: TreeNode<T>[] | undefined;
  size: number;
}

export class SortedList<T extends Keyed> {
  #root = nodeOf<T>([], []);
  /** The leaf that was read last and its position, which make reading in sequence cheap. */
  #leaf: TreeNode<T> | undefined;
  #leafAt = 0;

  get size(): number {
    return this.#root.size;
  }

  add(value: IndexValue, item: T): void {
    this.#leaf = undefined;
    insert(this.#root, targetOf(value, item.key), item);
    if (this.#root.items.length < widthMax) return;
    this.#root = nodeOf([], [], [this.#root]);
    split(this.#root, 0);
  }

  /** Removes an item, which must be in the list under this value. */
  delete(value: IndexValue, { key }: T): void {
    this.#leaf = undefined;
    remove(this.#root, targetOf(value, key));
    while (this.#root.children?.length === 1) this.#root = this.#root.children[0]!;
  }

  get(value: IndexValue, key: string): T | undefined {
    const target = targetOf(value, key);
    let node = this.#root;
    while (node.children) node = node.children[indexAfter(node, target)]!;
    const item = node.items[indexAfter(node, target) - 1];
    return item?.key === key ? item : undefined;
  }

  /** Returns the position from which on `holds` is true, or the size if there is none. */
  seek(holds: (value: IndexValue, item: T) => boolean): number {
    let position = 0;
    let node = this.#root;
    const holdsAt = (value: IndexValue, at: number): boolean => holds(value, node.items[at]!);
    for (;;) {
      const at = bisect(node.values, holdsAt);
      if (!node.children) return position + at;
      for (let child = 0; child < at; child++) position += node.children[child]!.size;
      node = node.children[at]!;
    }
  }

  /** Returns the position of the first item that sorts after this value and key. */
  seekAfter(value: IndexValue, key: string): number {
    return this.seek(
      (other, item) => (compareValues(other, value) || compareTexts(item.key, key)) > 0,
    );
  }

  itemAt(position: number): T {
    return this.#leafOf(position).items[position - this.#leafAt]!;
  }

  valueAt(position: number): IndexValue {
    return this.#leafOf(position).values[position - this.#leafAt] ?? null;
  }

  #leafOf(position: number): TreeNode<T> {
    const last = this.#leaf;
    if (last && position >= this.#leafAt && position < this.#leafAt + last.size) return last;
    let node = this.#root;
    let start = 0;
    while (node.children) {
      let at = 0;
      while (start + node.children[at]!.size <= position) start += node.children[at++]!.size;
      node = node.children[at]!;
    }
    this.#leafAt = start;
    return (this.#leaf = node);
  }
}

function nodeOf<T>(values: IndexValue[], items: T[], children?: TreeNode<T>[]): TreeNode<T> {
  const size = children?.reduce((sum, child) => sum + child.size, 0) ?? items.length;
  return { values, items, children, size };
}

/** The value and key whose place in the list is sought. */
interface Target extends Keyed {
  readonly value: IndexValue;
  /** Whether `comparesNatively` holds for both. */
  readonly isNative: boolean;
}

function targetOf(value: IndexValue, key: string): Target {
  const isNative = comparesNatively(key) && (typeof value !== "string" || comparesNatively(value));
  return { value, key, isNative };
}

function isAfter(other: IndexValue, item: Keyed, { value, key, isNative }: Target): boolean {
  if (other === value) return isNative ? item.key > key : compareTexts(item.key, key) > 0;
  if (isNative && typeof other === "string" && typeof value === "string") return other > value;
  return compareValues(other, value) > 0;
}

/** This is `bisect` without a callback, because every write comes here many times. */
function indexAfter({ values, items }: TreeNode<Keyed>, target: Target): number {
  let low = 0;
  let high = items.length;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (isAfter(values[middle] ?? null, items[middle]!, target)) high = middle;
    else low = middle + 1;
  }
  return low;
}

function insert<T extends Keyed>(node: TreeNode<T>, target: Target, item: T): void {
  const at = indexAfter(node, target);
  const child = node.children?.[at];
  node.size += 1;
  if (child === undefined) {
    // A copy has no spare capacity, whereas an array that grows in place reserves a half more.
    node.values = node.values.toSpliced(at, 0, target.value);
    node.items = node.items.toSpliced(at, 0, item);
    return;
  }
  insert(child, target, item);
  if (child.items.length === widthMax) split(node, at);
}

function split<T>(parent: TreeNode<T>, at: number): void {
  const { values, items, children } = parent.children![at]!;
  const half = widthMax / 2;
  // The middle bound of a branch moves up, whereas a leaf keeps all its items.
  const rest = children ? half + 1 : half;
  const left = nodeOf(values.slice(0, half), items.slice(0, half), children?.slice(0, rest));
  const right = nodeOf(values.slice(rest), items.slice(rest), children?.slice(rest));
  parent.values.splice(at, 0, values[half] ?? null);
  parent.items.splice(at, 0, items[half]!);
  parent.children!.splice(at, 1, left, right);
}

function remove(node: TreeNode<Keyed>, target: Target): void {
  const at = indexAfter(node, target);
  node.size -= 1;
  if (node.children) {
    remove(node.children[at]!, target);
    if (node.children[at]!.size > 0) return;
    node.children.splice(at, 1);
  }
  node.values.splice(Math.max(0, at - 1), 1);
  node.items.splice(Math.max(0, at - 1), 1);
}
