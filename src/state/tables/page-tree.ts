/**
 * An immutable B+ tree of pages. A change copies the path from the root to one page and shares the
 * rest. Branches count their rows, so the rank of a key and the row at a rank take one descent.
 */
import { treeLimits, type Page, type RowChange } from "./page.ts";

export type Tree = Page | Branch;

type Totals = Pick<Page, "first" | "size" | "bytes" | "hash">;

/** An inner node. Its children have equal heights, and its totals are those of a `Page`. */
interface Branch extends Totals {
  readonly type: "branch";
  readonly children: readonly Tree[];
}

/** A branch of pages that are read from the disk when they are first needed, which may throw. */
export class StoredBranch implements Branch {
  readonly type = "branch";
  readonly first: string;
  readonly size: number;
  readonly bytes: number;
  readonly hash: number;
  #pages: readonly Page[] | (() => Page[]);

  constructor(totals: Totals, read: () => Page[]) {
    this.first = totals.first;
    this.size = totals.size;
    this.bytes = totals.bytes;
    this.hash = totals.hash;
    this.#pages = read;
  }

  get children(): readonly Page[] {
    if (typeof this.#pages === "function") this.#pages = this.#pages();
    return this.#pages;
  }
}

/** A page, with the number of rows that precede it in its tree. */
interface PlacedPage {
  readonly page: Page;
  readonly before: number;
}

/** Neighbours are joined only up to this share of the limit, so that they do not split again soon. */
const joinedShareMax = 0.75;

/** Builds one tree from consecutive trees of equal height, or `undefined` from none. */
export function treeOf(trees: readonly Tree[]): Tree | undefined {
  if (trees.length > 1) return treeOf(branchesOf(joinSmall(trees)));
  const [root] = trees;
  if (root instanceof StoredBranch) return root;
  return root?.type === "branch" && root.children.length === 1 ? treeOf(root.children) : root;
}

/** Returns the trees, of the same height, that replace `tree` after a change of the row `key`. */
export function updateTree(tree: Tree, key: string, change: RowChange): Tree[] {
  if (tree.type === "page") return tree.update(key, change);
  const children = tree.children.slice();
  const index = childIndex(tree, key);
  const child = children[index]!;
  const updated = updateTree(child, key, change);
  const next = updated.length === 1 ? updated[0] : undefined;
  if (next === undefined || fillOf(next) < Math.min(fillOf(child), joinedShareMax))
    return branchesOf(joinSmall(children.toSpliced(index, 1, ...updated)));
  // Nothing splits or joins, so the other children need not be read.
  children[index] = next;
  const first = index === 0 ? next.first : tree.first;
  const size = tree.size + next.size - child.size;
  const bytes = tree.bytes + next.bytes - child.bytes;
  const hash = (tree.hash + next.hash - child.hash) | 0;
  return [{ type: "branch", first, size, bytes, hash, children }];
}

/** The page that holds the row `key`, or would hold it. */
export function pageForKey(root: Tree, key: string): Page {
  let tree = root;
  while (tree.type === "branch") tree = tree.children[childIndex(tree, key)]!;
  return tree;
}

/** The number of rows whose keys are below `key`. */
export function rankOfKey(root: Tree, key: string): number {
  let tree = root;
  let before = 0;
  while (tree.type === "branch") {
    const index = childIndex(tree, key);
    for (let earlier = 0; earlier < index; earlier += 1) before += tree.children[earlier]!.size;
    tree = tree.children[index]!;
  }
  return before + tree.find(key).index;
}

/** The page that holds the row at `rank`, which must be below the tree's size. */
export function pageAtRank(root: Tree, rank: number): PlacedPage {
  let tree = root;
  let before = 0;
  while (tree.type === "branch") {
    const { children } = tree;
    let index = 0;
    for (; before + children[index]!.size <= rank; index += 1) before += children[index]!.size;
    tree = children[index]!;
  }
  return { page: tree, before };
}

export function pagesIn(tree: Tree): Page[] {
  return tree.type === "page" ? [tree] : tree.children.flatMap(pagesIn);
}

/** The index of the last child that starts at or before `key`, or 0 if none does. */
function childIndex({ children }: Branch, key: string): number {
  let low = 0;
  let high = children.length - 1;
  while (low < high) {
    const middle = (low + high + 1) >>> 1;
    if (children[middle]!.first <= key) low = middle;
    else high = middle - 1;
  }
  return low;
}

function branchesOf(children: readonly Tree[]): Branch[] {
  if (children.length === 0) return [];
  if (children.length <= treeLimits.children) return [branchOf(children)];
  const middle = children.length >>> 1;
  return [...branchesOf(children.slice(0, middle)), ...branchesOf(children.slice(middle))];
}

export function branchOf(children: readonly Tree[]): Branch {
  let size = 0;
  let bytes = 0;
  let hash = 0;
  for (const child of children) {
    size += child.size;
    bytes += child.bytes;
    hash = (hash + child.hash) | 0;
  }
  return { type: "branch", first: children[0]!.first, size, bytes, hash, children };
}

/** Joins the neighbours that are small enough, among trees of equal height. */
function joinSmall(trees: readonly Tree[]): Tree[] {
  const joined: Tree[] = [];
  for (const tree of trees) {
    const previous = joined.at(-1);
    const fits = previous !== undefined && fillOf(previous) + fillOf(tree) <= joinedShareMax;
    joined.push(fits ? concat(joined.pop()!, tree) : tree);
  }
  return joined;
}

function concat(left: Tree, right: Tree): Tree {
  if (left.type === "page") return left.concat(right as Page);
  return branchOf(joinSmall([...left.children, ...(right as Branch).children]));
}

/** How full a page or branch is, as a share of its limit. */
function fillOf(tree: Tree): number {
  if (tree.type === "page") return tree.bytes / treeLimits.pageBytes;
  // A stored branch counts as full, because joining it would read it.
  return tree instanceof StoredBranch ? 1 : tree.children.length / treeLimits.children;
}
