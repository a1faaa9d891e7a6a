/**
 * Calls of entities that expire: each adds an id and gives the entity another time. When that is over
 * it tells a target of every id that it held, and begins anew. So in the end each id has been told of
 * once, whoever led the lease and whatever was called at that moment.
 */
import type { CallOptions } from "../../../src/definition/calling/call-options.ts";
import { LatticeError } from "../../../src/model/error.ts";
import { entityName, type EntityName } from "../../../src/model/ids.ts";
import { randomBelow } from "../../../src/model/random.ts";
import { seededRandom } from "../../../src/platform/seeded-random.ts";
import type { SimulatedCluster } from "../../../src/testing/simulated-cluster.ts";
import type { LeaseRecord } from "../history.ts";
import type { Scenario } from "../scenario.ts";
import type { LendInput } from "./simulated-functions.ts";
import type { SimulatedClient, Workload } from "./workload.ts";

interface LeaseHandle {
  with(options: CallOptions): { lend(input: LendInput): Promise<void> };
}

const keys = ["l1", "l2", "l3", "l4"] as const;
/** A run waits for all of them in the end. */
const forMsMax = 8_000;

export class LeaseCalls {
  readonly records: LeaseRecord[] = [];
  readonly #cluster: SimulatedCluster;
  readonly #scenario: Scenario;
  readonly #workload: Workload;
  readonly #random;

  constructor(cluster: SimulatedCluster, scenario: Scenario, workload: Workload) {
    this.#cluster = cluster;
    this.#scenario = scenario;
    this.#workload = workload;
    this.#random = seededRandom(scenario.seed, "leases");
  }

  get unansweredCount(): number {
    return this.records.filter(({ answer }) => answer === undefined).length;
  }

  /** What may have been removed in the end. */
  get names(): readonly EntityName[] {
    return keys.map((key) => entityName("lease", key));
  }

  /** Arms all its calls; nothing of it changes what others draw. */
  start(clients: readonly SimulatedClient[]): void {
    const { leaseCallCount, durationMs } = this.#scenario;
    const able = clients.filter(({ isProtected }) => isProtected);
    for (let i = 0; i < leaseCallCount; i++) {
      this.#cluster.time.timers.after(this.#random() * durationMs, () => {
        this.#call(able[randomBelow(this.#random, able.length)]!, `e${i + 1}`);
      });
    }
  }

  #call({ client }: SimulatedClient, id: string): void {
    const { entities } = this.#workload;
    const target = entities[randomBelow(this.#random, entities.length)]!;
    const record: LeaseRecord = { id, target, answer: undefined };
    this.records.push(record);
    const timeoutMs = this.#scenario.callTimeoutMs * (0.5 + this.#random());
    const forMs = Math.floor(this.#random() ** 2 * forMsMax);
    const key = keys[randomBelow(this.#random, keys.length)]!;
    const lease = (client as { get(f: string, k: string): unknown }).get(
      "lease",
      key,
    ) as LeaseHandle;
    void lease
      .with({ timeoutMs })
      .lend({ id, to: target, forMs })
      .then(
        () => {
          record.answer = "ok";
        },
        (error: unknown) => {
          if (!(error instanceof LatticeError)) throw error;
          record.answer = error.indeterminate ? "unknown" : "failed";
        },
      );
  }
}
