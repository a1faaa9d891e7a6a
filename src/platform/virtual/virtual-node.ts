/**
 * One node's view of virtual time: a `NodePlatform` with its own clock, timers, random numbers and
 * ids. Like a real process, it can pause, be slow, have its wall clock jump, or die.
 *
 * While a node is paused (SIGSTOP, a long garbage collection), its events are held back. When it
 * resumes, overdue timers fire before input is read, as in Node.js. That order makes a naive
 * failure detector declare healthy neighbours dead, so the simulator must reproduce it.
 *
 * A slow node takes time for every callback, and events that arrive meanwhile have to wait.
 */
import type { Random } from "../../model/random.ts";
import type {
  Clock,
  Ids,
  Logger,
  LoopDelay,
  NodePlatform,
  Timer,
  Timers,
  TraceIds,
} from "../platform.ts";
import { SteadyLogger } from "../steady-logger.ts";
import { traceIdsFrom } from "../trace-ids.ts";
import { VirtualMemory } from "./virtual-memory.ts";
import { VirtualLoopDelay } from "./virtual-loop-delay.ts";
import type { VirtualEvent } from "./virtual-event.ts";

/** A simulated node slowed by a factor f spends (f − 1) times this duration on every callback. */
export const slowCallbackMs = 0.125;

/** The simulator's clock and scheduler, as used by a simulated node. */
export interface NodeSchedule {
  readonly now: number;
  readonly wallNow: number;
  schedule(node: VirtualNode, delayMs: number, run: () => void, isInput: boolean): Timer;
  /** Schedules a callback that runs even while the node is paused or busy. */
  scheduleWake(delayMs: number, run: () => void): void;
  defer(node: VirtualNode, run: () => void): void;
  standStill?(promise: Promise<void>): Promise<void>;
}

export interface VirtualNodeOptions {
  readonly random: Random;
  /**
   * A separate random number generator for trace ids, so that tracing a call does not change the
   * rest of the simulation.
   */
  readonly traceRandom: Random;
  readonly logger: Logger;
  /** What the monotonic clock shows at virtual time 0. */
  readonly originMs: number;
}

/** The inert timer that a killed node returns instead of scheduling anything. */
const deadTimer: Timer = Object.freeze({
  cancel() {
    // There is nothing to cancel.
  },
});

const idAlphabet = "ModuleSymbhasOwnPr-0123456789ABCDEFGHNRVfgctiUvz_KqYTJkLxpZXIjQW";
const idLength = 21;

export class VirtualNode implements NodePlatform {
  readonly name: string;
  readonly clock: Clock;
  readonly timers: Timers;
  /**
   * The timers through which simulated I/O, such as network messages, reaches the node. After a
   * pause, their callbacks run after those of all ordinary timers.
   */
  readonly input: Timers;
  readonly random: Random;
  readonly ids: Ids;
  readonly logger: Logger;
  readonly loopDelay: LoopDelay;
  readonly heapBytesMax = 1024 ** 3;
  readonly memory = new VirtualMemory();
  readonly traceIds: TraceIds;

  readonly #time: NodeSchedule;
  readonly #stalls: VirtualLoopDelay;
  #wallOffsetMs = 0;
  /** The total time for which the node's monotonic clock stood still during simulated sleep. */
  #lostMs = 0;
  #stillAt = Infinity;
  #state: "running" | "paused" | "stopped" = "running";
  #pausedAt = 0;
  #callbackMs = 0;
  #isWakeScheduled = false;
  #heldTimers: VirtualEvent[] = [];
  #heldInput: VirtualEvent[] = [];
  /** The delayed events that the current event-loop iteration runs: timers first, then input. */
  #pass: VirtualEvent[] = [];
  #passIndex = 0;

  /** @internal */
  constructor(name: string, time: NodeSchedule, options: VirtualNodeOptions) {
    this.name = name;
    this.#time = time;
    this.random = options.random;
    this.logger = new SteadyLogger(options.logger);
    this.#stalls = new VirtualLoopDelay(() => time.now);
    this.loopDelay = this.#stalls;
    this.traceIds = traceIdsFrom(options.traceRandom);
    this.clock = {
      now: () => Math.min(time.now, this.#stillAt) + options.originMs - this.#lostMs,
      wallNow: () => Math.floor(time.wallNow + this.#wallOffsetMs),
    };
    this.timers = this.#timers(false);
    this.input = this.#timers(true);
    this.ids = { unique: () => this.#uniqueId() };
  }

  get state(): "running" | "paused" | "stopped" {
    return this.#state;
  }

  /** Simulates SIGSTOP: none of this node's callbacks run until `resume`. */
  pause(): void {
    if (this.#state !== "running") return;
    this.#state = "paused";
    this.#pausedAt = this.#time.now;
  }

  /** Simulates SIGCONT: overdue timers run first, then waiting input, then new events. */
  resume(): void {
    if (this.#state !== "paused") return;
    this.#state = "running";
    this.#stalls.add(this.#time.now - this.#pausedAt);
    if (!this.#isWakeScheduled) this.#scheduleWake(0);
  }

  /** Pauses the node and also stops its monotonic clock, as on a sleeping laptop. */
  sleep(): void {
    this.pause();
    this.#stillAt = this.#time.now;
  }

  /** Resumes the node and its monotonic clock after `sleep`. */
  wake(): void {
    if (this.#stillAt < Infinity) this.#lostMs += this.#time.now - this.#stillAt;
    this.#stillAt = Infinity;
    this.resume();
  }

  /** Simulates SIGKILL: drops the node's pending and future events. A restart needs a new node. */
  stop(): void {
    this.#state = "stopped";
    this.#heldTimers = [];
    this.#heldInput = [];
    this.#pass = [];
  }

  /**
   * Slows the simulated node down: every callback now takes (factor − 1) × `slowCallbackMs`. A
   * factor of 1 restores full speed.
   */
  slow(factor: number): void {
    this.#callbackMs = (Math.max(1, factor) - 1) * slowCallbackMs;
  }

  /** Shifts the wall clock by `byMs`, which may be negative. The monotonic clock is unaffected. */
  jumpWallClock(byMs: number): void {
    this.#wallOffsetMs += byMs;
  }

  /**
   * @internal Runs a due event of this simulated node, or queues it while the node is paused or
   *   busy.
   */
  dispatch(event: VirtualEvent): void {
    if (this.#state === "stopped") return;
    if (this.#state === "paused" || this.#isWakeScheduled) {
      (event.isInput ? this.#heldInput : this.#heldTimers).push(event);
      return;
    }
    this.#execute(event);
  }

  #execute(event: VirtualEvent): void {
    const { run } = event;
    if (run === undefined) return;
    event.run = undefined;
    this.#stalls.add(this.#time.now - event.at);
    if (this.#callbackMs > 0) this.#scheduleWake(this.#callbackMs);
    run();
  }

  #scheduleWake(delayMs: number): void {
    this.#isWakeScheduled = true;
    this.#time.scheduleWake(delayMs, () => {
      this.#wake();
    });
  }

  /**
   * Runs one event that was queued while the node was paused or busy. The next is scheduled
   * separately, so that promises settle in between.
   */
  #wake(): void {
    this.#isWakeScheduled = false;
    if (this.#state !== "running") return;
    const event = this.#takeHeld();
    if (event !== undefined) this.#execute(event);
    this.#wakeForRest();
  }

  #wakeForRest(): void {
    if (this.#isWakeScheduled) return;
    const heldCount = this.#heldTimers.length + this.#heldInput.length;
    if (heldCount > 0 || this.#passIndex < this.#pass.length) this.#scheduleWake(0);
  }

  #takeHeld(): VirtualEvent | undefined {
    for (;;) {
      if (this.#passIndex === this.#pass.length) {
        this.#pass = this.#heldTimers.concat(this.#heldInput);
        this.#passIndex = 0;
        this.#heldTimers = [];
        this.#heldInput = [];
        if (this.#pass.length === 0) return undefined;
      }
      const event = this.#pass[this.#passIndex++];
      if (event?.run !== undefined) return event;
    }
  }

  #timers(isInput: boolean): Timers {
    return {
      after: (delayMs, run) => this.#schedule(delayMs, run, isInput),
      defer: (run) => {
        if (this.#state !== "stopped") this.#time.defer(this, run);
      },
      afterPoll: (run) => {
        this.#schedule(0, run, true);
      },
      standStill: (promise) => this.#time.standStill?.(promise) ?? promise,
    };
  }

  #schedule(delayMs: number, run: () => void, isInput: boolean): Timer {
    if (this.#state === "stopped") return deadTimer;
    return this.#time.schedule(this, delayMs, run, isInput);
  }

  #uniqueId(): string {
    let id = "";
    for (let i = 0; i < idLength; i++) id += idAlphabet[Math.floor(this.random() * 64)] ?? "";
    return id;
  }
}
