/**
 * Closed intervals of values, which are found by what they overlap. It is a treap (Seidel and
 * Aragon, "Randomized search trees") sorted by lower ends, whose nodes know the highest end below.
 */
import { murmur3 } from "../../../codec/murmur3.ts";
import type { IndexValue } from "../../../definition/search.ts";
import { compareValues } from "./order.ts";

export type Ends = readonly [low: IndexValue, high: IndexValue];

export interface IntervalNode<T> {
  readonly low: IndexValue;
  readonly high: IndexValue;
  readonly item: T;
  /** Sorts the nodes that have the same lower end. */
  readonly number: number;
  readonly priority: number;
  highest: IndexValue;
  left: Tree<T>;
  right: Tree<T>;
}

type Tree<T> = IntervalNode<T> | undefined;

export class IntervalTree<T> {
  #root: Tree<T>;
  #addedCount = 0;

  /** Returns the node to pass to `delete`. */
  add([low, high]: Ends, item: T): IntervalNode<T> {
    const number = this.#addedCount++;
    const priority = murmur3(String(number), 0);
    const [left, right] = [undefined, undefined];
    const node = { low, high, item, number, priority, highest: high, left, right };
    const [before, after] = split(this.#root, node);
    this.#root = join(join(before, node), after);
    return node;
  }

  delete(node: IntervalNode<T>): void {
    this.#root = join(...split(this.#root, node));
  }

  /** Adds to `found` the items of all intervals that overlap this one. */
  collect(ends: Ends, found: Set<T>): void {
    collect(this.#root, ends, found);
  }
}

function collect<T>(tree: Tree<T>, ends: Ends, found: Set<T>): void {
  if (tree === undefined || compareValues(tree.highest, ends[0]) < 0) return;
  collect(tree.left, ends, found);
  if (compareValues(tree.low, ends[1]) > 0) return;
  if (compareValues(tree.high, ends[0]) >= 0) found.add(tree.item);
  collect(tree.right, ends, found);
}

/** Returns the trees of the nodes before and after `at`. Neither contains `at` itself. */
function split<T>(tree: Tree<T>, at: IntervalNode<T>): [Tree<T>, Tree<T>] {
  if (tree === undefined || tree === at) return [tree?.left, tree?.right];
  const isBefore = (compareValues(tree.low, at.low) || tree.number - at.number) < 0;
  const parts = split(isBefore ? tree.right : tree.left, at);
  if (isBefore) parts[0] = link(tree, tree.left, parts[0]);
  else parts[1] = link(tree, parts[1], tree.right);
  return parts;
}

function join<T>(before: Tree<T>, after: Tree<T>): Tree<T> {
  if (before === undefined || after === undefined) return before ?? after;
  return before.priority > after.priority
    ? link(before, before.left, join(before.right, after))
    : link(after, join(before, after.left), after.right);
}

function link<T>(node: IntervalNode<T>, left: Tree<T>, right: Tree<T>): IntervalNode<T> {
  node.left = left;
  node.right = right;
  node.highest = higher(higher(node.high, left), right);
  return node;
}

function higher(value: IndexValue, tree: Tree<unknown>): IndexValue {
  return tree !== undefined && compareValues(tree.highest, value) > 0 ? tree.highest : value;
}
