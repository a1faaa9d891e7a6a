/** Transactions between keys of any partitions, among plain calls and reads of the same keys. */
import { LatticeError } from "../../../src/model/error.ts";
import { randomBelow } from "../../../src/model/random.ts";
import type { LatticeNode } from "../../../src/node/lattice-node.ts";
import { seededRandom } from "../../../src/platform/seeded-random.ts";
import type { SimulatedCluster } from "../../../src/testing/simulated-cluster.ts";
import type { Faults } from "../faults/faults.ts";
import type { Violations } from "../judges/invariants.ts";
import type { Transfer } from "../judges/serial-order.ts";
import type { Scenario } from "../scenario.ts";
import {
  purseKeys,
  readsOfRefusal,
  type Read,
  type Step,
  type transferFunctions,
} from "./transfer-functions.ts";
import type { SimulatedClient } from "./workload.ts";

type Defined = ReturnType<typeof transferFunctions>;
type Caller = Pick<LatticeNode, "get">;

const mistakes: readonly string[] = ["handler_error", "invalid_argument", "internal", "not_found"];
const rareWays = ["send", "send", "emit", "emit", "flip", "flip", "flip", "renew"] as const;
const successLimitMs = 30_000;
const burstSize = 4;
/** The share of the bursts whose calls all want one purse, so that they run on each other's waiting changes. */
const hotShare = 0.4;
const hotBurstSize = 7;
/** The share of the aimed faults that get a burst. A transaction costs as much as ten plain calls. */
const ambushShare = 0.2;
/** The share of the stored intents and decisions at which a primary is struck: theirs, or that of any purse. */
const struckShare = 0.06;

export class TransferCalls {
  readonly records: Transfer[] = [];
  readonly #cluster: SimulatedCluster;
  readonly #scenario: Scenario;
  readonly #random;
  readonly #hooked = new WeakSet<LatticeNode>();
  #faults: Faults | undefined;
  #client: Caller | undefined;
  /** Orders the beginnings and ends of all calls. */
  #tick = 0;
  #stepCount = 0;

  constructor(cluster: SimulatedCluster, scenario: Scenario) {
    this.#cluster = cluster;
    this.#scenario = scenario;
    this.#random = seededRandom(scenario.seed, "transfers");
  }

  /** Whether this entity may have been removed in the end. */
  static mayGo(name: string): boolean {
    return /^(purse|slip|broker)\//.test(name);
  }

  start({ client }: SimulatedClient, faults: Faults): void {
    this.#faults = faults;
    const { transferBurstCount, durationMs } = this.#scenario;
    if (transferBurstCount > 0) this.#client = client;
    for (let i = 0; i < transferBurstCount; i++)
      this.#cluster.time.timers.after(this.#random() * durationMs, () => this.burst());
  }

  burst(withinMs = 12 * this.#scenario.latencyMs): void {
    const hot = this.#random() < hotShare ? this.#pick(purseKeys) : undefined;
    const count = hot === undefined ? burstSize : hotBurstSize;
    for (let i = 0; this.#client !== undefined && i < count; i++)
      this.#cluster.time.timers.after(this.#random() * withinMs, () => this.#callAnywhere(hot));
  }

  ambush(withinMs: number): void {
    if (this.#random() < ambushShare) this.burst(withinMs);
  }

  end(): void {
    this.#client = undefined;
  }

  /** Once the cluster is at rest, a last burst must succeed, whatever its conflicts. */
  async finish({ client }: SimulatedClient, violations: Violations): Promise<void> {
    if (this.records.length === 0) return;
    const calls = Array.from({ length: burstSize }, () =>
      this.#call(client as unknown as Caller, successLimitMs),
    );
    for (const error of await this.#cluster.time.settled(Promise.all(calls)))
      violations.check(
        "L1",
        error === undefined,
        () => `a last transfer failed: ${error!.message}`,
      );
  }

  /** A client outlives a coordinator and retries. A node may be cut off together with a primary. */
  #callAnywhere(hot: string | undefined): void {
    if (this.#client === undefined) return;
    const nodes = [...this.#cluster.lives.values()].flatMap(({ state, node }) =>
      state === "up" && node?.isReady === true ? node : [],
    );
    for (const node of nodes) this.#aimAtCommits(node);
    void this.#call(this.#pick([this.#client, this.#client, ...nodes]), undefined, hot);
  }

  /** A commit takes a few trips, so faults at random times would hardly ever meet one. */
  #aimAtCommits(node: LatticeNode): void {
    if (this.#hooked.has(node)) return;
    this.#hooked.add(node);
    const { store } = node.parts.turnServices;
    const append = store.appendWithNotes!.bind(store);
    store.appendWithNotes = (address, ...rest) => {
      append(address, ...rest);
      if (this.#random() >= struckShare) return;
      const other = node.parts.partitions.partitionOf(`purse/${this.#pick(purseKeys)}`);
      this.#cluster.time.timers.after(this.#random() * 3 * this.#scenario.latencyMs, () =>
        this.#faults!.depose(this.#pick([address.partition, address.partition, other])),
      );
    };
  }

  /** Resolves with the failure of the call, unless that was planned. */
  async #call(
    caller: Caller,
    timeoutMs = this.#scenario.callTimeoutMs,
    hot?: string,
  ): Promise<LatticeError | undefined> {
    const id = `t${this.records.length + 1}`;
    const from = ++this.#tick;
    const record: Transfer = { id, from, to: Infinity, answer: "unknown", writes: [], reads: [] };
    this.records.push(record);
    try {
      record.reads = await this.#send(caller, record, { timeoutMs }, hot);
    } catch (error) {
      if (!(error instanceof LatticeError) || mistakes.includes(error.code)) throw error;
      const reads = readsOfRefusal(error);
      if (!error.indeterminate) record.answer = "not run";
      if (reads === undefined) return error;
      record.reads = reads;
    }
    record.answer = "ok";
    record.to = ++this.#tick;
    return undefined;
  }

  #send(
    caller: Caller,
    record: Transfer,
    options: { timeoutMs: number },
    hot: string | undefined,
  ): Promise<readonly Read[]> {
    const [drawn, dice] = [this.#pick(purseKeys), this.#random()];
    const key = hot !== undefined && this.#random() < 0.35 ? hot : drawn;
    const purse = caller.get<Defined["purse"]>("purse", key).with(options);
    const broker = caller.get<Defined["broker"]>("broker", key).with(options);
    const others = purseKeys.filter((other) => other !== key);
    const orderOf = (step: Step) => {
      record.writes = writesOf(step);
      return { step, size: record.writes.length };
    };
    if (dice < 0.12) return purse.with({ readFrom: "linearizable" }).read();
    if (dice < 0.2) return purse.audit(others.filter((_, at) => at === 0 || this.#random() < 0.4));
    if (dice < 0.27) return broker.audit(others);
    const step =
      hot === undefined
        ? this.#step(record.id, key, others, 1 + randomBelow(this.#random, 3))
        : this.#step(record.id, key, key === hot ? others : [hot], 1);
    if (dice < 0.42)
      return purse.plainly(orderOf({ ...step, way: "write", calls: [], refuses: false }));
    if (dice < 0.6) return broker.atomically(orderOf({ ...step, way: "read" }));
    return purse.atomically(orderOf(step));
  }

  /** @param free the keys that the step may call, which are all but its own and its callers' */
  #step(transfer: string, key: string, free: readonly string[], callCount: number): Step {
    const random = this.#random;
    const calls = Array.from({ length: callCount }, () => {
      const next = this.#pick(free);
      const rest = free.filter((other) => other !== next);
      return this.#step(transfer, next, rest, rest.length > 0 && random() < 0.2 ? 1 : 0);
    });
    const dice = random();
    return {
      id: `${transfer}.${++this.#stepCount}`,
      key,
      way: dice < 0.3 ? "read" : dice < 0.75 ? "write" : this.#pick(rareWays),
      calls,
      isParallel: random() < 0.5,
      sleepMs: random() < 0.8 ? 0 : Math.ceil(random() * 10 * this.#scenario.latencyMs),
      refuses: random() < 0.12,
    };
  }

  #pick<T>(from: readonly T[]): T {
    return from[randomBelow(this.#random, from.length)]!;
  }
}

/** The ids of the steps that leave a row if this one commits. */
function writesOf({ id, way, calls, refuses }: Step): string[] {
  if (refuses) return [];
  return [...(way === "read" ? [] : [id]), ...calls.flatMap(writesOf)];
}
