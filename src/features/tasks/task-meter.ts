/** Bills a run of a task to the principal who started the task. */
import type { EntityName } from "../../model/ids.ts";
import type { Runtime } from "../../runtime/feature.ts";
import type { Charge } from "../../runtime/hooks.ts";

const resolved = Promise.resolve();

export class TaskMeter {
  readonly #runtime: Runtime;
  readonly #payer: Pick<Charge, "address" | "principal">;

  constructor(runtime: Runtime, entity: EntityName, principal: string) {
    this.#runtime = runtime;
    this.#payer = { address: runtime.addresses.ofName(entity), principal };
  }

  /** Bills one call or failure. Each attempt of a step counts as a call. */
  count(counter: "calls" | "failures"): void {
    this.#runtime.turns.meter.bill({ [counter]: 1, ...this.#payer });
  }

  /** Runs users' code, and times it up to its first `await`. */
  time<T>(code: () => T): T {
    const beganAt = this.#runtime.platform.clock.now();
    try {
      return code();
    } finally {
      this.#spentSince(beganAt);
    }
  }

  /**
   * Calls `settle` to settle a promise, and times the code that resumes as a result. It queues a
   * microtask that reads the clock before `settle`, and another after it. Microtasks run in order,
   * so only the resumed code runs between the two.
   */
  timeContinuation(settle: () => void): void {
    let beganAt = 0;
    void resolved.then(() => (beganAt = this.#runtime.platform.clock.now()));
    settle();
    void resolved.then(() => this.#spentSince(beganAt));
  }

  #spentSince(beganAt: number): void {
    const { platform, turns } = this.#runtime;
    const cpuMs = platform.clock.now() - beganAt;
    turns.meter.metering.spent(this.#payer.address, cpuMs);
    turns.meter.bill({ cpuMs, ...this.#payer });
  }
}
