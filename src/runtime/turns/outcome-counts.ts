/** Counts how turns end, for a node's status and metrics, and tells the meter which have failed. */
import { isCutShort, type LatticeError } from "../../model/error.ts";
import type { Clock } from "../../platform/platform.ts";
import { Latencies } from "../metering/latencies.ts";
import type { TurnMeter } from "../metering/turn-meter.ts";
import type { TurnOutcome } from "./ports.ts";
import { isWatched } from "./turn-request.ts";
import type { Turn } from "./turn.ts";

export class OutcomeCounts {
  readonly latencies = new Latencies();
  /** Retries that were answered with the result of their first run. */
  dedupeHitCount = 0;
  /** The number of calls served without a majority of their partition's owners. */
  degradedReplyCount = 0;
  /** The number of nested calls and transactions that were aborted to prevent a deadlock. */
  abortedCount = 0;
  readonly #meter: TurnMeter;
  readonly #clock: Clock;

  constructor(meter: TurnMeter, clock: Clock) {
    this.#meter = meter;
    this.#clock = clock;
  }

  /** Counts a turn that ends. A call that is offered degraded service will be repeated, and is counted then. */
  note(turn: Turn, outcome: TurnOutcome, resultBytes: number): void {
    const { isInternal } = turn.operation;
    if (outcome.type === "ok") {
      if (outcome.fromDedupe) this.dedupeHitCount += 1;
      if (outcome.degraded) this.degradedReplyCount += 1;
      if (!isInternal) this.#meter.succeeded(turn, resultBytes);
    } else if (outcome.type === "failed" && !isInternal) {
      if (isSetback(turn, outcome.error)) this.#meter.pause(turn, this.#clock.now());
      else this.#meter.failed(turn, outcome.error);
    }
    if (isInternal || !this.latencies.isWanted) return;
    this.latencies.note(turn.operation.function.name, this.#clock.now() - turn.request.arrivedAt);
  }
}

/** Whether a failure is the node's own affair: it runs a watched query or a transaction again, or no longer needs it. */
function isSetback(turn: Turn, error: LatticeError): boolean {
  if (turn.successor !== undefined || (turn.isCalledPart && error.code === "cancelled"))
    return true;
  if (!isWatched(turn.request) || !isCutShort(error)) return false;
  return !turn.wasStuck || error.code !== "deadline_exceeded";
}
