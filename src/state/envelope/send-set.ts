/**
 * An immutable set of sends. A change returns a new set that shares all but about log n nodes with
 * the old one, so a copy costs nothing, and comparing two versions skips what they share.
 *
 * It is a treap (Seidel and Aragon, 1996): a search tree by writer and number, which stays balanced
 * because it is also a heap by a hash of the two.
 */
import type { WriterId } from "../../model/ids.ts";
import { compareSends, type SendId, type SendRequest, type TimedSend } from "./send.ts";

type Send = TimedSend & SendRequest;

export class SendSet<S extends Send = Send> {
  static readonly empty = new SendSet(undefined, 0);
  readonly count: number;
  readonly #root: Tree;

  private constructor(root: Tree, count: number) {
    this.#root = root;
    this.count = count;
  }

  get(id: SendId): S | undefined {
    return find(this.#root, id) as S | undefined;
  }

  has(id: SendId): boolean {
    return this.get(id) !== undefined;
  }

  /** The send of `writer` that has the lowest number. */
  firstOf(writer: WriterId): Send | undefined {
    let first: Send | undefined;
    for (let node = this.#root; node !== undefined;) {
      if (node.send.writer === writer) first = node.send;
      node = node.send.writer < writer ? node.right : node.left;
    }
    return first;
  }

  /** Returns a set that also has `send`, or this set if it has a send with that id. */
  with(send: S): SendSet<S> {
    const root = insert(this.#root, send, rankOf(send));
    return root === this.#root ? this : new SendSet(root, this.count + 1);
  }

  /** Returns a set that lacks the send with that id. If this set has it, `onRemoved` is given it. */
  without(id: SendId, onRemoved?: (send: Send) => void): SendSet<S> {
    const root = remove(this.#root, id, onRemoved);
    if (root === this.#root) return this;
    return root === undefined ? (SendSet.empty as SendSet<S>) : new SendSet(root, this.count - 1);
  }

  /** Yields the sends oldest first, at a cost that depends on how many are taken. */
  *[Symbol.iterator](): Generator<S, undefined> {
    // Each writer's sends are already in order, so only the next one of each has to be compared.
    const heads: Send[] = [];
    for (let head = successor(this.#root, { writer: 0, number: 0 }); head !== undefined;) {
      heads.push(head);
      head = successor(this.#root, { writer: head.writer, number: Infinity });
    }
    while (heads.length > 0) {
      const oldest = heads.sort(compareSends)[0]!;
      yield oldest as S;
      const next = successor(this.#root, oldest);
      if (next?.writer === oldest.writer) heads[0] = next;
      else heads.shift();
    }
  }

  /** The sends that `earlier` lacks, oldest first. */
  addedSince(earlier: SendSet): Send[] {
    const added: Send[] = [];
    collectAdded(this.#root, earlier.#root, added);
    // They are nearly always in order already, and `sort` allocates much even for two.
    const isSorted = added.every((send, at) => at === 0 || compareSends(added[at - 1]!, send) < 0);
    return isSorted ? added : added.sort(compareSends);
  }
}

type Tree = TreeNode | undefined;

interface TreeNode {
  readonly send: Send;
  /** The heap priority. No descendant has a higher one. */
  readonly rank: number;
  readonly left: Tree;
  readonly right: Tree;
}

function compareIds(a: SendId, b: SendId): number {
  return a.writer - b.writer || a.number - b.number;
}

/** Hashes an id to a small integer, with the finalizer of MurmurHash3. */
function rankOf({ writer, number }: SendId): number {
  let hash = writer ^ number;
  hash = Math.imul(hash ^ (hash >>> 16), 0x85ebca6b);
  hash = Math.imul(hash ^ (hash >>> 13), 0xc2b2ae35);
  return (hash ^ (hash >>> 16)) >>> 2;
}

function find(tree: Tree, id: SendId): Send | undefined {
  for (let node = tree; node !== undefined;) {
    const order = compareIds(id, node.send);
    if (order === 0) return node.send;
    node = order < 0 ? node.left : node.right;
  }
  return undefined;
}

/** The send with the lowest id above `id`. */
function successor(tree: Tree, id: SendId): Send | undefined {
  if (tree === undefined) return undefined;
  if (compareIds(id, tree.send) >= 0) return successor(tree.right, id);
  return successor(tree.left, id) ?? tree.send;
}

/**
 * Adds a send. A tree that has its id is returned as it is: that node has the same rank, so the
 * search reaches it before any lower one.
 */
function insert(tree: Tree, send: Send, rank: number): TreeNode {
  if (tree === undefined || rank > tree.rank)
    return { send, rank, left: below(tree, send), right: above(tree, send) };
  const order = compareIds(send, tree.send);
  if (order === 0) return tree;
  return order < 0
    ? withChildren(tree, insert(tree.left, send, rank), tree.right)
    : withChildren(tree, tree.left, insert(tree.right, send, rank));
}

/** Removes a send. A tree without it is returned as it is. */
function remove(node: Tree, id: SendId, onRemoved?: (send: Send) => void): Tree {
  if (node === undefined) return undefined;
  const order = compareIds(id, node.send);
  if (order === 0) {
    onRemoved?.(node.send);
    return join(node.left, node.right);
  }
  return order < 0
    ? withChildren(node, remove(node.left, id, onRemoved), node.right)
    : withChildren(node, node.left, remove(node.right, id, onRemoved));
}

/** Joins two trees. Every id in `low` must be less than every id in `high`. */
function join(low: Tree, high: Tree): Tree {
  if (low === undefined || high === undefined) return low ?? high;
  return low.rank > high.rank
    ? withChildren(low, low.left, join(low.right, high))
    : withChildren(high, join(low, high.left), high.right);
}

/** The part of a tree whose ids are less than `id`. */
function below(tree: Tree, id: SendId): Tree {
  if (tree === undefined) return undefined;
  const order = compareIds(id, tree.send);
  if (order === 0) return tree.left;
  return order < 0 ? below(tree.left, id) : withChildren(tree, tree.left, below(tree.right, id));
}

/** The part of a tree whose ids are greater than `id`. */
function above(tree: Tree, id: SendId): Tree {
  if (tree === undefined) return undefined;
  const order = compareIds(id, tree.send);
  if (order === 0) return tree.right;
  return order > 0 ? above(tree.right, id) : withChildren(tree, above(tree.left, id), tree.right);
}

/** Copies a node only if its children differ, so that unchanged subtrees stay shared. */
function withChildren(node: TreeNode, left: Tree, right: Tree): TreeNode {
  if (left === node.left && right === node.right) return node;
  return { send: node.send, rank: node.rank, left, right };
}

function collectAdded(tree: Tree, earlier: Tree, added: Send[]): void {
  if (tree === undefined || tree === earlier) return;
  const { send } = tree;
  collectAdded(tree.left, below(earlier, send), added);
  if (find(earlier, send) === undefined) added.push(send);
  collectAdded(tree.right, above(earlier, send), added);
}
