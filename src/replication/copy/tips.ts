/**
 * The newest state of the entities of a primary: the committed part plus the log. Handlers run on
 * it. Most entities have nothing in the log, and one form serves as both.
 *
 * The form that handlers were given keeps its identity when it moves ahead; the *committed* side
 * gets a clone. For a small entity that clone is dropped once the tip is committed, so each commit is
 * applied once. A larger one keeps both forms, because cloning it costs more than applying twice.
 * A tip stands in the slot of its entity, so that finding the one is finding the other; it belongs
 * to the leadership that made it, and goes with it.
 */
import type { EntityName } from "../../model/ids.ts";
import type { Commit } from "../../wire/replication-messages.ts";
import { addCommit, refitCommit, type Copy } from "./copy.ts";
import type { EntityFactory, ReplicatedEntity } from "../replicated-entity.ts";
import type { Slot } from "./slot.ts";
import { limits } from "../timing.ts";

export class Tips<E extends ReplicatedEntity<E>> {
  readonly #factory: EntityFactory<E>;
  readonly #copy: Copy<E>;
  /** The slots that have a tip which is not brief, in the order in which they got it. */
  readonly #ahead = new Map<EntityName, Slot<E>>();
  /** Those of them whose entity is being reaped. */
  readonly #buried = new Map<EntityName, Slot<E>>();
  /** The size of `#ahead`, which is mostly empty and then not worth a look into memory. */
  #aheadCount = 0;
  readonly #nascent = new Map<EntityName, E>();
  /** See `CopyImage.newIncarnation`; of reapings that are in the log. */
  #newIncarnation = 0;

  /** Applies the log of `copy`. */
  constructor(factory: EntityFactory<E>, copy: Copy<E>) {
    this.#factory = factory;
    this.#copy = copy;
    for (const { commit, slot } of copy.log()) this.apply(commit, slot);
  }

  /** Entities whose newest form is not their committed one, or was not lately. */
  get aheadCount(): number {
    return this.#aheadCount;
  }

  /** The newest state; with `create` an empty one that is kept once it has a commit. */
  get(name: EntityName, create: boolean): E | undefined {
    const known = this.#held(name) ?? this.#nascent.get(name);
    if (known !== undefined || !create) return known;
    const entity = this.#factory.create(
      name,
      Math.max(this.#newIncarnation, this.#copy.newIncarnation),
    );
    this.#nascent.set(name, entity);
    if (this.#nascent.size > limits.nascent) {
      for (const oldest of this.#nascent.keys()) {
        this.#nascent.delete(oldest);
        break;
      }
    }
    return entity;
  }

  /** The state already holds this commit. Of a whole entity only joining it can tell. */
  holds(commit: Commit): boolean {
    if (commit.kind === "whole") return false;
    return this.#held(commit.entity)?.includes(commit.writer, commit.sequence) ?? false;
  }

  /** A fork's commit on an entity that it had and that is no more: it was deleted, and reaped. */
  isLate({ kind, entity }: Commit): boolean {
    return kind === undefined && this.#held(entity) === undefined;
  }

  /** A fork's commit, adapted to the stream. */
  refit(commit: Commit): Commit {
    return refitCommit(this.#held(commit.entity), commit);
  }

  /** Applies a commit that is in the log, or will be next. */
  apply(commit: Commit, slot: Slot<E>): void {
    if (commit.kind === "reap") {
      this.#bury(commit.entity, slot);
      return;
    }
    const tip = slot.tip ?? this.#moveAhead(commit, slot);
    addCommit(tip, commit);
  }

  /** Makes the newest form the committed one, as a single owner has it. */
  unite(name: EntityName): void {
    const slot = this.#ahead.size === 0 ? undefined : this.#ahead.get(name);
    if (slot !== undefined) {
      slot.committed = slot.tip;
      this.#drop(name, slot);
    }
    if (this.#nascent.size > 0) this.#nascent.delete(name);
  }

  /** Commits have left the log. */
  settle(): void {
    if (this.#aheadCount === 0) return;
    for (const [name, slot] of this.#buried) {
      if (slot.pending > 0) continue;
      this.#buried.delete(name);
      if (slot.tip === undefined) this.#drop(name, slot);
    }
    if (this.#ahead.size > limits.idleTips + this.#copy.logLength) this.#evict();
  }

  /** The leadership is over, and the fate of the log is open. */
  close(): void {
    for (const [name, slot] of this.#ahead) this.#drop(name, slot);
    for (const { commit, slot } of this.#copy.log()) this.#drop(commit.entity, slot);
    this.#nascent.clear();
  }

  /** What has a commit. */
  #held(name: EntityName): E | undefined {
    return this.#copy.slot(name)?.newest;
  }

  #bury(name: EntityName, slot: Slot<E>): void {
    this.#newIncarnation = Math.max(this.#newIncarnation, (slot.newest?.incarnation ?? 0) + 1);
    slot.tip = undefined;
    slot.isTipBrief = false;
    slot.isGone = true;
    slot.endService();
    this.#aheadCount = this.#ahead.set(name, slot).size;
    this.#buried.set(name, slot);
  }

  #moveAhead({ entity: name, kind }: Commit, slot: Slot<E>): E {
    const committed = slot.newest;
    const tip = committed ?? this.#takeNascent(name, kind) ?? this.#factory.create(name);
    if (committed !== undefined) slot.committed = committed.clone();
    slot.tip = tip;
    slot.isTipBrief = !slot.isGone && tip.isCheapToClone;
    if (!slot.isTipBrief) this.#aheadCount = this.#ahead.set(name, slot).size;
    return tip;
  }

  #takeNascent(name: EntityName, kind: Commit["kind"]): E | undefined {
    const nascent = this.#nascent.get(name);
    this.#nascent.delete(name);
    // An entity that a fork created keeps the incarnation that the fork gave it.
    return kind === "begin" ? undefined : nascent;
  }

  #drop(name: EntityName, slot: Slot<E>): void {
    slot.tip = undefined;
    slot.isTipBrief = false;
    slot.isGone = false;
    this.#ahead.delete(name);
    this.#aheadCount = this.#ahead.size;
  }

  /** Halves the idle ones, oldest first. */
  #evict(): void {
    let excess = this.#ahead.size - limits.idleTips / 2;
    for (const [name, slot] of this.#ahead) {
      if (excess <= 0) return;
      if (slot.pending > 0) continue;
      this.unite(name);
      excess--;
    }
  }
}
