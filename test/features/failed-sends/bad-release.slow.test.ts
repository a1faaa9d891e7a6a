/** Calls that wrong code has failed are kept, and are sent again all at once. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { ByteReader } from "../../../src/codec/byte-reader.ts";
import { ByteWriter } from "../../../src/codec/byte-writer.ts";
import { defineSource } from "../../../src/connectors/source.ts";
import { event, on } from "../../../src/definition/events.ts";
import { defineFunction } from "../../../src/definition/define-function.ts";
import { crdt } from "../../../src/definition/kinds.ts";
import { discardPendingTo } from "../../../src/gateway/admin/discard-pending.ts";
import { resolveFailed } from "../../../src/gateway/admin/resolve-failed.ts";
import type { AdmittedRequest } from "../../../src/gateway/authorization.ts";
import { doctorOf } from "../../../src/gateway/views/doctor.ts";
import { overviewOf } from "../../../src/gateway/views/overview.ts";
import { anybody } from "../../../src/runtime/clients/access.ts";
import { readRequest, writeRequest } from "../../../src/state/encoding/request-bytes.ts";
import type { SweepProgress } from "../../../src/views/task-views.ts";
import { VirtualCluster } from "../../node/support/virtual-cluster.ts";
import { slowTest } from "../../support/is-thorough.ts";

const upTo = (length: number): number[] => Array.from({ length }, (_, at) => at);
/** 63 calls with this input fill the room for parked sends. */
const large = "x".repeat(512 * 1024);

async function open(nodes: string[]) {
  const code = { mode: "throw", taken: [] as number[] };
  const till = defineFunction({
    state: {},
    events: { sold: event<[number, string]>() },
    handlers: {
      ring(ctx, count: number) {
        for (const item of upTo(count)) ctx.emit("sold", [item, ""]);
      },
    },
  });
  const route = (): string => (code.mode === "misroute" ? (42 as never) : "main");
  const shop = defineFunction({
    follows: [on(till.events.sold, route, "sell")],
    state: { sold: crdt.counter() },
    handlers: {
      async sell(ctx, [item]: [number, string]) {
        if (code.mode === "throw") throw new TypeError("a bug");
        if (code.mode === "refuse") ctx.fail("invalid_argument", "sold out");
        if (code.mode === "hang") await new Promise(() => undefined);
        ctx.state.sold.add(code.mode === "invalid" ? NaN : 1);
        code.taken.push(item);
      },
    },
  });
  const cart = defineFunction({
    state: { count: crdt.counter() },
    handlers: {
      order(ctx, [count, note]: [number, string]) {
        for (const at of upTo(count))
          ctx.send(shop, "main").sell([ctx.state.count.value + at, note]);
        ctx.state.count.add(count);
      },
      lapse: (ctx) => ctx.expireIn(1_000),
    },
  });
  const orders = defineSource({
    from: {
      read({ after = "-1", limit }) {
        const items = upTo(80)
          .slice(Number(after) + 1)
          .slice(0, limit);
        const entries = items.map((at) => ({ id: `${at}`, position: `${at}`, message: at }));
        return Promise.resolve({ entries, position: entries.at(-1)?.position ?? after, lag: 0 });
      },
      locate: (id) => Promise.resolve(id),
    },
    to: shop,
    handler: "sell",
    route: (item: number) => ({ key: "main", input: [item, large] as [number, string] }),
  });
  const cluster = new VirtualCluster();
  await cluster.form(nodes, {
    functions: { shop, cart, orders, till },
    partitionCount: 16,
  });
  const node = cluster.node("a");
  const ann = node.get<typeof cart>("cart", "ann");
  const lastStep = async (action: "retry" | "discard") => {
    let last: SweepProgress | undefined;
    const request = {
      principal: anybody,
      path: [""],
      query: "all=true",
    } as unknown as AdmittedRequest;
    for await (const step of await resolveFailed(node, request, action)) last = step;
    return last!;
  };
  return {
    cluster,
    code,
    ann,
    till: node.get<typeof till>("till", "1"),
    source: node.get<typeof orders>("orders", "0"),
    overview: () => cluster.settled(overviewOf(node, anybody)),
    order: async (mode: string, count: number, note = "") => {
      code.mode = mode;
      await cluster.settled(ann.order([count, note]));
      await cluster.sleep(10_000);
    },
    all: async (action: "retry" | "discard", mode = "work") => {
      code.mode = mode;
      const { count, problems } = await cluster.settled(lastStep(action));
      await cluster.sleep(10_000);
      return [count, ...problems!];
    },
  };
}

slowTest(
  "more calls than an outbox holds are redelivered in order, also after failing again",
  async () => {
    const { code, order, all, overview } = await open(["a", "b", "c"]);
    await order("throw", 600);
    await order("refuse", 10);
    await order("invalid", 590);
    assert.deepEqual(await all("retry", "throw"), [1_200]);
    assert.deepEqual(await all("retry"), [1_200]);
    assert.deepEqual(code.taken, upTo(1_200));
    assert.equal((await overview()).refusedSendCount, 0);
  },
);

for (const mode of ["throw", "misroute"]) {
  test(`events are kept while the code is made to ${mode}, and redelivered in order`, async () => {
    const { cluster, code, till, all } = await open(["a", "b", "c"]);
    code.mode = mode;
    await cluster.settled(till.ring(1_500));
    await cluster.sleep(10_000);
    assert.deepEqual(await all("retry"), [1_500]);
    assert.deepEqual(code.taken, upTo(1_500));
  });
}

test("refusals are all kept beside failures, in order", async () => {
  const { code, order, all, overview } = await open(["a", "b", "c"]);
  await order("throw", 5);
  await order("refuse", 130);
  assert.deepEqual(await all("retry"), [135]);
  assert.deepEqual(code.taken, upTo(135));
  assert.deepEqual((await overview()).troubles, []);
});

test("a full sender refuses further sends, and keeps its calls beyond its own expiry", async () => {
  const { cluster, code, ann, order, all, overview } = await open(["a"]);
  for (let round = 0; round < 7; round += 1) await order("throw", 10, large);
  const { findings } = await cluster.settled(doctorOf(cluster.node("a"), anybody));
  assert.ok(findings.some(({ what, isGood }) => !isGood && what.includes("cart/ann")));
  await assert.rejects(order("throw", 1), /fill their room/);
  await cluster.settled(ann.lapse());
  await cluster.sleep(600_000);
  await all("retry");
  assert.deepEqual(code.taken, upTo(70));
  assert.deepEqual((await overview()).troubles, []);
});

test("a source waits rather than drop, says so, and goes on when there is room", async () => {
  const { cluster, code, source, all, overview } = await open(["a"]);
  await cluster.settled(source.start());
  await cluster.sleep(10_000);
  await all("retry", "throw");
  assert.match((await overview()).troubles[0]!.what, /stopped reading/);
  await all("retry");
  assert.deepEqual(
    code.taken.toSorted((a, b) => a - b),
    upTo(80),
  );
  assert.deepEqual((await overview()).troubles, []);
});

test("redelivery gives up on a key whose outbox stays full, and the rest are kept", async () => {
  const { order, all, overview } = await open(["a"]);
  await order("throw", 800);
  // A retry takes two places in the outbox, one of them for its announcement.
  assert.deepEqual(await all("retry", "hang"), [384, "cart/ann: its outbox stays full."]);
  assert.equal((await overview()).refusedSendCount, 416);
});

test("parked calls that are refused on redelivery are all kept", async () => {
  const { code, order, all } = await open(["a", "b", "c"]);
  await order("throw", 300);
  assert.deepEqual(await all("retry", "refuse"), [300]);
  assert.deepEqual(await all("retry"), [300]);
  assert.deepEqual(code.taken, upTo(300));
});

test("redelivered events take only a small part of their follower's window", async () => {
  const { cluster, till, all } = await open(["a"]);
  await cluster.settled(till.ring(1_000));
  await cluster.sleep(10_000);
  assert.deepEqual(await all("retry", "hang"), [384, "till/1: its outbox stays full."]);
});

test("large redelivered calls leave room for live sends", async () => {
  const { order, all } = await open(["a"]);
  await order("throw", 10, large);
  await all("retry", "hang");
  await assert.doesNotReject(order("hang", 10, large));
});

test("discarding the sends to a stuck target frees the outbox, and keeps the failed ones", async () => {
  const { cluster, code, order, all } = await open(["a", "b", "c"]);
  const discardTo = (target: string) =>
    cluster.settled(discardPendingTo(cluster.node("a"), "cart/ann", target));
  await order("throw", 1);
  await order("hang", 1_024);
  assert.equal(await discardTo("shop/mai"), 0);
  assert.equal(await discardTo("shop/main"), 1_024);
  await order("hang", 5);
  assert.equal(await discardTo("shop"), 5);
  await cluster.sleep(60_000);
  await all("retry");
  assert.deepEqual(code.taken, [0]);
});

test("the stored form of a redelivered call stays readable", () => {
  const stored = Uint8Array.from(Buffer.from("0166016b016f0004", "hex"));
  const request = readRequest(new ByteReader(stored));
  assert.deepEqual([request.key, request.wasParked], ["k", true]);
  const writer = new ByteWriter();
  writeRequest(writer, request);
  assert.deepEqual([...writer.take()], [...stored]);
});
