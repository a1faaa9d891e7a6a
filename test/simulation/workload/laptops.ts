/**
 * Clients that sleep: each makes some calls, falls asleep with them under way, and goes on much later as if
 * no time had passed. Their monotonic clock stands still meanwhile, and their wall clock was never right.
 */
import { connectWith, type Client } from "../../../src/client/client.ts";
import { randomBelow, type Random } from "../../../src/model/random.ts";
import { seededRandom } from "../../../src/platform/seeded-random.ts";
import type { VirtualNode } from "../../../src/platform/virtual/virtual-node.ts";
import type { SimulatedCluster } from "../../../src/testing/simulated-cluster.ts";
import { laptopName } from "../history.ts";
import type { Scenario } from "../scenario.ts";
import type { EntityId, SimulatedClient, Workload } from "./workload.ts";

const callsPerNapMax = 4;
/** Calls are made within this time, and it falls asleep in it. */
const busyMs = 40;
const napMs = { least: 500, most: 40_000 } as const;
const clockOffMs = 24 * 3_600_000;

interface Laptop extends SimulatedClient {
  readonly platform: VirtualNode;
}

export class Laptops {
  readonly #cluster: SimulatedCluster;
  readonly #scenario: Scenario;
  readonly #workload: Workload;
  readonly #random: Random;
  #laptop: Laptop | undefined;

  constructor(cluster: SimulatedCluster, scenario: Scenario, workload: Workload) {
    this.#cluster = cluster;
    this.#scenario = scenario;
    this.#workload = workload;
    this.#random = seededRandom(scenario.seed, "laptops");
  }

  /** Arms all its calls and naps; nothing of it changes what others draw. */
  start(): void {
    const { napCount, durationMs } = this.#scenario;
    if (napCount === 0) return;
    void this.#connect();
    this.#liveOn(napCount);
    this.#after(durationMs, () => {
      this.#laptop?.platform.wake();
      this.#laptop = undefined;
    });
  }

  async #connect(): Promise<void> {
    const { time, network, lives } = this.#cluster;
    const platform = time.node(laptopName);
    platform.jumpWallClock((this.#random() * 2 - 1) * clockOffMs);
    const nodes = [...lives.keys()].map((id) => this.#cluster.addressOf(id));
    const transport = network.transportFor(laptopName, platform.input);
    let client: Client<unknown>;
    try {
      client = await connectWith<unknown>({ nodes }, { platform, transport });
    } catch {
      // Nobody could be reached in time: it calls nothing then.
      return;
    }
    this.#laptop = { name: laptopName, isProtected: true, client, platform };
  }

  #liveOn(napsLeft: number): void {
    const { durationMs, napCount } = this.#scenario;
    if (napsLeft === 0) return;
    this.#after((this.#random() * durationMs) / napCount, () => {
      this.#work();
      this.#after(this.#random() * busyMs, () => {
        const draw = this.#random();
        this.#laptop?.platform.sleep();
        this.#after(napMs.least * (napMs.most / napMs.least) ** draw, () => {
          this.#laptop?.platform.wake();
          this.#liveOn(napsLeft - 1);
        });
      });
    });
  }

  #work(): void {
    const count = 1 + randomBelow(this.#random, callsPerNapMax);
    for (let i = 0; i < count; i++) {
      this.#after((this.#random() * busyMs) / 2, () => {
        this.#call();
      });
    }
  }

  #call(): void {
    const who = this.#laptop;
    // While it sleeps nobody calls anything there.
    if (who?.platform.state !== "running") return;
    const [entity, other] = [this.#drawEntity(), this.#drawEntity()];
    const operation = (["put", "ask", "send"] as const)[randomBelow(this.#random, 3)]!;
    const timeoutMs = this.#scenario.callTimeoutMs * (0.5 + this.#random());
    const targets = operation === "put" || other === entity ? [] : [other];
    this.#workload.call({ who, entity, operation, timeoutMs, targets });
  }

  #drawEntity(): EntityId {
    const { entities } = this.#workload;
    return entities[randomBelow(this.#random, entities.length)]!;
  }

  #after(delayMs: number, run: () => void): void {
    this.#cluster.time.timers.after(delayMs, run);
  }
}
