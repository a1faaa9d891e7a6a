/**
 * Starts background work, such as sent calls and timers, so that neither a burst floods the node
 * nor a hanging handler delays other keys.
 *
 * - Functions take turns, and so do the keys of a function. A key's items start in order.
 * - A window limits how many items are under way. An item that stalls leaves the window, because
 *   it is only waiting.
 * - Stalled items still take memory, so a larger capacity limits all items. A function gets only a
 *   share of what the other functions leave free, and its stuck keys get a smaller share. That
 *   leaves room for other functions, and for the function's healthy keys.
 */
import { splitEntityName, type EntityName } from "../../model/ids.ts";
import type { Timer, Timers } from "../../platform/platform.ts";
import { TransientMap } from "../../platform/transient-map.ts";
import { LinkedList, type Link } from "./linked-list.ts";

const roundMsDefault = 50;
/** The default capacity of a queue, as a multiple of its window. */
export const capacityInWindows = 32;
/** How much of the free capacity a function may fill before its healthy or its stuck keys wait. */
export const shares = { healthy: 3 / 4, stuck: 1 / 2 } as const;
/**
 * The queue yields to the event loop after starting this many items, because items that finish
 * synchronously could otherwise block it.
 */
const startsAtOnce = 1_024;

interface StallLimits {
  /** An item counts as stalled when it has been under way for a whole round of this length. */
  readonly roundMs?: number;
  /** How many items may be under way, stalled or not. */
  readonly capacity?: number;
}

export class WorkQueue<T> {
  readonly #timers: Pick<Timers, "after">;
  readonly #windowSize: number;
  readonly #roundMs: number;
  readonly #capacity: number;
  readonly #start: (item: T, ended: () => void) => void;
  readonly #functions = new Map<string, FunctionWork<T>>();
  readonly #keys = new TransientMap<EntityName, KeyWork<T>>();
  /** The lines in which keys wait, in the order in which they are served. */
  readonly #lines: Line<T>[] = [];
  /** The items that are under way and have not stalled, oldest first. */
  readonly #window = new LinkedList<Entry<T>>();
  #underWayCount = 0;
  /** The number of the latest round. */
  #round = 0;
  #isRunning = false;
  /** Ends the round. It runs only while the window has an item that could stall. */
  #roundTimer: Timer | undefined = undefined;

  /**
   * @param windowSize how many items that have not stalled may be under way, and how many items of
   *   one key, stalled or not
   * @param start begins an item's work, which must call `ended` exactly once, possibly
   *   synchronously
   */
  constructor(
    timers: Pick<Timers, "after">,
    windowSize: number,
    start: (item: T, ended: () => void) => void,
    { roundMs = roundMsDefault, capacity = windowSize * capacityInWindows }: StallLimits = {},
  ) {
    this.#timers = timers;
    this.#windowSize = windowSize;
    this.#roundMs = roundMs;
    this.#capacity = capacity;
    this.#start = start;
  }

  /**
   * Queues an item without starting it, so that the caller can finish its bookkeeping before it
   * calls `run`.
   * @param target the key on which the work runs
   * @param isRetry whether the last attempt at this work has failed
   */
  add(item: T, target: EntityName, isRetry = false): void {
    const key = this.#keys.get(target) ?? this.#newKey(target);
    const entry = new Entry(item, key, isRetry);
    if (key.last === undefined) key.first = entry;
    else key.last.next = entry;
    key.last = entry;
    this.#lineUp(key);
  }

  /**
   * Starts queued items, as far as the limits allow. A reentrant call does nothing, because the
   * outer call will start them.
   */
  run(): void {
    if (this.#isRunning) return;
    this.#isRunning = true;
    try {
      for (let count = 0; count < startsAtOnce; count += 1) {
        const key = this.#window.length < this.#windowSize ? this.#nextKey() : undefined;
        if (key === undefined) return;
        this.#startFirst(key);
      }
      this.#timers.after(0, () => this.run());
    } finally {
      this.#isRunning = false;
      if (this.#window.length > 0) this.#roundTimer ??= this.#beginRound();
      else {
        this.#roundTimer?.cancel();
        this.#roundTimer = undefined;
      }
    }
  }

  #newKey(name: EntityName): KeyWork<T> {
    const { functionName } = splitEntityName(name);
    const owner = this.#functions.get(functionName) ?? new FunctionWork<T>();
    this.#functions.set(functionName, owner);
    const key = new KeyWork(name, owner);
    this.#keys.set(name, key);
    return key;
  }

  /** Moves a key to the end of the line in which it belongs now, unless it is in that line. */
  #lineUp(key: KeyWork<T>): void {
    const line = key.underWayCount < this.#windowSize ? key.properLine() : undefined;
    if (line === key.line) return;
    key.leaveLine();
    if (line === undefined) return;
    key.line = line;
    key.link = line.keys.push(key);
    if (!this.#lines.includes(line)) this.#lines.push(line);
  }

  /** Returns the first key of the next line that is within its share, and drops empty lines. */
  #nextKey(): KeyWork<T> | undefined {
    const freeCount = this.#capacity - this.#underWayCount;
    for (let left = this.#lines.length; left > 0; left -= 1) {
      const line = this.#lines.shift()!;
      const key = line.keys.first;
      if (key === undefined) continue;
      this.#lines.push(line);
      const ownCount = key.owner.underWayCount;
      if (ownCount === 0 || ownCount < line.share * (ownCount + freeCount)) return key;
    }
    return undefined;
  }

  #startFirst(key: KeyWork<T>): void {
    const entry = key.first!;
    key.first = entry.next;
    if (key.first === undefined) key.last = undefined;
    // An item that hangs must not keep the items after it in memory.
    entry.next = undefined;
    entry.round = this.#round;
    entry.link = this.#window.push(entry);
    key.leaveLine();
    this.#count(key, 1);
    this.#start(entry.item, () => this.#ended(entry));
  }

  #ended(entry: Entry<T>): void {
    const { key } = entry;
    if (entry.link === undefined) key.stalledCount -= 1;
    else this.#window.remove(entry.link);
    this.#count(key, -1);
    if (key.underWayCount === 0 && key.first === undefined) this.#keys.delete(key.name);
    this.run();
  }

  /** Records that an item of a key has started (1) or ended (-1). */
  #count(key: KeyWork<T>, change: 1 | -1): void {
    this.#underWayCount += change;
    key.owner.underWayCount += change;
    key.underWayCount += change;
    this.#lineUp(key);
  }

  /** Waits for a round, and then takes the items that have outlasted it out of the window. */
  #beginRound(): Timer {
    this.#round += 1;
    return this.#timers.after(this.#roundMs, () => {
      this.#roundTimer = undefined;
      while ((this.#window.first?.round ?? Infinity) < this.#round) {
        const entry = this.#window.shift()!;
        entry.link = undefined;
        entry.key.stalledCount += 1;
        this.#lineUp(entry.key);
      }
      this.run();
    });
  }
}

export class Entry<T> {
  readonly item: T;
  readonly key: KeyWork<T>;
  readonly isRetry: boolean;
  /** The latest round when the item started. */
  round = 0;
  /** The item's place in the window, until it stalls. */
  link: Link<Entry<T>> | undefined = undefined;
  /** The next waiting item of the same key. */
  next: Entry<T> | undefined = undefined;

  constructor(item: T, key: KeyWork<T>, isRetry: boolean) {
    this.item = item;
    this.key = key;
    this.isRetry = isRetry;
  }
}

/** The healthy or the stuck keys of one function that have an item to start. */
interface Line<T> {
  readonly keys: LinkedList<KeyWork<T>>;
  readonly share: number;
}

class FunctionWork<T> {
  readonly healthy: Line<T> = { keys: new LinkedList(), share: shares.healthy };
  readonly stuck: Line<T> = { keys: new LinkedList(), share: shares.stuck };
  underWayCount = 0;
}

/** A key with items that are waiting or under way. */
export class KeyWork<T> {
  readonly name: EntityName;
  readonly owner: FunctionWork<T>;
  /** The head of the linked list of waiting items. */
  first: Entry<T> | undefined = undefined;
  last: Entry<T> | undefined = undefined;
  underWayCount = 0;
  stalledCount = 0;
  line: Line<T> | undefined = undefined;
  /** The key's place in its line. */
  link: Link<KeyWork<T>> | undefined = undefined;

  constructor(name: EntityName, owner: FunctionWork<T>) {
    this.name = name;
    this.owner = owner;
  }

  /** A key counts as stuck while it has a stalled item, or its next item is a retry. */
  properLine(): Line<T> | undefined {
    if (this.first === undefined) return undefined;
    return this.stalledCount > 0 || this.first.isRetry ? this.owner.stuck : this.owner.healthy;
  }

  leaveLine(): void {
    this.line?.keys.remove(this.link!);
    this.line = undefined;
  }
}
