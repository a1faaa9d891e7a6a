/**
 * Searches and queries a few gauges through all nodes, while it writes them. A stale read shows only
 * for about one trip after a write, so the calls come in rounds: one node reads over and over, which
 * makes it use its own copies and keeps a question under way, and reads again the moment a write ends.
 */
import { searcherOf } from "../../../src/client/searcher.ts";
import { LatticeError } from "../../../src/model/error.ts";
import type { PartitionId } from "../../../src/model/ids.ts";
import { randomBelow } from "../../../src/model/random.ts";
import { compareTerms, type Term } from "../../../src/model/term.ts";
import type { LatticeNode } from "../../../src/node/lattice-node.ts";
import { seededRandom } from "../../../src/platform/seeded-random.ts";
import { partitionOf } from "../../../src/ring/partition.ts";
import { plainOf } from "../../../src/state/plain.ts";
import type { SimulatedCluster } from "../../../src/testing/simulated-cluster.ts";
import type { FaultLedger } from "../faults/fault-ledger.ts";
import { NetworkFaults } from "../faults/network-faults.ts";
import type { History } from "../history.ts";
import { committedEntity } from "../judges/committed-entity.ts";
import { judgeFreshness, type GaugeRead, type GaugeWrite } from "../judges/freshness-judge.ts";
import type { Violations } from "../judges/invariants.ts";
import type { Scenario } from "../scenario.ts";
import { gaugeFunctions, gaugeState, lastingKeys, type GaugeFunctions } from "./gauge-functions.ts";

type Gauge = GaugeFunctions["gauge"];
type Written = Pick<GaugeWrite, "key" | "level" | "stamp">;

/** How each kind of read gets its levels. The last two always go to the primaries. */
const ways = {
  find: "search",
  total: "search",
  page: "page",
  queryMany: "query",
  "hasty find": "search",
  query: "query",
} as const;
type Kind = keyof typeof ways;

const localKinds = ["find", "total", "page", "queryMany", "queryMany"] as const;
const kinds = Object.keys(ways) as Kind[];
const mistakes: readonly string[] = ["handler_error", "invalid_argument", "internal", "not_found"];
const writesPerRound = 3;
/** The most reads that run one after the other beside one write. */
const readsPerWrite = 3;
/** A search with so little time asks no question first. */
const hastyMs = 1_900;
/** The share of the aimed faults that get a round, and of the rounds in which a link is full. */
const ambushShare = 0.3;
const fullShare = 0.15;
/** Two of these are more than a link takes. */
const ballast = new Uint8Array(900_000);
const passingCount = 2;

export class GaugeCalls {
  readonly functions: GaugeFunctions | undefined;
  /** How often a round has filled a link. */
  fullLinkCount = 0;
  readonly #scenario: Scenario;
  readonly #random;
  readonly #servesSplits: boolean;
  readonly #writes: GaugeWrite[] = [];
  readonly #reads: GaugeRead[] = [];
  /** How many writes of each gauge have begun. */
  readonly #ceilings = new Map(lastingKeys.map((key) => [key, 0]));
  /** The gauges that are deleted again and again, unless a write of theirs is open or in doubt. */
  readonly #idle: string[] = [];
  /** The highest term of each partition so far. */
  readonly #terms = new Map<PartitionId, Term | undefined>();
  #ledger!: FaultLedger;
  /** Orders the beginnings and ends of all calls. */
  #tick = 0;

  constructor(scenario: Scenario) {
    this.#scenario = scenario;
    this.#random = seededRandom(scenario.seed, "gauges");
    this.#servesSplits = this.#random() < scenario.serveShare;
    if (scenario.searchRoundCount > 0)
      this.functions = gaugeFunctions(this.#servesSplits ? "serve" : "refuse");
  }

  /** Whether this entity may have been removed in the end. */
  static mayGo(name: string): boolean {
    return /^(gauge\/passing|panel\/)/.test(name);
  }

  get #cluster(): SimulatedCluster {
    return this.#ledger.cluster;
  }

  /** Arms the rounds. They end when the faults do. */
  start(ledger: FaultLedger): void {
    this.#ledger = ledger;
    const { searchRoundCount, durationMs } = this.#scenario;
    for (let i = 0; i < searchRoundCount; i++)
      ledger.after(this.#random() * durationMs, () => void this.#round(0));
  }

  ambush(withinMs: number): void {
    if (this.functions !== undefined && this.#random() < ambushShare) void this.#round(withinMs);
  }

  judge(history: History, violations: Violations): void {
    const stamps = lastingKeys.flatMap((key) => {
      const entity = committedEntity(this.#cluster.running(), `gauge/${key}`);
      return entity === undefined ? [] : [...plainOf(entity, gaugeState).stamps];
    });
    const records = { writes: this.#writes, reads: this.#reads, stamps: new Set(stamps) };
    const wasDegraded = history.wasDegraded && this.#servesSplits;
    judgeFreshness(records, { ...history, wasDegraded }, violations);
  }

  async #round(withinMs: number): Promise<void> {
    const [reader, kind] = [this.#anyNode(), this.#pick(localKinds)];
    const fillsLink = this.#random() < fullShare;
    await this.#read(reader, kind, this.#pick(lastingKeys));
    for (let i = 0; i < writesPerRound; i++) {
      await this.#pause(withinMs / writesPerRound);
      const key = this.#pick(lastingKeys);
      if (fillsLink && i === 0) this.#fillLink(this.#primaryOf(key), reader);
      await this.#readAroundWrite(reader, kind, key);
    }
  }

  async #readAroundWrite(reader: LatticeNode | undefined, kind: Kind, key: string): Promise<void> {
    const write = { isOver: false };
    const keepReading = async (): Promise<void> => {
      for (let i = 0; i < readsPerWrite && !write.isOver; i++) await this.#read(reader, kind, key);
      // If the reader was ahead of the primary, this read goes back in time.
      await this.#read(this.#primaryOf(key), this.#pick(kinds), key);
    };
    const reading = keepReading();
    await this.#pause(3 * this.#scenario.latencyMs);
    // At the primary, no trip lies between the commit and the next read.
    await this.#write(this.#random() < 0.6 ? this.#primaryOf(key) : this.#anyNode(), key);
    write.isOver = true;
    const other = this.#read(this.#anyNode(), this.#pick(kinds), key);
    await Promise.all([reading, other, this.#read(reader, kind, key)]);
  }

  /** Deltas wait for a full link, whereas the answer to a question goes straight out. */
  #fillLink(from: LatticeNode | undefined, to: LatticeNode | undefined): void {
    if (!this.#mayCall(from) || !this.#mayCall(to) || from === to) return;
    const keys = Array.from({ length: 32 }, (_, at) => `scale${at}`);
    const key = keys.find((one) => this.#primaryOf(one) === to);
    if (key === undefined) return;
    const [sender, receiver] = [from.identity.id, to.identity.id];
    new NetworkFaults(this.#ledger, []).narrow(sender, receiver, this.#scenario.latencyMs);
    const scale = from.get<Gauge>("gauge", key).with({ timeoutMs: hastyMs });
    for (let i = 0; i < 2; i++) void unlessFaulted(scale.weigh(ballast));
    this.#ledger.after(1, () => {
      if (from.parts.links.roomFor(receiver) === "full") this.fullLinkCount += 1;
    });
  }

  async #write(node: LatticeNode | undefined, key: string): Promise<void> {
    if (!this.#mayCall(node)) return;
    const [dice, end] = [this.#random(), this.#begin(`a write on ${node.identity.id}`)];
    let writing: Promise<readonly Written[]>;
    if (dice < 0.25) writing = this.#movePassing(node);
    else if (dice < 0.4 && !this.#servesSplits) writing = this.#raiseTwo(node, key);
    else writing = this.#raise(node, key, dice < 0.65 ? 1 : undefined);
    const written = (await unlessFaulted(writing)) ?? [];
    const span = end();
    for (const one of written) this.#writes.push({ ...span, ...one });
    this.#noteTerms();
  }

  async #raise(node: LatticeNode, key: string, acks: 1 | undefined): Promise<Written[]> {
    this.#count(key);
    const { value, degraded } = await this.#gauge(node, key, acks).raise();
    return degraded ? [] : [{ key, level: value[0], stamp: acks && value[1] }];
  }

  async #raiseTwo(node: LatticeNode, key: string): Promise<Written[]> {
    const keys = [key, this.#pick(lastingKeys.filter((other) => other !== key))];
    for (const one of keys) this.#count(one);
    const panel = node.get<GaugeFunctions["panel"]>("panel", key);
    const raised = await panel.with({ timeoutMs: this.#scenario.callTimeoutMs }).raiseAll(keys);
    return raised.map(([level], at) => ({ key: keys[at]!, level }));
  }

  /** A gauge whose write has failed or was degraded is left alone, because that write may yet arrive. */
  async #movePassing(node: LatticeNode): Promise<Written[]> {
    const isNew = this.#idle.length < passingCount && this.#random() < 0.2;
    const key = (isNew ? undefined : this.#idle.shift()) ?? `passing${this.#ceilings.size}`;
    const level = this.#count(key);
    const { degraded } = await this.#gauge(node, key).moveTo(level);
    if (degraded) return [];
    this.#idle.push(key);
    return [{ key, level }];
  }

  #count(key: string): number {
    const ceiling = (this.#ceilings.get(key) ?? 0) + 1;
    this.#ceilings.set(key, ceiling);
    return ceiling;
  }

  /** @param key the gauge to read, if not all are */
  async #read(node: LatticeNode | undefined, kind: Kind, key: string): Promise<void> {
    if (!this.#mayCall(node)) return;
    const way = ways[kind];
    // In a large cluster, a node seldom has copies of all the gauges that another one leads.
    const isSingle = kind === "query" || (kind === "queryMany" && this.#random() < 0.4);
    const keys = isSingle ? [key] : [...this.#ceilings.keys()];
    const parity =
      way !== "query" && this.#random() < 0.3 ? randomBelow(this.#random, 2) : undefined;
    this.#noteTerms();
    const stale = new Set(keys.filter((one) => this.#hasReplacedPrimary(one)));
    const end = this.#begin(`a ${kind} on ${node.identity.id}`);
    const found = await unlessFaulted(this.#levels(node, kind, keys, parity));
    if (found === undefined) return;
    const levels = new Map(found);
    const sights = keys.map((one) => ({
      key: one,
      level: levels.get(one) ?? 0,
      // A write that has agreed to degraded service may run twice.
      ceiling: this.#ceilings.get(one)! * (this.#servesSplits && lastingKeys.includes(one) ? 2 : 1),
      mayBeStale: stale.has(one),
    }));
    this.#reads.push({ ...end(), way, parity, sights });
    this.#noteTerms();
  }

  async #levels(
    node: LatticeNode,
    kind: Kind,
    keys: readonly string[],
    parity: number | undefined,
  ): Promise<(readonly [key: string, level: number])[]> {
    const searcher = searcherOf<GaugeFunctions>(node.searches);
    const timeoutMs = kind === "hasty find" ? hastyMs : this.#scenario.callTimeoutMs;
    const where = parity === undefined ? {} : { parity };
    const matches = searcher.find("gauge", where, { timeoutMs });
    switch (kind) {
      case "find":
      case "hasty find":
        return (await matches.page()).items.map(({ key, values }) => [key, values.level]);
      case "total": {
        const options = { where, by: "name", sum: "level", timeoutMs } as const;
        const { groups } = await searcher.total("gauge", options);
        return groups.map(({ value, sum }) => [value, sum]);
      }
      case "page":
        return (await matches.page({ query: "level" })).items.map((one) => [one.key, one.result]);
      case "queryMany": {
        const levels = await searcher.queryMany("gauge", keys, "level", undefined, { timeoutMs });
        return levels.map((level, at) => [keys[at]!, level]);
      }
      case "query":
        return [[keys[0]!, (await this.#gauge(node, keys[0]!).level()).value]];
    }
  }

  #gauge(node: LatticeNode, key: string, acks?: 1) {
    const timeoutMs = this.#scenario.callTimeoutMs;
    return node.get<Gauge>("gauge", key).with({ reply: "full", timeoutMs, acks });
  }

  /** Notes the beginning of a call, and returns the function that notes its end. */
  #begin(name: string) {
    const [from, beganAt] = [++this.#tick, this.#ledger.now];
    return () => ({ name, from, beganAt, to: ++this.#tick, endedAt: this.#ledger.now });
  }

  #noteTerms(): void {
    for (const { node } of this.#cluster.lives.values()) {
      for (const [partition, { term }] of node?.parts.partitions.held() ?? []) {
        if (compareTerms(term, this.#terms.get(partition)) > 0) this.#terms.set(partition, term);
      }
    }
  }

  #hasReplacedPrimary(key: string): boolean {
    const partition = this.#partitionOf(key);
    return this.#ledger.living().some(({ node }) => {
      const replica = node?.parts.partitions.replica(partition);
      const isLeading = replica?.serving === "primary";
      return isLeading && compareTerms(replica.term, this.#terms.get(partition)) < 0;
    });
  }

  #primaryOf(key: string): LatticeNode | undefined {
    const partition = this.#partitionOf(key);
    return this.#nodes().find(({ parts }) => parts.partitions.isPrimary(partition));
  }

  #partitionOf(key: string): PartitionId {
    return partitionOf("gauge", key, this.#cluster.partitionCount);
  }

  #mayCall(node: LatticeNode | undefined): node is LatticeNode {
    return !this.#ledger.isOver && node !== undefined && this.#nodes().includes(node);
  }

  #anyNode(): LatticeNode | undefined {
    return this.#pick(this.#nodes());
  }

  #nodes(): LatticeNode[] {
    const lives = [...this.#cluster.lives.values()];
    return lives.flatMap(({ state, node }) =>
      state === "up" && node?.isReady === true ? node : [],
    );
  }

  #pause(msMax: number): Promise<void> {
    return new Promise((resolve) => this.#ledger.after(this.#random() * msMax, resolve));
  }

  #pick<T>(from: readonly T[]): T {
    return from[randomBelow(this.#random, from.length)]!;
  }
}

/** Resolves with `undefined` if the call fails in a way that a fault explains. */
async function unlessFaulted<T>(call: Promise<T>): Promise<T | undefined> {
  try {
    return await call;
  } catch (error) {
    if (!(error instanceof LatticeError) || mistakes.includes(error.code)) throw error;
    return undefined;
  }
}
