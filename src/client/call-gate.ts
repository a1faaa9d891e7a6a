/**
 * Lets stores pause a client's calls, and learn which calls have had no effect yet. A pause holds
 * back every call that has not been sent, whoever has made it, so it cannot change their order.
 * `stores/README.md` explains what this is for.
 */
import type { DeadlineWheel } from "../platform/deadline-wheel.ts";
import { pause } from "../platform/pause.ts";
import type { Platform } from "../platform/platform.ts";
import type { InspectedMessage } from "../wire/messages.ts";
import type { CallDispatch } from "./call-dispatch.ts";
import type { PendingCall } from "./pending-call.ts";

/** How long a node has to answer `inspect`. */
const inspectMsMax = 2_000;
/** How long `close` waits for the answers to delayed calls. */
const closeMsMax = 5_000;
const closeLookMs = 20;

/** Finds out whether something is certain to have changed nothing so far. Never rejects. */
export type Inspect = () => boolean | Promise<boolean>;

export class CallGate {
  /** Whether new calls must go through `begin` and `pass`. */
  isInUse = false;
  readonly #platform: Platform;
  readonly #deadlines: DeadlineWheel;
  readonly #dispatch: CallDispatch;
  /** The calls that wait for the end of the current pause, if there is one. */
  #held: PendingCall[] | undefined;
  /** The calls of handlers that a pause has delayed. Some may be over. */
  readonly #delayed = new Set<PendingCall>();
  /** Has an entry for each call that the running `follow` has seen. */
  #followed: Inspect[] | undefined;
  /** The functions that end the unanswered inspections, by round. */
  readonly #inspections = new Map<number, (hasNoEffect: boolean) => void>();
  #lastRound = 0;
  #isClosing = false;

  constructor(platform: Platform, deadlines: DeadlineWheel, dispatch: CallDispatch) {
    this.#platform = platform;
    this.#deadlines = deadlines;
    this.#dispatch = dispatch;
  }

  /** Holds calls back until `resume`. Their deadlines begin only then. Retries are not held. */
  pause(): void {
    if (this.#isClosing) return;
    this.#held ??= [];
    this.isInUse = true;
  }

  resume(): void {
    const held = this.#held ?? [];
    this.#held = undefined;
    const now = this.#platform.clock.now();
    for (const call of held) {
      if (call.isOver) continue;
      call.startedAt = now;
      this.#deadlines.add(call, call.totalMs, now);
      this.#dispatch.send(call, now);
    }
  }

  /** Returns the result of `run`, and a way to inspect the calls that it makes before it returns. */
  follow<T>(run: () => T): [T, Inspect] {
    const outer = this.#followed;
    const calls: Inspect[] = (this.#followed = []);
    const held = this.#held;
    const inspect = async (): Promise<boolean> =>
      calls.length > 0
        ? !(await Promise.all(calls.map(async (one) => one()))).includes(false)
        : // The calls that `run` makes later are unknown, but none gets past the pause.
          held !== undefined && held === this.#held;
    outer?.push(inspect);
    this.isInUse = true;
    try {
      return [run(), inspect];
    } finally {
      this.#followed = outer;
    }
  }

  /** Tells the running `follow`, if there is one, about a call. */
  note(inspect: Inspect): void {
    this.#followed?.push(inspect);
  }

  begin(call: PendingCall): void {
    this.isInUse = this.#hasDelayed() || this.#held !== undefined || this.#followed !== undefined;
    this.note(() => this.#inspect(call));
  }

  /** Sends a new call whose turn has come, or holds it back. */
  pass(call: PendingCall): void {
    if (this.#held && !call.isQuery) this.#delayed.add(call);
    if (this.#held === undefined) return this.#dispatch.send(call, this.#platform.clock.now());
    this.#deadlines.cancel(call);
    this.#held.push(call);
  }

  #hasDelayed(): boolean {
    for (const call of this.#delayed) {
      if (!call.isOver) return true;
      this.#delayed.delete(call);
    }
    return false;
  }

  #inspect({ id, link, isOver, isSent, attempts }: PendingCall): boolean | Promise<boolean> {
    if (isOver) return false;
    if (!isSent && attempts?.mayHaveRun !== true) return true;
    return new Promise((resolve) => {
      const round = ++this.#lastRound;
      const end = (hasNoEffect: boolean): void => {
        timer.cancel();
        this.#inspections.delete(round);
        resolve(hasNoEffect);
      };
      const timer = this.#platform.timers.after(inspectMsMax, () => end(false));
      this.#inspections.set(round, end);
      // Nodes never vouch for a retry. One that has not left yet gets this time to be answered.
      if (isSent) link!.send({ type: "inspect", id, round });
    });
  }

  inspected({ round, hasNoEffect }: InspectedMessage): void {
    this.#inspections.get(round)?.(hasNoEffect);
  }

  /**
   * Sends the held calls. If any delayed call is pending, returns a promise that waits for them,
   * because nodes cancel the calls of a closed connection.
   */
  close(): Promise<void> | undefined {
    this.#isClosing = true;
    this.resume();
    for (const end of this.#inspections.values()) end(false);
    return this.#hasDelayed() ? this.#awaitDelayed() : undefined;
  }

  async #awaitDelayed(): Promise<void> {
    const { clock, timers } = this.#platform;
    const untilAt = clock.now() + closeMsMax;
    while (this.#hasDelayed() && clock.now() < untilAt) await pause(timers, closeLookMs);
  }
}
