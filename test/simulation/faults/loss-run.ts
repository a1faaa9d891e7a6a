/**
 * The end of some runs: all owners of a partition are lost, and an operator forgets them.
 *
 *   rest ─▶ owners die ─▶ forget ─▶ partitions begin anew, perhaps on two nodes, or on one that crashes ─▶ rest
 *
 * Owners with disks return before that, in the middle of it, or afterwards. If no partition is
 * left, nodes with a bucket may stop before the operator is done. They are then started again, and load it.
 */
import { isDeepStrictEqual } from "node:util";
import { decodeUtf8 } from "../../../src/codec/utf8.ts";
import { bucketFeature } from "../../../src/features/bucket/feature.ts";
import { lostPartitionsFeature } from "../../../src/features/lost-partitions/feature.ts";
import { entityName, nodeOf, type EntityName, type NodeId } from "../../../src/model/ids.ts";
import { randomBelow, type Random } from "../../../src/model/random.ts";
import type { LatticeNode } from "../../../src/node/lattice-node.ts";
import { seededRandom } from "../../../src/platform/seeded-random.ts";
import type { SimulatedCluster } from "../../../src/testing/simulated-cluster.ts";
import { viewsDiffer, whyBusy } from "../../../src/testing/why-busy.ts";
import { numbersIn, Series } from "../bucket/series.ts";
import { latecomerPrefix } from "../bucket/store-watch.ts";
import { contentsOf } from "../judges/contents.ts";
import { eventually } from "../judges/eventually.ts";
import { clockToleranceMs, type InvariantName, type Violations } from "../judges/invariants.ts";
import type { LossScenario, Scenario } from "../scenario.ts";

const limitMs = 240_000;
const pollMs = 100;
/** A node that is asked to recover begins after a quarter of a second, and takes about as long again. */
const foundingMs = 600;

interface LossSetting {
  readonly cluster: SimulatedCluster;
  readonly scenario: Scenario;
  readonly violations: Violations;
  readonly note: (text: string) => void;
}

export class LossRun {
  readonly #setting: LossSetting;
  readonly #cluster: SimulatedCluster;
  readonly #plan: LossScenario;
  readonly #random: Random;
  #survivors: NodeId[] = [];
  /** The keys that may expire at any time, and so are not judged. */
  readonly #expiring = new Set<EntityName>();

  constructor(setting: LossSetting, plan: LossScenario) {
    this.#setting = setting;
    this.#cluster = setting.cluster;
    this.#plan = plan;
    this.#random = seededRandom(setting.scenario.seed, "loss run");
  }

  async perform(): Promise<void> {
    const { time } = this.#cluster;
    const { bucket, replicas, hasDisks, partitionCount } = this.#setting.scenario;
    const returns = this.#returns;
    this.#survivors = this.#cluster.running().map(({ identity }) => identity.id);
    while (this.#survivors.length <= replicas) this.#add();
    if (!(await this.#rest()) || !(await this.#save())) return;
    const before = contentsOf(this.#cluster.running());
    const { victims, lost } = this.#loseOwners();
    const restart = (): void => victims.forEach((id) => this.#start(id));
    const mayStop = bucket !== undefined && !hasDisks && lost.length === partitionCount;
    const haveStopped = (): boolean =>
      mayStop && this.#survivors.every((id) => this.#cluster.life(id).state === "fatal");
    if (!(await this.#forget(victims, haveStopped))) return;
    if (bucket === undefined) {
      await time.sleep(3_000);
      const early = lost.find((partition) => this.#leaderOf(partition) !== undefined);
      this.#check("R1", early === undefined ? undefined : `partition ${early} has begun unasked`);
    }
    if (returns === "before") restart();
    if (returns === "meanwhile") time.timers.after(this.#random() * foundingMs, restart);
    if (haveStopped()) this.#startSurvivors();
    else if (returns !== "before" && !(await this.#recover())) return;
    // Durable calls need the seats of the lost owners filled.
    while (returns === "after" && 2 * this.#survivors.length <= replicas) this.#add();
    if ((await this.#rest()) && (await this.#write(restart))) await this.#judgeKeys(before, lost);
  }

  get #returns(): LossScenario["returns"] | "never" {
    return this.#setting.scenario.hasDisks ? this.#plan.returns : "never";
  }

  /** Writes to some keys, while owners that are late come back. Returns whether the cluster then comes to rest. */
  async #write(restart: () => void): Promise<boolean> {
    const { time } = this.#cluster;
    const series = new Series(time.timers);
    series.last = Math.max(0, ...numbersIn(this.#cluster.running()));
    const first = series.last + 1;
    series.write(200, () => this.#any);
    await time.sleep(2_000);
    if (this.#returns === "after") restart();
    await time.sleep(2_000);
    series.end();
    if (!(await this.#rest()) || !(await this.#save())) return false;
    const numbers = numbersIn(this.#cluster.running());
    this.#check("R2", series.last < first + 4 ? "a key takes no calls" : undefined);
    for (let number = first; number <= series.last; number++)
      this.#check("R2", numbers.includes(number) ? undefined : `number ${number} is missing`);
    return true;
  }

  async #judgeKeys(
    before: ReadonlyMap<EntityName, unknown>,
    lost: readonly number[],
  ): Promise<void> {
    const returns = this.#returns;
    // A key that has begun empty is stored without state if others follow it.
    const after = new Map([...contentsOf(this.#cluster.running())].filter(hasState));
    const aside = await this.#cluster.time.settled(this.#keysAside());
    const { partitions } = this.#any.parts;
    const mayBeEmpty = this.#setting.scenario.bucket === undefined && returns !== "before";
    for (const [name, state] of [...before].filter(hasState)) {
      if (name.startsWith("latticework.") || this.#expiring.has(name)) continue;
      const isLost = lost.includes(partitions.partitionOf(name));
      const isGone = isLost && mayBeEmpty && (returns !== "meanwhile" || !after.has(name));
      const isRight = isDeepStrictEqual(isGone ? undefined : state, after.get(name));
      const change = `${name} was ${JSON.stringify(state)}, and is ${JSON.stringify(after.get(name))}`;
      this.#check("R2", isRight ? undefined : change);
      if (isLost && (returns === "after" || (isGone && returns === "meanwhile")))
        this.#check("R3", aside.has(name) ? undefined : `${name} was not set aside`);
    }
  }

  #loseOwners(): { victims: NodeId[]; lost: number[] } {
    const all = [...Array(this.#cluster.partitionCount).keys()];
    const replicas = all.map((one) => this.#leaderOf(one)!.parts.partitions.replica(one)!);
    for (const replica of replicas)
      for (const name of replica.entityNames())
        if ((replica.glance(name)?.expireAt ?? Infinity) < Infinity) this.#expiring.add(name);
    const owners = replicas.map((replica) => replica.owners!.processes.map(nodeOf));
    const victims = owners[randomBelow(this.#random, all.length)]!;
    this.#survivors = this.#survivors.filter((id) => !victims.includes(id));
    this.#setting.note(`lose ${victims.join(" ")}`);
    for (const id of victims) this.#cluster[this.#random() < 0.5 ? "crash" : "powerOff"](id);
    return { victims, lost: all.filter((one) => owners[one]!.every((id) => victims.includes(id))) };
  }

  async #forget(victims: readonly NodeId[], haveStopped: () => boolean): Promise<boolean> {
    for (const id of victims) {
      const node = this.#any;
      const isDead = () => node.parts.cluster.members.get(id)?.status === "dead";
      const problem = () => (isDead() || haveStopped() ? undefined : `${id} is not held dead`);
      if (!(await this.#expect("M2", problem))) return false;
      if (haveStopped()) break;
      this.#setting.note(`${node.identity.id} forgets ${id}`);
      node.forget(id);
    }
    return true;
  }

  /** Does what the answers of `forget` ask an operator to do, until every partition has an owner. */
  async #recover(): Promise<boolean> {
    const { time } = this.#cluster;
    const recoveryOf = ({ parts }: LatticeNode) =>
      parts.feature(lostPartitionsFeature)!.partitionRecovery;
    const founders = [this.#any, this.#any];
    for (const founder of founders) recoveryOf(founder).begin(true);
    if (this.#plan.founderCrashes && this.#setting.scenario.hasDisks) {
      const { id } = founders[0]!.identity;
      await time.sleep(this.#random() * foundingMs);
      this.#setting.note(`power off ${id}`);
      this.#cluster.powerOff(id);
      this.#start(id);
      await time.sleep(10_000);
    }
    for (const untilAt = time.now + limitMs; time.now < untilAt;) {
      const node = this.#any;
      const { lostCount, awaited, problem } = await time.settled(recoveryOf(node).recover(true));
      // A node that has restarted no longer knows which nodes were forgotten.
      const missed = this.#cluster.running().flatMap((one) => one.status().awaited);
      const isDone = lostCount === 0 && problem === undefined;
      if (isDone && missed.length === 0) return true;
      this.#setting.note(`${lostCount} are lost: ${problem ?? awaited.join()}`);
      for (const id of [...awaited, ...missed.map((one) => one.node)]) {
        const asked = this.#cluster.running().find((one) => knowsAsMissing(one, id));
        if (this.#cluster.life(id).state !== "up") asked?.forget(id);
      }
      this.#replaceIfAsked(problem);
      await time.sleep(1_000);
    }
    this.#check("R2", "the partitions stay lost");
    return false;
  }

  #replaceIfAsked(problem: string | undefined): void {
    if (problem?.includes("start replacements") !== true) return;
    while (2 * this.#survivors.length <= this.#setting.scenario.replicas) this.#add();
  }

  #start(id: NodeId): void {
    const join = this.#survivors.filter((other) => other !== id);
    this.#setting.note(`start ${id}`);
    this.#cluster.start(id, { join, bucket: this.#setting.scenario.bucket?.options });
  }

  #startSurvivors(): void {
    const join = this.#survivors;
    const bucket = this.#setting.scenario.bucket?.options;
    this.#setting.note(`${join.join(" ")} have stopped, and start again`);
    for (const id of join) this.#cluster.start(id, { join, createWith: join.length, bucket });
  }

  #add(): void {
    const id = `${latecomerPrefix}${this.#cluster.lives.size}`;
    this.#start(id);
    this.#survivors.push(id);
  }

  /** A running node that has never been lost. */
  get #any(): LatticeNode {
    const nodes = this.#cluster
      .running()
      .filter((one) => this.#survivors.includes(one.identity.id));
    return nodes[randomBelow(this.#random, nodes.length)]!;
  }

  #leaderOf(partition: number): LatticeNode | undefined {
    return this.#cluster.running().find(({ parts }) => parts.partitions.isPrimary(partition));
  }

  #rest(): Promise<boolean> {
    return this.#expect("R2", () => {
      // Too few nodes may be left for any to be ready.
      const starting = [...this.#cluster.lives.values()].find(
        ({ state, node }) => state === "up" && node?.parts.isOpen !== true,
      );
      const nodes = this.#cluster.running();
      if (starting !== undefined) return `${starting.id} admits no clients`;
      return viewsDiffer(nodes.map(({ parts }) => parts)) ?? whyBusy(nodes);
    });
  }

  /** Waits until the disks, and the bucket if there is one, have everything up to now. */
  async #save(): Promise<boolean> {
    const { time } = this.#cluster;
    const since = time.now + clockToleranceMs;
    await time.sleep(clockToleranceMs);
    return this.#expect("S9", () => {
      const { bucket } = this.#cluster.running()[0]!.parts.feature(bucketFeature)!.status();
      return bucket?.problem ?? ((bucket?.lagMs ?? 0) > time.now - since ? "it lags" : undefined);
    });
  }

  async #keysAside(): Promise<Set<EntityName>> {
    const names = new Set<EntityName>();
    for (const { parts } of this.#cluster.running()) {
      const folder = parts.foundation.disk?.folder;
      for (const { name, bytes } of (await folder?.list("set-aside").catch(() => [])) ?? []) {
        if (!name.endsWith(".jsonl")) continue;
        const content = new Uint8Array(bytes);
        await folder!.read(`set-aside/${name}`, 0, content);
        for (const line of decodeUtf8(content, 0, bytes).split("\n").slice(0, -1)) {
          const entry = JSON.parse(line) as { function: string; key: string };
          names.add(entityName(entry.function, entry.key));
        }
      }
    }
    return names;
  }

  #expect(invariant: InvariantName, problem: () => string | undefined): Promise<boolean> {
    return eventually(this.#setting, { limitMs, pollMs }, invariant, problem);
  }

  #check(invariant: InvariantName, problem: string | undefined): void {
    this.#setting.violations.check(invariant, problem === undefined, () => problem ?? "");
  }
}

function knowsAsMissing(node: LatticeNode, id: NodeId): boolean {
  const status = node.parts.cluster.members.get(id)?.status;
  return status === "dead" || status === "left" || node.status().unheard?.includes(id) === true;
}

function hasState([, state]: readonly [EntityName, unknown]): boolean {
  return Object.keys(state as object).length > 0;
}
