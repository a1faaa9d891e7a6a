/**
 * The changes of transactions that this node's committed state does not show yet, although other calls
 * may already follow from them. Searches read only committed state, so they wait for these (rule T9).
 *
 *     a called key    its intent is committed ───────────────▶ the commit that ends it is confirmed
 *     a root's keys   it prepares ─▶ it commits ─────────────▶ that commit is confirmed
 *
 * The called keys of the root's partition count among the root's keys.
 */
import { noop } from "../../model/empty.ts";
import type { EntityName, PartitionId } from "../../model/ids.ts";
import { TransientMap } from "../../platform/transient-map.ts";
import type { Runtime } from "../../runtime/feature.ts";
import type { Hooks } from "../../runtime/hooks.ts";
import type { StateCommit } from "../../state/commit.ts";
import { Draft } from "../../state/draft.ts";
import type { Entity } from "../../state/entity.ts";
import { attemptOfIntent } from "../../state/envelope/ledger.ts";
import { ifCommitted } from "../../state/settled.ts";

/** Where an open change is kept. */
type Source =
  | { readonly type: "draft"; readonly draft: Draft | Entity }
  | { readonly type: "commit"; readonly commit: StateCommit }
  | { readonly type: "intent"; readonly attempt: string };

const none: readonly OpenChange[] = [];
/** How many keys are checked for an inherited intent between two pauses. */
const keysPerStep = 256;

/** What one transaction may do to one key. */
export class OpenChange {
  readonly name: EntityName;
  readonly partition: PartitionId;
  source: Source;
  isOver = false;
  #over: Promise<void> | undefined = undefined;
  #resolve = noop;

  constructor(name: EntityName, partition: PartitionId, source: Source) {
    this.name = name;
    this.partition = partition;
    this.source = source;
  }

  /** Resolves once the committed state shows the outcome, or this node has lost the key. */
  get over(): Promise<void> {
    if (this.isOver) return Promise.resolve();
    return (this.#over ??= new Promise((resolve) => (this.#resolve = resolve)));
  }

  end(): void {
    this.isOver = true;
    this.#resolve();
  }
}

export class OpenChanges {
  /** A number that rises whenever this node gains or loses a partition, or its copy is replaced. */
  epoch = 0;
  readonly #partitions: Runtime["partitions"];
  readonly #byKey = new TransientMap<EntityName, OpenChange[]>();
  /** The `epoch` that the last change of each partition has begun. */
  readonly #epochs = new Map<PartitionId, number>();
  /** The term in which each partition was led at its last change, if it was. */
  readonly #terms = new Map<PartitionId, object | undefined>();
  /** The led partitions that may have inherited an intent, with their keys that are left to check. */
  readonly #unchecked = new Map<PartitionId, Iterator<Entity> | undefined>();

  constructor(partitions: Runtime["partitions"]) {
    this.#partitions = partitions;
  }

  get isEmpty(): boolean {
    return this.#byKey.size === 0;
  }

  /** Whether `of` is complete. If not, run `catchUp` first. */
  get isComplete(): boolean {
    return this.#unchecked.size === 0;
  }

  /** Finds the intents of earlier primaries. Their keys are never packed. */
  *catchUp(): Generator<void, void> {
    for (const partition of this.#unchecked.keys()) {
      while (this.#unchecked.has(partition)) {
        this.#checkSome(partition);
        yield;
      }
    }
  }

  #checkSome(partition: PartitionId): void {
    const keys =
      this.#unchecked.get(partition) ??
      (this.#partitions.replica(partition)?.awakeEntities() ?? [])[Symbol.iterator]();
    this.#unchecked.set(partition, keys);
    for (let count = 0; count < keysPerStep; count++) {
      const next = keys.next();
      if (next.done === true) return void this.#unchecked.delete(partition);
      this.committed(partition, next.value);
    }
  }

  /** Returns the changes to the keys of a function that are open now. */
  of(functionName: string): readonly OpenChange[] {
    if (this.#byKey.size === 0) return none;
    const isOfFunction = ({ name }: OpenChange): boolean =>
      name.startsWith(functionName) && name[functionName.length] === "/";
    return this.#byKey.values().flat().filter(isOfFunction);
  }

  /** Whether a partition has changed since `epoch`, so that it may have other changes than were known then. */
  isNewer(partition: PartitionId, epoch: number): boolean {
    return (this.#epochs.get(partition) ?? 0) > epoch;
  }

  /** Returns the key as it is if the transaction commits. The change must not be over. */
  outcomeOf({ name, partition, source }: OpenChange): Draft | Entity | undefined {
    if (source.type === "draft") return source.draft;
    const replica = this.#partitions.replica(partition);
    if (source.type === "commit") return replica?.tip(name, false);
    const entity = replica?.glance(name);
    return entity && ifCommitted(entity);
  }

  /** Notes what a root that is about to release its read locks will commit: a draft, or a called key's new state. */
  drafted(draft: Draft | Entity): void {
    if (!(draft instanceof Draft)) this.#add(draft.name, { type: "draft", draft });
    else if (draft.hasChanges) this.#add(draft.entity.name, { type: "draft", draft });
  }

  /** Ends a draft that has not become a commit. */
  dropDraft(name: EntityName): void {
    this.#end(name, ({ source }) => source.type === "draft");
  }

  /** Notes the commits that a transaction is about to make without intents. */
  committing(commits: readonly StateCommit[]): void {
    for (const commit of commits) {
      const source = { type: "commit", commit } as const;
      const drafted = this.#byKey.get(commit.entity)?.find((one) => one.source.type === "draft");
      if (drafted === undefined) this.#add(commit.entity, source);
      else drafted.source = source;
    }
  }

  /** Follows the committed state of a key that this node leads. */
  committed(partition: PartitionId, entity: Entity): void {
    if (this.#byKey.size > 0 || entity.ledgerIfAny !== undefined) this.#follow(partition, entity);
  }

  #follow(partition: PartitionId, entity: Entity): void {
    const { name } = entity;
    const attempt = attemptOfIntent(entity);
    this.#end(name, ({ source }) =>
      source.type === "commit"
        ? entity.sequenceOf(source.commit.writer) >= source.commit.sequence
        : source.type === "intent" && source.attempt !== attempt,
    );
    const isKnown = this.#byKey.get(name)?.some(({ source }) => source.type === "intent");
    if (attempt !== undefined && !isKnown) this.#add(name, { type: "intent", attempt }, partition);
  }

  reset(partition: PartitionId, leads: boolean): void {
    this.#epochs.set(partition, ++this.epoch);
    if (leads) this.#unchecked.set(partition, undefined);
    else this.#unchecked.delete(partition);
    const leadership = this.#partitions.replica(partition)?.leadership;
    // A deploy changes no term, and the transactions go on.
    if (leadership !== undefined && this.#terms.get(partition) === leadership) return;
    this.#terms.set(partition, leadership);
    for (const [first] of this.#byKey.values())
      if (first!.partition === partition) this.#end(first!.name, () => true);
  }

  #add(name: EntityName, source: Source, partition = this.#partitions.partitionOf(name)): void {
    const change = new OpenChange(name, partition, source);
    if (this.#byKey.get(name)?.push(change) === undefined) this.#byKey.set(name, [change]);
  }

  #end(name: EntityName, isOver: (change: OpenChange) => boolean): void {
    const changes = this.#byKey.get(name);
    if (changes === undefined) return;
    for (const change of changes) if (isOver(change)) change.end();
    const left = changes.filter((change) => !change.isOver);
    if (left.length === 0) this.#byKey.delete(name);
    else this.#byKey.set(name, left);
  }
}

/** Searches and transactions share this feature, so it comes before both. Transactions tell it of commits. */
export const openChangesFeature = ({ partitions }: Runtime) => {
  const changes = new OpenChanges(partitions);
  return {
    changes,
    onPartition: (partition, leads) => changes.reset(partition, leads),
    pendingWork: (goal) =>
      goal === "quiesce" && !changes.isEmpty ? "has changes that searches wait for" : undefined,
  } satisfies Hooks & Record<"changes", unknown>;
};
