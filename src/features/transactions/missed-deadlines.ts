/**
 * Gives up background work that never ends in time. Each of its runs would begin anew, and block the keys that
 * it has called for a whole deadline. The count is only in memory, so a new primary begins again.
 */
import type { LatticeError } from "../../model/error.ts";
import { hasName, workOf } from "../../runtime/context/work.ts";
import type { Runtime } from "../../runtime/feature.ts";
import { accidental } from "../../runtime/turns/deliberate-refusal.ts";
import { turnError } from "../../runtime/turns/turn-failures.ts";
import type { Turn } from "../../runtime/turns/turn.ts";
import { hasOutage } from "./outages.ts";

const missesMax = 5;
/** A run that has waited for locks for a greater share of its time is not to blame. */
const waitedShareMax = 1 / 4;
/** The count of the work that has missed no deadline for longest is dropped beyond this many. */
const countsMax = 10_000;

export class MissedDeadlines {
  readonly #runtime: Runtime;
  readonly #counts = new Map<string, number>();

  constructor(runtime: Runtime) {
    this.#runtime = runtime;
  }

  /** Notes a root that has run out of time, or has failed because a call has, while it held other keys. Returns an error if that was its last run. */
  note(
    turn: Turn,
    { waitedMs, leftMs }: { waitedMs: number; leftMs: number },
  ): LatticeError | undefined {
    const { deadlineMs } = turn.operation.function.settings;
    const isToBlame =
      waitedMs <= waitedShareMax * (deadlineMs - leftMs) && !hasOutage(this.#runtime);
    if (!turn.isUnattended || !hasName(turn) || !isToBlame) return undefined;
    const { caller, number } = workOf(turn);
    const name = `${turn.name}\n${number}\n${caller}`;
    const count = (this.#counts.get(name) ?? 0) + 1;
    this.#counts.delete(name);
    if (count < missesMax) {
      this.#counts.set(name, count);
      if (this.#counts.size > countsMax) this.#counts.delete(this.#counts.keys().next().value!);
      return undefined;
    }
    const why = `${missesMax} runs have missed their deadline while they held other keys`;
    const advice = "move the work into a task, or raise the function's deadlineMs";
    return accidental(
      turnError(turn, "failed_precondition", `${why}; nothing took effect: ${advice}`),
    );
  }
}
