/**
 * Measures the CPU time of turns (runs of handlers). Turns run one after the other, so a turn's CPU
 * time is its elapsed time, and one reading of the clock serves as the end of one turn and the
 * start of the next.
 *
 * Reading the clock makes the processor wait for all pending memory accesses, which takes longer
 * than some turns. So turns that arrived in one network frame are timed in small groups if their
 * operations have been quick lately, and share the time equally. If an operation turns out to be
 * slow, its time is still spread over that one group. After that it is timed alone until it has
 * been quick for a while. The total is exact either way.
 *
 * The same readings tell how long each turn was queued and how long it ran.
 */
import type { ErrorCode, LatticeError } from "../../model/error.ts";
import type { Clock } from "../../platform/platform.ts";
import type { Charge, HookLists } from "../hooks.ts";
import { HandlerFailures } from "./handler-failures.ts";
import { Metering } from "./metering.ts";
import type { Turn } from "../turns/turn.ts";
import type { TurnServices } from "../turns/turn-services.ts";

/** The maximum number of turns that are timed together. */
const groupMax = 8;
/** A turn that takes less than this counts as quick, and may share a clock reading with others. */
const quickMs = 0.02;
/**
 * After an operation has run quickly this many times in a row, its runs are timed in groups, which
 * saves clock readings.
 */
const quickRunsMin = 64;
/**
 * Quick calls are timed in groups and share the measured time. A result larger than this ends the
 * group, so that other calls are not charged for sending it.
 */
export const largeResultBytes = 16 * 1024;

export class TurnMeter {
  readonly metering: Metering;
  readonly failures: HandlerFailures;
  /** The time that all turns have been charged so far. */
  spentMs = 0;
  readonly #clock: Clock;
  /** The start time of the running turn, or of the first turn if several are timed together. */
  #beganAt = 0;
  /** When the last turn ended. */
  #freeAt = 0;
  /** Whether calls that arrived in one network frame are currently running back to back. */
  #isFrame = false;
  /** The number of turns that have ended but have not been charged their time yet. */
  #groupSize = 0;
  readonly #group: (Turn | undefined)[] = [];
  readonly #onSpent: HookLists["onSpent"];
  readonly #onTimed: HookLists["onTimed"];
  readonly #onCharge: HookLists["onCharge"];

  constructor({ platform }: Pick<TurnServices, "platform">, hooks: HookLists) {
    this.#onSpent = hooks.onSpent;
    this.#onTimed = hooks.onTimed;
    this.#onCharge = hooks.onCharge;
    this.metering = new Metering(platform.clock.wallNow());
    this.failures = new HandlerFailures(platform.clock);
    this.#clock = platform.clock;
  }

  /** The meter's latest reading of the clock, taken when a turn ended. */
  get freeAt(): number {
    return this.#freeAt;
  }

  /**
   * Starts timing a turn that begins or resumes.
   * @param now may be one reading for several turns that arrived together
   */
  begin(turn: Turn, now: number): void {
    turn.isTimed = true;
    if (!isQuick(turn)) this.endGroup();
    if (this.#groupSize === 0) this.#beganAt = now > this.#freeAt ? now : this.#freeAt;
    if (turn.phase !== "waiting") return;
    turn.hasBegun = true;
    turn.queuedMs = sinceArrival(turn, this.#beganAt);
  }

  /** Stops timing a turn that awaits something or has ended, and charges it the elapsed time. */
  pause(turn: Turn, now: number): void {
    if (!turn.isTimed) return;
    turn.isTimed = false;
    turn.runningMs = sinceArrival(turn, now) - turn.queuedMs;
    if (turn.hasRun) this.#join(turn);
    this.#charge(now);
  }

  /** Counts a successful turn, before its result is sent. Not called for internal operations. */
  succeeded(turn: Turn, resultBytes: number): void {
    const { address, input } = turn.request;
    this.metering.ended(address, input.length, resultBytes);
    if (turn.isTimed && resultBytes <= largeResultBytes && this.#mayJoin(turn)) {
      turn.isTimed = false;
      this.#join(turn);
    } else this.#end(turn, "ok");
  }

  failed(turn: Turn, error: LatticeError): void {
    const { address, input } = turn.request;
    this.metering.ended(address, input.length, 0);
    this.metering.failed(address);
    this.failures.note(turn, error);
    this.#end(turn, error.code);
  }

  /** Discards the time since the last turn, so that the next turn is not charged for it. */
  skip(): void {
    // Outside frames the next turn reads the clock itself.
    if (this.#isFrame) this.#freeAt = this.#clock.now();
  }

  /** Marks the start of calls that arrived in one frame, whose turns may be timed in groups. */
  beginFrame(): void {
    this.#isFrame = true;
  }

  /**
   * Divides the elapsed time among the turns that are being timed together. Call it before other
   * work runs, so that they are not charged for that work.
   */
  endGroup(): void {
    if (this.#groupSize > 0) this.#charge(this.#clock.now());
  }

  endFrame(): void {
    this.#isFrame = false;
    this.endGroup();
  }

  /**
   * Runs a later part of a turn and charges that turn for it, even while another turn is being
   * timed.
   */
  run<T>(turn: Turn, part: () => T): T {
    const beganAt = this.#clock.now();
    try {
      return part();
    } finally {
      const now = this.#clock.now();
      this.#freeAt = now;
      // Floating-point sums may be slightly off.
      this.#beganAt = Math.min(now, this.#beganAt + (now - beganAt));
      this.#spent(turn, now - beganAt);
    }
  }

  /** Reports the usage of code that ran outside a turn to the `onCharge` hooks. */
  bill(charge: Charge): void {
    for (const onCharge of this.#onCharge) onCharge(charge);
  }

  /** Completes the times of a turn, in whichever phase it ends. */
  #end(turn: Turn, outcome: "ok" | ErrorCode): void {
    const now = this.#clock.now();
    this.pause(turn, now);
    const totalMs = sinceArrival(turn, now);
    if (turn.phase === "waiting") turn.queuedMs = totalMs;
    if (turn.phase !== "confirming") turn.runningMs = totalMs - turn.queuedMs;
    for (const onTimed of this.#onTimed) onTimed(turn, totalMs, outcome);
  }

  /** Completes the times of a turn that was answered before its group was timed. */
  #endInGroup(turn: Turn, totalMs: number): void {
    turn.runningMs = totalMs - turn.queuedMs;
    for (const onTimed of this.#onTimed) onTimed(turn, totalMs, "ok");
  }

  #mayJoin(turn: Turn): boolean {
    return this.#isFrame && this.#groupSize < groupMax - 1 && turn.hasRun && isQuick(turn);
  }

  #join(turn: Turn): void {
    this.#group[this.#groupSize] = turn;
    this.#groupSize += 1;
  }

  #charge(now: number): void {
    const size = this.#groupSize;
    const ms = (now - this.#beganAt) / size;
    const isQuick = ms < quickMs;
    for (let index = 0; index < size; index += 1) {
      const turn = this.#group[index]!;
      this.#group[index] = undefined;
      this.#spent(turn, ms);
      const { operation } = turn;
      operation.quickRuns = isQuick ? operation.quickRuns + 1 : 0;
      if (size > 1 && !isQuick) turn.isTimeShared = true;
      if (turn.phase === "settled") this.#endInGroup(turn, sinceArrival(turn, now));
    }
    this.#groupSize = 0;
    this.#freeAt = now;
  }

  #spent(turn: Turn, ms: number): void {
    this.spentMs += ms;
    this.metering.spent(turn.request.address, ms);
    for (const onSpent of this.#onSpent) onSpent(turn, ms);
  }
}

/** Returns the whole milliseconds from a turn's arrival until `at`. */
function sinceArrival({ request }: Turn, at: number): number {
  // A group may have begun before its last turn arrived.
  return Math.max(0, (at - request.arrivedAt + 0.5) | 0);
}

function isQuick({ operation }: Turn): boolean {
  return operation.quickRuns >= quickRunsMin;
}
