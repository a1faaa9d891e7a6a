/** A caller is answered before the other keys apply their intents, so each reader of current state waits for those. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { stepOperation } from "../../../src/features/jobs/step.ts";
import { reportOf } from "../../../src/node/reports/reports.ts";
import { nextOf } from "../../support/next-of.ts";
import { code, openSeats, seat } from "./seats.ts";
import { intercept, keysWithIntents, stall } from "./stall.ts";

for (const [where, start] of [
  ["a note", { bucket: undefined }],
  ["a ledger", {}],
] as const) {
  test(`readers see an answered transaction whose intent is still in ${where}`, async (t) => {
    const seats = await openSeats(3, {}, start);
    const { run, time, node, keyOn } = seats;
    const [payer, payee, other] = [keyOn("a"), keyOn("b"), keyOn("c")];
    const client = await seats.connect();
    const get = (key: string) => client.get("seat", key);
    intercept(node("a"), ({ type }, send) =>
      type === "apply" ? void time.sleep(300).then(send) : send(),
    );
    let price = 0;
    const pay = async (): Promise<void> => {
      await run(get(payer).plainly(code((ctx) => ctx.get(seat, payee).add(1))));
      price += 1;
      assert.deepEqual(keysWithIntents(node("b")), [`seat/${payee}`]);
    };
    const check = (reader: string, read: () => PromiseLike<unknown>) =>
      t.test(reader, async () => {
        await pay();
        assert.equal(await run(read()), price);
      });
    /** Follows a watch, and returns a reader of its value after `sync()`. */
    const synced = async <T>(watch: AsyncIterable<T> & { sync(): Promise<boolean> }) => {
      let latest: T | undefined;
      void (async () => {
        for await (const value of watch) latest = value;
      })().catch(() => undefined);
      await time.sleep(100);
      return async () => (assert.ok(await watch.sync()), latest);
    };

    await check("a query", () => get(payee).price());
    await check("a query of two copies", () => get(payee).with({ readFrom: 2 }).price());
    await check("a query of another key", () =>
      get(other).read(code((ctx) => ctx.get(seat, payee).price())),
    );
    const totalOf = { prefix: payee, sum: "price" } as const;
    await check("a search", async () => (await client.total("seat", totalOf)).sum);
    await check("a new watch of state", async () => (await nextOf(get(payee).watch())()).price);
    await check("an export", async () => {
      const entries = await Array.fromAsync(node("b").exportState(["seat"]));
      return entries.find(({ key }) => key === payee)!.state["price"];
    });
    await check("a report", async () => {
      const copy = await reportOf(node("a").parts, "b", "copy", ["seat", payee, "true"]);
      return (copy!.state as { price: number }).price;
    });
    const state = await synced(get(payee).watch());
    await check("a watch of state", async () => (await state())!.price);
    const own = await synced(get(payee).watch("price"));
    await check("a watch of a query", own);
    const read = code((ctx) => ctx.get(seat, payee).price());
    await check("a watch that reads the key", await synced(get(other).watch("read", read)));
    const total = code(async (ctx) => (await ctx.total(seat, totalOf)).sum);
    await run(client.close());
    const second = await seats.connect();
    const searching = await synced(second.get("seat", other).watch("read", total));
    await t.test("a watch that searches", async () => {
      await run(second.get("seat", payer).plainly(code((ctx) => ctx.get(seat, payee).add(1))));
      assert.equal(await run(searching()), price + 1);
    });
    await run(second.close());
    seats.assertNoDefects();
  });
}

test("a job's step meets a key that an answered transaction has made", async () => {
  const { run, time, node, get, keyOn, prices } = await openSeats(3, {}, { bucket: undefined });
  const payee = keyOn("b");
  intercept(node("a"), ({ type }, send) =>
    type === "apply" ? void time.sleep(300).then(send) : send(),
  );
  await run(get(keyOn("a")).plainly(code((ctx) => ctx.get(seat, payee).add(1))));
  const { requests, partitions, clusterNow } = node("a").parts;
  const step = {
    action: "delete",
    functionName: "seat",
    prefix: payee,
    isOneKey: true,
    isDryRun: false,
    id: "job",
    handler: "",
    principal: "",
    input: new Uint8Array(),
    limit: 10,
    after: "",
    since: clusterNow(),
    partition: partitions.partitionOf(`seat/${payee}`),
  } as const;
  await run(requests.ask("b", stepOperation, step, { timeoutMs: 5_000 }));
  assert.deepEqual(await prices([payee]), [0]);
});

test("a stuck transaction holds up only the exports of its own functions", async () => {
  const { run, cluster, node, get, keyOn } = await openSeats(3, {}, { bucket: undefined });
  const pay = code((ctx) => ctx.get(seat, keyOn("b")).add(1));
  await run(stall(cluster.running(), "decided", () => get(keyOn("a")).plainly(pay)));
  const exported = (name: string) => run(Array.fromAsync(node("b").exportState([name])));
  assert.deepEqual(await exported("merging"), []);
  await assert.rejects(exported("seat"), { code: "unavailable" });
});
