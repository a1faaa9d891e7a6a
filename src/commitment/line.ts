/**
 * The changes that wait for a key, in the order in which they were made. Each may build on those ahead
 * of it, so it leaves after them, and is undone with them (rule T13).
 */
import type { OwnAcks } from "../model/acks.ts";
import type { EntityName, NodeId } from "../model/ids.ts";
import type { StateCommit } from "../state/commit.ts";
import type { Entity } from "../state/entity.ts";
import type { Key, Waiter } from "./types.ts";

/** Nothing builds on a longer line, so that a fault undoes a bounded amount of work. */
const placesMax = 256;
/**
 * Nor on one with this many intents. Each takes a round of its own, so more would gain nothing, and would
 * only hold up queries and hide an overload.
 */
const intentsMax = 2;
/** The line's state is made anew after this many places, because it never forgets old call records. */
const shownMax = 64;

/** Some commits of a key, and the state on which they were made. */
export interface Made {
  readonly commits: readonly StateCommit[];
  readonly incarnation: number;
  /** The last sequence number of the primary's writer. */
  readonly sequence: number;
}

/** What one attempt does to one key. A place without commits only holds back an answer. */
export class Place implements Made {
  readonly share: Share;
  readonly line: Line;
  /** Rises from one place of a line to the next. */
  readonly number: number;
  readonly incarnation: number;
  readonly sequence: number;
  commits: readonly StateCommit[];
  /** Whether the commits will be appended as they are, so that a later handler may run on them. */
  isFirm: boolean;
  /** What the node around keeps about the place. */
  owner: unknown = undefined;

  constructor(share: Share, line: Line, made: Made, isFirm: boolean) {
    this.share = share;
    this.line = line;
    this.number = ++line.addedCount;
    this.incarnation = made.incarnation;
    this.sequence = made.sequence;
    this.commits = made.commits;
    this.isFirm = isFirm;
  }
}

export class Line {
  readonly key: Key;
  readonly places: Place[] = [];
  /** Whether the first place has waited so long that others had better wait for their locks. */
  isStuck = false;
  addedCount = 0;
  /** How many places are intents, or are to become ones. */
  intentCount = 0;
  /** What waits until the places up to some number have left. */
  #waiting: { readonly number: number; readonly goOn: () => void }[] | undefined = undefined;
  /** The state after the first `#shownCount` places, once a handler has needed it. */
  #shown: Entity | undefined = undefined;
  #shownCount = 0;
  #appliedCount = 0;

  constructor(key: Key) {
    this.key = key;
  }

  /** Whether all places are firm. Nothing builds on one that is not, so that would be the last. */
  get isFirm(): boolean {
    return this.places.at(-1)?.isFirm !== false;
  }

  /** Whether the key has an intent in its ledger. */
  get hasLedgerIntent(): boolean {
    return this.places.some(({ share }) => share.isStored && share.noteIds.length === 0);
  }

  /** Whether the next handler may run on the waiting changes. */
  get isOpen(): boolean {
    const hasRoom = this.places.length < placesMax && this.intentCount < intentsMax;
    return hasRoom && !this.isStuck && this.isFirm;
  }

  /** Returns a new copy of the key with the waiting changes up to a place. */
  stateAt(place: Place, newest: Entity): Entity {
    const state = newest.clone();
    for (const { commits, number } of this.places)
      if (number <= place.number) for (const commit of commits) state.apply(commit);
    return state;
  }

  /**
   * Returns the key with all waiting changes. The result changes when this is called for a later place.
   * @param newest the key's state in the log
   */
  stateOn(newest: Entity): Entity {
    const { places } = this;
    const isOld = this.#appliedCount > shownMax + places.length && this.#shownCount < places.length;
    if (this.#shown === undefined || isOld) {
      this.#shown = newest.clone();
      this.#shownCount = this.#appliedCount = 0;
    }
    for (; this.#shownCount < places.length; this.#shownCount++, this.#appliedCount++)
      for (const commit of places[this.#shownCount]!.commits) this.#shown.apply(commit);
    return this.#shown;
  }

  /** Has `goOn` called once the places that are in the line now have left it. */
  afterAll(goOn: () => void): void {
    (this.#waiting ??= []).push({ number: this.addedCount, goOn });
  }

  /** Has `goOn` called once a place is the first, or has left. */
  before({ number }: Place, goOn: () => void): void {
    (this.#waiting ??= []).push({ number: number - 1, goOn });
  }

  /** Passes on what has waited for the places that have left. */
  wake(queue: { push(goOn: () => void): void }): void {
    const waiting = this.#waiting;
    if (waiting === undefined) return;
    const first = this.places[0]?.number ?? Infinity;
    const left = waiting.filter(({ number }) => number >= first);
    this.#waiting = left.length > 0 ? left : undefined;
    for (const { number, goOn } of waiting) if (number < first) queue.push(goOn);
  }

  /** Removes the first place, whose commits have been appended. */
  shift(): void {
    if (this.places.shift()!.share.decider !== "") this.intentCount -= 1;
    this.isStuck = false;
    if (this.#shownCount > 0) this.#shownCount -= 1;
    else this.#shown = undefined;
  }

  /** Removes any place, whose commits will never be appended as they are. */
  remove(place: Place): void {
    const at = this.places.indexOf(place);
    this.places.splice(at, 1);
    if (place.share.decider !== "") this.intentCount -= 1;
    if (at === 0) this.isStuck = false;
    this.#shown = undefined;
    this.#shownCount = 0;
  }
}

export type Stage =
  "waiting" | "storing" | "stored" | "applying" | "discarding" | "deciding" | "over";

const none: readonly never[] = [];

/**
 * All that one attempt changes in one partition. It takes one position, once each of its places is
 * first in its line.
 *
 *     an intent     waiting ─▶ storing ─▶ stored ─▶ applying or discarding ─▶ over
 *     a decision    waiting ─▶ deciding ─────────────────────────────────────▶ over
 *
 * Until its intent is stored or its decision appended, a share may be undone at any time.
 */
export class Share {
  /** The id of the attempt, or "" for a handler that calls nobody. */
  readonly attempt: string;
  /** One of the share's keys. If the share decides, this is the decider. */
  readonly key: Key;
  /** The term in which the changes were made, or in which their intent was found. */
  readonly leadership: object;
  readonly coordinator: NodeId;
  readonly places: Place[] = [];
  stage: Stage = "waiting";
  /** How many sweeps have found the share. */
  sweepCount = 0;
  /** When it was made, or found. */
  madeAt = 0;
  /** Hears when the share's commits are confirmed with `acks`, or that they never will be. */
  waiter: Waiter | undefined = undefined;
  acks: OwnAcks = "kept";

  /** The key that decides an intent. */
  decider: EntityName = "";
  /** Hears when the intent is safe, or that it never will be. */
  onStored: Waiter | undefined = undefined;
  /** The ids of the notes that hold the intent. There are none if it is in the ledgers of its keys. */
  noteIds: readonly number[] = none;
  /** The room that those notes take. */
  noteBytes = 0;
  /** Whether a question to the decider is under way. */
  isAsking = false;
  /** The node that waits to hear that the intent is safely applied, or "". */
  receiptTo: NodeId = "";

  /** The keys that have the intents of a decision, and the nodes that have stored them. */
  written: readonly EntityName[] = none;
  nodes: readonly NodeId[] = none;

  constructor(attempt: string, key: Key, leadership: object, coordinator: NodeId) {
    this.attempt = attempt;
    this.key = key;
    this.leadership = leadership;
    this.coordinator = coordinator;
  }

  /** Whether the partition holds the share's intent, so that only its decider can end it. */
  get isStored(): boolean {
    const { stage } = this;
    return stage === "stored" || stage === "applying" || stage === "discarding";
  }

  get isFirst(): boolean {
    for (const place of this.places) if (place.line.places[0] !== place) return false;
    return true;
  }
}
