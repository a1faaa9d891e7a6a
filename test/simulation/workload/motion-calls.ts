/** Calls, reads and searches the functions of `motion-functions.ts`, and gathers what their judge needs. */
import type { Client } from "../../../src/client/client.ts";
import type { Total } from "../../../src/definition/search.ts";
import { relayFunction } from "../../../src/features/events/messages.ts";
import { LatticeError } from "../../../src/model/error.ts";
import type { EntityName } from "../../../src/model/ids.ts";
import { randomBelow, type Random } from "../../../src/model/random.ts";
import { seededRandom } from "../../../src/platform/seeded-random.ts";
import type { SimulatedCluster } from "../../../src/testing/simulated-cluster.ts";
import { kioskKeys, type motionFunctions } from "./motion-functions.ts";
import {
  pressKeys,
  stayingGuest,
  type MotionCall,
  type MotionRecord,
} from "../judges/motion-judge.ts";
import type { Scenario } from "../scenario.ts";
import type { Workload } from "./workload.ts";

type MotionClient = Client<typeof motionFunctions>;
type Made = Promise<{ readonly degraded: boolean }>;

const scrappedKey = "scrapped";
/** For a client that has gone to be missed. */
const leaveMs = 4_000;
/** For readers to notice a dead link, and to catch up. */
const catchUpMs = 30_000;

/** Whether all subscribers have one tag, so that a new one finds a relay that has events for the others. */
export function sharesRelay({ motionCallCount }: Scenario): boolean {
  return motionCallCount > 40;
}

export class MotionCalls {
  readonly #cluster: SimulatedCluster;
  readonly #scenario: Scenario;
  readonly #workload: Workload;
  readonly #random: Random;
  readonly #client: MotionClient;
  /** Closed at some time of the run. */
  #guest: MotionClient | undefined;
  readonly #calls: MotionCall[] = [];
  readonly #listings: (readonly string[])[] = [];
  readonly #liveEvents: string[] = [];
  readonly #reading = new AbortController();
  #totals: AsyncIterator<Total<boolean>> | undefined;
  #liveTotal: Total<boolean> | undefined;
  readonly #problems: string[] = [];

  constructor(cluster: SimulatedCluster, scenario: Scenario, workload: Workload) {
    this.#cluster = cluster;
    this.#scenario = scenario;
    this.#workload = workload;
    this.#random = seededRandom(scenario.seed, "motion");
    this.#client = workload.protectedClient.client;
  }

  /** Whether it may have been removed in the end. */
  static mayGo(name: EntityName): boolean {
    return name === `press/${scrappedKey}` || name.startsWith(`${relayFunction}/`);
  }

  /** Writes every press while all is well, and arms all other calls. */
  async start(): Promise<void> {
    const { time } = this.#cluster;
    const { motionCallCount, durationMs } = this.#scenario;
    const presses = pressKeys.map((key) => this.#client.get("press", key));
    await time.settled(Promise.all(presses.map((press) => press.print({ id: "first", count: 1 }))));
    const guest = (this.#guest = await time.settled(this.#connect()));
    time.timers.after(this.#random() * durationMs, () => {
      this.#guest = undefined;
      void guest.close();
    });
    const tag = sharesRelay(this.#scenario) ? "{all}" : "";
    for (let i = 0; i < motionCallCount; i++) {
      time.timers.after(this.#random() * durationMs, () => this.#doSomething(`${tag}m${i}`));
    }
    this.#readEvents(this.#client, pressKeys[0], this.#liveEvents);
    const totals = (this.#totals = totalOf(this.#client).watch()[Symbol.asyncIterator]());
    this.#each({ [Symbol.asyncIterator]: () => totals }, (total) => (this.#liveTotal = total));
  }

  /** When the faults have stopped. @param rest waits until nothing is under way */
  async finish(rest: () => Promise<void>): Promise<MotionRecord> {
    const { time } = this.#cluster;
    const until = (condition: () => boolean) =>
      time.run({ untilAt: time.now + catchUpMs, condition });
    await until(() => this.#calls.every(({ answer }) => answer !== undefined));
    const client = await time.settled(this.#connect());
    await time.settled(client.get("lobby", "l").enter(stayingGuest));
    await time.sleep(leaveMs);
    await rest();
    // Now nothing but this change makes a watched search run again.
    const last = { type: "print", id: "last", key: pressKeys[0] } as const;
    const press = client.get("press", last.key).with({ reply: "full" });
    const printed = press.print({ id: last.id, count: 1 });
    this.#note(last, printed);
    await time.settled(printed);
    await rest();
    const events = new Map(pressKeys.map((key): [string, string[]] => [key, []]));
    for (const [key, read] of events) this.#readEvents(client, key, read);
    const logs = await time.settled(this.#logs(client));
    const total = await time.settled(totalOf(client).then());
    await until(
      () =>
        [...events].every(([key, { length }]) => length >= logs.get(`press/${key}`)!.length) &&
        (this.#liveEvents.includes("gap") ||
          this.#liveEvents.at(-1) === events.get(pressKeys[0])!.at(-1)) &&
        this.#liveTotal?.sum === total.sum,
    );
    // Watched queries are judged by the interests that remain, and these readers have some too.
    if (this.#scenario.watchedCallCount > 0) {
      void this.#totals?.return?.();
      this.#reading.abort();
    }
    return {
      calls: this.#calls,
      listings: this.#listings,
      problems: this.#problems,
      logs,
      events,
      liveEvents: this.#liveEvents,
      totals: [total, this.#liveTotal],
    };
  }

  #doSomething(id: string): void {
    const random = this.#random;
    const key = pressKeys[randomBelow(random, pressKeys.length)]!;
    const timeoutMs = this.#scenario.callTimeoutMs * (0.5 + random());
    const options = { reply: "full", timeoutMs } as const;
    const [client, guest, draw] = [this.#client, this.#guest, random()];
    if (draw < 0.6) {
      const count = 1 + randomBelow(random, 4);
      this.#note(
        { type: "print", id, key },
        client.get("press", key).with(options).print({ id, count }),
      );
    } else if (draw < 0.65) {
      const press = client.get("press", scrappedKey).with({ ...options, whenSplit: "refuse" });
      this.#note({ type: "scrap", id, key: scrappedKey }, press.scrap(id));
    } else if (draw < 0.8) {
      const subscriber = client.get("subscriber", id).with(options);
      this.#note({ type: "subscribe", id, key }, subscriber.subscribe(key));
    } else if (draw < 0.85) {
      const last = this.#calls.findLast(({ type }) => type === "subscribe");
      if (last === undefined) return;
      const subscriber = client.get("subscriber", last.id).with(options);
      this.#note({ type: "quit", id, key: last.key }, subscriber.quit(last.key));
    } else if (draw < 0.92 && guest !== undefined) {
      this.#note({ type: "enter", id, key: "l" }, guest.get("lobby", "l").with(options).enter(id));
    } else void this.#list(timeoutMs);
  }

  #note(what: Pick<MotionCall, "type" | "id" | "key">, made: Made): void {
    const sentOrder = this.#workload.nextOrder();
    const call: MotionCall = { ...what, sentOrder, answer: undefined, answerOrder: Infinity };
    this.#calls.push(call);
    made.then(
      ({ degraded }) => {
        call.answer = degraded ? "unknown" : "ok";
        call.answerOrder = this.#workload.nextOrder();
      },
      (error: unknown) => {
        if (!(error instanceof LatticeError)) throw error;
        call.answer = error.indeterminate ? "unknown" : "failed";
      },
    );
  }

  async #list(timeoutMs: number): Promise<void> {
    const keys: string[] = [];
    try {
      for await (const key of this.#client.keys("press", { prefix: "p", timeoutMs }))
        keys.push(key);
      this.#listings.push(keys);
    } catch (error) {
      const { retryable, code } = error as LatticeError;
      if (!retryable && code !== "deadline_exceeded") this.#problems.push(String(error));
    }
  }

  #readEvents(client: MotionClient, key: string, read: string[]): void {
    const { signal } = this.#reading;
    this.#each(client.get("press", key).with({ signal }).events(), ({ type, data }) =>
      read.push(type === "gap" ? type : data),
    );
  }

  #each<T>(values: AsyncIterable<T>, take: (value: T) => unknown): void {
    (async () => {
      for await (const value of values) take(value);
    })().catch((error: unknown) => {
      if (!this.#reading.signal.aborted) this.#problems.push(String(error));
    });
  }

  async #logs(client: MotionClient): Promise<MotionRecord["logs"]> {
    const subscribers = this.#calls.filter(({ type }) => type === "subscribe").map(({ id }) => id);
    const keys = [
      ["press", pressKeys],
      ["kiosk", kioskKeys],
      ["archive", [...kioskKeys, "all"]],
      ["subscriber", subscribers],
      ["lobby", ["l"]],
    ] as const;
    const logs = keys.flatMap(([name, own]) =>
      own.map(async (key) => [`${name}/${key}`, await client.get(name, key).log()] as const),
    );
    return new Map(await Promise.all(logs));
  }

  #connect(): Promise<MotionClient> {
    const nodes = this.#cluster.running().map(({ identity }) => identity.id);
    return this.#cluster.connect(nodes, { direct: false });
  }
}

function totalOf(client: MotionClient) {
  return client.total("press", { by: "isEven", sum: "count" });
}
