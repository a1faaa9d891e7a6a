/**
 * The load generator of `power-cut`, a process of its own. It calls by the clock, also while all nodes are
 * away, until so many calls wait as people would make. Whatever was answered is in its record.
 * Usage: forked with a `DeedPlan` as its only argument, ordered by IPC (`messages.ts`).
 */
import { connect, type Client } from "latticework/client";
import { randomBelow } from "../../../../src/model/random.ts";
import { seededRandom } from "../../../../src/platform/seeded-random.ts";
import { partitionOf } from "../../../../src/ring/partition.ts";
import { monotonicMs } from "../../../support/monotonic.ts";
import { RecordFile } from "../../../support/record-file.ts";
import { answerOf } from "../../../support/recorder.ts";
import {
  filledKey,
  type DeedOrder,
  type DeedPlan,
  type DeedRecord,
  type DeedReport,
  type KillOrder,
} from "./messages.ts";
import type { Deed, Functions } from "./functions.ts";

const fillersAtOnce = 1_024;
/** Entities that get deeds, and those that get their consequences. */
const actorsMax = 50_000;
const followers = 10_000;
const tickMs = 1;
/** So long it waits for answers before it kills all the same. */
const answersMsMax = 5_000;
const consequences = ["sent", "timer", "awaited"] as const;
/** Every so many calls have one. */
const consequenceEvery = 5;
/** Callers give up sooner or later: no more calls wait than that. */
const underWayMax = 4_000;

class DeedLoad {
  readonly #plan: DeedPlan;
  readonly #client: Client<Functions>;
  readonly #record: RecordFile;
  readonly #random = seededRandom(1, "deeds");
  readonly #underWay = new Set<Promise<boolean>>();
  readonly #everywhere: readonly string[];
  #timer: NodeJS.Timeout | undefined;
  #calls = 0;

  constructor(plan: DeedPlan, client: Client<Functions>, record: RecordFile) {
    this.#plan = plan;
    this.#client = client;
    this.#record = record;
    this.#everywhere = keysOfAllPartitions(plan.partitions);
  }

  async fill(): Promise<void> {
    const { entities, timeoutMs } = this.#plan;
    let next = 0;
    const filler = async (): Promise<void> => {
      while (next < entities) {
        const handle = this.#client.get("deed", filledKey(next++));
        await handle.with({ acks: "durable", timeoutMs }).fill();
      }
    };
    await Promise.all(Array.from({ length: fillersAtOnce }, filler));
  }

  start(): void {
    const { durableCallsPerS, memoryCallsPerS } = this.#plan;
    const rate = durableCallsPerS + memoryCallsPerS;
    const begunAt = monotonicMs();
    let made = 0;
    const tick = (): void => {
      const due = ((monotonicMs() - begunAt) * rate) / 1_000;
      for (; made < due; made++) {
        if (this.#underWay.size >= underWayMax) continue;
        void this.#act(this.#random() * rate < durableCallsPerS ? "durable" : "memory");
      }
      this.#timer = setTimeout(tick, tickMs);
    };
    tick();
  }

  async kill({ pids, calls, answers }: KillOrder): Promise<DeedReport> {
    let missing = answers;
    await new Promise<void>((resolve) => {
      const timer = setTimeout(resolve, answersMsMax);
      const answered = (): void => {
        if (--missing > 0) return;
        clearTimeout(timer);
        resolve();
      };
      for (let n = 0; n < calls; n++) {
        void this.#act(n % 2 === 0 ? "durable" : "memory").then(answered);
      }
    });
    for (const pid of pids) process.kill(pid, "SIGKILL");
    return { type: "killed", at: monotonicMs(), inFlight: this.#underWay.size };
  }

  async visit(share: number): Promise<DeedReport> {
    const wanted = Math.ceil(this.#everywhere.length * share);
    let [answered, failed] = [0, 0];
    await new Promise<void>((resolve) => {
      for (const key of this.#everywhere) {
        void this.#act("durable", key).then((isOk) => {
          if (!isOk) failed += 1;
          if (++answered === wanted) resolve();
        });
      }
    });
    return { type: "visited", at: monotonicMs(), failed };
  }

  async stop(): Promise<void> {
    clearTimeout(this.#timer);
    await Promise.all(this.#underWay);
    await Promise.all([this.#client.close(), this.#record.close()]);
  }

  /** Resolves with whether it was answered. */
  #act(from: DeedRecord["from"], key = this.#anyKey()): Promise<boolean> {
    const call = this.#call(from, key).finally(() => this.#underWay.delete(call));
    this.#underWay.add(call);
    return call;
  }

  async #call(from: DeedRecord["from"], key: string): Promise<boolean> {
    const count = ++this.#calls;
    const name = `c${count}`;
    const isPlain = count % consequenceEvery > 0;
    const input: Deed = {
      name,
      consequence: isPlain ? "none" : consequences[(count / consequenceEvery) % 3]!,
      at: `follower-${randomBelow(this.#random, followers)}`,
    };
    const call = { call: name, functionName: "deed", key, operation: "act", input, from };
    // Calls from disk alternate between the default and "durable", which must keep as much.
    const acks = from === "memory" ? "majority" : this.#random() < 0.5 ? from : undefined;
    const { timeoutMs } = this.#plan;
    const sentAt = monotonicMs();
    const handle = this.#client.get("deed", key).with({ timeoutMs, acks, reply: "full" });
    const answer = await answerOf(handle.act(input));
    const line: DeedRecord = { ...call, sentAt, answeredAt: monotonicMs(), answer };
    this.#record.add(line);
    return answer.type === "ok";
  }

  #anyKey(): string {
    return filledKey(randomBelow(this.#random, Math.min(this.#plan.entities, actorsMax)));
  }
}

function keysOfAllPartitions(count: number): readonly string[] {
  const keys = new Map<number, string>();
  for (let n = 0; keys.size < count; n++) {
    const key = `everywhere-${n}`;
    const partition = partitionOf("deed", key, count);
    if (!keys.has(partition)) keys.set(partition, key);
  }
  return [...keys.values()];
}

async function obey(load: DeedLoad, order: DeedOrder): Promise<DeedReport> {
  switch (order.type) {
    case "fill":
      await load.fill();
      return { type: "filled" };
    case "start":
      load.start();
      return { type: "started" };
    case "kill":
      return load.kill(order);
    case "visit":
      return load.visit(order.share);
    case "stop":
      await load.stop();
      return { type: "stopped" };
  }
}

function report(message: DeedReport): void {
  process.send?.(message);
}

const plan = JSON.parse(process.argv[2] ?? "") as DeedPlan;
const record = await RecordFile.create("power-cut");
const client = await connect<Functions>({ nodes: plan.addresses });
const load = new DeedLoad(plan, client, record);
// A process that cannot go on ends, and with it its parent's wait.
process.on("message", (order: DeedOrder) => {
  void obey(load, order).then((done) => {
    report(done);
    if (done.type === "stopped") process.disconnect!();
  });
});
process.once("disconnect", () => process.exit());
report({ type: "connected", record: record.file });
