/** Operations that clients cannot call, over every way in, and those who can call them. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { encodeValue } from "../../../src/codec/value-bytes.ts";
import { crdt, defineFunction, handler, internal, pipe } from "../../../src/entry/main.ts";
import type { StandardSchema } from "../../../src/definition/checks/standard-schema.ts";
import { createTestCluster } from "../../../src/testing/test-cluster.ts";
import type { WatchMessage } from "../../../src/wire/messages.ts";
import { callRaw, dialClient } from "../../node/support/raw-peer.ts";
import { VirtualCluster } from "../../node/support/virtual-cluster.ts";

const positive: StandardSchema<number, number> = {
  "~standard": {
    version: 1,
    vendor: "test",
    validate: (value) =>
      typeof value === "number" && value > 0
        ? { value }
        : { issues: [{ message: "not positive" }] },
  },
};

const ledger = defineFunction({
  state: { total: crdt.counter() },
  handlers: {
    add(ctx, amount: number) {
      ctx.state.total.add(amount);
      return amount;
    },
    charge: internal((ctx, amount: number) => {
      ctx.state.total.add(-amount);
      return amount;
    }),
    refund: internal(handler(positive, (ctx, amount) => ctx.state.total.add(amount))),
    later(ctx) {
      ctx.schedule("charge", { inMs: 10 }, 1);
    },
  },
  queries: {
    total: (ctx) => ctx.state.total.value,
    audit: internal((ctx) => `total ${ctx.state.total.value}`),
  },
});

const shop = defineFunction({
  state: {},
  handlers: {
    async sell(ctx, price: number) {
      await ctx.get(ledger, ctx.key).charge(price);
      ctx.send(ledger, ctx.key).refund(1);
      return await ctx.get(ledger, ctx.key).audit();
    },
  },
});
const functions = { ledger, shop };

test("functions, timers and the process of a node call what is internal", async () => {
  await using cluster = await createTestCluster({ functions, nodes: 3, seed: 1 });
  const account = cluster.client.get("ledger", "ann");
  assert.equal(await cluster.client.get("shop", "ann").sell(5), "total -5");
  await cluster.settled();
  assert.equal(await account.total(), -4);
  await account.later();
  await cluster.advance(1_000);
  assert.equal(await account.total(), -5);
  for (const { id } of cluster.nodes) {
    const own = cluster.node(id).get("ledger", "ann");
    assert.equal(await pipe(own.charge, own.add)(2), 2);
    assert.equal(await own.audit(), "total -5");
    await assert.rejects(own.refund(0), { code: "invalid_argument", message: /not positive/ });
  }
});

test("to the client library it does not exist", async () => {
  await using cluster = await createTestCluster({ functions, nodes: 2, seed: 2 });
  const account = cluster.client.get("ledger", "ann");
  const loose = account as unknown as Record<string, typeof account.add>;
  const hidden = {
    code: "not_found",
    message: "ledger has no handler or query 'charge' for clients; it has add, later, total",
  };
  await assert.rejects(loose["charge"]!(1), hidden);
  await assert.rejects(loose["audit"]!(1), { code: "not_found" });
});

test("a node refuses it to any client, also where another node runs the call", async () => {
  const cluster = new VirtualCluster(3);
  await cluster.form(["a", "b", "c"], { functions });
  const peer = await dialClient(cluster, "client", "a");
  const isRefused = async (changes: Parameters<typeof callRaw>[2]): Promise<void> => {
    const answer = await callRaw(cluster, peer, changes);
    const { code, message } = answer.type === "failure" ? answer : assert.fail("it ran");
    assert.equal(code, "not_found");
    assert.match(message, /'\w+' for clients; it has add, later, total$/);
  };
  for (const host of ["a", "b"]) {
    const key = cluster.keyLedBy(host);
    // The first call of a key is checked in another place than later ones.
    for (let round = 0; round < 2; round++) {
      await isRefused({ key, operation: "charge" });
      await isRefused({ key, operation: "audit" });
      await isRefused({ key, operation: "audit", readFrom: "any" });
      await isRefused({ key, operation: "audit", readFrom: 2 });
      const then = [["ledger", cluster.keyLedBy("c"), "charge"]];
      const input = encodeValue({ input: 1, then });
      await isRefused({ key, operation: "add", piped: true, input });
      const answer = await callRaw(cluster, peer, { key, operation: "add" });
      assert.equal(answer.type, "reply");
    }
    assert.equal(
      await cluster.settled(cluster.node("a").get<typeof ledger>("ledger", key).total()),
      2,
    );
  }
  const watch: WatchMessage = {
    type: "watch",
    id: 1,
    partition: 0,
    functionName: "ledger",
    key: cluster.keyLedBy("a"),
    field: "audit",
    query: true,
    input: new Uint8Array(0),
    resume: "",
  };
  peer.channel.send(watch);
  const isEnd = ({ type }: { readonly type: string }): boolean => type === "watch-end";
  await cluster.until("the watch is refused", () => peer.received.some(isEnd));
  const end = peer.received.find(isEnd);
  assert.equal(end?.type === "watch-end" && end.code, "not_found");
  await cluster.end();
});

test("a schema goes inside, where clients cannot get past it", () => {
  const inside = internal((_ctx: unknown, input: number) => input);
  assert.throws(() => handler(positive, inside), {
    code: "invalid_argument",
    message: /internal\(handler\(schema, run\)\)/,
  });
  assert.throws(() => internal(7 as never), { code: "invalid_argument" });
});
