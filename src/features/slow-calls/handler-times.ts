/** The recent times of one handler or query on this node: its slowest calls, and its usual ones. */
import type { Clock } from "../../platform/platform.ts";
import type { TimedCall } from "../../runtime/hooks.ts";
import { qualifies, rank, slowMs, type Rankings, type SlowCall } from "./ranking.ts";
import { Recent } from "./recent.ts";
import { spreadOf, strainWindowMs, type HandlerPace } from "./strain.ts";

const slowestKeptMs = 600_000;
/** Samples are this far apart, so that a single pause of the node affects only one of them. */
const sampleEveryMs = 250;
/** A handler's usual times are judged by this many of its latest samples. */
const sampleCount = 20;

type Sample = Pick<SlowCall, "runningMs" | "copiesMs">;

export class HandlerTimes {
  readonly #clock: Clock;
  readonly #slowest = new Recent<Rankings>({ periodMs: 60_000, windowMs: slowestKeptMs });
  readonly #samples = new Recent<Sample>({ periodMs: sampleEveryMs, windowMs: strainWindowMs });

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Notes an ended call. It allocates nothing unless the call is sampled or ranked. */
  note(turn: TimedCall, totalMs: number, outcome: string): void {
    const { request, queuedMs, runningMs } = turn;
    // A struggling node answers in rare bursts, so samples are spaced by when the calls ran.
    const ranAt = request.arrivedAt + queuedMs + runningMs;
    if (turn.hasRun && this.#samples.current(ranAt) === undefined) {
      this.#samples.begin(ranAt, { runningMs, copiesMs: totalMs - queuedMs - runningMs });
    }
    if (totalMs >= slowMs) this.#rank(turn, totalMs, outcome);
  }

  get slowest(): readonly Rankings[] {
    return this.#slowest.all(this.#clock.now());
  }

  /** The handler's usual times, or `undefined` if it has run too seldom to tell. */
  get pace(): HandlerPace | undefined {
    const samples = this.#samples.all(this.#clock.now()).slice(-sampleCount);
    if (samples.length < sampleCount) return undefined;
    return {
      running: spreadOf(samples.map(({ runningMs }) => runningMs)),
      copies: spreadOf(samples.map(({ copiesMs }) => copiesMs)),
    };
  }

  #rank(turn: TimedCall, totalMs: number, outcome: string): void {
    const { request, queuedMs, runningMs } = turn;
    const copiesMs = totalMs - queuedMs - runningMs;
    const now = request.arrivedAt + totalMs;
    const { running, queued, copies } =
      this.#slowest.current(now) ??
      this.#slowest.begin(now, { running: [], queued: [], copies: [] });
    const isRanked =
      qualifies(running, "runningMs", runningMs) ||
      qualifies(queued, "queuedMs", queuedMs) ||
      qualifies(copies, "copiesMs", copiesMs);
    if (!isRanked) return;
    const call: SlowCall = {
      at: this.#clock.wallNow(),
      function: request.address.functionName,
      key: request.address.key,
      handler: turn.operation.name,
      queuedMs,
      runningMs,
      copiesMs,
      isTimeShared: turn.isTimeShared,
      outcome,
    };
    rank(running, "runningMs", call);
    rank(queued, "queuedMs", call);
    rank(copies, "copiesMs", call);
  }
}
