/**
 * Searches keys amid writes, transactions, deploys, rollbacks and low memory, and has each answer
 * compared with the keys' state. The run ends with single changes in a quiet cluster, after each of
 * which all searches, the live ones too, have only one right answer.
 */
import { isDeepStrictEqual } from "node:util";
import type { Client } from "../../../src/client/client.ts";
import { codeFunction } from "../../../src/features/deploy/code-store.ts";
import { LatticeError } from "../../../src/model/error.ts";
import { randomBelow, type Random } from "../../../src/model/random.ts";
import { seededRandom } from "../../../src/platform/seeded-random.ts";
import { plainOf } from "../../../src/state/plain.ts";
import type { SimulatedCluster } from "../../../src/testing/simulated-cluster.ts";
import type { Faults } from "../faults/faults.ts";
import type { Violations } from "../judges/invariants.ts";
import type { Observer } from "../judges/observer.ts";
import {
  judgeSearch,
  rightAnswer,
  type Answer,
  type Possible,
  type Search,
} from "../judges/search-judge.ts";
import type { Scenario } from "../scenario.ts";
import { shuffled } from "../shuffled.ts";
import {
  binCount,
  editions,
  stockKeys,
  stockState,
  valuesOf,
  type Edition,
  type Lot,
  type StockFunctions,
} from "./stock-functions.ts";
import { spareRowCount, type StockReleases } from "./stock-releases.ts";

interface Setting {
  readonly cluster: SimulatedCluster;
  readonly scenario: Scenario;
  readonly violations: Violations;
  readonly faults: Faults;
  readonly observer: Pick<Observer, "coldReadCount">;
  readonly releases: StockReleases;
  readonly client: Client<unknown>;
}

/** The states that each key may have had, by its place. `undefined` stands for none. */
type States = (Lot | undefined)[][];
/** What a write makes of one key. */
type Change = readonly [place: number, lot: Lot | undefined];
type Live = { readonly search: Search; shown?: Answer };

const mistakes: readonly string[] = ["handler_error", "invalid_argument", "internal"];
/** How many of each a run has, for each search. */
const perSearch = { writes: 0.6, releases: 0.1, shortages: 0.05 };
/** With so much in use, a node takes 57 % of its memory for live data, and still refuses nothing. */
const shortShare = 0.785;
const shortMs = { min: 1_500, max: 6_000 };
const fadeMsMax = 600;
const quietReleaseCount = 4;
/** How long a live search may take to show a change: in a quiet cluster, and after faults. */
const patience = { quietMs: 2_000, faultsMs: 30_000 };

export class SearchCalls {
  readonly #setting: Setting;
  readonly #client: Client<StockFunctions>;
  readonly #random: Random;
  readonly #lives: Live[] = [];
  readonly #abort = new AbortController();
  readonly #openWrites = new Set<readonly Change[]>();
  /** The changes of writes whose outcome is unknown. A merge may bring them in much later. */
  readonly #doubtful: Change[] = [];
  /** The newest acknowledged changes of each key. A power cut may take back all that has followed them. */
  readonly #durable = new Set<Change>(stockKeys.map((_, place) => [place, undefined]));
  readonly #openSearches = new Set<States>();
  /** What each key was when it last had a primary, and what writes may have made of it since. */
  readonly #lastKnown: States = stockKeys.map(() => [undefined]);
  #stamp = 0;
  #orderCount = 0;

  constructor(setting: Setting) {
    this.#setting = setting;
    this.#client = setting.client;
    this.#random = seededRandom(setting.scenario.seed, "searches");
  }

  /** Whether this entity may have been removed in the end. */
  static mayGo(name: string): boolean {
    return ["stock/", "delivery/", codeFunction].some((start) => name.startsWith(start));
  }

  start(): void {
    const { searchCount, durationMs } = this.#setting.scenario;
    const spread = (share: number, act: () => unknown): void => {
      for (let i = 0; i < share * searchCount; i++) this.#within(durationMs, act);
    };
    for (const place of stockKeys.keys()) this.#within(0, () => this.#put(place));
    spread(1, () => this.#search(this.#drawSearch()));
    spread(perSearch.writes, () => this.#write());
    spread(perSearch.shortages, () => this.#runShort());
    spread(perSearch.releases, () => {
      this.burst(patience.quietMs);
      return this.#release();
    });
    for (const search of [this.#drawPage(), this.#drawTotal()])
      this.#within(durationMs / 4, () => this.#watch(search));
  }

  /** Writes and searches at a moment of interest, such as one at which a fault is aimed. */
  burst(withinMs: number): void {
    this.#within(withinMs, () => this.#write());
    this.#within(2 * withinMs, () => this.#search(this.#drawSearch()));
  }

  /** @param rest waits until nothing is under way */
  async finish(rest: () => Promise<void>): Promise<void> {
    const { cluster, faults } = this.#setting;
    const { time } = cluster;
    const isIdle = (): boolean =>
      this.#openWrites.size + this.#openSearches.size === 0 &&
      cluster.running().every(({ deploys }) => deploys!.underWay.length === 0) &&
      // A node that has missed a release during the faults catches up by itself.
      new Set(this.#editions()).size <= 1;
    await time.run({ untilAt: time.now + 4 * patience.faultsMs, condition: isIdle });
    await this.#judgeQuietly("after the faults", rest, patience.faultsMs);
    for (let i = 0; i < quietReleaseCount; i++) {
      if (this.#random() < 0.3) this.#runShort();
      for (const act of [() => this.#write(), () => this.#release()]) {
        const when = `after ${await time.settled(act())}`;
        faults.ledger.note(`searches are judged ${when}`);
        await this.#judgeQuietly(when, rest, patience.quietMs);
      }
    }
    this.#abort.abort();
  }

  /** The searches are made at once, so that no index gets time to catch up. */
  async #judgeQuietly(when: string, rest: () => Promise<void>, patienceMs: number): Promise<void> {
    const { cluster, violations } = this.#setting;
    const { time } = cluster;
    const searches: Search[] = [{ type: "list" }, this.#drawPage(), this.#drawTotal()];
    const answers = await time.settled(Promise.all(searches.map((one) => this.#answerTo(one))));
    await rest();
    const possible = possibleOf(this.#states(), this.#editions());
    for (const [at, search] of searches.entries())
      judgeSearch({ search, answer: answers[at], when }, possible, violations);
    const isRight = ({ search, shown }: Live): boolean =>
      isDeepStrictEqual(shown, rightAnswer(search, possible));
    const untilAt = time.now + patienceMs;
    while (time.now < untilAt && !this.#lives.every(isRight)) await time.sleep(100);
    for (const live of this.#lives) {
      violations.check("I3", isRight(live), () => {
        const right = JSON.stringify(rightAnswer(live.search, possible));
        return `${when}, ${JSON.stringify(live)}, not ${right}`;
      });
    }
  }

  /** Judges an answer by all states and editions that there have been since the search began. */
  async #search(search: Search): Promise<void> {
    const { cluster, scenario, faults, releases, violations } = this.#setting;
    const [states, before] = [this.#states(), this.#editions()];
    const [switchCount, beganAt] = [releases.switches.length, Math.round(cluster.time.now)];
    for (const changes of [...this.#openWrites, this.#doubtful]) addTo(states, changes);
    const durable = [...this.#durable];
    this.#openSearches.add(states);
    const answer = await this.#answerTo(search).finally(() => this.#openSearches.delete(states));
    // Keys may go back to older states.
    if (faults.lossy.length > 0 && !scenario.hasDisks) return;
    if (faults.lossy.some(({ until }) => until >= beganAt)) addTo(states, durable);
    for (const [place, lots] of this.#states().entries()) states[place]!.push(...lots);
    const possible = possibleOf(states, [...before, ...releases.switches.slice(switchCount)]);
    const when = `from ${beganAt} to ${Math.round(cluster.time.now)} ms`;
    judgeSearch({ search, answer, when }, possible, violations);
  }

  async #answerTo(search: Search): Promise<Answer> {
    if (search.type !== "list") return essenceOf(await this.#pending(search));
    const items = [];
    for await (const match of this.#client.find("stock", {})) items.push(match);
    return { items };
  }

  #pending(search: Exclude<Search, { type: "list" }>) {
    const { signal } = this.#abort;
    if (search.type === "total") {
      const where = { amount: { gte: search.least } };
      return this.#client.total("stock", { where, by: "bin", sum: "amount", signal });
    }
    const { bin, offset, limit } = search;
    const options = { order: "amount", offset, limit, signal } as const;
    return this.#client
      .find("stock", bin === undefined ? {} : { bin }, options)
      .page({ count: true });
  }

  async #watch(search: Exclude<Search, { type: "list" }>): Promise<void> {
    const live: Live = { search };
    this.#lives.push(live);
    for await (const answer of this.#pending(search).watch()) live.shown = essenceOf(answer);
  }

  async #write(): Promise<string> {
    const places = shuffled([...stockKeys.keys()], this.#random);
    const place = places[0]!;
    const draw = this.#random();
    if (draw < 0.55) return this.#put(place).then(() => "a write");
    if (draw < 0.85) {
      const lots = places.slice(0, 3).map((one) => ({ place: one, stamp: ++this.#stamp }));
      const done = this.#client.get("delivery", "d").with(this.#callOptions).putAll(lots);
      await this.#during(
        lots.map((lot) => [lot.place, lot]),
        done,
      );
      return "a transaction";
    }
    const stock = this.#stock(place);
    const fadeMs = 1 + randomBelow(this.#random, fadeMsMax);
    const faded = (): Promise<void> => this.#pause(2 * fadeMsMax);
    const done = draw < 0.92 ? stock.discard() : stock.fade(fadeMs).then(faded);
    await this.#during([[place, undefined]], done);
    return draw < 0.92 ? "a delete" : "an expiry";
  }

  #put(place: number): Promise<void> {
    const lot = { place, stamp: ++this.#stamp };
    return this.#during([[place, lot]], this.#stock(place).put(lot));
  }

  /** Tells all searches that overlap with a write what it may have changed. */
  async #during(changes: readonly Change[], write: Promise<void>): Promise<void> {
    this.#openWrites.add(changes);
    for (const states of this.#openSearches) addTo(states, changes);
    const replaced = [...this.#durable].filter(([place]) => changes.some(([one]) => one === place));
    try {
      await write;
      for (const change of replaced) this.#durable.delete(change);
      for (const change of changes) this.#durable.add(change);
    } catch (error) {
      if (error instanceof LatticeError && error.indeterminate) this.#doubtful.push(...changes);
      throw error;
    } finally {
      this.#openWrites.delete(changes);
      addTo(this.#lastKnown, changes);
    }
  }

  /** Has any node deploy an edition, undo the last deploy, or go back to any release. */
  async #release(): Promise<string> {
    const nodes = this.#setting.cluster.running().filter(({ isReady }) => isReady);
    if (nodes.length === 0) return "nothing";
    const deploys = this.#pick(nodes).deploys!;
    const order = { id: `order-${++this.#orderCount}`, by: "ann" };
    const { history } = deploys.running;
    const draw = this.#random();
    const isRollback = draw < 0.35 && history[0]?.previous !== undefined;
    const edition = this.#pick(editions);
    const what = isRollback ? "a rollback" : `a deploy of "${edition}"`;
    this.#setting.faults.ledger.note(`${what} begins`);
    if (isRollback)
      await deploys.rollBack(order, draw < 0.1 ? this.#pick(history).number : undefined);
    else await deploys.deploy(order, "stock.ts", new TextEncoder().encode(edition), { trialMs: 0 });
    return what;
  }

  /** Makes a node short of memory for a while. */
  #runShort(): void {
    const { cluster, faults, releases } = this.#setting;
    const lives = faults.ledger.living();
    if (lives.length === 0) return;
    const { id, node, platform } = this.#pick(lives);
    const spareCount = spareRowCount(node!);
    faults.ledger.note(`${id} is short of memory`);
    platform.memory.used = shortShare;
    cluster.time.timers.after(shortMs.min + this.#random() * (shortMs.max - shortMs.min), () => {
      platform.memory.used = 0;
      if (spareRowCount(node!) === 0) releases.counts["spare index rows dropped"] += spareCount;
    });
  }

  /** The state of each key on its primary. While it has none, any copy may win. */
  #states(): States {
    const { faults, observer } = this.#setting;
    const all = faults.ledger.living().map(({ node }) => node!.parts);
    return stockKeys.map((key, place) => {
      const name = `stock/${key}`;
      const termOf = ({ partitions }: (typeof all)[number]): number =>
        partitions.replica(partitions.partitionOf(name))?.standing.synced?.number ?? 0;
      // A node that is paused or cut off may not know yet that it has been replaced.
      const leaders = all.filter(
        (one) =>
          one.partitions.isPrimary(one.partitions.partitionOf(name)) &&
          all.every((other) => termOf(other) <= termOf(one)),
      );
      const isLed = leaders.length > 0;
      const lots = (isLed ? leaders : all).flatMap(({ partitions, expiryNow, hooks }) => {
        const partition = partitions.partitionOf(name);
        const replica = partitions.replica(partition);
        if (replica === undefined) return [];
        if (replica.isCold(name)) observer.coldReadCount += 1;
        // A transaction may have been answered before its keys apply it.
        const open = hooks.transactor!.outcomesIn(partition).filter((one) => one.name === name);
        return [replica.glance(name), ...open].map((entity) => {
          const isGone = entity === undefined || entity.isBlank || entity.hasExpired(expiryNow());
          return isGone ? undefined : plainOf(entity, stockState).lot;
        });
      });
      if (!isLed) return [...lots, ...this.#lastKnown[place]!];
      this.#lastKnown[place] = [...lots];
      return lots;
    });
  }

  #editions(): Edition[] {
    const { faults, releases } = this.#setting;
    return faults.ledger.living().flatMap((life) => releases.editionOf(life) ?? []);
  }

  #drawSearch(): Search {
    const draw = this.#random();
    return draw < 0.3 ? { type: "list" } : draw < 0.7 ? this.#drawPage() : this.#drawTotal();
  }

  #drawPage(): Extract<Search, { type: "page" }> {
    const [bin, offset, limit] = [binCount + 1, 4, 6].map((n) => randomBelow(this.#random, n));
    return {
      type: "page",
      ...(bin! < binCount && { bin: bin! }),
      offset: offset!,
      limit: limit! + 1,
    };
  }

  #drawTotal(): Extract<Search, { type: "total" }> {
    return { type: "total", least: this.#pick([0, 40]) };
  }

  get #callOptions(): { readonly timeoutMs: number } {
    return { timeoutMs: this.#setting.scenario.callTimeoutMs };
  }

  #stock(place: number) {
    return this.#client.get("stock", stockKeys[place]!).with(this.#callOptions);
  }

  /** Does something while the faults last, which may make it fail. */
  #within(ms: number, act: () => unknown): void {
    const { ledger } = this.#setting.faults;
    ledger.after(this.#random() * ms, () => {
      if (ledger.isOver) return;
      Promise.resolve(act()).catch((error: unknown) => {
        if (!(error instanceof LatticeError) || mistakes.includes(error.code)) throw error;
      });
    });
  }

  #pause(ms: number): Promise<void> {
    return new Promise((resolve) => void this.#setting.cluster.time.timers.after(ms, resolve));
  }

  #pick<T>(from: readonly T[]): T {
    return from[randomBelow(this.#random, from.length)]!;
  }
}

function addTo(states: States, changes: readonly Change[]): void {
  for (const [place, lot] of changes) states[place]!.push(lot);
}

function possibleOf(states: States, running: readonly Edition[]): Possible {
  const distinct = [...new Set(running)];
  const valuesAt = (place: number) =>
    states[place]!.flatMap((lot) => distinct.map((edition) => lot && valuesOf(edition, lot)));
  return new Map(stockKeys.map((key, place) => [key, valuesAt(place)]));
}

/** Leaves out what the keys' state does not determine, such as cursors and times. */
function essenceOf({ items, count, sum, groups }: Answer): Answer {
  return items === undefined
    ? { count: count!, sum: sum!, groups: groups! }
    : { items, count: count! };
}
