/** Transactions among the tills of a tag, and C33: whether they are whole wherever a node holds them. */
import { LatticeError } from "../../../src/model/error.ts";
import { randomBelow } from "../../../src/model/random.ts";
import type { LatticeNode } from "../../../src/node/lattice-node.ts";
import { seededRandom } from "../../../src/platform/seeded-random.ts";
import type { Entity } from "../../../src/state/entity.ts";
import { plainOf } from "../../../src/state/plain.ts";
import type { SimulatedCluster } from "../../../src/testing/simulated-cluster.ts";
import type { History } from "../history.ts";
import type { Violations } from "../judges/invariants.ts";
import type { Scenario } from "../scenario.ts";
import { bankFunctions, tillsOf, tillTags, type Move } from "./bank-functions.ts";
import type { SimulatedClient } from "./workload.ts";

interface Tills {
  get(
    functionName: "till",
    key: string,
  ): { move(move: Move): Promise<void>; count(): Promise<void> };
}

interface MoveRecord extends Move {
  readonly from: string;
  answer: "ok" | "not run" | "unknown" | undefined;
}

type EntityOf = (name: string) => Entity | undefined;

const mistakes: readonly string[] = ["handler_error", "invalid_argument", "internal"];
const burstSize = 5;
const lookEveryMs = 250;

export class TransactionCalls {
  readonly #records: MoveRecord[] = [];
  readonly #cluster: SimulatedCluster;
  readonly #scenario: Scenario;
  readonly #violations: Violations;
  readonly #random;
  readonly #hooked = new WeakSet<LatticeNode>();
  #tills: Tills | undefined;

  constructor(cluster: SimulatedCluster, scenario: Scenario, violations: Violations) {
    this.#cluster = cluster;
    this.#scenario = scenario;
    this.#violations = violations;
    this.#random = seededRandom(scenario.seed, "transactions");
  }

  get unansweredCount(): number {
    return this.#records.filter(({ answer }) => answer === undefined).length;
  }

  start({ client }: SimulatedClient): void {
    const { transactionBurstCount, durationMs, latencyMs } = this.#scenario;
    if (transactionBurstCount === 0) return;
    this.#tills = client;
    for (let i = 0; i < transactionBurstCount; i++) {
      this.#cluster.time.timers.after(this.#random() * durationMs, () => this.burst(4 * latencyMs));
    }
    this.#look();
  }

  /** Also for the moments at which faults are aimed. */
  burst(withinMs: number): void {
    for (let i = 0; this.#tills !== undefined && i < burstSize; i++) {
      this.#cluster.time.timers.after(this.#random() * withinMs, () => this.#call());
    }
  }

  end(): void {
    this.#tills = undefined;
  }

  /** @param entityOf the final state */
  judge(entityOf: EntityOf, { lossy, hasDisks }: History): void {
    for (const { id, from, to, answer = "never" } of this.#records) {
      const counts = [from, ...to].map((key) => stateOf(entityOf, key).moves[id] ?? 0);
      const mustStay = answer === "ok" && (lossy.length === 0 || hasDisks);
      const allowed = mustStay ? [1] : answer === "not run" && lossy.length === 0 ? [0] : [0, 1];
      const holds =
        new Set(counts).size === 1 && allowed.includes(counts[0]!) && answer !== "never";
      this.#violations.check("C33", holds, () => {
        return `move ${id} of ${from} was answered ${answer}, and its tills count it ${counts.join(", ")} times`;
      });
    }
  }

  #call(): void {
    const random = this.#random;
    const keys = tillsOf(tillTags[randomBelow(random, tillTags.length)]!);
    const [from = ""] = keys.splice(randomBelow(random, keys.length), 1);
    const till = this.#tills?.get("till", from);
    if (till === undefined) return;
    if (random() < 0.15) return void till.count().catch(answerTo);
    const to = keys.slice(randomBelow(random, keys.length));
    const move = { id: `t${this.#records.length + 1}`, to, amount: 1 + randomBelow(random, 1e6) };
    const record: MoveRecord = { ...move, from, answer: undefined };
    this.#records.push(record);
    void till
      .move(move)
      .then(() => "ok" as const, answerTo)
      .then((answer) => (record.answer = answer));
  }

  /** At every copy from time to time, and at the primary whenever it shows a change. */
  #look(): void {
    for (const node of this.#cluster.running()) {
      for (const tag of tillTags) this.#checkSum(node, tag);
      if (this.#hooked.has(node)) continue;
      this.#hooked.add(node);
      node.parts.hooks.onCommit.push((_, { name }) => {
        if (name.startsWith("till/")) this.#checkSum(node, name.slice(6, -2));
      });
    }
    this.#cluster.time.timers.after(lookEveryMs, () => this.#look());
  }

  #checkSum({ parts: { partitions }, identity }: LatticeNode, tag: string): void {
    const replica = partitions.replica(partitions.partitionOf(`till/{${tag}}`));
    const balances = tillsOf(tag).map(
      (key) => stateOf((name) => replica?.glance(name), key).balance,
    );
    this.#violations.check("C33", balances.reduce((sum, one) => sum + one) === 0, () => {
      return `on ${identity.id} the tills of ${tag} hold ${balances.join(", ")}`;
    });
  }
}

function stateOf(entityOf: EntityOf, key: string) {
  const entity = entityOf(`till/${key}`);
  const nothing = { balance: 0, moves: {} as Readonly<Record<string, number>> };
  return entity === undefined ? nothing : plainOf(entity, bankFunctions.till.state);
}

function answerTo(error: unknown): "not run" | "unknown" {
  // Or transactions that never work would pass for whole ones.
  if (!(error instanceof LatticeError) || mistakes.includes(error.code)) throw error;
  return error.indeterminate ? "unknown" : "not run";
}
