/** Transactions that a fault interrupts, or that are open when their cluster is saved. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { crdt, defineFunction, event, on, transaction } from "../../../src/entry/main.ts";
import { doctorOf } from "../../../src/gateway/views/doctor.ts";
import { overviewOf } from "../../../src/gateway/views/overview.ts";
import { anybody } from "../../../src/runtime/clients/access.ts";
import { openBank, prod } from "../bucket/bank.ts";
import { takeBackup } from "./backups.ts";
import { stall } from "./stall.ts";
import { openWallets, outcomeOf, payment, wallet } from "./wallets.ts";

const thing = defineFunction({
  state: {
    counts: crdt.map(crdt.counter()),
    rows: crdt.table<string, number>(),
    text: crdt.text(),
  },
  events: { noted: event<string>() },
  handlers: {
    note(ctx, word: string): void {
      ctx.state.counts.clear();
      ctx.state.counts.at(word).add(1);
      ctx.state.rows.set(1, word);
      ctx.state.text.insert(0, word);
      ctx.emit("noted", word);
      ctx.send(wallet, "sent").add(1);
      ctx.schedule("ring", { inMs: 1 });
    },
    name: (ctx, name: string) => ctx.claim("name", name),
    ring: (ctx) => ctx.send(wallet, "rung").add(1),
    erase: (ctx) => ctx.delete(),
  },
  queries: {
    show: ({ state }) =>
      `${[...state.counts.keys()].join()} ${state.rows.get(1) ?? ""} ${state.text.toString()}`,
  },
});
const reader = defineFunction({
  state: { heard: crdt.register("") },
  follows: [on(thing.events.noted, (_, key) => key, "hear")],
  handlers: { hear: (ctx, word: string) => ctx.state.heard.set(ctx.state.heard.value + word) },
  queries: { heard: (ctx) => ctx.state.heard.value },
});
const editor = defineFunction({
  handlers: {
    edit: transaction(async (ctx) => {
      for (const key of ["gone", "reborn"]) await ctx.get(thing, key).erase();
      for (const key of ["old", "new", "reborn"])
        for (const word of "bc") await ctx.get(thing, key).note(word);
      await ctx.get(thing, "new").name("ann");
    }),
  },
});
const functions = { thing, reader, editor, wallet };
const ids = ["a", "b", "c"];

async function started(options: Parameters<typeof openBank>[0] = {}, nodes = ids) {
  const bank = await openBank(options, functions);
  await bank.start(nodes);
  const get = <N extends keyof typeof functions>(name: N, key: string) =>
    bank.node().get<(typeof functions)[N]>(name, key);
  return { ...bank, get, run: <T>(work: Promise<T>) => bank.time.settled(work) };
}
type Started = Awaited<ReturnType<typeof started>>;

const endings: Record<string, (bank: Started) => Promise<Started>> = {
  async "a power cut"(bank) {
    for (const id of ids) bank.cluster.powerOff(id);
    await bank.start(ids);
    return bank;
  },
  async "a start from the bucket"(bank) {
    await bank.time.sleep(15_000);
    bank.kill(ids);
    await bank.start(["d"], { from: prod });
    return bank;
  },
  async "a restore whose steps are repeated"(bank) {
    const { id, entries: all } = await takeBackup(bank);
    const entries = all.toSorted((a, b) => b.function.localeCompare(a.function));
    const target = await started({ partitionCount: 4, seed: 2 });
    for (const step of ["reserve", "fill"] as const) {
      for (const entry of entries.flatMap((each) => [each, each])) {
        await target.run(target.node().restoreKey(entry, { step, backup: id }));
        await target.time.sleep(400);
      }
    }
    return target;
  },
};

const expected = {
  decided: ["c c cba", "c c cb", "c c cb", "  ", "abc", 9, 9],
  prepared: ["a a a", "  ", "a a a", "a a a", "a", 3, 3],
};

for (const [ending, end] of Object.entries(endings)) {
  for (const step of ["prepared", "decided"] as const) {
    test(`a transaction that was ${step} is resolved after ${ending}`, async () => {
      const first = await started({ hasDisks: true });
      for (const key of ["old", "reborn", "gone"])
        await first.run(first.get("thing", key).note("a"));
      await first.time.sleep(2_000);
      await first.run(stall(first.cluster.running(), step, () => first.get("editor", "e").edit()));
      const bank = await end(first);
      await bank.time.sleep(20_000);
      const found = await bank.run(
        Promise.all([
          ...["old", "new", "reborn", "gone"].map((key) => bank.get("thing", key).show()),
          bank.get("reader", "old").heard(),
          ...["sent", "rung"].map((key) => bank.get("wallet", key).balance()),
        ]),
      );
      assert.deepEqual(found, expected[step]);
      const holder = await bank.run(
        bank.searcher<typeof functions>().holderOf("thing", "name", "ann"),
      );
      assert.equal(holder, step === "decided" ? "new" : undefined);
      bank.assertNoDefects();
    });
  }
}

for (const step of ["prepared", "decided"] as const) {
  test(`the past of a key shows a transaction that was ${step} as a restore would`, async () => {
    const { run, get, time, node, cluster } = await started();
    for (const key of ["old", "gone"]) await run(get("thing", key).note("a"));
    await time.sleep(15_000);
    const before = Math.floor(time.wallNow);
    await run(stall(cluster.running(), step, () => get("editor", "e").edit()));
    await time.sleep(15_000);
    const past = (key: string) => ({ functionName: "thing", key, time: Math.floor(time.wallNow) });
    const texts = await run(
      Promise.all(["old", "new", "gone"].map((key) => node().bucket.stateAt(past(key)))),
    );
    assert.deepEqual(
      texts.map(({ entry }) => entry?.state["text"]),
      step === "decided" ? ["cba", "cb", undefined] : ["a", undefined, "a"],
    );
    const { at } = await run(node().bucket.lastChange(past("old")));
    assert.equal(at > before, step === "decided");
  });
}

test("a key waits for a root that is down, however long, and says so", async () => {
  const { get, run, cluster, node, time, start } = await started({
    hasDisks: true,
    replicas: 1,
    partitionCount: 32,
  });
  await time.sleep(10_000);
  const keyOn = (id: string) =>
    [...Array(50).keys()].map(String).find((key) => {
      const { partitions } = node(id).parts;
      return partitions.isPrimary(partitions.partitionOf(`wallet/${key}`));
    })!;
  const [from, to] = [keyOn("c"), keyOn("a")];
  await run(stall([node("c")], "decided", () => get("wallet", from).atomically(payment(from, to))));
  cluster.crash("c");
  assert.notEqual(await run(outcomeOf(get("wallet", to).balance())), "ok");
  const { findings } = await run(doctorOf(node("b"), anybody));
  const { troubles } = await run(overviewOf(node("b"), anybody));
  for (const remarks of [findings, troubles]) {
    const stuck = remarks.find(({ what }) => what.startsWith("on a, transactions are stuck"))!;
    assert.match(stuck.what, new RegExp(`wallet/${to} is locked until wallet/${from}`));
    assert.match(stuck.advice!, /bring back the nodes/);
  }
  await start(["c"], { join: ids });
  assert.equal(await run(get("wallet", to).balance()), 1);
  assert.equal(node("a").status().stuckTransactions, undefined);
});

test("a transaction takes effect once, whenever one of its nodes crashes", async () => {
  for (let step = 0; step < 15; step++) {
    const { run, balances, cluster, spread } = await openWallets();
    const paid = run(payment(spread[0]!, spread[1]!, { reads: [spread[2]!] }));
    await cluster.advance(step);
    cluster.crash(cluster.nodes[step % 3]!.id);
    await paid;
    assert.deepEqual(await balances(spread), [-1, 1, 0]);
    await cluster.settled();
  }
});

test("a node that is alone keeps all of a large transaction through a power cut, or none", async () => {
  const blob = defineFunction({
    state: { text: crdt.register("") },
    handlers: {
      put: transaction(async (ctx, letter: string): Promise<void> => {
        ctx.state.text.set(letter.repeat(600_000));
        if (ctx.key !== "5") await ctx.get(blob, String(Number(ctx.key) + 1)).put(letter);
      }),
    },
    queries: { letter: (ctx) => ctx.state.text.value.charAt(0) },
  });
  const { cluster, start, node, time } = await openBank({ hasDisks: true }, { blob });
  const get = (key: string) => node().get<typeof blob>("blob", key);
  await start(["a"]);
  await time.sleep(1_000);
  const syncCount = () => node().parts.foundation.disk!.figures.groupCount;
  await time.settled(get("5").with({ acks: "durable" }).put("x"));
  const before = syncCount();
  await time.settled(get("0").put("y"));
  while (syncCount() === before) await time.sleep(0.1);
  cluster.powerOff("a");
  await start(["a"]);
  assert.equal(
    (await time.settled(Promise.all(Array.from("012345", (key) => get(key).letter())))).join(""),
    "yyyyyy",
  );
});
