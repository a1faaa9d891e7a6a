// functions.test.ts
import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { test } from "node:test";
import { crdt, defineFunction, type StandardSchema } from "latticework";
import { startNode } from "latticework/node";
import { createTestCluster } from "latticework/testing";
import { basket as counted } from "./basket.ts";
import { tillFor } from "./checked.ts";
import { functions as accounts } from "./functions.ts";
import { basket } from "./helpers.ts";
import { functions as theatre } from "./hold.ts";
import { functions as locks } from "./lock.ts";
import { offer } from "./offer.ts";
import { shop } from "./shop.ts";
import { wallet } from "./wallet.ts";

test("money moves once, and a refusal moves none", async () => {
  await using cluster = await createTestCluster({ functions: accounts });
  const { client } = cluster;
  const ann = client.get("account", "ann");
  await ann.deposit(10);
  await ann.transfer({ to: "bob", amount: 4 });
  await assert.rejects(ann.transfer({ to: "bob", amount: 40 }), {
    code: "failed_precondition",
    data: { balance: 6 },
  });
  await cluster.settled();
  assert.equal(await client.get("account", "bob").balance(), 4);
  assert.equal(await ann.balance(), 6);
});

test("a shop passes a refusal on in its own words", async () => {
  await using cluster = await createTestCluster({ functions: { ...accounts, shop } });
  await assert.rejects(cluster.client.get("shop", "main").buy({ buyer: "ann", amount: 1 }), {
    code: "failed_precondition",
    message: /declined/,
  });
});

test("each payment reaches the service with a key of its own", async (t) => {
  const keys = new Set<unknown>();
  const service = createServer((request, response) => {
    keys.add(request.headers["idempotency-key"]);
    response.setHeader("connection", "close").end();
  });
  await once(service.listen(0, "127.0.0.1"), "listening");
  t.after(() => service.close());
  process.env["PAYMENTS_URL"] = `http://127.0.0.1:${(service.address() as AddressInfo).port}`;
  const { invoice } = await import("./invoice.ts");
  await using node = await startNode({
    functions: { invoice },
    listen: { port: 0 },
    logger: "silent",
  });
  for (const cents of [100, 100]) await node.get("invoice", "1").pay(cents);
  assert.equal(keys.size, 2);
});

test("handlers and queries share helpers", async () => {
  await using cluster = await createTestCluster({ functions: { basket } });
  const ann = cluster.client.get("basket", "ann");
  await ann.add("tea");
  assert.equal(await ann.add("milk"), 2);
  assert.equal(await ann.remove("tea"), 1);
  assert.equal(await ann.count(), 1);
});

test("a wallet is filled by the node, not by clients", async () => {
  await using cluster = await createTestCluster({ functions: { wallet }, nodes: 1 });
  await cluster.node("node-1").get("wallet", "ann").fill(10);
  const ann = cluster.client.get("wallet", "ann");
  // @ts-expect-error clients cannot even name it
  await assert.rejects(ann.fill(10), { code: "not_found" });
  assert.equal(await ann.money(), 10);
});

test("a till takes what its schema makes of the input", async () => {
  const amount: StandardSchema<string, number> = {
    "~standard": {
      version: 1,
      vendor: "by hand",
      validate(value) {
        const number = Number(value);
        return Number.isFinite(number) ? { value: number } : { issues: [{ message: "no amount" }] };
      },
    },
  };
  await using cluster = await createTestCluster({ functions: { till: tillFor(amount) } });
  const till = cluster.client.get("till", "shop");
  await till.take("2.50");
  await assert.rejects(till.take("a lot"), { code: "invalid_argument" });
  for await (const { total } of till.watch()) {
    assert.equal(total, 2.5);
    break;
  }
});

test("a lock is released after a minute, though its node died, and taken again later", async () => {
  await using cluster = await createTestCluster({ functions: locks, nodes: 4, seed: 7 });
  const door = cluster.client.get("lock", "door");
  await door.take("ann");
  await cluster.advance(50_000);
  await door.take("ann");
  cluster.crash(cluster.primaryOf("lock", "door"));
  await cluster.advance(50_000);
  assert.equal(await door.holder(), "ann");
  await cluster.advance(20_000);
  assert.equal(await door.holder(), "");
});

test("one side of a split gives a lock away, and not the other", async () => {
  await using cluster = await createTestCluster({ functions: locks, nodes: 3, seed: 7 });
  const alone = cluster.primaryOf("lock", "door");
  const others = cluster.nodes.map(({ id }) => id).filter((id) => id !== alone);
  cluster.split([alone], others);
  const take = (node = "", who = "") => cluster.node(node).get("lock", "door").take(who);
  const taken = await Promise.allSettled([take(alone, "ann"), take(others[0], "bob")]);
  assert.equal(taken.filter(({ status }) => status === "fulfilled").length, 1);
});

test("seats that nobody pays for go back, once, and paid ones do not", async () => {
  await using cluster = await createTestCluster({ functions: theatre, nodes: 4, seed: 7 });
  const tonight = cluster.client.get("show", "tonight");
  await tonight.add(100);
  const [ann, bob] = ["ann", "bob"].map((name) => cluster.client.get("hold", name));
  await ann!.take(2);
  await bob!.take(3);
  await bob!.pay();
  cluster.crash(cluster.primaryOf("hold", "ann"));
  await cluster.settled();
  assert.equal(await tonight.free(), 95);
  await cluster.advance(11 * 60_000);
  await cluster.settled();
  assert.deepEqual([await tonight.free(), await ann!.seats(), await bob!.seats()], [97, 0, 3]);
});

test("a basket of version 1 is counted by version 2, again after version 1 has changed it", async () => {
  const older = defineFunction({
    state: { lines: crdt.map(crdt.counter()) },
    handlers: {
      add(ctx, sku: string) {
        ctx.state.lines.at(sku).add(1);
      },
    },
  });
  await using cluster = await createTestCluster({ functions: { basket: counted }, nodes: 2 });
  const ann = cluster.client.get("basket", "ann");
  for (const [round, basket] of [older, counted, older, counted].entries()) {
    for (const { id } of cluster.nodes) {
      await cluster.leave(id);
      await cluster.restart(id, { functions: { basket } });
      await cluster.settled();
    }
    await ann.add("tea");
    if (basket === counted) assert.equal(await ann.count(), round + 1);
  }
});

test("an offer is computed in a module of its own", async () => {
  await using cluster = await createTestCluster({ functions: { offer } });
  assert.equal(await cluster.client.get("offer", "ann").total({ quantity: 100, each: 2 }), 200);
});
