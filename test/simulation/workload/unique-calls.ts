/** A few members compete for fewer unique values, while others look them up. */
import { defineFunction } from "../../../src/definition/define-function.ts";
import { searcherOf } from "../../../src/client/searcher.ts";
import type { Functions } from "../../../src/definition/function-definition.ts";
import { crdt } from "../../../src/definition/kinds.ts";
import { claimIdOf, claimKeyOf } from "../../../src/features/unique/claims.ts";
import { LatticeError } from "../../../src/model/error.ts";
import { randomBelow } from "../../../src/model/random.ts";
import { seededRandom } from "../../../src/platform/seeded-random.ts";
import { plainOf } from "../../../src/state/plain.ts";
import type { SimulatedCluster } from "../../../src/testing/simulated-cluster.ts";
import type { History } from "../history.ts";
import { committedEntity } from "../judges/committed-entity.ts";
import type { Violations } from "../judges/invariants.ts";
import { judgeUnique, type Change, type KeyChange, type Sighting } from "../judges/unique-judge.ts";
import type { Scenario } from "../scenario.ts";

interface Wish {
  readonly values: readonly string[];
  readonly sleepMs: number;
  readonly way: "keep" | "fail" | "delete";
}

const keys = ["a", "b", "c", "d", "e"];
const values = ["x", "y", "z"];
const ways = ["keep", "keep", "fail", "delete"] as const;
const mistakes: readonly string[] = ["handler_error", "invalid_argument", "internal"];
const burstSize = 6;

export class UniqueCalls {
  readonly #scenario: Scenario;
  readonly #random;
  readonly #sightings: Sighting[] = [];
  readonly #answered: KeyChange[] = [];
  #cluster: SimulatedCluster | undefined;
  /** Orders all that happens on any node. */
  #tick = 0;

  /** Each member logs its changes, so its final state says when it has held what. */
  readonly #member = defineFunction({
    whenSplit: "serve",
    state: { changes: crdt.register<readonly Change[]>([]), visits: crdt.counter() },
    handlers: {
      take: async (ctx, wish: Wish) => {
        const changes = ctx.state.changes.value;
        if (wish.way === "delete") ctx.delete();
        await ctx.claim("name", wish.values);
        await ctx.sleep(wish.sleepMs);
        if (wish.way === "fail") ctx.fail("failed_precondition", "on purpose");
        ctx.state.changes.set([...changes, { tick: ++this.#tick, values: wish.values }]);
        return this.#tick;
      },
      visit: (ctx) => ctx.state.visits.add(1),
    },
  });

  constructor(scenario: Scenario) {
    this.#scenario = scenario;
    this.#random = seededRandom(scenario.seed, "unique values");
  }

  get functions(): Functions {
    return this.#scenario.claimBurstCount > 0 ? { member: this.#member } : {};
  }

  /** Whether this entity may have been removed in the end. */
  static mayGo(name: string): boolean {
    return name.startsWith(claimKeyOf(""));
  }

  start(cluster: SimulatedCluster): void {
    const { claimBurstCount, durationMs, latencyMs } = this.#scenario;
    if (claimBurstCount > 0) this.#cluster = cluster;
    for (let i = 0; i < claimBurstCount; i++)
      cluster.time.timers.after(this.#random() * durationMs, () => this.burst(12 * latencyMs));
  }

  /** Also for the moments at which faults are aimed. */
  burst(withinMs: number): void {
    for (let i = 0; i < burstSize; i++)
      this.#cluster?.time.timers.after(this.#random() * withinMs, () => void this.#call());
  }

  end(): void {
    this.#cluster = undefined;
  }

  judge(cluster: SimulatedCluster, history: History, violations: Violations): void {
    const { lossy, hasDisks, wasDegraded } = history;
    if (this.#scenario.claimBurstCount === 0 || (lossy.length > 0 && !hasDisks)) return;
    const nodes = cluster.running();
    const changes = keys.map((key) => {
      const entity = committedEntity(nodes, `member/${key}`);
      return [key, entity ? plainOf(entity, this.#member.state).changes : []] as const;
    });
    const withClaimKey = values.filter(
      (value) =>
        committedEntity(nodes, claimKeyOf(claimIdOf("member", "name", value)))?.isBlank === false,
    );
    const logged = new Set(changes.flatMap(([, log]) => log.map(({ tick }) => tick)));
    const overwritten = this.#answered.filter(({ tick }) => wasDegraded && !logged.has(tick));
    judgeUnique({ changes, overwritten, sightings: this.#sightings, withClaimKey }, violations);
  }

  async #call(): Promise<void> {
    const lives = [...(this.#cluster?.lives.values() ?? [])];
    const up = lives.filter((life) => life.state === "up" && life.node?.isReady === true);
    if (up.length === 0) return;
    const node = this.#pick(up).node!;
    const [key, from, dice] = [this.#pick(keys), ++this.#tick, this.#random()];
    const _member = this.#member;
    const timeoutMs = this.#scenario.callTimeoutMs;
    const member = node.get<typeof _member>("member", key).with({ timeoutMs });
    const wanted = values.filter(() => this.#random() < 0.25);
    const sleepMs = Math.ceil(this.#random() * 8 * this.#scenario.latencyMs);
    try {
      if (dice < 0.75) {
        const tick = await member.take({ values: wanted, sleepMs, way: this.#pick(ways) });
        this.#answered.push({ key, tick, values: wanted });
      } else if (dice < 0.85) await member.visit();
      else {
        const value = this.#pick(values);
        const searcher = searcherOf<Functions>(node.searches);
        const holder = await searcher.holderOf("member", "name", value, { timeoutMs });
        if (holder !== undefined) this.#saw([holder], [value], from);
      }
    } catch (error) {
      if (!(error instanceof LatticeError) || mistakes.includes(error.code)) throw error;
      const others = keys.filter((other) => other !== key);
      if (error.code === "already_exists") this.#saw(others, wanted, from);
    }
  }

  #saw(holders: readonly string[], held: readonly string[], from: number): void {
    this.#sightings.push({ keys: holders, values: held, from, to: ++this.#tick });
  }

  #pick<T>(from: readonly T[]): T {
    return from[randomBelow(this.#random, from.length)]!;
  }
}
