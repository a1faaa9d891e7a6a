/**
 * Deploys and rolls back a migration while transactions, sends, timers and tasks wait, and judges
 * that no write escapes `migrate`.
 */
import type { Functions } from "../../../src/definition/function-definition.ts";
import type { AdmittedJob } from "../../../src/features/jobs/job-turn.ts";
import type { JobStep } from "../../../src/model/job.ts";
import { stepOperation } from "../../../src/features/jobs/step.ts";
import { noBytes } from "../../../src/model/empty.ts";
import { LatticeError } from "../../../src/model/error.ts";
import { randomBelow } from "../../../src/model/random.ts";
import type { LatticeNode } from "../../../src/node/lattice-node.ts";
import { seededRandom } from "../../../src/platform/seeded-random.ts";
import type { Entity } from "../../../src/state/entity.ts";
import { versionOf } from "../../../src/state/envelope/code-version.ts";
import { plainOf } from "../../../src/state/plain.ts";
import type { SimulatedCluster } from "../../../src/testing/simulated-cluster.ts";
import { committedEntity } from "../judges/committed-entity.ts";
import type { Violations } from "../judges/invariants.ts";
import type { Scenario } from "../scenario.ts";
import { orderState, shopFunctions } from "./deploy-functions.ts";
import { transferFunctions } from "./transfer-functions.ts";

interface Setting {
  readonly cluster: SimulatedCluster;
  readonly scenario: Scenario;
  /** The functions with which nodes start, including the first version of the shop. */
  readonly functions: Functions;
  readonly violations: Violations;
}

type Shop = ReturnType<typeof shopFunctions>;

const shopKey = "{shop}";
const ways = ["sell", "sell", "sendToSelf", "sendToOrder", "schedule", "start"] as const;
const mistakes: readonly string[] = ["handler_error", "invalid_argument", "internal", "not_found"];
const burstSize = 6;
const delayMsMax = 300;
const stepAgainMs = 50;

export class DeployCalls {
  readonly #setting: Setting;
  readonly #random;
  readonly #orders = [`${shopKey}0`];
  readonly #hooked = new WeakSet<LatticeNode>();
  /** The number of the last deploy that each node has finished. */
  readonly #deployed = new WeakMap<LatticeNode, number>();
  #deployCount = 0;
  #version: 1 | 2 = 1;
  #isOver = false;

  constructor(setting: Setting) {
    this.#setting = setting;
    this.#random = seededRandom(setting.scenario.seed, "deploys");
  }

  start(): void {
    const { deployCount, durationMs } = this.#setting.scenario;
    for (let count = 0; count < deployCount; count++) this.#within(durationMs, () => this.#round());
  }

  end(): void {
    this.#isOver = true;
  }

  /**
   * Migrates all orders right after a last deploy, while a handler of the old code creates another.
   * @param rest waits until nothing is under way
   */
  async finish(rest: () => Promise<void>): Promise<void> {
    const { cluster, violations } = this.#setting;
    const { time } = cluster;
    const deploy = (version: 1 | 2) =>
      time.settled(Promise.all(this.#nodes().map((node) => this.#deploy(node, version))));
    await deploy(1);
    const sale = { order: this.#newOrder(), euros: 1, delayMs: 10 * delayMsMax };
    const slow = this.#nodes()[0]!.get<Shop["order"]>("order", sale.order).charge(sale);
    await time.sleep(delayMsMax);
    await deploy(2);
    await time.settled(this.#migrate(this.#nodes()[0]!));
    await time.settled(slow);
    await rest();
    for (const key of this.#orders) {
      const entity = committedEntity(cluster.running(), `order/${key}`);
      if (entity === undefined || entity.isBlank) continue;
      violations.check("V2", versionOf(entity) === 2, () => `order/${key} is of version 1`);
      this.#judge(entity);
    }
  }

  /** Runs the steps of `latticework migrate` for the shop's partition. */
  async #migrate({ parts: { requests, routes, partitions } }: LatticeNode): Promise<void> {
    const partition = partitions.partitionOf(`order/${shopKey}`);
    const job = { action: "migrate", functionName: "order", partition, limit: 1_000 } as const;
    const unused = { prefix: "", handler: "", input: noBytes, id: "", principal: "", since: 0 };
    for (let after: string | null = ""; after !== null;) {
      const step: AdmittedJob & JobStep = {
        ...job,
        ...unused,
        after,
        isOneKey: false,
        isDryRun: false,
      };
      try {
        const primary = routes.primaryOf(partition);
        ({ next: after } = await requests.ask(primary, stepOperation, step, { timeoutMs: 30_000 }));
      } catch (error) {
        if (!(error instanceof LatticeError) || !error.retryable) throw error;
        await new Promise<void>((resolve) =>
          this.#setting.cluster.time.timers.after(stepAgainMs, resolve),
        );
      }
    }
  }

  /** Queues some sales behind a slow handler, while the nodes change their version one by one. */
  #round(): void {
    const version = (this.#version = this.#version === 1 ? 2 : 1);
    for (let count = 0; count < burstSize; count++) {
      this.#within(delayMsMax, () => this.#call(ways[randomBelow(this.#random, ways.length)]!));
      if (count % 2 === 0) this.#within(delayMsMax, () => this.#call("stall"));
    }
    for (const node of this.#nodes()) {
      this.#within(4 * delayMsMax, () => {
        if (this.#nodes().includes(node)) void this.#deploy(node, version);
      });
    }
  }

  async #deploy(node: LatticeNode, version: 1 | 2): Promise<void> {
    if (!this.#hooked.has(node)) {
      this.#hooked.add(node);
      node.parts.hooks.onCommit.push((_, entity) => {
        if (entity.name.startsWith("order/")) this.#judge(entity);
      });
    }
    const { functions, scenario, violations } = this.#setting;
    const number = ++this.#deployCount;
    const began = (): void => {
      const isCurrent = number >= (this.#deployed.get(node) ?? 0);
      violations.check("V3", isCurrent, () => `a handler of deploy ${number} has begun too late`);
    };
    const purses = scenario.transferBurstCount > 0 && transferFunctions(version);
    await node.reload({ ...functions, ...purses, ...shopFunctions(version, began) });
    this.#deployed.set(node, number);
  }

  #judge(entity: Entity): void {
    const { euros, cents } = plainOf(entity, orderState);
    this.#setting.violations.check("V1", versionOf(entity) < 2 || cents === 100 * euros, () => {
      return `${entity.name} passes for version 2, and has ${cents} cents for ${euros} euros`;
    });
  }

  #call(way: (typeof ways)[number] | "stall"): void {
    const nodes = this.#nodes();
    const random = this.#random;
    if (nodes.length === 0) return;
    const order =
      random() < 0.3 ? this.#newOrder() : this.#orders[randomBelow(random, this.#orders.length)]!;
    const sale = {
      order,
      euros: 1 + randomBelow(random, 9),
      delayMs: randomBelow(random, delayMsMax),
    };
    const shop = nodes[randomBelow(random, nodes.length)]!.get<Shop["shop"]>("shop", shopKey);
    const timeoutMs = this.#setting.scenario.callTimeoutMs;
    const call: Promise<unknown> = shop.with({ timeoutMs })[way](sale);
    call.catch((error: unknown) => {
      if (!(error instanceof LatticeError) || mistakes.includes(error.code)) throw error;
    });
  }

  #newOrder(): string {
    const key = `${shopKey}${this.#orders.length}`;
    this.#orders.push(key);
    return key;
  }

  #nodes(): LatticeNode[] {
    const lives = [...this.#setting.cluster.lives.values()];
    return lives.flatMap(({ state, node }) =>
      state === "up" && node?.isReady === true ? node : [],
    );
  }

  #within(ms: number, run: () => void): void {
    this.#setting.cluster.time.timers.after(this.#random() * ms, () => {
      if (!this.#isOver) run();
    });
  }
}
