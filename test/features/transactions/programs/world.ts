/** A simulated cluster that runs random programs through faults, and the judge of what they leave. */
import assert from "node:assert/strict";
import { isDeepStrictEqual } from "node:util";
import type { LatticeError } from "../../../../src/entry/main.ts";
import { dateOf } from "../../../../src/features/bucket/format/dating.ts";
import { instantNameOf } from "../../../../src/features/bucket/format/instant.ts";
import { saveRequest } from "../../../../src/features/bucket/requests.ts";
import type { Random } from "../../../../src/model/random.ts";
import { seededRandom } from "../../../../src/platform/seeded-random.ts";
import { openBank, type Bank } from "../../bucket/bank.ts";
import { restoreCut, takeBackup } from "../backups.ts";
import { functions, type Entry } from "./functions.ts";
import {
  cellNames,
  countsOf,
  drawProgram,
  guardName,
  isLoose,
  runAlone,
  values,
  type Program,
  type Room,
} from "./program.ts";

const rooms = ["r0", "r1", "r2", "r3"];
const keys = [guardName, ...cellNames];
const instantCount = 5;

export interface Setting {
  readonly seed: number;
  readonly nodeCount: number;
}

export class World {
  /** What the judge has found. Each line begins with the promise that is broken. */
  readonly faults: string[] = [];
  committedCount = 0;
  readonly #setting: Setting;
  readonly #random: Random;
  readonly #ids: string[];
  readonly #programs = new Map<string, Program>();
  /** Whether each program has certainly committed, or certainly not. */
  readonly #answers = new Map<string, boolean>();
  #bank!: Bank;
  #mayFail = false;

  private constructor(setting: Setting) {
    this.#setting = setting;
    this.#random = seededRandom(setting.seed, "programs");
    this.#ids = ["a", "b", "c"].slice(0, setting.nodeCount);
  }

  static async open(setting: Setting): Promise<World> {
    const world = new World(setting);
    world.#bank = await world.#newCluster(setting.seed);
    return world;
  }

  async #newCluster(seed: number, notBefore = 0): Promise<Bank> {
    const coldKeys = seed % 2 === 0;
    const buggify = { evictAlways: coldKeys, checksAll: true };
    const bank = await openBank(
      { seed, partitionCount: 16, hasDisks: true, coldKeys, buggify },
      functions,
    );
    bank.time.jump(Math.max(0, notBefore - bank.time.exactWallNow));
    await bank.start(this.#ids);
    await bank.time.sleep(3_000);
    return bank;
  }

  /** Stops one node or all without warning, in the middle of programs. */
  async crash(): Promise<void> {
    const { cluster, start } = this.#bank;
    const down = this.#random() < 0.5 ? this.#ids : [this.#pick(this.#ids)];
    this.#mayFail = true;
    await this.#whileBusy(async () => {
      for (const id of down) cluster.powerOff(id);
      await start(down, { join: this.#ids });
    });
    this.#mayFail = false;
    await this.#judge("after a crash");
  }

  async breakLink(): Promise<void> {
    const { cluster, time } = this.#bank;
    const [one, other] = this.#ids.toSpliced(Math.floor(this.#random() * 3), 1);
    cluster.network.split([one!], [other!]);
    await time.sleep(20_000);
    await this.#whileBusy(() => time.sleep(100));
    cluster.network.heal();
    await this.#judge("with a broken link");
  }

  /** Takes a backup in the middle of programs, and goes on in a cluster that is restored from it. */
  async restore(): Promise<void> {
    const backup = await this.#whileBusy(() => takeBackup(this.#bank));
    await this.#judge("beside a backup");
    this.#bank.kill(this.#ids);
    // With the same seed, the new nodes would draw the ids of the old ones.
    this.#bank = await this.#newCluster(this.#setting.seed + 1_000, this.#bank.time.exactWallNow);
    await restoreCut(this.#bank, backup);
    this.#answers.clear();
    await this.#judge("after a restore");
  }

  /** Rewinds all keys to several instants in the middle of programs. Nothing can follow this. */
  async rewind(): Promise<void> {
    const { time, node } = this.#bank;
    const instants = await this.#whileBusy(async () => {
      const saved: number[] = [];
      while (saved.length < instantCount) saved.push(await this.#saveInstant());
      return saved;
    });
    await this.#judge("beside a bucket");
    this.#answers.clear();
    const names = rooms.flatMap((room) => keys.map((key) => `${room}:${key}`));
    for (const at of instants) {
      await time.settled(Promise.all(names.map((key) => this.#get("cell", key).erase())));
      const rewind = (key: string) =>
        node()
          .bucket.rewind({ functionName: "cell", key, time: at })
          .catch((error: unknown) => assert.equal((error as LatticeError).code, "not_found"));
      await time.settled(Promise.all(names.map(rewind)));
      await this.#judge("after a rewind", { hasFollowers: false });
    }
  }

  async #saveInstant(): Promise<number> {
    const { time, node, head } = this.#bank;
    const { requests, routes } = node().parts;
    const options = { timeoutMs: 10_000 };
    await time.settled(
      requests.ask(routes.primaryOf(0), saveRequest, { mayBeAside: false }, options),
    );
    return dateOf(instantNameOf(head().instant!)!);
  }

  #pick<T>(all: readonly T[]): T {
    return all[Math.floor(this.#random() * all.length)]!;
  }

  #get<N extends keyof typeof functions>(name: N, key: string, node = this.#bank.node()) {
    return node.get<(typeof functions)[N]>(name, key);
  }

  /** Has two callers run programs in each room, from a little before `act` until it has ended. */
  async #whileBusy<T>(act: () => Promise<T>): Promise<T> {
    const { time } = this.#bank;
    let isBusy = true;
    const callers = [...rooms, ...rooms].map(async (room) => {
      while (isBusy) await this.#call(room);
    });
    await time.sleep(20 + 60 * this.#random());
    const result = await act();
    isBusy = false;
    await time.settled(Promise.all(callers));
    return result;
  }

  async #call(room: string): Promise<void> {
    const { cluster, time } = this.#bank;
    const nodes = cluster.running().filter(({ isReady }) => isReady);
    if (nodes.length === 0) return time.sleep(200);
    const program = drawProgram(this.#random, room, `p${this.#programs.size}`);
    this.#programs.set(program.id, program);
    const node = this.#pick(nodes);
    const root = program.isRooted
      ? this.#get("cell", `${room}:${guardName}`, node)
      : this.#get("desk", program.id, node);
    const answered = root.run(program).then(
      () => void this.#answers.set(program.id, true),
      (error: unknown) => this.#failed(program, error as LatticeError),
    );
    // The caller's node may stop, and take its timers with it.
    const isLost = (): boolean => !cluster.running().includes(node);
    let isAnswered = false;
    void answered.then(() => (isAnswered = true));
    await time.run({ condition: () => isAnswered || isLost() });
    if (this.#setting.nodeCount === 1) await time.sleep(20 * this.#random());
  }

  #failed(program: Program, { code, message, indeterminate }: LatticeError): void {
    if (!indeterminate) this.#answers.set(program.id, false);
    const isExpected = program.refuses
      ? code === "failed_precondition"
      : code === "invalid_argument" && isLoose(program);
    if (!isExpected && !this.#mayFail) this.faults.push(`served: ${code}: ${message}`);
  }

  async #judge(when: string, { hasFollowers = true } = {}): Promise<void> {
    const bank = this.#bank;
    await bank.time.sleep(hasFollowers ? 45_000 : 1_000);
    const logged = new Set<string>();
    for (const room of rooms) {
      const expect = (promise: string, actual: unknown, expected: unknown): void => {
        const both = `${JSON.stringify(actual)} instead of ${JSON.stringify(expected)}`;
        if (!isDeepStrictEqual(actual, expected)) this.faults.push(`${promise} ${when}: ${both}`);
      };
      const log = await bank.time.settled(this.#get("cell", `${room}:${guardName}`).entries());
      for (const { id } of log) logged.add(id);
      const states = this.#replay(log, expect);
      await bank.time.settled(this.#compare(room, states.at(-1)!, expect));
      if (!hasFollowers) continue;
      const found = await bank.time.settled(this.#get("witness", room).entries());
      this.#judgeFollowers(log, states, found, expect);
    }
    for (const [id, hasCommitted] of this.#answers)
      if (logged.has(id) !== hasCommitted) this.faults.push(`answers ${when}: ${id}`);
    this.committedCount = Math.max(this.committedCount, logged.size);
    bank.assertNoDefects();
  }

  /** Returns the room before the first program and after each. */
  #replay(log: readonly Entry[], expect: Expect): Room[] {
    const states: Room[] = [{}];
    for (const { id, seen } of log) {
      const program = this.#programs.get(id)!;
      const alone = runAlone(states.at(-1)!, program);
      for (const [at, { type }] of program.steps.entries())
        expect(`${type} of ${id}`, (seen as unknown[])[at], alone.seen[at]);
      states.push(alone.room);
    }
    return states;
  }

  async #compare(room: string, model: Room, expect: Expect): Promise<void> {
    const empty = { count: 0, group: "", rows: 0, claim: "" };
    for (const key of keys)
      expect(
        `state of ${room}:${key}`,
        await this.#get("cell", `${room}:${key}`).show(),
        model[key] ?? empty,
      );
    for (const value of values) {
      const holder = await this.#bank
        .searcher<typeof functions>()
        .holderOf("cell", "name", `${room}:${value}`);
      const expected = keys.find((key) => model[key]?.claim === value);
      expect(`holder of ${room}:${value}`, holder, expected && `${room}:${expected}`);
    }
  }

  /** Each follower has run once, and has found each key as its program or a later one has left it. */
  #judgeFollowers(log: readonly Entry[], states: Room[], found: Entry[], expect: Expect): void {
    const begun = log.flatMap(({ id }) =>
      this.#programs
        .get(id)!
        .steps.flatMap(({ type }, at) => (type === "follow" ? `${id} ${at}` : [])),
    );
    expect("followers", found.map(({ id }) => id).sort(), begun.sort());
    for (const { id, seen } of found) {
      const later = states.slice(1 + log.findIndex((entry) => id.startsWith(`${entry.id} `)));
      for (const key of keys) {
        const count = (seen as Record<string, number>)[key];
        const counts = later.map((state) => countsOf(state)[key]);
        if (!counts.includes(count)) expect(`follower ${id} on ${key}`, count, counts[0]);
      }
    }
  }
}

type Expect = (promise: string, actual: unknown, expected: unknown) => void;
