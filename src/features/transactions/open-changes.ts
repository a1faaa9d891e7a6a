/**
 * The changes of transactions that this node's committed state does not show yet, although other calls
 * may already follow from them. Searches and watches read only committed state, so they wait for these (rule T9).
 *
 *     it takes a place in its key's line ─▶ its commits are appended ─▶ they are confirmed
 */
import type { Place } from "../../commitment/line.ts";
import type { Key } from "../../commitment/types.ts";
import { noop } from "../../model/empty.ts";
import { LatticeError } from "../../model/error.ts";
import type { EntityName, PartitionId } from "../../model/ids.ts";
import { TransientMap } from "../../platform/transient-map.ts";
import type { Runtime } from "../../runtime/feature.ts";
import type { Hooks } from "../../runtime/hooks.ts";
import type { StateCommit } from "../../state/commit.ts";
import { Entity } from "../../state/entity.ts";
import { attemptOfIntent } from "../../state/envelope/ledger.ts";
import { commitsOfIntent } from "../../state/intent-commits.ts";
import { ifCommitted } from "../../state/settled.ts";

const none: readonly OpenChange[] = [];
/** A reader of a whole partition waits for a change until that has been open for this long. */
const settleMsMax = 5_000;
/** How many keys are checked for an inherited intent between two pauses. */
const keysPerStep = 256;

/** What one transaction may do to one key. */
export class OpenChange {
  readonly name: EntityName;
  readonly partition: PartitionId;
  /** The term in which the change is open. */
  readonly leadership: object | undefined;
  /** Where the change is: in a place, in the log up to a commit, or in the key's ledger as the intent of an attempt. */
  place: Place | undefined = undefined;
  commit: StateCommit | undefined = undefined;
  attempt: string | undefined = undefined;
  isOver = false;
  #over: Promise<void> | undefined = undefined;
  #resolve = noop;

  constructor(name: EntityName, partition: PartitionId, leadership: object | undefined) {
    this.name = name;
    this.partition = partition;
    this.leadership = leadership;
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
  readonly #clock: Runtime["platform"]["clock"];
  readonly #scheduler: Runtime["scheduler"];
  readonly #byKey = new TransientMap<EntityName, OpenChange[]>();
  /** The `epoch` that the last change of each partition has begun. */
  readonly #epochs = new Map<PartitionId, number>();
  /** The led partitions that may have inherited an intent, with their keys that are left to check. */
  readonly #unchecked = new Map<PartitionId, Iterator<Entity> | undefined>();

  constructor({ partitions, scheduler, platform }: Runtime) {
    this.#clock = platform.clock;
    this.#scheduler = scheduler;
    this.#partitions = partitions;
  }

  get isEmpty(): boolean {
    return this.#byKey.size === 0;
  }

  /** Whether `of` is complete. If not, run `catchUp` first. */
  get isComplete(): boolean {
    return this.#unchecked.size === 0;
  }

  /** Finds the intents that earlier primaries have stored in ledgers. Their keys are never packed. */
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
    return this.where((name) => name.startsWith(functionName) && name[functionName.length] === "/");
  }

  /** Returns the changes that are open now to those keys for which `isWanted` holds. */
  where(isWanted: (name: EntityName) => boolean): readonly OpenChange[] {
    if (this.#byKey.size === 0) return none;
    return this.#byKey.values().flatMap((all) => (isWanted(all[0]!.name) ? all : none));
  }

  /** Returns the changes to a key that are open now. */
  ofKey({ name, partition }: Key): readonly OpenChange[] {
    const entity =
      this.#unchecked.has(partition) && this.#partitions.replica(partition)?.glance(name);
    if (entity) this.committed(partition, entity);
    return this.#byKey.get(name)?.slice() ?? none;
  }

  /** Whether a partition has changed since `epoch`, so that it may have other changes than were known then. */
  isNewer(partition: PartitionId, epoch: number): boolean {
    return (this.#epochs.get(partition) ?? 0) > epoch;
  }

  /** Returns the open changes to those keys of a partition whose names have one of these beginnings. */
  inPartition(partition: PartitionId, starts: readonly string[] = [""]): readonly OpenChange[] {
    while (this.#unchecked.has(partition)) this.#checkSome(partition);
    const open = this.where((name) => starts.some((start) => name.startsWith(start)));
    return open.filter((change) => change.partition === partition);
  }

  /** Waits for at most `maxMs` until all these changes have ended. Resolves with one that has not, if there is any. */
  whenOver(changes: readonly OpenChange[], maxMs: number): Promise<OpenChange | undefined> {
    if (changes.length === 0) return Promise.resolve(undefined);
    return new Promise((resolve) => {
      const timer = this.#scheduler.after(maxMs, () =>
        resolve(changes.find(({ isOver }) => !isOver)),
      );
      void Promise.all(changes.map(({ over }) => over)).then(() => {
        timer.cancel();
        resolve(undefined);
      });
    });
  }

  /**
   * Resolves once the committed state of a partition shows every transaction that has been answered.
   * @throws LatticeError `unavailable` if one stays undecided
   */
  async settle(partition: PartitionId, starts?: readonly string[]): Promise<void> {
    const open = this.inPartition(partition, starts);
    if (open.length === 0) return;
    const now = this.#clock.now();
    const lastAt = open.reduce(
      (at, { place }) => Math.max(at, place?.share.madeAt ?? now),
      -Infinity,
    );
    const stuck = await this.whenOver(open, Math.max(0, lastAt + settleMsMax - now));
    if (stuck === undefined) return;
    const why = "is locked by a transaction that waits for a node";
    throw new LatticeError("unavailable", `${stuck.name} ${why}: try again when all nodes are up`);
  }

  /** Returns the key as it is if the transaction commits. The change must not be over. */
  outcomeOf({ name, partition, place, commit }: OpenChange): Entity | undefined {
    const replica = this.#partitions.replica(partition);
    if (place === undefined && commit === undefined) {
      const entity = replica?.glance(name);
      return entity && ifCommitted(entity);
    }
    const newest = replica?.tip(name, false);
    if (commit !== undefined) return newest;
    const { line, share, commits, incarnation } = place!;
    const entity = newest ?? Entity.create(name, incarnation);
    if (!share.isStored) return line.stateAt(place!, entity);
    // An intent in a ledger has taken the sequence number of its first commit.
    const intent = { attempt: share.attempt, decider: share.decider, incarnation, commits };
    const after = entity.clone();
    const target = { entity, writer: commits[0]!.writer, usedUp: 0 };
    for (const one of commitsOfIntent(target, intent)) after.apply(one);
    return after;
  }

  /** Notes a change that has begun to wait in its line. */
  placed(place: Place): OpenChange {
    const { name, partition } = place.line.key;
    const change = this.#add(new OpenChange(name, partition, place.share.leadership));
    change.place = place;
    return change;
  }

  /** Notes the commits that a transaction is about to make without waiting. */
  committing(commits: readonly StateCommit[]): void {
    for (const commit of commits)
      this.#addNow(commit.entity, this.#partitions.partitionOf(commit.entity)).commit = commit;
  }

  /** Follows the committed state of a key that this node leads. */
  committed(partition: PartitionId, entity: Entity): void {
    if (this.#byKey.size > 0 || entity.ledgerIfAny !== undefined) this.#follow(partition, entity);
  }

  #follow(partition: PartitionId, entity: Entity): void {
    const intent = entity.ledgerIfAny && attemptOfIntent(entity);
    const changes = this.#byKey.get(entity.name) ?? none;
    let isKnown = false;
    for (let at = changes.length - 1; at >= 0; at--) {
      const { commit, attempt } = changes[at]!;
      isKnown ||= attempt === intent;
      const isOver = commit
        ? entity.sequenceOf(commit.writer) >= commit.sequence
        : attempt !== undefined && attempt !== intent;
      if (isOver) this.#remove(changes as OpenChange[], at);
    }
    if (intent !== undefined && !isKnown) this.#addNow(entity.name, partition).attempt = intent;
  }

  reset(partition: PartitionId, leads: boolean): void {
    this.#epochs.set(partition, ++this.epoch);
    if (leads) this.#unchecked.set(partition, undefined);
    else this.#unchecked.delete(partition);
    // A deploy changes no term, and the transactions go on.
    const leadership = this.#partitions.replica(partition)?.leadership;
    for (const change of this.#byKey.values().flat())
      if (change.partition === partition && change.leadership !== leadership) this.end(change);
  }

  end(change: OpenChange): void {
    if (change.isOver) return;
    const changes = this.#byKey.get(change.name)!;
    this.#remove(changes, changes.indexOf(change));
  }

  #addNow(name: EntityName, partition: PartitionId): OpenChange {
    const leadership = this.#partitions.replica(partition)?.leadership;
    return this.#add(new OpenChange(name, partition, leadership));
  }

  #add(change: OpenChange): OpenChange {
    const { name } = change;
    if (this.#byKey.get(name)?.push(change) === undefined) this.#byKey.set(name, [change]);
    return change;
  }

  #remove(changes: OpenChange[], at: number): void {
    const [change] = changes.splice(at, 1);
    if (changes.length === 0) this.#byKey.delete(change!.name);
    change!.end();
  }
}

/** Transactions share this feature with their readers, so it comes before them all. Transactions tell it of commits. */
export const openChangesFeature = (runtime: Runtime) => {
  const changes = new OpenChanges(runtime);
  return {
    changes,
    onPartition: (partition, leads) => changes.reset(partition, leads),
    pendingWork: (goal) =>
      goal === "quiesce" && !changes.isEmpty ? "has changes that searches wait for" : undefined,
  } satisfies Hooks & Record<"changes", unknown>;
};
