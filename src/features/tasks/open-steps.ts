/**
 * Tracks the steps, calls and waits whose outcome a task's code has not received, to decide what
 * becomes of them when the code returns.
 */
import type { StepPromise } from "./step-promise.ts";

/**
 * Why something is still open when its task returns. It is `unclear` in an async function that ran
 * beside others, because JavaScript does not show whether that function was raced or forgotten.
 */
type Leftover = "lost" | "forgotten" | "unclear";

interface Entry {
  readonly promise: StepPromise;
  /** The value of `#clock` when the code asked for it. */
  readonly askedAt: number;
  readonly kind: "work" | "wait";
  /** Whether it was asked for outside any step or parallel branch. */
  readonly isAlone: boolean;
  /** The value of `#clock` when its body or handler began, or `Infinity`. */
  begunAt: number;
  isRaced: boolean;
  /** The callback of the last `Promise.race` or the like that it was passed to. */
  race: object | undefined;
  hasEnded: boolean;
  leftover: Leftover | undefined;
}

export class OpenSteps {
  /** How many bodies of steps have not returned. One that has timed out may still ask for steps. */
  bodyCount = 0;
  readonly #open = new Map<string, Entry>();
  /** The open entries that may belong to another branch: all but the waits that began alone. */
  readonly #branches = new Set<string>();
  /** The first entry that got each callback. `race` and `any` give all their members the same. */
  readonly #byCallback = new WeakMap<object, Entry>();
  /** The callbacks of the races that a sleep or wait has ended. */
  readonly #timedOut = new WeakSet<object>();
  /** The callbacks of the races that have ended. */
  readonly #endedRaces = new WeakSet<object>();
  readonly #forgotten: ReadonlySet<string>;
  /** Counts the entries, to tell which were opened before an event. */
  #clock = 0;
  #lastOutcomeAt = 0;
  #lastRaceEndAt = 0;
  #hasReturned = false;
  #onClosed: (() => void) | undefined;

  /** @param forgotten the steps that are known to have lost no race */
  constructor(forgotten: readonly string[] = []) {
    this.#forgotten = new Set(forgotten);
  }

  get count(): number {
    return this.#open.size;
  }

  get hasReturned(): boolean {
    return this.#hasReturned;
  }

  /** The names of what the end of the task would cut short, apart from the losers of races. */
  get unfinished(): string[] {
    return [...this.#open].filter(([, { leftover }]) => leftover !== "lost").map(([name]) => name);
  }

  /** The names of everything that is open, apart from the timeouts of races. */
  get names(): string[] {
    const open = [...this.#open].filter(([, { kind, isRaced }]) => kind === "work" || !isRaced);
    return open.map(([name]) => name);
  }

  hasLostToWait(name: string): boolean {
    const race = this.#open.get(name)?.race;
    return race !== undefined && this.#timedOut.has(race);
  }

  open(name: string, kind: "work" | "wait", promise: StepPromise): void {
    const isAlone = this.bodyCount === 0 && !this.#hasBranch();
    if (kind === "work" || !isAlone) this.#branches.add(name);
    const entry: Entry = {
      promise,
      askedAt: this.#clock++,
      kind,
      isAlone,
      begunAt: Infinity,
      isRaced: false,
      race: undefined,
      hasEnded: false,
      leftover: this.#hasReturned ? "forgotten" : undefined,
    };
    this.#open.set(name, entry);
    promise.onCombined = (callback) => this.#combine(entry, callback);
  }

  #hasBranch(): boolean {
    for (const name of this.#branches) {
      if (!this.hasLostRace(name)) return true;
      this.#branches.delete(name);
    }
    return false;
  }

  isAlone(name: string): boolean {
    return this.#open.get(name)?.isAlone === true;
  }

  noteBegun(name: string): void {
    this.#open.get(name)!.begunAt = this.#clock;
  }

  /** Whether a step or wait is known to be the loser of a race, which handles its error. */
  hasLostRace(name: string): boolean {
    const race = this.#open.get(name)?.race;
    return race !== undefined && this.#endedRaces.has(race);
  }

  /** Notes an outcome, and returns whether the code should get it. */
  close(name: string): boolean {
    const entry = this.#open.get(name);
    if (entry === undefined) return true;
    if (entry.leftover === "lost" && !this.hasLostRace(name)) this.#doubtStepsAround(entry);
    if (entry.race && entry.leftover !== "lost") this.#endedRaces.add(entry.race);
    this.#open.delete(name);
    this.#branches.delete(name);
    entry.hasEnded = true;
    if (entry.kind === "wait" && entry.race) this.#timedOut.add(entry.race);
    this.#lastOutcomeAt = this.#clock;
    if (entry.isRaced) this.#lastRaceEndAt = this.#clock;
    this.#onClosed?.();
    return entry.leftover !== "lost";
  }

  noteReturn(): void {
    this.#hasReturned = true;
    for (const [name, entry] of this.#open)
      entry.leftover = this.#forgotten.has(name) ? "forgotten" : this.#classify(entry);
  }

  /** Whether a step or call is open for this reason. */
  has(reason: Leftover): boolean {
    for (const { leftover, kind } of this.#open.values())
      if (leftover === reason && kind === "work") return true;
    return false;
  }

  nextOutcome(): Promise<void> {
    return new Promise((resolve) => (this.#onClosed = resolve));
  }

  /** The code will not get the outcome of `withheld`, so a step around it may never end. */
  #doubtStepsAround(withheld: Entry): void {
    for (const other of this.#open.values())
      if (other.leftover === "forgotten" && other.begunAt <= withheld.askedAt)
        other.leftover = "unclear";
  }

  #combine(entry: Entry, callback: object): void {
    entry.race = callback;
    const first = this.#byCallback.get(callback) ?? entry;
    this.#byCallback.set(callback, first);
    // A wait needs no visible rival: it is the usual timeout of an async function.
    if (first === entry && entry.kind === "work") return;
    first.isRaced = entry.isRaced = true;
    if (first.hasEnded || entry.hasEnded) this.#lastRaceEndAt = this.#clock;
  }

  #classify({ promise, askedAt, begunAt, kind, isRaced }: Entry): Leftover {
    if (!promise.isUsed && kind === "work") return "forgotten";
    if (promise.isUsed && askedAt < this.#lastRaceEndAt) return "lost";
    const isNew = askedAt >= this.#lastOutcomeAt;
    if (kind === "wait") return isNew && promise.isUsed && !isRaced ? "forgotten" : "lost";
    return isNew && begunAt === Infinity ? "forgotten" : "unclear";
  }
}
