/** Makes requests to the store fail, and lets other faults strike between two of them. */
import { randomBelow, type Random } from "../../../src/model/random.ts";
import { seededRandom } from "../../../src/platform/seeded-random.ts";
import type { SimulatedCluster } from "../../../src/testing/simulated-cluster.ts";
import type { BucketFault } from "../../../src/testing/simulated-store.ts";

const faults: readonly BucketFault[] = ["fail", "fail-after-effect", "fail-before-late-effect"];
/** An instant takes about this many requests. */
const requestsMax = 8;
const waitMsMax = 10_000;

export class StoreFaults {
  /** The share of the requests that fail. */
  share = 0;
  /** The nodes that cannot reach the store. */
  cutOff: readonly string[] = [];
  readonly #cluster: SimulatedCluster;
  readonly #random: Random;
  #requestCount = 0;

  constructor(cluster: SimulatedCluster) {
    const random = seededRandom(cluster.time.seed, "store faults");
    this.#cluster = cluster;
    this.#random = random;
    cluster.bucket.onRequest = ({ node }) => {
      this.#requestCount += 1;
      if (this.cutOff.includes(node)) return "fail";
      return random() < this.share ? faults[randomBelow(random, faults.length)] : undefined;
    };
  }

  /** Arms one outage of the whole store, which is over within the given time. */
  armOutage(withinMs: number): void {
    const { time, bucket } = this.#cluster;
    const endMs = this.#random() * withinMs;
    time.timers.after(this.#random() * endMs, () => (bucket.isDown = true));
    time.timers.after(endMs, () => (bucket.isDown = false));
  }

  /** Runs the cluster until some request has just been issued. */
  async amidRequests(): Promise<void> {
    const { time } = this.#cluster;
    const count = this.#requestCount + randomBelow(this.#random, requestsMax);
    await time.run({ untilAt: time.now + waitMsMax, condition: () => this.#requestCount > count });
  }
}
