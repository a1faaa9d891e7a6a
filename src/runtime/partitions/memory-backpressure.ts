/**
 * Paces the work that fills a node's memory: commits, waking keys and arriving copies. After each
 * slice of such work, the node brings its keys back within their budget (`key-budget.ts`).
 *
 * With `coldKeys`, calls and replication wait between slices, in their order. That bounds how long
 * cold reads block one turn of the event loop. Without it, only a burst of replication waits, such
 * as the deltas behind a large image. While this node or another is behind, calls wait
 * longer (backpressure), but never indefinitely, so one stalled disk cannot stop the cluster.
 */
import type { EntityName, NodeId } from "../../model/ids.ts";
import type { Clock, Timers } from "../../platform/platform.ts";
import type { Replica } from "../../replication/replica.ts";
import type { Entity } from "../../state/entity.ts";
import type { Buggify } from "../buggify.ts";
import type { Defects } from "../diagnostics/defects.ts";
import type { ColdReader } from "../disk/cold-reader.ts";
import type { KeyBudget } from "./key-budget.ts";

const sliceBytesMax = 1024 * 1024;
/** What waking or creating a key counts as, besides its bytes. So a slice has at most 256 reads. */
const wakeBytes = 4 * 1024;
/** A slice also ends once cold reads have blocked for this long. */
const sliceReadMs = 2;
/** The longest time that calls wait between two slices. */
const holdMsMax = 200;
const pollMs = 2;
/** Without `coldKeys`, replication waits once this many slices' worth has come in one turn. */
const burstSlices = 8;
/**
 * A follower is behind once replication has been waiting here for this many full slices in a row,
 * or once the waiting messages would fill that many.
 */
const lateSlicesMax = 4;

/** The bytes to charge for opening a key. An awake key is free. */
export function wakeCost(replica: Replica<Entity>, name: EntityName): number {
  const bytes = replica.sleepingBytes(name);
  return bytes === undefined ? 0 : wakeBytes + bytes;
}

export interface MemoryBackpressureOptions {
  readonly clock: Clock;
  /** Timers that are cancelled when the node stops. */
  readonly timers: Timers;
  readonly defects: Pick<Defects, "run">;
  readonly budget: Pick<KeyBudget, "step" | "retry" | "isDiskBehind">;
  /** The reader of cold keys; `undefined` without `coldKeys`. */
  readonly cold: Pick<ColdReader, "blockedMs"> | undefined;
  /** Makes calls wait, and returns the function that resumes them. */
  readonly pauseCalls: () => () => void;
  /** Tells the other nodes that `isBehind` has changed. */
  readonly announce: () => void;
  readonly buggify?: Pick<Buggify, "evictAlways" | "keyBudgetBytes"> | undefined;
}

interface Postponed {
  readonly from: NodeId;
  readonly bytes: number;
  readonly deliver: () => void;
}

export class MemoryBackpressure {
  readonly #options: MemoryBackpressureOptions;
  readonly #sliceBytes: number;
  readonly #isEager: boolean;
  readonly #othersBehind = new Set<NodeId>();
  /** The replication messages that wait for a slice. */
  #waiting: Postponed[] = [];
  #waitingBytes = 0;
  #hold: { readonly resume: () => void; readonly endsAt: number } | undefined = undefined;
  #spentBytes = 0;
  #hasReadEnough = false;
  /** The value of `cold.blockedMs` at which the slice ends. */
  #readsEndMs = Infinity;
  #lateSlices = 0;
  #isDue = false;
  #isBehind = false;

  constructor(options: MemoryBackpressureOptions) {
    const { keyBudgetBytes = Infinity, evictAlways = false } = options.buggify ?? {};
    this.#options = options;
    this.#sliceBytes = Math.min(sliceBytesMax, Math.max(4 * wakeBytes, keyBudgetBytes / 8));
    this.#isEager = evictAlways;
    this.#beginSlice();
  }

  /** Whether this node takes in data faster than it can apply and store it. */
  get isBehind(): boolean {
    return this.#isBehind;
  }

  /** Whether a replication message has to be passed to `postpone`. */
  get mustWait(): boolean {
    if (this.#waiting.length > 0) return true;
    return this.#options.cold ? this.#isSpent : this.#spentBytes >= burstSlices * sliceBytesMax;
  }

  get #isSpent(): boolean {
    return this.#hasReadEnough || this.#spentBytes >= this.#sliceBytes;
  }

  /** Counts work towards the current slice. */
  charge(bytes: number): void {
    const { cold } = this.#options;
    if (cold !== undefined) this.#hasReadEnough = cold.blockedMs >= this.#readsEndMs;
    this.#spentBytes += bytes;
    if (this.#isSpent) this.#endSlice();
    else if (this.#isEager) this.#schedule();
  }

  /** Queues the delivery of a replication message for a later slice. */
  postpone(from: NodeId, bytes: number, deliver: () => void): void {
    this.#waiting.push({ from, bytes, deliver });
    this.#waitingBytes += bytes;
  }

  /** Delivers all postponed messages now, before an event that must not overtake them. */
  flush(): void {
    while (this.#waiting.length > 0) this.#deliverNext();
  }

  isOtherBehind(node: NodeId): boolean {
    return this.#othersBehind.has(node);
  }

  /** Records whether another node is behind. */
  heard(node: NodeId, isBehind: boolean): void {
    if (isBehind) this.#othersBehind.add(node);
    else this.#othersBehind.delete(node);
  }

  /** Forgets a node whose link broke. Its postponed messages count as lost with the link. */
  lost(node: NodeId): void {
    this.#othersBehind.delete(node);
    this.#waiting = this.#waiting.filter(({ from }) => from !== node);
    this.#waitingBytes = this.#waiting.reduce((sum, { bytes }) => sum + bytes, 0);
  }

  /** Enforces the budget, since keys also wake and become idle without calls. Call it every second. */
  look(): void {
    this.#options.budget.retry();
    if (!this.#isDue) this.#betweenSlices();
  }

  #beginSlice(): void {
    this.#spentBytes = 0;
    this.#hasReadEnough = false;
    this.#readsEndMs = (this.#options.cold?.blockedMs ?? Infinity) + sliceReadMs;
  }

  #endSlice(): void {
    const { cold, pauseCalls, clock } = this.#options;
    if (cold !== undefined || this.#othersBehind.size > 0) {
      this.#hold ??= { resume: pauseCalls(), endsAt: clock.now() + holdMsMax };
    }
    this.#schedule();
  }

  #schedule(delayMs = 0): void {
    if (this.#isDue) return;
    this.#isDue = true;
    const { timers } = this.#options;
    if (delayMs === 0) timers.afterPoll(this.#betweenSlices);
    else timers.after(delayMs, this.#betweenSlices);
  }

  readonly #betweenSlices = (): void => {
    const { budget, defects } = this.#options;
    this.#isDue = false;
    const isOverBudget = this.#step();
    if (isOverBudget) this.#schedule();
    else this.#deliverSlice();
    const lateSlices = Math.max(this.#lateSlices, this.#waitingBytes / this.#sliceBytes);
    this.#setBehind(budget.isDiskBehind || lateSlices > lateSlicesMax);
    defects.run(() => this.#resumeCalls(isOverBudget));
    if (this.#isBehind || this.#hold !== undefined) this.#schedule(pollMs);
  };

  #step(): boolean {
    const { budget, defects } = this.#options;
    let isOverBudget = false;
    defects.run(() => (isOverBudget = budget.step()));
    return isOverBudget;
  }

  #deliverSlice(): void {
    this.#beginSlice();
    while (this.#waiting.length > 0 && !this.#isSpent) this.#deliverNext();
    const fullness = Math.min(1, this.#spentBytes / this.#sliceBytes);
    this.#lateSlices = this.#waiting.length > 0 ? this.#lateSlices + fullness : 0;
  }

  #deliverNext(): void {
    const { bytes, deliver } = this.#waiting.shift()!;
    this.#waitingBytes -= bytes;
    this.#options.defects.run(deliver);
  }

  #setBehind(isBehind: boolean): void {
    if (isBehind === this.#isBehind) return;
    this.#isBehind = isBehind;
    this.#options.announce();
  }

  #resumeCalls(isOverBudget: boolean): void {
    const hold = this.#hold;
    if (hold === undefined) return;
    const shouldWait = isOverBudget || this.#isBehind || this.#othersBehind.size > 0;
    if (shouldWait && this.#options.clock.now() < hold.endsAt) return;
    this.#hold = undefined;
    // Calls get a slice of their own, or replication could starve them.
    this.#beginSlice();
    hold.resume();
  }
}
