/** A simulated bank whose nodes have a bucket, and a check of its money in any saved instant. */
import assert from "node:assert/strict";
import { searcherOf } from "../../../src/client/searcher.ts";
import { decodeValue } from "../../../src/codec/value-bytes.ts";
import { crdt, defineFunction, type Functions } from "../../../src/entry/main.ts";
import { Archive } from "../../../src/features/bucket/archive.ts";
import { blockingGzip } from "../../../src/features/bucket/format/gzip.ts";
import { decodeHead, type Head } from "../../../src/features/bucket/format/head.ts";
import { instantNameOf } from "../../../src/features/bucket/format/instant.ts";
import { readKey } from "../../../src/features/bucket/past/read-key.ts";
import type { LatticeNode } from "../../../src/node/lattice-node.ts";
import type { Logger } from "../../../src/platform/platform.ts";
import { silentLogger } from "../../../src/platform/silent-logger.ts";
import { partitionOf } from "../../../src/ring/partition.ts";
import { outboxCaller } from "../../../src/runtime/outbox/outbox-caller.ts";
import { writtenOf } from "../../../src/state/plain.ts";
import {
  SimulatedCluster,
  type SimulatedClusterOptions,
  type StartOptions,
} from "../../../src/testing/simulated-cluster.ts";
import { SimulatedBucket } from "../../../src/testing/simulated-store.ts";

export const account = defineFunction({
  state: { balance: crdt.counter(), note: crdt.register("") },
  handlers: {
    deposit: (ctx, amount: number) => ctx.state.balance.add(amount),
    write: (ctx, note: string) => ctx.state.note.set(note),
    transfer(ctx, { to, amount }: { to: string; amount: number }): void {
      if (ctx.state.balance.value < amount) return;
      ctx.state.balance.add(-amount);
      ctx.send(account, to).deposit(amount);
    },
    close(ctx, to: string): void {
      const { value } = ctx.state.balance;
      if (value > 0) ctx.send(account, to).deposit(value);
      ctx.delete();
    },
  },
  queries: { balance: (ctx) => ctx.state.balance.value, note: (ctx) => ctx.state.note.value },
});

export const prod = "s3://simulated/prod";
export const names = Array.from({ length: 24 }, (_, at) => `a${at}`);
export const money = 100 * names.length;
const partitionCount = 8;

export type Bank = Awaited<ReturnType<typeof openBank>>;

export async function openBank(
  options: Partial<SimulatedClusterOptions> = {},
  functions: Functions = {},
) {
  const logs: string[] = [];
  const say = (text: string): void => void logs.push(text);
  const logger: Logger = { ...silentLogger, info: say, warn: say, error: say, child: () => logger };
  const cluster = await SimulatedCluster.create({
    functions: { account, ...functions },
    seed: 1,
    partitionCount,
    verifyFrames: false,
    logger: () => logger,
    ...options,
  });
  const { time, bucket } = cluster;
  const ready = (): LatticeNode[] => cluster.running().filter(({ isReady }) => isReady);
  const lastLogs = (): string =>
    [...logs.slice(-12), ...cluster.allLives.flatMap(({ problem }) => problem?.message ?? [])].join(
      "\n",
    );
  const node = (id?: string) =>
    id === undefined ? (ready()[0] ?? assert.fail(lastLogs())) : cluster.life(id).node!;
  const get = (key: string, id?: string) => node(id).get<typeof account>("account", key);

  async function until(what: string, condition: () => boolean, limitMs = 120_000): Promise<void> {
    for (const end = time.now + limitMs; !condition();) {
      assert.ok(time.now < end, `${what}\n${lastLogs()}`);
      await time.sleep(100);
    }
  }
  function begin(ids: readonly string[], more: Partial<StartOptions> = {}): void {
    const join = ids.length === 1 ? [] : ids;
    const given = "bucket" in more ? more.bucket : prod;
    // With an interval, a single node is saved like any cluster, and its answers do not wait.
    const own = given && {
      everyMs: 10_000,
      ...(typeof given === "string" ? { url: given } : given),
    };
    for (const id of ids) cluster.start(id, { join, createWith: ids.length, ...more, bucket: own });
  }
  const isReady = (id: string): boolean => cluster.life(id).node?.isReady === true;

  return {
    cluster,
    time,
    bucket,
    logs,
    node,
    get,
    /** The searches of a node's own process. */
    searcher: <F>(id?: string) => searcherOf<F, true>(node(id).searches),
    until,
    begin,
    isReady,
    /** Starts nodes together, and waits until they are ready. */
    async start(
      this: void,
      ids: readonly string[],
      more: Partial<StartOptions> = {},
    ): Promise<void> {
      begin(ids, more);
      await until(`${ids.join()} become ready`, () => ids.every(isReady));
    },
    /** Starts a node that must give up, and returns its reason. */
    async refusal(id: string, more: Partial<StartOptions> = {}): Promise<string> {
      begin([id], more);
      await until(`${id} gives up`, () => cluster.life(id).state === "fatal");
      return cluster.life(id).problem!.message;
    },
    stop: (ids: readonly string[]) => time.settled(Promise.all(ids.map((id) => cluster.leave(id)))),
    kill(ids: readonly string[]): void {
      for (const id of ids) cluster.crash(id);
    },
    fund: () => time.settled(Promise.all(names.map((name) => get(name).deposit(100)))),
    async total(id?: string): Promise<number> {
      const all = await time.settled(Promise.all(names.map((name) => get(name, id).balance())));
      return all.reduce((sum, balance) => sum + balance);
    },
    head: (prefix = "prod"): Head => decodeHead(bucket.objects.get(`${prefix}/head.json`)!, prefix),
    keysIn: (folder: string) => [...bucket.objects.keys()].filter((key) => key.startsWith(folder)),
    /** The keys of the instants in the kept range. Older ones may remain as their bases. */
    keptInstants(): string[] {
      const { oldestAt = 0 } = this.head();
      const keys = this.keysIn("prod/instants/").map((key) => key.slice("prod/".length));
      return keys.filter((key) => instantNameOf(key)!.at >= oldestAt);
    },
    assertNoDefects(): void {
      for (const { node } of cluster.allLives)
        assert.equal(node?.parts.foundation.defects.count ?? 0, 0, logs.join("\n"));
    },
  };
}

/** Adds up the balances of an instant, and the money that is on its way between them. */
export async function moneyIn(
  { time }: Bank,
  objects: ReadonlyMap<string, Uint8Array>,
  key: string,
): Promise<number> {
  const bucket = new SimulatedBucket(time);
  for (const [name, bytes] of objects) bucket.objects.set(name, bytes);
  const platform = time.node("auditor");
  const archive = new Archive(bucket.open("prod", platform), blockingGzip, platform);
  const instant = await time.settled(archive.readInstant(key));
  const read = (name: string) =>
    readKey(archive, instant, partitionOf("account", name, partitionCount), `account/${name}`);
  const accounts = await time.settled(Promise.all(names.map(read)));
  let sum = 0;
  for (const entity of accounts) {
    if (entity === undefined) continue;
    sum += Number(writtenOf(entity, account.state)["balance"] ?? 0);
    for (const { key: to, writer, number, input } of entity.outbox.entries) {
      const caller = outboxCaller(entity.name, writer);
      const records = accounts[names.indexOf(to)]?.dedupe;
      const receipt = records?.lookup(caller, { number, path: "" }, { settled: 0, received: 0 });
      if ((receipt?.type ?? "new") === "new") sum += Number(decodeValue(input));
    }
  }
  return sum;
}
