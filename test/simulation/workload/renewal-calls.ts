/**
 * Begins subscriptions in bursts, so that their renewals meet at busy keys, and cancels some. Faults are aimed
 * at runs that have just charged, and at the primaries of timers that are about to be cancelled. A last burst
 * comes when all faults are over, and shows who waits and who is aborted.
 */
import type { Handle } from "../../../src/definition/calling/handle.ts";
import type { Functions } from "../../../src/definition/function-definition.ts";
import { LatticeError } from "../../../src/model/error.ts";
import { entityName, type PartitionId } from "../../../src/model/ids.ts";
import { randomBelow } from "../../../src/model/random.ts";
import { seededRandom } from "../../../src/platform/seeded-random.ts";
import { partitionOf } from "../../../src/ring/partition.ts";
import { plainOf } from "../../../src/state/plain.ts";
import type { SimulatedCluster } from "../../../src/testing/simulated-cluster.ts";
import type { Faults } from "../faults/faults.ts";
import { committedEntity } from "../judges/committed-entity.ts";
import type { Violations } from "../judges/invariants.ts";
import {
  entriesOf,
  judgeEntries,
  judgeWaits,
  type EntriesAt,
  type Renewal,
} from "../judges/renewal-judge.ts";
import type { Scenario } from "../scenario.ts";
import { shuffled } from "../shuffled.ts";
import {
  receiptsKey,
  renewalDeadlineMs,
  renewalFunctions,
  stamps,
  tillState,
  triggers,
  type Plan,
} from "./renewal-functions.ts";
import type { SimulatedClient } from "./workload.ts";

type Subscription = Handle<ReturnType<typeof renewalFunctions>["subscription"]>;

interface Setting {
  readonly cluster: SimulatedCluster;
  readonly who: SimulatedClient;
  readonly faults: Faults;
}

const accounts = ["ann", "bob"];
/** These busy keys are always called in this order, so they form no circle. */
const line = ["front", "back"];
/** These are called in any order. */
const ring = ["x", "y", "z"];
const burstSize = 4;
/** Long enough for a successor to take over, and to cancel the timer in time. */
const cancelledInMs = 8_000;
/** The share of the runs whose primary is deposed after they have charged. */
const deposedShare = 0.1;
/** The share of the cancelled timers whose primary stalls until they are due. */
const stalledShare = 0.3;
const finishLimitMs = 6 * renewalDeadlineMs;
const pollMs = 250;

export class RenewalCalls {
  readonly #scenario: Scenario;
  readonly #random;
  readonly #renewals = new Map<string, Renewal>();
  #setting!: Setting;

  readonly #functions = renewalFunctions({
    charged: (plan) => {
      this.#renewals.get(plan.id)!.chargeCount += 1;
      if (this.#random() >= deposedShare) return;
      this.#after(0, () => this.#setting.faults.depose(this.#partitionOf(plan)));
    },
    served: ({ id }) => void (this.#renewals.get(id)!.servedCount += 1),
    failed: ({ id }, { code }) => void this.#renewals.get(id)!.errors.push(code),
  });

  constructor(scenario: Scenario) {
    this.#scenario = scenario;
    this.#random = seededRandom(scenario.seed, "renewals");
  }

  get functions(): Functions {
    return this.#scenario.renewalBurstCount > 0 ? this.#functions : {};
  }

  /** What the renewals have exercised. */
  get counts(): Record<string, number> {
    const renewals = [...this.#renewals.values()];
    const inCircles = renewals.filter(({ isCalm, mayCircle }) => isCalm && mayCircle);
    return {
      "charges by background runs": renewals.reduce((sum, one) => sum + one.chargeCount, 0),
      "background runs cut short": renewals.flatMap(({ errors }) => errors).length,
      "circles broken": inCircles.filter(({ errors }) => errors.includes("aborted")).length,
    };
  }

  /** Whether this entity may have been removed in the end. */
  static mayGo(name: string): boolean {
    return name.startsWith("subscription/");
  }

  start(setting: Setting): void {
    this.#setting = setting;
    const { renewalBurstCount, durationMs } = this.#scenario;
    const draw = (): number => this.#random() * (durationMs - cancelledInMs);
    for (let i = 0; i < renewalBurstCount; i++) {
      this.#after(draw(), () => this.#burst({ mayCircle: this.#random() < 0.5, isCalm: false }));
      this.#after(draw(), () => void this.#beginAndCancel());
    }
  }

  /** Makes the last bursts, and waits for all renewals. To be called when the cluster is at rest. */
  async finish(): Promise<void> {
    if (this.#scenario.renewalBurstCount === 0) return;
    const { time } = this.#setting.cluster;
    for (const mayCircle of [false, true]) this.#burst({ mayCircle, isCalm: true });
    const awaited = [...this.#renewals.values()].filter(
      ({ isCalm, answer, cancelledAt }) =>
        isCalm || (answer === "ok" && cancelledAt === undefined && !this.#mayHaveLost),
    );
    const untilAt = time.now + finishLimitMs;
    while (time.now < untilAt && !this.#haveReceipts(awaited)) await time.sleep(pollMs);
  }

  judge(violations: Violations): void {
    for (const renewal of this.#renewals.values()) {
      renewal.isKeptAsFailed = renewal.isRushed === true && this.#hasFailedWork(renewal.plan);
      judgeWaits(renewal, violations);
      if (renewal.isCalm || !this.#mayHaveLost) judgeEntries(renewal, this.#entriesAt, violations);
    }
  }

  /** Losing a majority of the copies may lose or repeat anything. */
  get #mayHaveLost(): boolean {
    return this.#setting.faults.lossy.length > 0 && !this.#scenario.hasDisks;
  }

  #burst(kind: Pick<Renewal, "isCalm" | "mayCircle">): void {
    const inMs = 1_000 + randomBelow(this.#random, 1_000);
    for (let i = 0; i < burstSize; i++)
      void this.#begin(this.#add(this.#pick(triggers), inMs, kind));
  }

  async #beginAndCancel(): Promise<void> {
    const { cluster, faults } = this.#setting;
    const renewal = this.#add("timer", cancelledInMs, { isCalm: false, mayCircle: false });
    await this.#begin(renewal);
    if (renewal.answer !== "ok") return;
    if (this.#random() < stalledShare) faults.stall(this.#partitionOf(renewal.plan), cancelledInMs);
    renewal.cancelledAt = Infinity;
    try {
      const wasThere = await this.#handle(renewal).cancel();
      renewal.cancelledAt = wasThere ? cluster.time.now : undefined;
    } catch (error) {
      if (!(error instanceof LatticeError)) throw error;
    }
  }

  #add(
    trigger: Plan["trigger"],
    inMs: number,
    kind: Pick<Renewal, "isCalm" | "mayCircle">,
  ): Renewal {
    const random = this.#random;
    const plan: Plan = {
      id: `r${this.#renewals.size + 1}`,
      trigger,
      stamp: random() < 0.5 ? "none" : this.#pick(stamps.slice(1)),
      inMs,
      runCount: trigger === "repeating timer" ? 2 : 1,
      account: this.#pick(accounts),
      path: kind.mayCircle ? shuffled(ring, random).slice(randomBelow(random, 2)) : line,
      holdMs: 20 + randomBelow(random, 100),
    };
    const dueAt = this.#setting.cluster.time.now + inMs;
    const renewal: Renewal = {
      ...kind,
      plan,
      dueAt,
      isRushed: trigger === "send" && this.#scenario.buggify.deliveryWindowMs !== undefined,
      errors: [],
      chargeCount: 0,
      servedCount: 0,
      answer: "unknown",
      cancelledAt: undefined,
    };
    this.#renewals.set(plan.id, renewal);
    return renewal;
  }

  async #begin(renewal: Renewal): Promise<void> {
    try {
      await this.#handle(renewal).begin(renewal.plan);
      renewal.answer = "ok";
    } catch (error) {
      if (!(error instanceof LatticeError)) throw error;
      if (!error.indeterminate) renewal.answer = "failed";
    }
  }

  #haveReceipts(renewals: readonly Renewal[]): boolean {
    const receipts = this.#entriesAt(receiptsKey);
    return renewals.every(({ plan }) => entriesOf(plan, receipts).length >= plan.runCount);
  }

  readonly #entriesAt: EntriesAt = (key) => {
    const entity = committedEntity(this.#setting.cluster.running(), entityName("till", key));
    return entity === undefined ? {} : plainOf(entity, tillState).entries;
  };

  #handle({ plan }: Renewal) {
    const { client } = this.#setting.who as { client: unknown };
    return (client as { get(functionName: string, key: string): Subscription })
      .get("subscription", plan.id)
      .with({ timeoutMs: renewalDeadlineMs });
  }

  #hasFailedWork({ id }: Plan): boolean {
    const entity = committedEntity(this.#setting.cluster.running(), entityName("subscription", id));
    return entity !== undefined && [...entity.outbox.parked.sends].length > 0;
  }

  #partitionOf({ id }: Plan): PartitionId {
    return partitionOf("subscription", id, this.#setting.cluster.partitionCount);
  }

  #after(delayMs: number, run: () => void): void {
    this.#setting.cluster.time.timers.after(delayMs, run);
  }

  #pick<T>(from: readonly T[]): T {
    return from[randomBelow(this.#random, from.length)]!;
  }
}
