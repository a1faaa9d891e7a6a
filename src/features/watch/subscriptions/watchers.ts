/**
 * Tracks who watches what, and which updates each watcher still needs. A change only marks the
 * affected selections (watched values) as stale. Once per tick, `flush` recomputes each of them and
 * sends its watchers one message each, however many commits there were. A congested connection is
 * skipped, and later gets one difference (or snapshot) instead of a backlog.
 *
 * ```
 * subscribe ─▶ selection ◀─ changed(entity)
 *                 │ flush: read or run the query, compare, encode once
 *                 ▼
 *      snapshot (new, unknown version) │ change (version still remembered)
 * ```
 */
import type { EntityName, NodeId, PartitionId } from "../../../model/ids.ts";
import type { Value } from "../../../model/value.ts";
import type {
  ChangeMessage,
  SnapshotMessage,
  SyncedMessage,
  WatchEndMessage,
} from "../../../wire/messages.ts";
import { crowding, lingerMs, maxLingering, queryAgainMs, stuckRunsMax } from "./limits.ts";
import { Selection, selectionKey, type Reading, type SelectionTarget } from "./selection.ts";
import type { LinkId, Watcher } from "./watcher.ts";

export interface WatchersOptions {
  /**
   * A prefix for the versions of watched values. It is unique to this process, so that they are
   * never confused with versions from another node or from before a restart.
   */
  readonly tag: string;
  readonly encode: (value: Value) => Uint8Array;
  /** The committed plain value of an entity, or of one field of it. */
  readonly read: (entity: EntityName, field: string) => Reading;
  /**
   * Reports an error that was thrown while computing a watched value. It returns what to tell the
   * watchers, unless the error was unexpected.
   */
  readonly failed: (error: unknown) => WatchFailure | void;
  /** Called when a selection has lost its last watcher. */
  readonly abandoned?: (selection: Selection) => void;
}

/** The partition of watches of functions without state, which any node serves. */
export const anyPartition: PartitionId = -1;

export interface WatchRequest {
  readonly link: LinkId;
  readonly id: number;
  readonly partition: PartitionId;
  readonly target: SelectionTarget;
  /** The id of the watching principal, or "". */
  readonly principal: string;
  /** The version that a reconnecting watcher last saw, or "" for none. */
  readonly resume: string;
  /** Whether the connection is that of a node, which watches for all its clients. */
  readonly isOfNode?: boolean;
}

export type LiveEffect =
  | {
      readonly type: "send";
      readonly link: LinkId;
      readonly message: SnapshotMessage | ChangeMessage | SyncedMessage | WatchEndMessage;
    }
  /** Run a watched query on the committed state, and pass its outcome to the `answered` method. */
  | { readonly type: "query"; readonly selection: Selection }
  /** Cancel the running query, because its result is no longer needed. */
  | { readonly type: "cancel"; readonly selection: Selection };

export type QueryOutcome =
  | { readonly type: "value"; readonly reading: Reading }
  /** The query has run out of time. `isStuck`: it was waiting for something other than its reads. */
  | { readonly type: "timeout"; readonly isStuck: boolean; readonly message: string }
  /** The query could not run now and will be retried. Watchers are not notified. */
  | { readonly type: "later" }
  /** The run has reused a result that may have changed. It is repeated at once. */
  | { readonly type: "outdated" }
  /** The query failed with a final error, which ends its watches. */
  | ({ readonly type: "failed" } & WatchFailure);

export type WatchFailure = Pick<WatchEndMessage, "code" | "message" | "reason" | "data">;

/** The reason that a client is given when its watch ends. */
export interface WatchEnd extends WatchFailure {
  /** The node that now serves the watched key, or "". */
  readonly primary: NodeId;
}

/** A watcher, and what it watches. */
interface Watch extends Watcher {
  readonly selection: Selection;
}

/** An entity with all the fields and queries that are watched on it. */
interface WatchedEntity {
  readonly name: EntityName;
  readonly partition: PartitionId;
  /** The entity's watched values, by `selectionKey`. */
  readonly selections: Map<string, Selection>;
}

export class Watchers {
  readonly #options: WatchersOptions;
  readonly #entities = new Map<EntityName, WatchedEntity>();
  readonly #partitions = new Map<PartitionId, Set<WatchedEntity>>();
  readonly #links = new Map<LinkId, Map<number, Watch>>();
  readonly #blocked = new Set<LinkId>();
  /** The selections (watched values) that need to be recomputed or sent to their watchers. */
  readonly #due = new Set<Selection>();
  /**
   * The selections (watched values) that are kept for a while after their last watcher left, oldest
   * first.
   */
  readonly #lingering = new Set<Selection>();
  #count = 0;
  #versions = 0;

  constructor(options: WatchersOptions) {
    this.#options = options;
  }

  /** The number of active watches. */
  get count(): number {
    return this.#count;
  }

  /** The partitions whose keys are watched, or were until a moment ago. */
  get partitions(): readonly PartitionId[] {
    return [...this.#partitions.keys()].filter((partition) => partition !== anyPartition);
  }

  /** Whether anybody watches this entity. */
  watches(entity: EntityName): boolean {
    // A lookup fetches the name from memory, also in an empty map.
    return this.#entities.size > 0 && this.#entities.has(entity);
  }

  /** When `flush` next has work, in milliseconds of the injected clock; `Infinity` for never. */
  nextFlushAt(): number {
    let at = Infinity;
    for (const selection of this.#due) {
      if (hasWork(selection)) at = Math.min(at, selection.notBeforeAt);
    }
    for (const oldest of this.#lingering) return Math.min(at, oldest.lingersUntil);
    return at;
  }

  /**
   * Starts a watch, or refuses it if a limit on watches has been reached. The next `flush` sends
   * its first snapshot.
   */
  subscribe(request: WatchRequest): readonly LiveEffect[] {
    const { link, id, target } = request;
    const replaced = this.unsubscribe(link, id, 0);
    const refusal = this.#refusal(request);
    if (refusal !== undefined) return [...replaced, endOf(link, id, refusal)];
    const entity = this.#entityOf(target.entity, request.partition);
    const { principal, resume: version } = request;
    const own = { ...target, principal };
    const isPersonal =
      target.query &&
      (entity.selections.get(selectionKey(target))?.isPersonal === true ||
        entity.selections.has(selectionKey(own)));
    this.#enter(entity, isPersonal ? own : target, { link, id, principal, version });
    return replaced;
  }

  /**
   * Keeps the first value from a new watch.
   * @returns a function that lets the watch go on, or ends it if given a reason
   */
  hold(link: LinkId, id: number): (why: WatchEnd | undefined, now: number) => LiveEffect[] {
    const watch = this.#links.get(link)?.get(id);
    if (watch !== undefined) watch.isHeld = true;
    return (why, now) => {
      if (!watch?.selection.watchers.has(watch)) return [];
      if (why !== undefined) return [...this.unsubscribe(link, id, now), endOf(link, id, why)];
      watch.isHeld = false;
      this.#hurry(watch);
      return [];
    };
  }

  #enter(
    entity: WatchedEntity,
    target: SelectionTarget,
    watcher: Omit<Watcher, "fromRun" | "isUrgent">,
  ): void {
    const selection = this.#selectionOf(entity, target);
    // A query may read what it does not follow, or the news of a change may still be on its way.
    if (target.query) selection.isStale = true;
    selection.firstRunOfNewest = selection.runCount + 1;
    const watch = { ...watcher, selection, fromRun: 0, isUrgent: true };
    this.#watchesOf(watch.link).set(watch.id, watch);
    selection.watchers.add(watch);
    selection.lingersUntil = 0;
    this.#lingering.delete(selection);
    this.#count += 1;
    this.#hurry(watch);
  }

  /** Sends a watcher the first value that includes all changes so far, whatever its rate limit. */
  #hurry(watch: Watch): void {
    const { selection } = watch;
    watch.fromRun = selection.isStale ? selection.runCount + 1 : selection.runCount;
    watch.isUrgent = true;
    selection.behind.add(watch);
    selection.hasUrgentWatcher = true;
    this.#due.add(selection);
  }

  /** The size of the inputs of a connection's watches. */
  inputBytesOf(link: LinkId): number {
    const watches = [...(this.#links.get(link)?.values() ?? [])];
    return watches.reduce((bytes, { selection }) => bytes + selection.target.input.length, 0);
  }

  selectionAt(link: LinkId, id: number): Selection | undefined {
    return this.#links.get(link)?.get(id)?.selection;
  }

  /**
   * Queues the answer to a `sync` behind a value that includes all changes reported so far.
   * @param caughtUp the selection whose changes have been collected
   */
  acknowledge(link: LinkId, synced: SyncedMessage, caughtUp: Selection): void {
    const watch = this.#links.get(link)?.get(synced.id);
    if (watch === undefined || synced.round < (watch.synced?.round ?? 0)) return;
    if (watch.selection !== caughtUp) watch.selection.isStale = true;
    watch.synced = synced;
    this.#hurry(watch);
  }

  /** Ends a watch at the watcher's request; sends nothing. Unknown ids are ignored. */
  unsubscribe(link: LinkId, id: number, now: number): readonly LiveEffect[] {
    const watches = this.#links.get(link);
    const watch = watches?.get(id);
    if (watches === undefined || watch === undefined) return [];
    watches.delete(id);
    if (watches.size === 0) this.#links.delete(link);
    const { selection } = watch;
    this.#remove(selection, watch);
    if (selection.watchers.size > 0) return [];
    if (!selection.isRunning) {
      this.#linger(selection, now);
      return [];
    }
    this.#dropSelection(selection);
    return [{ type: "cancel", selection }];
  }

  /** Removes all watches of a closed connection. */
  linkClosed(link: LinkId, now: number): readonly LiveEffect[] {
    const ids = [...(this.#links.get(link)?.keys() ?? [])];
    const effects = ids.flatMap((id) => this.unsubscribe(link, id, now));
    this.#blocked.delete(link);
    return effects;
  }

  /** Stops sending on a connection that is above its high-water mark, until `drained` is called. */
  needsResync(link: LinkId): void {
    if (this.#links.has(link)) this.#blocked.add(link);
  }

  drained(link: LinkId): void {
    if (!this.#blocked.delete(link)) return;
    for (const watch of this.#links.get(link)?.values() ?? []) {
      if (watch.selection.behind.has(watch)) this.#due.add(watch.selection);
    }
  }

  /** Marks an entity's watched values as stale. They are recomputed by the next `flush`. */
  changed(name: EntityName): void {
    if (this.#entities.size === 0) return;
    for (const selection of this.#entities.get(name)?.selections.values() ?? []) {
      this.invalidate(selection);
    }
  }

  invalidate(selection: Selection): void {
    selection.isStale = true;
    if (selection.watchers.size > 0) this.#due.add(selection);
  }

  /** Ends a partition's watches and drops their versions, because this node no longer serves it. */
  end(partition: PartitionId, why: WatchEnd): LiveEffect[] {
    const effects: LiveEffect[] = [];
    for (const entity of [...(this.#partitions.get(partition) ?? [])]) {
      for (const selection of [...entity.selections.values()]) {
        this.#endSelection(selection, why, effects);
      }
    }
    return effects;
  }

  /**
   * Records the outcome of a watched query that a `query` effect requested. The next `flush` sends
   * the result to the watchers.
   */
  answered(selection: Selection, outcome: QueryOutcome, now: number): readonly LiveEffect[] {
    selection.isRunning = false;
    // The watches may have ended while the query ran.
    if (!this.#isKnown(selection)) return [];
    if (outcome.type === "failed") {
      const { type: _, ...failure } = outcome;
      return this.#fail(selection, { ...failure, primary: "" });
    }
    if (outcome.type === "timeout") {
      if (outcome.isStuck) selection.stuckCount += 1;
      const why = { code: "deadline_exceeded", message: outcome.message, primary: "" } as const;
      if (selection.stuckCount >= stuckRunsMax) return this.#fail(selection, why);
    }
    if (outcome.type !== "value") {
      selection.isStale = true;
      if (outcome.type !== "outdated") selection.retryAt = now + queryAgainMs;
    } else {
      selection.stuckCount = 0;
      const changedMeanwhile = selection.isStale;
      selection.shownRun = selection.runCount;
      selection.update(outcome.reading, this.#newVersion);
      selection.isStale = changedMeanwhile;
    }
    if (selection.watchers.size > 0) this.#due.add(selection);
    return [];
  }

  /** Ends the watches of a failed query, except those that know of a change since it began. */
  #fail(selection: Selection, why: WatchEnd): LiveEffect[] {
    const effects = [...selection.watchers]
      .filter(({ fromRun }) => fromRun <= selection.runCount)
      .map((watcher) => this.#endWatch(selection, watcher, why));
    if (selection.watchers.size === 0) this.#dropSelection(selection);
    else this.invalidate(selection);
    return effects;
  }

  /**
   * Splits a shared query whose run has turned out to depend on its principal. That principal's
   * watchers keep the selection, and so get the run's outcome. The others get selections of their own.
   */
  divide(selection: Selection, principal: string, now: number): void {
    if (!this.#isKnown(selection)) return;
    const { target } = selection;
    const entity = this.#entities.get(target.entity)!;
    entity.selections.delete(selection.key);
    selection.narrowTo(principal);
    entity.selections.set(selection.key, selection);
    for (const watcher of [...selection.watchers]) {
      if (watcher.principal === principal) continue;
      this.#remove(selection, watcher);
      this.#enter(entity, { ...target, principal: watcher.principal }, watcher);
    }
    if (selection.watchers.size === 0) this.#dropSelection(selection);
    // An empty shared selection stays for a while, so that later watchers are split off at once.
    const shared = this.#selectionOf(this.#entityOf(entity.name, entity.partition), target);
    shared.isPersonal = true;
    this.#linger(shared, now);
  }

  /**
   * Recomputes each changed watched value once, and sends it to the watchers that lack it.
   * @param most a soft limit on the number of effects; call again for the rest
   */
  flush(now: number, most = Infinity): LiveEffect[] {
    const effects: LiveEffect[] = [];
    for (const selection of this.#due) {
      if (effects.length >= most) break;
      if (selection.notBeforeAt > now) continue;
      this.#due.delete(selection);
      if (selection.watchers.size > 0) this.#show(selection, now, effects);
    }
    for (const selection of this.#lingering) {
      if (selection.lingersUntil > now) break;
      this.#dropSelection(selection);
    }
    return effects;
  }

  /**
   * Computes a watched value and sends it to its watchers. If that throws, the watches end with a
   * non-retryable error, because a retry would fail again.
   */
  #show(selection: Selection, now: number, effects: LiveEffect[]): void {
    try {
      if (selection.isStale && !selection.target.query) this.#compute(selection, effects);
      if (selection.version !== "") this.#deliver(selection, now, effects);
      // A query is not rerun until its result may be sent, or the result would be old by then.
      if (selection.notBeforeAt > now) {
        if (hasWork(selection)) this.#due.add(selection);
      } else if (selection.isStale) this.#compute(selection, effects);
    } catch (error) {
      const why = { ...unpresentable, ...this.#options.failed(error) };
      this.#endSelection(selection, why, effects);
    }
  }

  #compute(selection: Selection, effects: LiveEffect[]): void {
    const { entity: name, field, query } = selection.target;
    if (selection.isRunning) return;
    selection.runCount += 1;
    if (query) {
      selection.isRunning = true;
      selection.isStale = false;
      effects.push({ type: "query", selection });
    } else {
      selection.shownRun = selection.runCount;
      selection.update(this.#options.read(name, field), this.#newVersion);
    }
  }

  #deliver(selection: Selection, now: number, effects: LiveEffect[]): void {
    const isEarly = now < selection.nextUpdateAt;
    selection.hasUrgentWatcher = false;
    for (const watcher of selection.behind) {
      if (watcher.isHeld === true) continue;
      if (this.#blocked.has(watcher.link) || (isEarly && !watcher.isUrgent)) continue;
      if (watcher.fromRun > selection.shownRun) {
        selection.hasUrgentWatcher = true;
        continue;
      }
      selection.behind.delete(watcher);
      watcher.isUrgent = false;
      const { link, synced } = watcher;
      if (watcher.version !== selection.version) {
        effects.push({ type: "send", link, message: selection.messageFor(watcher) });
        watcher.version = selection.version;
        if (!isEarly) selection.nextUpdateAt = now + selection.target.minIntervalMs;
      }
      if (synced !== undefined) {
        // A key that the query reads may have lost its majority since the node caught up.
        const isCurrent = synced.isCurrent && !selection.isDegraded;
        effects.push({ type: "send", link, message: { ...synced, isCurrent } });
      }
      watcher.synced = undefined;
    }
  }

  readonly #newVersion = (): string => `${this.#options.tag}.${(++this.#versions).toString(36)}`;

  #entityOf(name: EntityName, partition: PartitionId): WatchedEntity {
    let entity = this.#entities.get(name);
    if (entity === undefined) {
      entity = { name, partition, selections: new Map() };
      this.#entities.set(name, entity);
      const others = this.#partitions.get(partition);
      if (others === undefined) this.#partitions.set(partition, new Set([entity]));
      else others.add(entity);
    }
    return entity;
  }

  #selectionOf(entity: WatchedEntity, target: SelectionTarget): Selection {
    const key = selectionKey(target);
    let selection = entity.selections.get(key);
    if (selection === undefined) {
      selection = new Selection(target, this.#options.encode);
      entity.selections.set(key, selection);
    }
    return selection;
  }

  #isKnown(selection: Selection): boolean {
    const { target, key } = selection;
    return this.#entities.get(target.entity)?.selections.get(key) === selection;
  }

  #refusal({ link, partition, isOfNode, resume }: WatchRequest): WatchEnd | undefined {
    const counts = { node: this.#count, link: isOfNode ? 0 : (this.#links.get(link)?.size ?? 0) };
    // A watch that was running is not ended by a move, and one without state can try another node.
    const refusal = crowding(counts, resume !== "" || partition === anyPartition);
    return refusal && { ...refusal, primary: "" };
  }

  #watchesOf(link: LinkId): Map<number, Watch> {
    let watches = this.#links.get(link);
    if (watches === undefined) {
      watches = new Map<number, Watch>();
      this.#links.set(link, watches);
    }
    return watches;
  }

  #remove(selection: Selection, watcher: Watcher): void {
    selection.watchers.delete(watcher);
    selection.behind.delete(watcher);
    this.#count -= 1;
    if (selection.watchers.size === 0) this.#options.abandoned?.(selection);
  }

  #linger(selection: Selection, now: number): void {
    selection.lingersUntil = now + lingerMs;
    this.#due.delete(selection);
    this.#lingering.delete(selection);
    this.#lingering.add(selection);
    if (this.#lingering.size <= maxLingering) return;
    for (const oldest of this.#lingering) {
      this.#dropSelection(oldest);
      break;
    }
  }

  #endWatch(selection: Selection, watcher: Watcher, why: WatchEnd): LiveEffect {
    const watches = this.#links.get(watcher.link);
    watches?.delete(watcher.id);
    if (watches?.size === 0) this.#links.delete(watcher.link);
    this.#remove(selection, watcher);
    return endOf(watcher.link, watcher.id, why);
  }

  #endSelection(selection: Selection, why: WatchEnd, effects: LiveEffect[]): void {
    for (const watcher of [...selection.watchers])
      effects.push(this.#endWatch(selection, watcher, why));
    if (selection.isRunning) effects.push({ type: "cancel", selection });
    this.#dropSelection(selection);
  }

  #dropSelection(selection: Selection): void {
    this.#due.delete(selection);
    this.#lingering.delete(selection);
    const entity = this.#entities.get(selection.target.entity);
    if (entity === undefined || !this.#isKnown(selection)) return;
    entity.selections.delete(selection.key);
    if (entity.selections.size > 0) return;
    this.#entities.delete(entity.name);
    const others = this.#partitions.get(entity.partition);
    others?.delete(entity);
    if (others?.size === 0) this.#partitions.delete(entity.partition);
  }
}

function hasWork(selection: Selection): boolean {
  if (selection.watchers.size === 0) return false;
  return (selection.isStale && !selection.isRunning) || selection.behind.size > 0;
}

const unpresentable: WatchEnd = {
  code: "internal",
  message: "its value cannot be computed: see the log of the node",
  primary: "",
};

function endOf(link: LinkId, id: number, why: WatchEnd): LiveEffect {
  return { type: "send", link, message: { type: "watch-end", id, ...why } };
}
