/**
 * Users watch queries over several keys, while they change those keys. Most faults make every query
 * run again, which hides a missed update. So the run ends with single changes in a quiet cluster,
 * and all watchers are judged after each.
 */
import { isDeepStrictEqual } from "node:util";
import type { Client } from "../../../src/client/client.ts";
import type { CallOptions } from "../../../src/definition/calling/call-options.ts";
import type { Functions } from "../../../src/definition/function-definition.ts";
import { watchFeature } from "../../../src/features/watch/feature.ts";
import { LatticeError } from "../../../src/model/error.ts";
import { randomBelow, type Random } from "../../../src/model/random.ts";
import { seededRandom } from "../../../src/platform/seeded-random.ts";
import { partitionOf } from "../../../src/ring/partition.ts";
import { anybody, type Authenticate } from "../../../src/runtime/clients/access.ts";
import type { SimulatedCluster } from "../../../src/testing/simulated-cluster.ts";
import type { Faults } from "../faults/faults.ts";
import { NetworkFaults } from "../faults/network-faults.ts";
import type { Violations } from "../judges/invariants.ts";
import type { Scenario } from "../scenario.ts";
import { shuffled } from "../shuffled.ts";
import { QueryWatcher, type WatchedQuery } from "./query-watcher.ts";
import {
  cardKeys,
  lanes,
  lastingKeys,
  passingKeys,
  watchedFunctions,
  type WatchedFunctions,
} from "./watched-functions.ts";

/** A token is its user's name. The clients of other workloads have none. */
export const authByName: Authenticate = ({ token = "other" }) => ({ ...anybody, id: token });

/** The watches of users who are not `direct` are forwarded by the one node that they talk to. */
const users = [
  { auth: "ann", direct: true },
  { auth: "bob", direct: false },
  { auth: "cat", direct: false },
];
const keyQueries = ["shelf", "all", "wrapped", "readable"] as const;
const searchQueries = ["page", "matches", "total"] as const;
const quietChangeCount = 5;
const fadeMsMax = 600;
/** How long a watcher may take to show a change: in a quiet cluster, after a cut, and after faults. */
const patience = { quietMs: 1_500, cutMs: 5_000, faultsMs: 30_000 };
const pauseMs = 400;

interface Setting {
  readonly cluster: SimulatedCluster;
  readonly scenario: Scenario;
  /** All functions of the cluster. */
  readonly functions: Functions;
  readonly violations: Violations;
  readonly faults: Faults;
  readonly clients: readonly Client<WatchedFunctions>[];
}

/** Connects a client for each user, if the scenario has watched queries. */
export async function connectUsers(cluster: SimulatedCluster, scenario: Scenario) {
  if (scenario.watchedCallCount === 0) return [];
  const nodes = [...cluster.lives.keys()];
  const connecting = users.map((user) => cluster.connect<WatchedFunctions>(nodes, user));
  return cluster.time.settled(Promise.all(connecting));
}

export class WatchedCalls {
  readonly #setting: Setting;
  readonly #random: Random;
  readonly #watchers: readonly QueryWatcher[];
  /** The highest count of each lasting card that a majority has acknowledged. */
  readonly #answered = new Map<string, number>();
  readonly #actions: Promise<void>[] = [];

  constructor(setting: Setting) {
    this.#setting = setting;
    this.#random = seededRandom(setting.scenario.seed, "watched queries");
    const queries = ["pinned", this.#pick(keyQueries), this.#pick(searchQueries)] as const;
    this.#watchers = users.flatMap((_, user) =>
      queries.map((query) => new QueryWatcher(this.#queryOf(user, query), setting.violations)),
    );
  }

  /** Whether this entity may have been removed in the end. */
  static mayGo(name: string): boolean {
    return passingKeys.some((key) => name === `card/${key}`);
  }

  start(): void {
    const { watchedCallCount, durationMs } = this.#setting.scenario;
    this.#openAll();
    for (let i = 0; i < watchedCallCount; i++) this.callWithin(durationMs);
  }

  /** Also for the moments at which faults are aimed. */
  callWithin(withinMs: number): void {
    const { ledger } = this.#setting.faults;
    ledger.after(this.#random() * withinMs, () => {
      if (!ledger.isOver) this.#actions.push(this.#doSomething());
    });
  }

  /**
   * Judges and ends the watches. Call it when the faults and all other watched searches have ended.
   * @param rest waits until nothing is under way
   */
  async finish(rest: () => Promise<void>): Promise<void> {
    const { cluster } = this.#setting;
    await this.#all(this.#actions);
    this.#openAll();
    await cluster.time.sleep(patience.quietMs);
    await rest();
    await this.#judgeRecovery();
    await this.#judgeQuietChanges(rest);
    for (const watcher of this.#watchers) watcher.close();
  }

  /** Call it after `finish`, once the other workloads have ended their watched queries too. */
  async judgeRelease(): Promise<void> {
    const { cluster, violations, clients } = this.#setting;
    const holder = () =>
      cluster.running().find(({ parts }) => parts.feature(watchFeature)!.interests.count > 0);
    await this.#until(() => holder() === undefined);
    violations.check("W4", holder() === undefined, () => `${holder()!.identity.id} still does`);
    await this.#all(clients.map((client) => client.close()));
  }

  async #doSomething(): Promise<void> {
    const { cluster, scenario, functions } = this.#setting;
    const draw = this.#random();
    if (draw < 0.15) this.#pick(this.#watchers).close();
    this.#openAll();
    const nodes = cluster.running().filter(({ isReady }) => isReady);
    if (draw > 0.95 && nodes.length > 0) await this.#pick(nodes).reload(functions);
    try {
      await this.#change({ timeoutMs: scenario.callTimeoutMs });
    } catch (error) {
      if (!(error instanceof LatticeError) || error.code === "handler_error") throw error;
    }
    const some = this.#watchers.filter(() => this.#random() < 0.3);
    await Promise.all(some.map((watcher) => this.#sync(watcher)));
  }

  async #change(options: CallOptions): Promise<"a move" | "a pin" | "a delete" | "an expiry"> {
    const client = this.#pick(this.#setting.clients);
    const passing = client.get("card", this.#pick(passingKeys)).with(options);
    const draw = this.#random();
    if (draw < 0.1) return passing.discard().then(() => "a delete");
    if (draw < 0.25) return passing.fade(1 + this.#random() * fadeMsMax).then(() => "an expiry");
    if (draw < 0.8) return this.#move(this.#pick(cardKeys), options).then(() => "a move");
    const keys = shuffled(cardKeys, this.#random).slice(0, randomBelow(this.#random, 4));
    await client.get("shelf", lanes[0]!).with(options).pin(keys);
    return "a pin";
  }

  async #move(key: string, options: CallOptions): Promise<void> {
    const card = this.#pick(this.#setting.clients).get("card", key);
    const reply = await card.with({ ...options, reply: "full" }).move(this.#pick(lanes));
    if (reply.degraded || !lastingKeys.includes(key)) return;
    this.#answered.set(key, Math.max(reply.value, this.#answered.get(key) ?? 0));
  }

  #sync(watcher: QueryWatcher): Promise<boolean> {
    const { faults, scenario } = this.#setting;
    return watcher.sync(this.#answered, () => faults.lossy.length > 0 && !scenario.hasDisks);
  }

  /** A watcher whose node died unnoticed finds out when its link has been silent for a while. */
  async #judgeRecovery(): Promise<void> {
    const { cluster, violations } = this.#setting;
    const watchers = this.#watchers;
    const fresh = await this.#all(watchers.map(({ query }) => query.call()));
    await this.#until(() => watchers.every(({ shown }, i) => isDeepStrictEqual(shown, fresh[i])));
    await this.#all(watchers.map((watcher) => watcher.compare("W1", "the faults")));
    const untilAt = cluster.time.now + patience.faultsMs;
    let behind = watchers;
    while (behind.length > 0 && cluster.time.now < untilAt) {
      const synced = await this.#all(behind.map((watcher) => this.#sync(watcher)));
      behind = behind.filter((_, i) => !synced[i]);
      await cluster.time.sleep(pauseMs);
    }
    violations.check("W5", behind.length === 0, () => `${behind[0]!.query.name} does not sync`);
  }

  async #judgeQuietChanges(rest: () => Promise<void>): Promise<void> {
    const { cluster, functions, faults, scenario } = this.#setting;
    const judge = async (after: string, patienceMs = patience.quietMs): Promise<void> => {
      faults.ledger.note(`watchers await ${after}`);
      await cluster.time.sleep(patienceMs);
      await rest();
      await this.#all(this.#watchers.map((watcher) => watcher.compare("W1", after)));
    };
    for (let i = 0; i < quietChangeCount; i++)
      await judge(await cluster.time.settled(this.#change({})));
    await this.#judgeSync();
    await this.#moveDuringCut(rest);
    await judge("a lost link", patience.cutMs);
    for (const node of cluster.running()) {
      await cluster.time.settled(
        node.reload({ ...functions, ...watchedFunctions(2, scenario.watchedDeadlineMs) }),
      );
      await cluster.time.sleep(this.#random() * pauseMs);
    }
    await judge("a deploy");
  }

  /** With no other write under way, a synced watch has exactly what a call returns. */
  async #judgeSync(): Promise<void> {
    const options = this.#random() < 0.5 ? { acks: 1 } : {};
    await this.#all([this.#move(this.#pick(cardKeys), options)]);
    const judged = this.#watchers.map(async (watcher) => {
      if (await this.#sync(watcher)) await watcher.compare("W3", "a sync");
    });
    await this.#all(judged);
  }

  /** Loses what a card's node tells the shelf's node about a change, too briefly for a key to move. */
  async #moveDuringCut(rest: () => Promise<void>): Promise<void> {
    const { cluster, faults, clients, scenario } = this.#setting;
    await cluster.time.settled(this.#pick(clients).get("shelf", lanes[0]!).pin(cardKeys));
    await cluster.time.sleep(pauseMs);
    await rest();
    const { routes } = cluster.running()[0]!.parts;
    const primaryOf = (name: string, key: string): string =>
      routes.primaryOf(partitionOf(name, key, cluster.partitionCount));
    const host = primaryOf("shelf", lanes[0]!);
    const key = cardKeys.find((one) => primaryOf("card", one) !== host);
    if (key === undefined) return;
    const node = primaryOf("card", key);
    const network = new NetworkFaults(faults.ledger, []);
    const heal = network.cutPair(node, host, true, patience.cutMs);
    const moved = this.#move(key, { timeoutMs: patience.faultsMs });
    await cluster.time.sleep(50 + 8 * scenario.latencyMs);
    network.resetPair(node, host);
    heal();
    await cluster.time.settled(moved);
  }

  #queryOf(
    user: number,
    query: "pinned" | (typeof keyQueries | typeof searchQueries)[number],
  ): WatchedQuery {
    const { clients } = this.#setting;
    const [client, principal] = [clients[user]!, users[user]!.auth];
    const [shelf, overview] = [client.get("shelf", lanes[0]!), client.get("overview", lanes[0]!)];
    return {
      name: `${principal}'s watch of ${query}`,
      principal,
      watch: (signal) =>
        query === "pinned"
          ? shelf.with({ signal }).watch(query)
          : overview.with({ signal }).watch(query),
      call: () => (query === "pinned" ? shelf.pinned() : overview[query]()),
    };
  }

  #openAll(): void {
    for (const watcher of this.#watchers) watcher.open();
  }

  #all<T>(work: readonly Promise<T>[]): Promise<T[]> {
    return this.#setting.cluster.time.settled(Promise.all(work));
  }

  async #until(condition: () => boolean): Promise<void> {
    const { time } = this.#setting.cluster;
    await time.run({ untilAt: time.now + patience.faultsMs, condition });
  }

  #pick<T>(from: readonly T[]): T {
    return from[randomBelow(this.#random, from.length)]!;
  }
}
