/**
 * What a bucket adds to a run. The cluster saves itself amid all faults, the store's included. Once
 * everything else has been judged, it loses its prefix to new nodes:
 *
 *   catch up ─▶ stop, crash, freeze … ─▶ takeover ─▶ old nodes wake ─▶ sweeps ─▶ audit
 */
import { isDeepStrictEqual } from "node:util";
import type { Functions } from "../../../src/definition/function-definition.ts";
import { bucketFeature } from "../../../src/features/bucket/feature.ts";
import { dateOf } from "../../../src/features/bucket/format/dating.ts";
import type { NodeId } from "../../../src/model/ids.ts";
import { randomBelow, type Random } from "../../../src/model/random.ts";
import type { LatticeNode } from "../../../src/node/lattice-node.ts";
import { seededRandom } from "../../../src/platform/seeded-random.ts";
import type { SimulatedCluster } from "../../../src/testing/simulated-cluster.ts";
import { whyBusy } from "../../../src/testing/why-busy.ts";
import { contentsOf } from "../judges/contents.ts";
import { eventually } from "../judges/eventually.ts";
import { clockToleranceMs, type InvariantName, type Violations } from "../judges/invariants.ts";
import { judgePurses } from "../judges/transfer-judge.ts";
import type { BucketScenario, Scenario } from "../scenario.ts";
import { shuffled } from "../shuffled.ts";
import { Audit } from "./audit.ts";
import { numbersIn, Series } from "./series.ts";
import { StoreFaults } from "./store-faults.ts";
import { StoreWatch } from "./store-watch.ts";

const limitMs = 240_000;
const pollMs = 50;
/** The pause between two numbers of the series: usually, and around the old cluster's end. */
const writeEveryMs = { usual: 1_000, busy: 40 };
const busyMs = 2_000;
/** This many instants of each copy of the store are loaded by a node. */
const loadCount = 3;
/** The store keeps failing for at most this long after the old nodes have gone. */
const failingMsMax = 20_000;
const signalsApartMsMax = 100;
/** Woken nodes may reach their successors this much earlier than the store. */
const unawareMsMax = 20_000;

export interface BucketSetting {
  readonly cluster: SimulatedCluster;
  readonly scenario: Scenario;
  readonly functions: Functions;
  readonly violations: Violations;
  readonly note: (text: string) => void;
}

export class BucketRun {
  readonly #setting: BucketSetting;
  readonly #cluster: SimulatedCluster;
  readonly #plan: BucketScenario;
  readonly #random: Random;
  readonly #faults: StoreFaults;
  readonly #watch: StoreWatch;
  readonly #series: Series;
  /** The cluster itself may have lost the numbers up to this one. */
  #excused = 0;

  constructor(setting: BucketSetting, plan: BucketScenario) {
    const { cluster, scenario, violations } = setting;
    this.#setting = setting;
    this.#cluster = cluster;
    this.#plan = plan;
    this.#random = seededRandom(scenario.seed, "bucket run");
    this.#faults = new StoreFaults(cluster);
    // Where clocks jump, only the range that the head names is promised.
    const keepMs = scenario.faults.includes("clock-jump") ? 0 : plan.options.keepMs;
    this.#watch = new StoreWatch(cluster, keepMs, violations);
    this.#series = new Series(cluster.time.timers);
  }

  /** Begins the calls and faults of the safety phase. */
  start(): void {
    this.#faults.share = this.#plan.faultShare;
    if (this.#plan.hasOutage) this.#faults.armOutage(this.#setting.scenario.durationMs);
    this.#series.write(writeEveryMs.usual, () => this.#pick(this.#cluster.running()));
  }

  end(): void {
    this.#faults.share = 0;
    this.#series.end();
  }

  /**
   * Replaces the cluster, which must be at rest, and judges the bucket.
   * @param isLossy whether the faults may have cost the cluster acknowledged calls
   */
  async finish(isLossy: boolean): Promise<void> {
    const old = this.#cluster.running().map(({ identity }) => identity.id);
    if (isLossy) this.#excused = this.#series.last;
    for (const { id, problem } of this.#cluster.allLives) {
      const isRefused = problem?.message.includes(this.#plan.options.url) === true;
      this.#check("S8", isRefused ? `${id}: ${problem.message}` : undefined);
    }
    if (await this.#catchUp(old)) await this.#replace(old);
    await this.#audit(isLossy);
  }

  async #replace(old: readonly NodeId[]): Promise<void> {
    const { ending, faultShare, successors } = this.#plan;
    // A node that has rested after its restart may be taking over a partition just now.
    await this.#expect("S9", () => {
      const led = this.#nodes(old).flatMap((node) => node.status().primaries);
      return led.length >= this.#cluster.partitionCount ? undefined : "a partition has no primary";
    });
    const contents = contentsOf(this.#nodes(old));
    const saved = this.#series.last;
    const isOrderly = await this.#endOld(old);
    // A store that fails for long turns a handover into the takeover of a silent head.
    if (ending !== "hand over") this.#faults.share = faultShare;
    if (!(await this.#takeOver(old))) return;
    const numbers = numbersIn(this.#nodes(successors));
    const loaded = contentsOf(this.#nodes(successors));
    const names = [...contents.keys(), ...loaded.keys()];
    const changed = names.find((name) => !isDeepStrictEqual(contents.get(name), loaded.get(name)));
    this.#check(
      "S5",
      changed
        ? `${changed} was ${JSON.stringify(contents.get(changed))}, and is ${JSON.stringify(loaded.get(changed))}`
        : this.#gapIn(numbers, saved),
    );
    if (isOrderly) this.#check("S6", this.#gapIn(numbers, this.#series.last));

    const next = new Series(this.#cluster.time.timers);
    next.last = Math.max(this.#excused, ...numbers);
    next.write(writeEveryMs.usual, () => this.#pick(this.#nodes(successors)));
    if (ending === "freeze" || ending === "cut off") await this.#wake(old);
    for (const id of old) this.#cluster.crash(id);
    await this.#cluster.time.sleep(this.#random() * failingMsMax);
    this.end();
    await this.#expect("S10", () =>
      this.#watch.isSweptBySuccessor ? undefined : "nothing is deleted",
    );
    next.end();
    await this.#catchUp(successors);
  }

  /** Returns whether the successors must get everything that the old nodes acknowledge. */
  async #endOld(old: readonly NodeId[]): Promise<boolean> {
    const { time, network } = this.#cluster;
    const { ending, successors } = this.#plan;
    const pick = (): LatticeNode | undefined => this.#pick(this.#nodes(old));
    this.#series.write(writeEveryMs.usual, pick);
    await this.#faults.amidRequests();
    this.#series.write(writeEveryMs.busy, pick);
    time.timers.after(busyMs, () => this.#series.write(writeEveryMs.usual, pick));
    await this.#faults.amidRequests();
    this.#setting.note(`${ending} ${old.join(" ")}`);
    switch (ending) {
      case "stop":
      case "stop and kill":
        this.#series.write(writeEveryMs.busy, pick);
        return this.#stop(old);
      case "hand over":
        network.split(old, successors);
        return true;
      case "crash":
        for (const id of old) this.#cluster.powerOff(id);
        break;
      case "freeze":
        for (const id of old) this.#cluster.pause(id);
        break;
      case "cut off":
        network.split(old, successors);
        // Until then, the successors watch a head that is being renewed.
        time.timers.after(this.#random() * unawareMsMax, () => (this.#faults.cutOff = old));
    }
    return false;
  }

  async #stop(old: readonly NodeId[]): Promise<boolean> {
    const { time } = this.#cluster;
    for (const id of old) {
      void this.#cluster.leave(id);
      await time.sleep(this.#random() ** 2 * signalsApartMsMax);
    }
    if (this.#plan.ending === "stop and kill") {
      await this.#faults.amidRequests();
      for (const id of old) this.#cluster.crash(id);
    }
    await this.#expect("S6", () => this.#whoRuns(old));
    const { isClosed, isStopping = false, hasDisks } = this.#watch.head!;
    // A node with a data folder need not wait for the others, because it loses nothing.
    if (this.#plan.ending === "stop" && !hasDisks)
      this.#check("S6", isClosed ? undefined : "the head is still open");
    return isClosed || isStopping;
  }

  async #takeOver(old: readonly NodeId[], force = false): Promise<boolean> {
    const { successors, ending } = this.#plan;
    const bucket = { ...this.#plan.options, takeOver: ending === "hand over", force };
    const from = this.#setting.scenario.hasDisks ? bucket.url : undefined;
    // With the old addresses among their seeds, they keep dialing the old nodes.
    const options = { join: [...successors, ...old], createWith: successors.length, bucket, from };
    this.#watch.successors = successors;
    this.#setting.note(`start ${successors.join(" ")}`);
    const lives = successors.map((id) => this.#cluster.start(id, options));
    // What was saved aside while the clock was ahead looks newer than it is, so an operator must choose.
    const needsForce = (): boolean =>
      !force &&
      this.#setting.scenario.faults.includes("clock-jump") &&
      lives.some(({ problem }) => problem?.message.includes("saved aside") === true);
    const hasEnded = await this.#expect("S8", () => {
      if (needsForce()) return undefined;
      const late = lives.find(({ node }) => node?.isReady !== true);
      if (late === undefined) return whyBusy(this.#nodes(successors));
      return `${late.id} is not ready: ${late.problem?.message ?? "it waits"}`;
    });
    if (!needsForce()) return hasEnded;
    for (const id of successors) this.#cluster.crash(id);
    return this.#takeOver(old, true);
  }

  async #wake(old: readonly NodeId[]): Promise<void> {
    const { time, network } = this.#cluster;
    this.#setting.note(`${old.join(" ")} come back`);
    network.heal();
    this.#faults.cutOff = this.#random() < 0.5 ? old : [];
    time.timers.after(this.#random() * unawareMsMax, () => (this.#faults.cutOff = []));
    for (const id of old)
      time.timers.after(this.#random() ** 4 * unawareMsMax, () => this.#cluster.resume(id));
    await this.#expect("S7", () => this.#whoRuns(old));
    for (const successor of this.#plan.successors) {
      const { parts } = this.#cluster.life(successor).node!;
      const member = old.find((id) => parts.cluster.members.get(id) !== undefined);
      this.#check("S7", member && `${successor} has admitted ${member}`);
    }
  }

  /** Waits until all these nodes report that the bucket has everything up to now. */
  #catchUp(ids: readonly NodeId[]): Promise<boolean> {
    const { time } = this.#cluster;
    const since = time.now + clockToleranceMs;
    return this.#expect("S9", () => {
      for (const { id, node, problem } of ids.map((each) => this.#cluster.life(each))) {
        const status = node!.parts.feature(bucketFeature)!.status().bucket!;
        const why = problem?.message ?? status.problem;
        if (why !== undefined || status.lagMs > time.now - since) return `${id}: ${why ?? "lags"}`;
      }
      return undefined;
    });
  }

  async #audit(isLossy: boolean): Promise<void> {
    const { scenario, functions, violations } = this.#setting;
    const last = this.#watch.copy();
    for (const store of [...this.#watch.swept.values(), last]) {
      const audit = await Audit.of(store, scenario, functions);
      for (const { key } of store.kept)
        this.#check(store === last ? "S3" : "S4", await audit.damageOf(key));
      for (const instant of shuffled(store.kept, this.#random).slice(0, loadCount)) {
        const copy = await audit.load(dateOf(instant));
        const problem = typeof copy === "string" ? copy : this.#gapIn(numbersIn([copy]), 0);
        this.#check("S3", problem && `${instant.key}: ${problem}`);
        if (typeof copy !== "string" && !isLossy)
          judgePurses([copy], `in ${instant.key}`, violations);
      }
    }
  }

  /** Names a missing number of a series that must reach at least `least`. */
  #gapIn(numbers: readonly number[], least: number): string | undefined {
    const last = Math.max(least, ...numbers);
    for (let number = this.#excused + 1; number <= last; number++)
      if (!numbers.includes(number)) return `number ${number} of ${last} is missing`;
    return undefined;
  }

  #whoRuns(ids: readonly NodeId[]): string | undefined {
    const id = ids.find((each) => ["up", "paused"].includes(this.#cluster.life(each).state));
    return id && `${id} still runs`;
  }

  #expect(invariant: InvariantName, problem: () => string | undefined): Promise<boolean> {
    return eventually(this.#setting, { limitMs, pollMs }, invariant, problem);
  }

  #check(invariant: InvariantName, problem: string | undefined): void {
    this.#setting.violations.check(invariant, problem === undefined, () => problem ?? "");
  }

  #nodes(ids: readonly NodeId[]): LatticeNode[] {
    return this.#cluster.running().filter(({ identity }) => ids.includes(identity.id));
  }

  #pick<T>(from: readonly T[]): T | undefined {
    return from[randomBelow(this.#random, Math.max(1, from.length))];
  }
}
