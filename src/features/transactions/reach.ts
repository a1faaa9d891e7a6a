/** What the calls of one turn have left behind so far, on all nodes. */
import type { NodeId } from "../../model/ids.ts";
import type { BranchName, Footprint, WantedKey } from "./messages.ts";

/** The calls that have changed nothing, and whose locks a sleep releases. */
interface Reads {
  readonly paths: string[];
  readonly nodes: Set<NodeId>;
}

/** A call that has changed nothing, but holds guards. */
type Search = Pick<Footprint, "branches" | "searched"> & { readonly path: string };

const none: readonly never[] = [];

export class Reach implements Footprint {
  readonly branches: BranchName[] = [];
  readonly abandoned: string[] = [];
  readonly changed: string[] = [];
  wanted: WantedKey | undefined = undefined;
  /** The branches on which the turn, its callers or its calls have run on waiting changes. */
  followed: readonly BranchName[] = none;
  /** The guards of the calls that have changed something, and so stay locked. */
  readonly #searchedForGood: string[] = [];
  #reads: Reads | undefined = undefined;
  #searches: Search[] | undefined = undefined;

  get searched(): readonly string[] {
    const names = [...this.#searchedForGood];
    for (const { searched } of this.#searches ?? []) addNew(names, searched);
    return names;
  }

  /** Whether any call still has a lock. */
  get holdsKeys(): boolean {
    return this.changed.length > 0 || this.#reads !== undefined || this.#searches !== undefined;
  }

  /** Notes a branch. Returns false if its node has had another, whose locks are then lost. */
  note(branch: BranchName): boolean {
    if (branch[4] === true) this.follow(branch);
    const at = this.branches.findIndex(([node]) => node === branch[0]);
    if (at < 0) return this.branches.push(branch) > 0;
    const [node, id, keyCount = 0, bytes = 0] = this.branches[at]!;
    // Answers may overtake each other.
    const most = [Math.max(keyCount, branch[2] ?? 0), Math.max(bytes, branch[3] ?? 0)] as const;
    const hasFollowed = branch[4] ?? this.branches[at]![4];
    this.branches[at] = hasFollowed ? [node, id, ...most, true] : [node, id, ...most];
    return id === branch[1];
  }

  follow([node, id]: BranchName): void {
    if (!this.followed.some((known) => known[0] === node && known[1] === id))
      this.followed = [...this.followed, [node, id]];
  }

  /** Adds a call that has ended. Returns false if locks are lost. */
  add(path: string, { branches, abandoned, changed, searched, wanted }: Footprint): boolean {
    let isWhole = true;
    for (const branch of branches) isWhole = this.note(branch) && isWhole;
    for (const one of abandoned) this.abandoned.push(one);
    if (changed.length > 0) {
      addNew(this.changed, changed);
      this.wanted = moreWanted(this.wanted, wanted);
      addNew(this.#searchedForGood, searched);
    } else if (branches.length > 0) {
      if (searched.length === 0) this.#addRead(path, branches);
      else (this.#searches ??= []).push({ path, branches, searched });
    }
    return isWhole;
  }

  #addRead(path: string, branches: readonly BranchName[]): void {
    const reads = (this.#reads ??= { paths: [], nodes: new Set() });
    reads.paths.push(path);
    for (const [node] of branches) reads.nodes.add(node);
  }

  /**
   * Returns the calls that have changed nothing since this was last asked. It leaves out those that
   * have searched one of the `changed` functions, because their guards protect that change.
   */
  takeReads(changed: readonly string[]): Reads | undefined {
    for (const { path, branches, searched } of this.#searches ?? []) {
      if (searched.some((name) => changed.includes(name))) addNew(this.#searchedForGood, searched);
      else this.#addRead(path, branches);
    }
    this.#searches = undefined;
    const reads = this.#reads;
    this.#reads = undefined;
    return reads;
  }
}

export function addNew(list: string[], more: readonly string[]): void {
  for (const one of more) if (!list.includes(one)) list.push(one);
}

export function moreWanted(
  a: WantedKey | undefined,
  b: WantedKey | undefined,
): WantedKey | undefined {
  return a === undefined || (b !== undefined && b[2] > a[2]) ? b : a;
}
