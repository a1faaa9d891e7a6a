/** Takes backups while payments are under way and faults happen, as `latticework state backup` does. */
import type { Cut } from "../../../src/features/backup/take-cut.ts";
import { lineOf } from "../../../src/features/backup/lines/state-lines.ts";
import { LatticeError } from "../../../src/model/error.ts";
import type { EntityName } from "../../../src/model/ids.ts";
import { randomBelow, type Random } from "../../../src/model/random.ts";
import { seededRandom } from "../../../src/platform/seeded-random.ts";
import type { Life, SimulatedCluster } from "../../../src/testing/simulated-cluster.ts";
import type { Scenario } from "../scenario.ts";
import { bankFunctions, ways, type Payment } from "./bank-functions.ts";
import { flowFunctions } from "./flow-functions.ts";
import { transferFunctions } from "./transfer-functions.ts";
import type { SimulatedClient } from "./workload.ts";

export const backedUpFunctions = { ...bankFunctions, ...flowFunctions, ...transferFunctions(1) };
export const accountKeys = ["a", "b", "c", "d", "e"] as const;

const paymentCount = 4;
const routeLength = 5;
const attemptsMax = 4;

interface Bank {
  get(functionName: "account", key: string): { pay(payment: Payment): Promise<void> };
}

/** Another workload that is to be busy while a cut is taken. */
interface Bursting {
  burst(): void;
}

export class Backups {
  /** The lines of each backup that was read to its end. */
  readonly taken: (readonly string[])[] = [];
  readonly #cluster: SimulatedCluster;
  readonly #scenario: Scenario;
  readonly #random: Random;
  readonly #others: readonly Bursting[];

  constructor(cluster: SimulatedCluster, scenario: Scenario, others: readonly Bursting[]) {
    this.#cluster = cluster;
    this.#scenario = scenario;
    this.#others = others;
    this.#random = seededRandom(scenario.seed, "backups");
  }

  /** Whether this entity may have been removed in the end. */
  static mayGo(name: EntityName): boolean {
    return name.startsWith("account/");
  }

  /** Arms them all. Each is over some seconds before the faults are. */
  start(clients: readonly SimulatedClient[]): void {
    const { backupCount, durationMs } = this.#scenario;
    const bank = clients.find(({ isProtected }) => isProtected)!.client as unknown as Bank;
    for (let i = 0; i < backupCount; i++) {
      this.#cluster.time.timers.after(this.#random() * durationMs * 0.7, () => {
        void this.#backUp(bank);
      });
    }
  }

  async #backUp(bank: Bank): Promise<void> {
    for (let attempt = 0; attempt < attemptsMax; attempt++) {
      this.#pay(bank);
      for (const other of this.#others) other.burst();
      // A payment takes about four trips for each account on its route.
      await this.#pause(this.#random() * 4 * routeLength * this.#scenario.latencyMs);
      const node = this.#pick(this.#cluster.running());
      const lives = new Map(this.#cluster.lives);
      const cut = await node?.backups.takeCut().catch(expected);
      const lines = cut && (await this.#read(cut, lives, bank).catch(expected));
      if (cut !== undefined) this.#pick(this.#cluster.running())?.backups.endCut(cut.id);
      if (lines !== undefined) {
        this.taken.push(lines);
        return;
      }
      await this.#pause(1_000);
    }
  }

  /** Takes some seconds, in which faults and further payments change what is read. */
  async #read(cut: Cut, lives: ReadonlyMap<string, Life>, bank: Bank): Promise<readonly string[]> {
    const lines: string[] = [];
    const options = { functions: Object.keys(backedUpFunctions), after: "", cut: cut.id };
    for (const [partition, holder] of cut.holders.entries()) {
      if (partition === Math.min(1, cut.holders.length - 1)) this.#pay(bank);
      await this.#pause((this.#random() * 8_000) / cut.holders.length);
      const life = lives.get(holder);
      while (life?.state === "paused") await this.#pause(500);
      if (life?.state !== "up") throw new LatticeError("not_found", `${holder} is gone`);
      const slices = life.node!.readPartition(partition, { ...options, form: "images" });
      for await (const entries of slices) lines.push(...entries.map(lineOf));
    }
    return lines;
  }

  #pay(bank: Bank): void {
    for (let i = 0; i < paymentCount; i++) {
      const route = Array.from(
        { length: routeLength },
        () => [this.#pick(ways)!, this.#pick(accountKeys)!] as const,
      );
      // Large, so that mistakes do not cancel each other.
      const amount = 1_000 + randomBelow(this.#random, 1_000_000);
      bank.get("account", this.#pick(accountKeys)!).pay({ amount, route }).catch(expected);
    }
  }

  #pick<T>(from: readonly T[]): T | undefined {
    return from[randomBelow(this.#random, Math.max(1, from.length))];
  }

  #pause(ms: number): Promise<void> {
    return new Promise((resolve) => void this.#cluster.time.timers.after(ms, resolve));
  }
}

/** Under faults, calls and backups may fail. */
function expected(error: unknown): undefined {
  if (error instanceof LatticeError) return undefined;
  throw error;
}
