/** Four nodes with two copies of each key, of which two nodes are about to be lost. */
import assert from "node:assert/strict";
import { crdt, defineFunction, transaction } from "../../../src/entry/main.ts";
import { lostPartitionsFeature } from "../../../src/features/lost-partitions/feature.ts";
import { overviewOf } from "../../../src/gateway/views/overview.ts";
import { nodeOf } from "../../../src/model/ids.ts";
import { ofNodes } from "../../../src/runtime/clients/access.ts";
import { partitionOf } from "../../../src/ring/partition.ts";
import type { SimulatedClusterOptions } from "../../../src/testing/simulated-cluster.ts";
import { whyBusy } from "../../../src/testing/why-busy.ts";
import { recoveryText } from "../../../src/views/recovery.ts";
import { names, openBank, prod } from "../bucket/bank.ts";

export const ids = ["a", "b", "c", "d"];
export const victims = ["c", "d"];
export const partitionCount = 32;

export const wallet = defineFunction({
  whenSplit: "refuse",
  state: { coins: crdt.counter() },
  handlers: {
    add: (ctx, coins: number) => ctx.state.coins.add(coins),
    pay: transaction(async (ctx, to: string): Promise<void> => {
      ctx.state.coins.add(-1);
      await ctx.get(wallet, to).add(1);
    }),
  },
});

/** The two ways to recover, as the tests name them. */
export const recoveries = [
  { way: "from the bucket", hasBucket: true },
  { way: "begun empty", hasBucket: false },
] as const;

type SiteOptions = Partial<SimulatedClusterOptions> & { readonly hasBucket?: boolean };

export async function setUp({ hasBucket = true, functions, ...options }: SiteOptions = {}) {
  const gate = { isOpen: true };
  const inbox = defineFunction({
    state: { count: crdt.counter() },
    handlers: {
      async take(ctx) {
        while (!gate.isOpen) await ctx.sleep(500);
        ctx.state.count.add(1);
      },
      touch: (ctx) => ctx.state.count.add(0),
    },
    queries: { count: (ctx) => ctx.state.count.value },
  });
  const user = defineFunction({
    whenSplit: "serve",
    state: { coins: crdt.counter() },
    handlers: {
      mail: (ctx, to: string): void => ctx.send(inbox, to).take(),
      name: (ctx, name: string | null) => ctx.claim("name", name),
      add: (ctx, coins: number) => ctx.state.coins.add(coins),
    },
    queries: { coins: (ctx) => ctx.state.coins.value },
  });
  const bank = await openBank(
    { replicas: 2, partitionCount, ...options },
    { inbox, user, wallet, ...functions },
  );
  const { time, cluster } = bank;
  const bucket = hasBucket ? prod : undefined;
  await bank.start(["a"], { bucket });
  await bank.start(ids.slice(1), { bucket, join: ["a"], createWith: 1 });
  const rest = () => bank.until("rest", () => whyBusy(cluster.running()) === undefined);
  await rest();
  await bank.fund();
  const lost = new Set<number>();
  for (const [partition, { role, owners }] of bank.node("c").parts.partitions.held())
    if (role !== "removed" && owners?.processes.every((one) => victims.includes(nodeOf(one))))
      lost.add(partition);
  const isLost = (name: string, key: string) => lost.has(partitionOf(name, key, partitionCount));
  const keys = Array.from({ length: 400 }, (_, at) => `k${at}`);
  const lostNames = names.filter((name) => isLost("account", name));
  assert.ok(lostNames.length > 0);
  await time.sleep(25_000);
  const recover = (mayStartEmpty = false, id = "a") =>
    time.settled(
      bank.node(id).parts.feature(lostPartitionsFeature)!.partitionRecovery.recover(mayStartEmpty),
    );
  const untilDead = (id: string) =>
    bank.until(id, () => bank.node("a").parts.cluster.members.get(id)?.status === "dead");
  async function forget(gone = victims) {
    for (const id of gone) await untilDead(id);
    for (const id of gone) bank.node("a").forget(id);
    return recover();
  }
  return {
    ...bank,
    /** Lets the bucket save what has happened so far, and nothing after that. */
    async saveForTheLastTime(): Promise<void> {
      await time.sleep(15_000);
      bank.bucket.isDown = true;
    },
    lose(): void {
      bank.kill(victims);
      bank.bucket.isDown = false;
    },
    /** Does what an operator must do after `lose`, and returns what `forget` prints. */
    async bringBack(): Promise<string> {
      const first = await forget();
      return recoveryText(hasBucket ? first : await recover(true)).join("\n");
    },
    gate,
    lost,
    lostNames,
    isLost,
    rest,
    recover,
    forget,
    untilDead,
    /** Keys of a function that are lost, or that survive. */
    keysOf: (name: string, areLost: boolean) => keys.filter((key) => isLost(name, key) === areLost),
    user: (key: string, id = "a") => bank.node(id).get<typeof user>("user", key),
    inbox: (key: string) => bank.node("a").get<typeof inbox>("inbox", key),
    restart: () => bank.start(victims, { bucket, join: ["a", "b"], createWith: 1 }),
    troubles: async (id = "a") =>
      (await time.settled(overviewOf(bank.node(id), ofNodes))).troubles
        .map(({ what }) => what)
        .join(),
  };
}
