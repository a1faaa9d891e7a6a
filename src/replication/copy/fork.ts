/**
 * A fork holds the commits made in degraded service (rules 15–18), without a primary's authority,
 * on top of the copy and its log (rule 33). It keeps them until a primary has merged them into its
 * stream, and is lost if its process dies.
 */
import { assert } from "../../model/assert.ts";
import type { EntityName, WriterId } from "../../model/ids.ts";
import type { Commit, ForkOrigin } from "../../wire/replication-messages.ts";
import { deltaBytesOf, withDelta } from "../../wire/transaction.ts";
import { addCommit, refitCommit, type Copy } from "./copy.ts";
import { ForkBasis, type FateOf } from "./fork-basis.ts";
import type { ForkBudget } from "./fork-budget.ts";
import { aligned, lastAlive } from "./fork-origin.ts";
import { LogIndex, type IndexedCommit } from "./log-index.ts";
import type { EntityFactory, ForkRules, ReplicatedEntity } from "../replicated-entity.ts";
import { limits } from "../timing.ts";

/** Identifies a commit that was made in degraded service, for merging by a primary. */
export interface CommitId {
  readonly entity: EntityName;
  readonly writer: WriterId;
  readonly sequence: number;
}

export class Fork<E extends ReplicatedEntity<E>> {
  /**
   * The writer id of the current period of degraded service. Each period gets a new id, so no
   * sequence number is reused.
   */
  writer: WriterId;
  /** How often `commits` has changed other than by growing. */
  rewriteCount = 0;
  readonly #factory: EntityFactory<E>;
  readonly #rules: ForkRules<E>;
  readonly #budget: ForkBudget | undefined;
  #commits: Commit[] = [];
  #byEntity = new Map<EntityName, Commit[]>();
  /** The entities as degraded service sees them; `undefined` for those that it cannot serve. */
  readonly #tips = new Map<EntityName, E | undefined>();
  readonly #bases = new Map<EntityName, ForkBasis<E>>();
  #log: LogIndex | undefined = undefined;

  constructor(
    factory: EntityFactory<E>,
    rules: ForkRules<E>,
    writer: WriterId,
    budget?: ForkBudget,
  ) {
    this.#budget = budget;
    this.#rules = rules;
    this.#factory = factory;
    this.writer = writer;
  }

  get commits(): readonly Commit[] {
    return this.#commits;
  }
  /** The number of commits that this fork must see committed, including those kept from the log. */
  get commitCount(): number {
    let count = this.#commits.length;
    for (const basis of this.#bases.values()) count += basis.keptCount;
    return count;
  }
  /** Whether, as of the last `rebase`, the fork builds on commits that are still uncommitted. */
  get dependsOnLog(): boolean {
    return this.#bases.size > 0;
  }

  /**
   * The entity as degraded service sees it: its known-committed state, its commits in the log, and
   * this fork's commits. It is `undefined` even with `create` if the fork cannot build on that log.
   */
  tip(copy: Copy<E>, name: EntityName, create: boolean): E | undefined {
    if (this.#tips.has(name)) return this.#tips.get(name);
    if (this.#byEntity.has(name) || this.#logOf(copy, name).length > 0)
      return this.#build(copy, name);
    return (
      copy.loadEntity(name) ??
      (create ? this.#factory.create(name, copy.newIncarnation) : undefined)
    );
  }

  /** Whether degraded service has changed the entity, or answered a call from its log. */
  holds(name: EntityName): boolean {
    return this.#byEntity.has(name) || this.#bases.get(name)?.isUsed === true;
  }

  /** An entity with this fork's commits, given a clone of its state without them. Nothing is cached. */
  onTopOf(copy: Copy<E>, name: EntityName, entity: E | undefined): E {
    return this.#tips.get(name) ?? this.#applyTo(copy, name, entity);
  }

  baseOf(name: EntityName): E | undefined {
    return this.#bases.get(name)?.base;
  }

  /** Adds a commit to the fork, and applies it to the entity's newest state. */
  add(copy: Copy<E>, commit: Commit): void {
    const name = commit.entity;
    const tip = this.#tips.get(name) ?? this.#build(copy, name);
    assert(tip !== undefined, "a commit is made on an entity that is served");
    const previous = tip.incarnation;
    addCommit(tip, commit);
    const isMissing = copy.loadEntity(name) === undefined;
    const origin =
      isMissing && commit.kind === undefined
        ? this.#originOf(copy, name, previous, tip.incarnation)
        : undefined;
    let own = isMissing && !this.#byEntity.has(name) ? beginning(commit) : commit;
    if (origin !== undefined) own = { ...withDelta(own, own.delta), origin };
    this.#push(own);
    this.#bases.get(name)?.add(own);
  }

  /**
   * The origin of a commit that has taken an entity, which the copy lacks, from the incarnation
   * `previous` to `present`. It is `undefined` unless this fork has created the entity.
   */
  #originOf(
    copy: Copy<E>,
    name: EntityName,
    previous: number,
    present: number,
  ): ForkOrigin | undefined {
    if (this.#logOf(copy, name).length > 0) return undefined;
    const last = this.#byEntity.get(name)?.at(-1);
    if (last !== undefined) return last.origin && { first: last.origin.first, previous };
    const first = Math.min(copy.newIncarnation, lastAlive(present));
    return { first, previous: Math.max(first, previous) };
  }

  /** Notes that a call runs on the entity. One that is refused leaves the log's commits to their fate. */
  serve(name: EntityName): void {
    this.#bases.get(name)?.keepIdempotent();
  }

  /** Makes sure that a call's commit in the log is merged. Returns false if the log has none. */
  keep(name: EntityName, call: string): boolean {
    return this.#bases.get(name)?.keep(call) ?? false;
  }

  /**
   * Brings the fork in line with what has become of the log that it was built on (rule 33).
   * @param givesUp whether commits that are still in the log count as left out
   * @returns the entities whose acknowledged commits were built on commits that are now dropped
   */
  rebase(copy: Copy<E>, givesUp: boolean, newWriter: () => WriterId): readonly EntityName[] {
    if (this.#bases.size === 0) return [];
    const log = new LogIndex(copy);
    const results = [...this.#bases].flatMap(([name, basis]) => {
      const fateOf = fatesIn(copy, name, log, givesUp);
      const rebased = basis.isUsed ? basis.rebase(fateOf, newWriter) : undefined;
      if (!basis.isUsed || !basis.isOpen(fateOf)) this.#bases.delete(name);
      return rebased === undefined ? [] : { name, ...rebased };
    });
    const outdated = new Set(results.flatMap((result) => result.outdated));
    for (const commit of this.#takeAll()) if (!outdated.has(commit)) this.#push(commit);
    for (const { commits } of results) for (const commit of commits) this.#push(commit);
    return results.filter(({ droppedCount }) => droppedCount > 0).map(({ name }) => name);
  }

  /** Drops the cached entity states when degraded service ends. They are rebuilt on demand. */
  dropTips(): void {
    this.#tips.clear();
    this.#log = undefined;
  }

  /**
   * The next commits to be merged, oldest first. A primary takes its own all at once, so that no
   * call runs without them.
   */
  chunk(isOwn: boolean): readonly Commit[] {
    if (isOwn) return [...this.#commits];
    const chunk: Commit[] = [];
    let bytes = 0;
    for (const commit of this.#commits) {
      bytes += deltaBytesOf(commit);
      if (chunk.length > 0 && bytes > limits.forkChunkBytes) break;
      chunk.push(commit);
      if (chunk.length === limits.forkChunkCommits) break;
    }
    return chunk;
  }

  /**
   * Drops the commits that the primary has merged and committed (rule 17), and returns how many
   * there were.
   */
  merged(ids: readonly CommitId[]): number {
    const gone = new Set(ids.map(commitKey));
    const countBefore = this.#commits.length;
    const isGone = (commit: Commit): boolean => gone.has(commitKey(commit));
    // A chunk is the front of the fork, unless that was rewritten since. A pass over all commits for
    // each chunk would take quadratic time.
    const front = this.#commits.slice(0, ids.length);
    if (front.every(isGone)) this.#dropFront(front);
    else for (const commit of this.#takeAll()) if (!isGone(commit)) this.#push(commit);
    return countBefore - this.#commits.length;
  }

  #dropFront(front: readonly Commit[]): void {
    this.rewriteCount += 1;
    this.#commits.splice(0, front.length);
    const counts = new Map<EntityName, number>();
    for (const commit of front) {
      counts.set(commit.entity, (counts.get(commit.entity) ?? 0) + 1);
      this.#budget?.release(commit);
    }
    for (const [name, count] of counts) {
      const own = this.#byEntity.get(name)!;
      if (own.length === count) this.#byEntity.delete(name);
      else own.splice(0, count);
    }
  }

  /** Gives the memory of all commits back to the budget. The fork must not be used afterwards. */
  clear(): void {
    this.#takeAll();
  }

  #takeAll(): readonly Commit[] {
    const commits = this.#commits;
    this.rewriteCount += 1;
    this.#commits = [];
    for (const commit of commits) this.#budget?.release(commit);
    this.#byEntity = new Map();
    return commits;
  }

  #push(commit: Commit): void {
    this.#commits.push(commit);
    this.#budget?.charge(commit);
    const own = this.#byEntity.get(commit.entity);
    if (own === undefined) this.#byEntity.set(commit.entity, [commit]);
    else own.push(commit);
  }

  #logOf(copy: Copy<E>, name: EntityName): readonly IndexedCommit[] {
    if (this.#log?.isCurrent(copy) !== true) this.#log = new LogIndex(copy);
    return this.#log.of(name);
  }

  #build(copy: Copy<E>, name: EntityName): E | undefined {
    const log = this.#logOf(copy, name);
    const mayBuild = log.every((logged) => this.#isRebasable(logged));
    if (mayBuild && log.length > 0) this.#borrow(copy, name, log);
    const tip = mayBuild ? this.#stateAfter(copy, name, log) : undefined;
    this.#tips.set(name, tip);
    return tip;
  }

  /** Whether a commit can be kept or dropped on its own, which a part of a transaction cannot. */
  #isRebasable({ commit, sharesPosition }: IndexedCommit): boolean {
    if (sharesPosition || commit.kind === "reap" || commit.kind === "whole") return false;
    return this.#rules.describe(commit).isRebasable;
  }

  #borrow(copy: Copy<E>, name: EntityName, log: readonly IndexedCommit[]): void {
    const isNew = copy.loadEntity(name) === undefined;
    const isBlank = isNew && !this.#byEntity.has(name);
    const basis =
      this.#bases.get(name) ??
      new ForkBasis(this.#rules, this.#stateAfter(copy, name, []), { isNew, isBlank });
    this.#bases.set(name, basis);
    const known = new Set([...basis.commits, ...(this.#byEntity.get(name) ?? [])].map(commitKey));
    for (const { commit, at } of log) if (!known.has(commitKey(commit))) basis.borrow(commit, at);
  }

  /** A new entity with the committed state, the given commits of the log, and the fork's. */
  #stateAfter(copy: Copy<E>, name: EntityName, log: readonly IndexedCommit[]): E {
    let entity = copy.loadEntity(name)?.clone();
    for (const { commit } of log) addCommit((entity ??= this.#factory.create(name)), commit);
    return this.#applyTo(copy, name, entity);
  }

  #applyTo(copy: Copy<E>, name: EntityName, held: E | undefined): E {
    const entity = held ?? this.#factory.create(name);
    for (const own of this.#byEntity.get(name) ?? []) {
      const commit = aligned(this.#rules, held, own, copy.newIncarnation);
      addCommit(entity, refitCommit(entity, commit));
    }
    return entity;
  }
}

function fatesIn(copy: Copy, name: EntityName, log: LogIndex, givesUp: boolean): FateOf {
  const logged = new Set(log.of(name).map(({ commit }) => commitKey(commit)));
  const entity = copy.keys.loadBriefly(name);
  return (commit, at) => {
    if (logged.has(commitKey(commit))) return givesUp ? "left out" : "logged";
    // The entity forgets a retired writer, and the copy forgets its history with a full image.
    const isHeld =
      (entity?.sequenceOf(commit.writer) ?? 0) >= commit.sequence || copy.history.includes(at);
    return isHeld ? "committed" : "left out";
  };
}

/** The id by which the primary confirms that it has merged a commit made in degraded service. */
export function commitId({ entity, writer, sequence }: Commit): CommitId {
  return { entity, writer, sequence };
}

/**
 * Marks a commit made in degraded service as creating its entity. Otherwise the primary would
 * mistake it for a late change to an entity that was permanently removed.
 */
function beginning({ entity, writer, sequence, delta }: Commit): Commit {
  return { entity, writer, sequence, delta, kind: "begin" };
}

function commitKey({ entity, writer, sequence }: CommitId): string {
  return `${writer}:${sequence}:${entity}`;
}
