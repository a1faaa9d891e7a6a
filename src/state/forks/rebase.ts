/**
 * Rewrites a fork's commits after a takeover has left out commits that they were built on
 * (`../README.md`, "Forks"). The result is what the fork would hold if it had made the kept commits
 * itself, and had never seen the dropped ones. No handler runs again.
 */
import type { WriterId } from "../../model/ids.ts";
import type { CommitLike } from "../commit-like.ts";
import { StateCommit } from "../commit.ts";
import { feedField } from "../crdt/field-tag.ts";
import { OperationList } from "../operation-list.ts";
import type { Entity } from "../entity.ts";
import {
  exactStamp,
  hasExactStamp,
  isStamping,
  pastOf,
  stamping,
  versionOf,
} from "../envelope/code-version.ts";
import { carriesEvent, Feed } from "../envelope/feed.ts";
import { commitOf, migrationIn } from "../migrations.ts";
import type { MigrationOperation, Operation } from "../operation.ts";
import { TextRebase } from "./text-rebase.ts";
import { retarget } from "../retarget.ts";

export interface RebaseStep {
  readonly commit: CommitLike;
  /**
   * - `intact`: the commit is in the stream, or depends on nothing that was left out.
   * - `own`: the fork made it. It keeps its id.
   * - `kept`: it was left out, and the fork must carry it. It gets a new id.
   * - `dropped`: it was left out, and must have no effect.
   */
  readonly fate: "intact" | "own" | "kept" | "dropped";
}

/**
 * Returns the new form of each `own` and `kept` step, and `undefined` for the others.
 * @param base the entity before the first step, which stays unchanged
 * @param writer a fresh fork writer for the kept commits
 */
export function rebase(
  base: Entity,
  steps: readonly RebaseStep[],
  writer: WriterId,
): readonly (CommitLike | undefined)[] {
  const replay = new Replay(base, writer);
  return steps.map(({ commit, fate }) => replay.take(StateCommit.decode(commit), fate));
}

/** Replays the steps side by side as they were made, and as they are rewritten. */
class Replay {
  readonly #original: Entity;
  readonly #rebased: Entity;
  readonly #texts: TextRebase;
  readonly #writer: WriterId;
  #droppedDeletionCount = 0;
  /** The migration of a dropped commit, which the next rewritten commit builds on and must carry. */
  #orphan: MigrationOperation | undefined;

  constructor(base: Entity, writer: WriterId) {
    this.#original = base.clone();
    this.#rebased = base.clone();
    this.#texts = new TextRebase(this.#original, this.#rebased, writer);
    this.#writer = writer;
  }

  take(commit: StateCommit, fate: RebaseStep["fate"]): StateCommit | undefined {
    if (fate === "own" || fate === "kept") return this.#rewrite(commit, fate === "kept");
    if (fate === "intact") this.#rebased.apply(commit);
    else {
      this.#droppedDeletionCount += deletionsBy(commit, this.#original);
      this.#orphan ??= migrationIn(commit.operations);
    }
    this.#original.apply(commit);
    return undefined;
  }

  #rewrite(commit: StateCommit, isKept: boolean): StateCommit {
    const rebased = this.#rebased;
    const writer = isKept ? this.#writer : commit.writer;
    const dot = { writer, sequence: isKept ? rebased.sequenceOf(writer) + 1 : commit.sequence };
    const incarnation = Math.max(0, commit.incarnation - 2 * this.#droppedDeletionCount);
    const migration = this.#migrate(commit, incarnation);
    const texts = this.#texts.operationsOf(commit, incarnation);
    const feed = isKept ? new Feed(this.#original.feedIfAny?.clone()) : undefined;
    this.#original.apply(commit);
    const ofFeed = feed ? forNextPrimary(feed, new Feed(this.#original.feedIfAny), writer) : [];
    const others = commit.operations.filter(
      (operation) =>
        operation.type !== "migration" &&
        !isOfDocument(operation) &&
        !(isKept && needsPrimary(operation)),
    );
    // Unlike a primary's commits, each commit of a fork states its version.
    if (hasExactStamp(this.#original) && !others.some(isStamping))
      others.push(stamping(exactStamp(versionOf(this.#original), pastOf(this.#original)), writer));
    const operations = [
      ...(migration ? [migration] : []),
      ...retarget(others, dot, incarnation === rebased.incarnation ? rebased : undefined),
      ...texts,
      ...ofFeed,
    ];
    const body = { incarnation, hybridTime: commit.hybridTime, operations, begins: false };
    const rewritten = new StateCommit({ entity: commit.entity, ...dot }, body);
    rebased.apply(rewritten);
    return rewritten;
  }

  /** Applies the migration that a commit builds on to both entities, and returns its new form. */
  #migrate(commit: StateCommit, incarnation: number): MigrationOperation | undefined {
    const own = migrationIn(commit.operations);
    const migration = own ?? this.#orphan;
    this.#orphan = undefined;
    if (migration === undefined || incarnation !== this.#rebased.incarnation) return undefined;
    const operations = retarget(migration.operations, migration, this.#rebased);
    const rewritten = { ...migration, operations };
    if (own !== undefined) this.#original.apply(commitOf(own, this.#original));
    this.#rebased.apply(commitOf(rewritten, this.#rebased));
    return rewritten;
  }
}

function deletionsBy({ incarnation }: StateCommit, entity: Entity): number {
  // An entity without a commit takes the incarnation of its first one.
  if (entity.hybridTime === 0) return incarnation % 2;
  return Math.max(0, Math.ceil(incarnation / 2) - Math.ceil(entity.incarnation / 2));
}

function isOfDocument({ type }: Operation): boolean {
  return type === "text" || type === "edits";
}

/** Whether an operation numbers or delivers events, or retires writers, which a fork may not do. */
function needsPrimary(operation: Operation): boolean {
  if ("path" in operation) return operation.path[0] === feedField;
  return operation.type === "send" ? carriesEvent(operation) : operation.type === "retire";
}

/** The operations that repeat a commit's deletion in the feed, and leave its events to be numbered. */
function forNextPrimary(before: Feed, after: Feed, writer: WriterId): readonly Operation[] {
  const feed = new Feed(undefined);
  for (const [index, event] of after.emittedSince(before).entries())
    feed.addUnplaced(event, writer, index);
  if (after.deletedAt > before.deletedAt) feed.noteDeletion(after.deletedAt);
  const operations = new OperationList();
  feed.collect(operations, writer);
  return operations.take();
}
