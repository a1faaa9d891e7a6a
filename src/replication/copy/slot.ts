/**
 * Where a copy keeps an entity that is in use. The object stays the same until the entity is packed
 * or the copy replaced, and knows who serves it, so that calls can look it up once and keep it.
 * With ten thousand keys in a thousand partitions, most of the cost of a call is memory access, so
 * the path from a key to its state is kept short.
 */
import type { WriterId } from "../../model/ids.ts";
import { compareTerms, type Term } from "../../model/term.ts";
import type { Commit, StreamPosition } from "../../wire/replication-messages.ts";

/** What a slot needs of the leadership that serves its entity. */
export interface Service<E> {
  readonly isServing: boolean;
  readonly canCommitLocally: boolean;
  readonly isFull: boolean;
  readonly writer: WriterId;
  readonly usedUp: number;
  readonly livingCount: number;
  readonly watermark: number;
  readonly durable: number;
  commitAlone(slot: Slot<E>, commit: Commit): void;
  prefetch(): number;
}

/** In which stream and where an entity was touched last. */
export interface Touched {
  readonly touchedIn: Term;
  readonly touchedAt: number;
}

export function touchedAfter({ touchedIn, touchedAt }: Touched, at: StreamPosition): boolean {
  const order = compareTerms(touchedIn, at.synced);
  return order > 0 || (order === 0 && touchedAt > at.position);
}

export class Slot<E> {
  /** The known-committed form; `undefined` until its first commit is committed. */
  committed: E | undefined = undefined;
  /** The newest form, where it is ahead of the committed one (`tips.ts`). */
  tip: E | undefined = undefined;
  /** The tip becomes the committed form as soon as nothing is pending. */
  isTipBrief = false;
  /** Its commits in the log. */
  pending = 0;
  /** What the committed form remembers for retries, as last counted (`../primary/call-memory.ts`). */
  retryBytes = 0;
  /** The newest of them reaps the entity: the committed form is out of date. */
  isGone = false;
  touchedIn: Term;
  touchedAt: number;
  #leadership: Service<E> | undefined = undefined;

  constructor(touchedIn: Term, touchedAt: number) {
    this.touchedIn = touchedIn;
    this.touchedAt = touchedAt;
  }

  /** From now on this leadership serves it, for as long as it `isServing`. */
  serveBy(leadership: Service<E>): void {
    this.#leadership = leadership;
  }

  /** The newest form; `undefined` where it has no commit, or has been reaped. */
  get newest(): E | undefined {
    return this.tip ?? (this.isGone ? undefined : this.committed);
  }

  /** Whoever keeps this slot has to look it up again. */
  endService(): void {
    this.#leadership = undefined;
  }

  get leadership(): Service<E> {
    return this.#leadership!;
  }
  /** False once the leadership that it was looked up in is over, handing over or degraded. */
  get isServed(): boolean {
    return this.#leadership?.isServing ?? false;
  }
  /** The newest form: what handlers run on. Only while it is served. */
  get entity(): E {
    return this.tip ?? this.committed!;
  }
  get writer(): WriterId {
    return this.leadership.writer;
  }
  get usedUp(): number {
    return this.leadership.usedUp;
  }
  /** Degraded service uses a fork and no slots. */
  get degraded(): boolean {
    return this.#leadership === undefined;
  }
  get copiesMax(): number {
    return this.leadership.livingCount;
  }
  /** Calls that end before it do not run. */
  get watermark(): number {
    return this.leadership.watermark;
  }
  /** Takes no more commits for now. */
  get isFull(): boolean {
    return !this.leadership.canCommitLocally && this.leadership.isFull;
  }

  /** Rule 5 holds for its state as it is: one copy, in memory, with everything committed. */
  get isAlone(): boolean {
    return this.isServed && this.leadership.canCommitLocally && this.leadership.durable === 0;
  }

  /** Brings what a commit needs into the cache; the number has no meaning. */
  prefetch(): number {
    return this.retryBytes + this.leadership.prefetch();
  }

  /**
   * Commits at once if there is nothing else to do (`Leadership.canCommitLocally`); otherwise does nothing
   * and returns false.
   */
  commitAlone(commit: Commit): boolean {
    const { leadership } = this;
    if (!leadership.canCommitLocally) return false;
    leadership.commitAlone(this, commit);
    return true;
  }
}
