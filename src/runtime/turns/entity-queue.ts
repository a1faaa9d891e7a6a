/** The turns that wait for one entity in order of arrival, and the locks of transactions on it. */
import type { EntityName } from "../../model/ids.ts";
import type { StateCommit } from "../../state/commit.ts";
import type { KeyLoadShedder } from "./key-load-shedder.ts";
import type { Lock } from "./transaction-part.ts";
import type { Turn } from "./turn.ts";

export interface Locks<L extends Lock = Lock> {
  readonly held: L[];
  /** The locks that are waited for, in their order. */
  readonly wanted: L[];
  /** Whether the last readers went on to write. The next then get the key alone, or all but one would run again. */
  expectsWrites: boolean;
  /** Whether an attempt has waited after a sleep, so that the first in line may not be the oldest. */
  hasSleepers: boolean;
  /** Whether the next lock goes before the first turn, but only once no change waits for the entity. */
  awaitsLine: boolean;
  /** Is present once a lock has had to wait. */
  shedder: KeyLoadShedder | undefined;
}

/** The changes of transactions that wait for their outcome, in the order in which they were made. */
export interface WaitingChanges {
  readonly places: readonly { readonly commits: readonly StateCommit[] }[];
  /** Whether the next handler may run on them. */
  readonly isOpen: boolean;
  /** Whether the first of them has waited for much longer than a commit takes. */
  readonly isStuck: boolean;
  /** Whether one of them is an intent in the entity's ledger. */
  readonly hasLedgerIntent: boolean;
  /** Has `goOn` called once the changes that wait now have taken effect, or never will. */
  afterAll(goOn: () => void): void;
}

export class EntityQueue {
  readonly name: EntityName;
  /** The running turn, which has exclusive access to the entity. */
  running: Turn | undefined = undefined;
  /** Is present while transactions hold the entity or wait for it. */
  locks: Locks | undefined = undefined;
  /** Is present while changes wait for the entity. */
  line: WaitingChanges | undefined = undefined;
  /** Is present once the root of a transaction has had to wait here. */
  shedder: KeyLoadShedder | undefined = undefined;
  /** How many of the waiting turns run users' code. */
  callCount = 0;
  readonly #all = new Line();

  constructor(name: EntityName) {
    this.name = name;
  }

  get waitingCount(): number {
    return this.#all.count;
  }

  /** The waiting turns, in their order. */
  get waiting(): Turn[] {
    return this.#all.values();
  }

  /** Whether a turn or a transaction has the entity. */
  get isHeld(): boolean {
    return (
      this.running !== undefined || this.line !== undefined || (this.locks?.held.length ?? 0) > 0
    );
  }

  /** Whether the first turn must go on waiting. Users' handlers may run on waiting changes, but no other turns. */
  get isBlocked(): boolean {
    if (this.running !== undefined || (this.locks?.held.length ?? 0) > 0) return true;
    if (this.line === undefined) return false;
    const mayFollow = this.line.isOpen && this.first?.operation.isInternal === false;
    return !mayFollow || this.locks?.awaitsLine === true;
  }

  /** How many turns, locks and changes wait for the entity. */
  get rivalCount(): number {
    return this.#all.count + (this.locks?.wanted.length ?? 0) + (this.line?.places.length ?? 0);
  }

  /** The lock that holds the entity alone, if there is one. */
  get exclusiveLock(): Lock | undefined {
    const first = this.locks?.held[0];
    return first?.mode === "exclusive" ? first : undefined;
  }

  /** The turn that runs next. */
  get first(): Turn | undefined {
    return this.#all.first();
  }

  push(turn: Turn): void {
    this.#enter(turn);
    if (turn.operation.isUrgent === true) this.#all.pushFirst(turn);
    else this.#all.push(turn);
  }

  /** Puts a turn that was about to run back at the front of the queue. */
  pushFirst(turn: Turn): void {
    this.#enter(turn);
    this.#all.pushFirst(turn);
  }

  /** Notes that a turn waits, wherever its place in the queue is. */
  #enter(turn: Turn): void {
    turn.isQueued = true;
    if (!turn.operation.isInternal) this.callCount += 1;
  }

  /** Removes and returns the first waiting turn. */
  shift(): Turn | undefined {
    const turn = this.first;
    if (turn !== undefined) this.drop(turn);
    return turn;
  }

  /** Removes a waiting turn. */
  drop(turn: Turn): void {
    if (!turn.isQueued) return;
    turn.isQueued = false;
    if (!turn.operation.isInternal) this.callCount -= 1;
    this.#all.left();
  }
}

/**
 * A FIFO queue of turns. A removed turn leaves a gap, which is cleaned up when it reaches the front
 * or when there are too many gaps.
 */
export class Line {
  #turns: Turn[] = [];
  #head = 0;
  /** The number of turns that are still waiting. */
  count = 0;

  push(turn: Turn): void {
    this.#turns.push(turn);
    this.count += 1;
  }

  pushFirst(turn: Turn): void {
    this.#turns.splice(this.#head, 0, turn);
    this.count += 1;
  }

  values(): Turn[] {
    return this.#turns.slice(this.#head).filter((turn) => turn.isQueued);
  }

  first(): Turn | undefined {
    while (this.#turns[this.#head]?.isQueued === false) this.#head += 1;
    return this.#turns[this.#head];
  }

  left(): void {
    this.count -= 1;
    if (this.count === 0) {
      this.#turns.length = 0;
      this.#head = 0;
    }
    if (this.#turns.length <= unusedMax + 2 * this.count) return;
    this.#turns = this.values();
    this.#head = 0;
  }
}

/**
 * Removed turns leave gaps in their queue. Up to this many gaps never cause the queue to be
 * compacted.
 */
const unusedMax = 64;
