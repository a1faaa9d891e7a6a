/** Asks nodes for the reports that they owe this host, so that it knows of every answered commit. */
import type { NodeId } from "../../../model/ids.ts";
import type { Runtime } from "../../../runtime/feature.ts";
import type { MissedChangeDetector } from "./missed-change-detector.ts";
import { isWhole, type owedOperation, type Report } from "./requests.ts";

/** How long a round waits for a node. */
const owedTimeoutMs = 1_000;

/** `doubtful`: changes may have been missed. `degraded`: even another run may read outdated copies. */
export type CaughtUp = "whole" | "doubtful" | "degraded";

interface CatchUpOptions {
  readonly operation: typeof owedOperation;
  /** The only node to ask. Without it, all are asked. */
  readonly only?: NodeId;
  readonly missedChanges: MissedChangeDetector;
  readonly receive: (report: Report) => void;
}

export class CatchUp {
  readonly #runtime: Runtime;
  readonly #options: CatchUpOptions;
  /** The latest round of asking, and whether it has begun. */
  #round = Promise.resolve<CaughtUp>("whole");
  #hasRoundBegun = true;

  constructor(runtime: Runtime, options: CatchUpOptions) {
    this.#runtime = runtime;
    this.#options = options;
  }

  /** Resolves after a round that has begun after this call. Callers share their rounds. */
  next(): Promise<CaughtUp> {
    if (this.#hasRoundBegun) {
      this.#hasRoundBegun = false;
      this.#round = this.#round.then(() => this.#collect());
    }
    return this.#round;
  }

  async #collect(): Promise<CaughtUp> {
    const { requests, self } = this.#runtime;
    const { operation, only, missedChanges, receive } = this.#options;
    this.#hasRoundBegun = true;
    const nodes = only === undefined ? [self, ...requests.peers] : [only];
    const asked = nodes.map(async (node) => {
      const report = await requests.ask(node, operation, self, { timeoutMs: owedTimeoutMs });
      receive(report);
      if (report.isDegraded) return "degraded";
      return isWhole(report) ? "whole" : "doubtful";
    });
    const outcomes = await Promise.all(asked.map((one) => one.catch(() => "doubtful")));
    if (outcomes.includes("degraded")) return "degraded";
    return outcomes.includes("doubtful") || missedChanges.exists ? "doubtful" : "whole";
  }
}
