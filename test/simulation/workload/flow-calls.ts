/** Makes the producers of `flow-functions.ts` burst: at random times, in ambushes and during backups. */
import type { Client } from "../../../src/client/client.ts";
import { LatticeError } from "../../../src/model/error.ts";
import { randomBelow, type Random } from "../../../src/model/random.ts";
import { seededRandom } from "../../../src/platform/seeded-random.ts";
import type { SimulatedCluster } from "../../../src/testing/simulated-cluster.ts";
import type { Scenario } from "../scenario.ts";
import { producerKeys, type flowFunctions } from "./flow-functions.ts";
import type { SimulatedClient } from "./workload.ts";

/** The share of an ambush's steps that come with a burst. */
const ambushShare = 0.2;
/** A burst has several calls, so that items join a lane while others are under way. */
const callsPerBurst = 2;

export class FlowCalls {
  unansweredCount = 0;
  readonly #cluster: SimulatedCluster;
  readonly #scenario: Scenario;
  readonly #random: Random;
  /** The client that makes the calls. It is unset while there are to be no bursts. */
  #client: Client<typeof flowFunctions> | undefined;

  constructor(cluster: SimulatedCluster, scenario: Scenario) {
    this.#cluster = cluster;
    this.#scenario = scenario;
    this.#random = seededRandom(scenario.seed, "flow");
  }

  start({ client }: SimulatedClient): void {
    const { flowBurstCount, durationMs } = this.#scenario;
    if (flowBurstCount > 0) this.#client = client;
    for (let i = 0; i < flowBurstCount; i++) {
      this.#cluster.time.timers.after(this.#random() * durationMs, () => this.burst());
    }
  }

  end(): void {
    this.#client = undefined;
  }

  /** Called just before an ambush strikes. */
  ambush(): void {
    if (this.#random() < ambushShare) this.burst();
  }

  burst(): void {
    const random = this.#random;
    const key = producerKeys[randomBelow(random, producerKeys.length)]!;
    const producer = this.#client?.get("producer", key);
    if (producer === undefined) return;
    for (let i = 0; i < callsPerBurst; i++) {
      const way = random() < 0.6 ? "send" : "event";
      const count = 1 + randomBelow(random, random() < 0.005 ? 300 : 10);
      const stuckMs = random() < 0.15 ? random() * 10_000 : 0;
      this.unansweredCount += 1;
      void producer
        .burst({ way, count, stuckMs })
        .catch((error: unknown) => {
          // The judge asks the producer what it has made, so the answer does not matter.
          if (!(error instanceof LatticeError)) throw error;
        })
        .finally(() => (this.unansweredCount -= 1));
    }
  }
}
