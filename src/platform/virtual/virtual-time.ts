/**
 * Virtual time: a clock that jumps from event to event, shared by all nodes of a simulated cluster.
 * Everything that happens is an event in one heap, and all random numbers come from one seed. So a
 * run can be repeated exactly from its seed, and a minute passes in milliseconds.
 *
 *   take next event → run it → run what it deferred → let all promises settle → take next event …
 *
 * Time moves only while `run` or `settled` is pending. Between two awaits of a test the cluster
 * stands still, so ordinary-looking tests are repeatable. `advance` is the synchronous form for
 * code without promises.
 */
import { LatticeError } from "../../model/error.ts";
import type { Random } from "../../model/random.ts";
import { afterMicrotasks } from "../node/after-microtasks.ts";
import { setImmediate } from "../node/unfaked.ts";
import type { Clock, Logger, Timer, Timers } from "../platform.ts";
import { seededRandom } from "../seeded-random.ts";
import { silentLogger } from "../silent-logger.ts";
import { VirtualEvent, VirtualEventHeap } from "./virtual-event.ts";
import { VirtualNode } from "./virtual-node.ts";

/**
 * The resolution of virtual time. Multiples of 1/1024 ms add and subtract exactly, so a timer set
 * for `dueAt − now()` fires at `dueAt`, not a rounding error earlier.
 */
const ticksPerMs = 1024;
/**
 * The simulation yields to the real event loop after this many events, so that signals and
 * rejections are handled.
 */
const eventsPerTurn = 1024;
/** The number of real event-loop turns for which an idle simulation waits for outside work. */
const idleTurnsMax = 64;
/**
 * The maximum random offset of a simulated node's monotonic clock. Offsets expose code that wrongly
 * compares the clocks of different nodes.
 */
const originMsMax = 1_000_000;
/** A simulation counts as stuck after this many callbacks without virtual time advancing. */
const stepsPerInstantMax = 1_000_000;
const settledLimitMs = 600_000;
const noLimit = Number.POSITIVE_INFINITY;

export interface VirtualTimeOptions {
  /** The simulation's random seed. The same seed reproduces the same run. */
  readonly seed: number;
  /** What wall clocks show at virtual time 0. @default 2026-01-01T00:00:00Z */
  readonly startWallMs?: number | undefined;
}

export interface RunOptions {
  /** Virtual time at which to stop. @default never */
  readonly untilAt?: number | undefined;
  /** A predicate that is checked after every event. The run stops when it returns true. */
  readonly condition?: (() => boolean) | undefined;
}

/**
 * Why a simulation run ended: its condition was met, its time limit was reached, or no event was
 * left (`idle`).
 */
export type RunOutcome = "condition" | "time" | "idle";

interface Goal {
  readonly untilAt: number;
  readonly condition: (() => boolean) | undefined;
  readonly resolve: (outcome: RunOutcome) => void;
  readonly reject: (error: unknown) => void;
}

export class VirtualTime {
  /** Random numbers for the harness itself (faults, workloads). Nodes have their own. */
  readonly random: Random;
  readonly seed: number;
  /** The test harness's clock, which the faults of nodes never affect. */
  readonly clock: Clock;
  readonly timers: Timers;

  readonly #startWallMs: number;
  readonly #heap = new VirtualEventHeap();
  readonly #goals = new Set<Goal>();
  #now = 0;
  #sequence = 0;
  #eventCount = 0;
  #nodeCount = 0;
  #idleTurns = 0;
  #instantCount = 0;
  #isRunning = false;
  /** The number of pending `standStill` calls. Virtual time is frozen while there are any. */
  #stillCount = 0;
  #deferred: {
    readonly node: VirtualNode | undefined;
    readonly run: () => void;
  }[] = [];

  constructor(options: VirtualTimeOptions) {
    this.seed = options.seed;
    this.random = seededRandom(options.seed, "harness");
    this.#startWallMs = options.startWallMs ?? Date.UTC(2026, 0, 1);
    this.clock = {
      now: () => this.#now,
      wallNow: () => this.wallNow,
    };
    this.timers = {
      after: (delayMs, run) => this.#push(undefined, delayMs, run, false),
      defer: (run) => {
        this.#deferred.push({ node: undefined, run });
      },
      afterPoll: (run) => {
        this.#push(undefined, 0, run, true);
      },
    };
  }

  /** Virtual milliseconds since the start. */
  get now(): number {
    return this.#now;
  }

  /** The date in whole milliseconds since the epoch, as `Date.now()` gives it. */
  get wallNow(): number {
    return Math.floor(this.exactWallNow);
  }

  /** The date with its fraction of a millisecond, from which other clocks are derived. */
  get exactWallNow(): number {
    return this.#startWallMs + this.#now;
  }

  /** The number of events that have run so far. */
  get eventCount(): number {
    return this.#eventCount;
  }

  /** The number of pending events, including cancelled ones that are still in the heap. */
  get pendingCount(): number {
    return this.#heap.length;
  }

  /**
   * Creates a simulated process with its own platform. A name may be reused, as for a restarted
   * node. The process's random numbers depend on the seed, the name and the number of earlier
   * nodes.
   */
  node(name: string, logger: Logger = silentLogger): VirtualNode {
    const label = `${name}#${this.#nodeCount++}`;
    const random = seededRandom(this.seed, label);
    const traceRandom = seededRandom(this.seed, `${label} traces`);
    const originMs = Math.floor(random() * originMsMax);
    return new VirtualNode(name, this.#schedule, { random, traceRandom, logger, originMs });
  }

  /**
   * Runs simulated events, letting promises settle after each, until the condition is met,
   * `untilAt` is reached or no event is left. If events run out, a run with a condition ends as
   * `idle` without advancing to `untilAt`. Rejects with whatever an event throws. Several runs can
   * be active at once.
   */
  run(options: RunOptions = {}): Promise<RunOutcome> {
    return new Promise((resolve, reject) => {
      const { untilAt = noLimit, condition } = options;
      this.#goals.add({ untilAt, condition, resolve, reject });
      if (this.#isRunning) return;
      this.#isRunning = true;
      // Start from a fresh macrotask, where `afterMicrotasks` is exact.
      setImmediate(this.#nextStep);
    });
  }

  /** Runs the simulation for `ms` milliseconds of virtual time. */
  async sleep(ms: number): Promise<void> {
    await this.run({ untilAt: this.#now + ms });
  }

  /** Advances all clocks at once, as if every process had been suspended. Due events run late. */
  jump(ms: number): void {
    this.#now = ceilTicks(this.#now + ms);
  }

  /**
   * Runs the simulation until `promise` settles, and returns its result.
   * @throws `failed_precondition` if events run out, or `limitMs` (default ten minutes) of virtual
   *   time pass first, which suggests that the promise depends on something outside the simulation
   */
  async settled<T>(promise: Promise<T>, limitMs: number = settledLimitMs): Promise<T> {
    let isSettled = false;
    const settle = (): void => {
      isSettled = true;
    };
    promise.then(settle, settle);
    const untilAt = this.#now + limitMs;
    const outcome = await this.run({ untilAt, condition: () => isSettled });
    if (outcome === "condition") return promise;
    throw new LatticeError(
      "failed_precondition",
      outcome === "idle"
        ? `seed ${this.seed}: a promise waits for something outside the simulation ` +
            "(no event is left): take time and random numbers from ctx or the platform"
        : `seed ${this.seed}: a promise has not settled in ${limitMs} virtual ms`,
    );
  }

  /**
   * Runs no event until `promise` has settled, so that waiting for something outside the simulation
   * takes no virtual time. Resolves with its result.
   */
  async standStill<T>(promise: Promise<T>): Promise<T> {
    this.#stillCount += 1;
    try {
      return await promise;
    } finally {
      this.#stillCount -= 1;
    }
  }

  /**
   * Runs all events up to `untilAt` synchronously. Promises do not settle meanwhile.
   * @throws whatever an event throws
   */
  advance(untilAt: number): void {
    this.#runDeferred();
    for (let next = this.#heap.peek(); next !== undefined; next = this.#heap.peek()) {
      if (next.at > untilAt) break;
      this.#runNext();
      this.#runDeferred();
    }
    this.#now = Math.max(this.#now, ceilTicks(untilAt));
  }

  readonly #schedule = {
    time: this,
    get now(): number {
      return this.time.#now;
    },
    get wallNow(): number {
      return this.time.exactWallNow;
    },
    schedule(node: VirtualNode, delayMs: number, run: () => void, isInput: boolean): Timer {
      return this.time.#push(node, delayMs, run, isInput);
    },
    scheduleWake(delayMs: number, run: () => void): void {
      this.time.#push(undefined, delayMs, run, false);
    },
    standStill(promise: Promise<void>): Promise<void> {
      return this.time.standStill(promise);
    },
    defer(node: VirtualNode, run: () => void): void {
      this.time.#deferred.push({ node, run });
    },
  };

  #push(
    node: VirtualNode | undefined,
    delayMs: number,
    run: () => void,
    isInput: boolean,
  ): VirtualEvent {
    const at = ceilTicks(this.#now + Math.max(0, delayMs));
    const order = { at, sequence: this.#sequence++ };
    const event = new VirtualEvent(this.#heap, order, { node, isInput }, run);
    this.#heap.push(event);
    return event;
  }

  /** Advances the simulation by one step. Called when no other microtask is waiting. */
  readonly #step = (): void => {
    if (this.#stillCount > 0) {
      setImmediate(this.#nextStep);
      return;
    }
    try {
      if (this.#deferred.length > 0) this.#runDeferred();
      else this.#stepEvents();
    } catch (error) {
      this.#isRunning = false;
      for (const goal of this.#goals) goal.reject(error);
      this.#goals.clear();
    }
    if (!this.#isRunning) return;
    if (this.#eventCount % eventsPerTurn === 0) setImmediate(this.#nextStep);
    else afterMicrotasks(this.#step);
  };

  readonly #nextStep = (): void => {
    afterMicrotasks(this.#step);
  };

  #stepEvents(): void {
    if (this.#finish(holds, "condition")) return;
    if (this.#goals.size === 0) {
      this.#isRunning = false;
      return;
    }
    const next = this.#heap.peek();
    const limitAt = this.#limitAt(next === undefined);
    if (next !== undefined && next.at <= limitAt) {
      this.#idleTurns = 0;
      this.#runNext();
      this.#runDeferred();
    } else if (limitAt < noLimit) {
      this.#now = Math.max(this.#now, ceilTicks(limitAt));
      this.#finish((goal) => goal.untilAt <= limitAt, "time");
    } else {
      this.#idle();
    }
  }

  /**
   * The earliest `untilAt` among the pending `run` calls. If the event queue is empty, calls that
   * wait for a condition are ignored.
   */
  #limitAt(isEmpty: boolean): number {
    let limitAt = noLimit;
    for (const goal of this.#goals) {
      if (!isEmpty || goal.condition === undefined) limitAt = Math.min(limitAt, goal.untilAt);
    }
    return limitAt;
  }

  /**
   * Ends the pending `run` calls when no event is left. Those that wait for a condition first get a
   * few turns of the real event loop, in case work outside the simulation fulfils it.
   */
  #idle(): void {
    let isHoping = false;
    for (const goal of this.#goals) isHoping ||= goal.condition !== undefined;
    if (!isHoping || this.#idleTurns >= idleTurnsMax) {
      this.#idleTurns = 0;
      this.#finish(() => true, "idle");
      return;
    }
    this.#idleTurns += 1;
    this.#isRunning = false;
    setImmediate(() => {
      if (this.#isRunning) return;
      this.#isRunning = true;
      this.#nextStep();
    });
  }

  #finish(isDone: (goal: Goal) => boolean, outcome: RunOutcome): boolean {
    let isAny = false;
    for (const goal of this.#goals) {
      if (!isDone(goal)) continue;
      this.#goals.delete(goal);
      goal.resolve(outcome);
      isAny = true;
    }
    return isAny;
  }

  #runNext(): void {
    const event = this.#heap.pop();
    if (event === undefined) return;
    if (event.at > this.#now) {
      this.#now = event.at;
      this.#instantCount = 0;
    }
    this.#countStep();
    this.#eventCount += 1;
    if (event.node !== undefined) {
      event.node.dispatch(event);
      return;
    }
    const { run } = event;
    event.run = undefined;
    run?.();
  }

  /** Counts a callback, and throws if callbacks keep running without virtual time advancing. */
  #countStep(): void {
    if (++this.#instantCount <= stepsPerInstantMax) return;
    throw new LatticeError(
      "internal",
      `seed ${this.seed}: time stands still at ${this.#now} ms after ` +
        `${stepsPerInstantMax} callbacks: something re-arms itself without a delay`,
    );
  }

  /**
   * Runs the deferred callbacks in order, without advancing virtual time or letting promises
   * settle.
   */
  #runDeferred(): void {
    const queue = this.#deferred;
    if (queue.length === 0) return;
    try {
      for (let i = 0; i < queue.length; i++) {
        const entry = queue[i];
        this.#countStep();
        if (entry !== undefined && entry.node?.state !== "stopped") entry.run();
      }
    } finally {
      queue.length = 0;
    }
  }
}

function holds(goal: Goal): boolean {
  return goal.condition?.() === true;
}

function ceilTicks(ms: number): number {
  return Math.ceil(ms * ticksPerMs) / ticksPerMs;
}
