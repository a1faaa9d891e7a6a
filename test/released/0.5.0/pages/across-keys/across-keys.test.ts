// across-keys.test.ts
import assert from "node:assert/strict";
import { test } from "node:test";
import { createTestCluster } from "latticework/testing";
import { account } from "./account.ts";
import { inbox, room } from "./chat.ts";
import { functions } from "./functions.ts";
import { receipts } from "./receipts.ts";
import { report } from "./report.ts";
import { tail } from "./tail.ts";

async function first<T>(values: AsyncIterable<T>): Promise<T | undefined> {
  for await (const value of values) return value;
  return undefined;
}

test("orders are listed, found, added up and followed", async (t) => {
  const cluster = await createTestCluster({ functions });
  t.after(() => cluster.close());
  const { client } = cluster;
  const log = t.mock.method(console, "log", () => undefined);
  for (const amount of [70, 50])
    await client.get("order", "2026-1").place({ customer: "ann", amount });
  await report(client);
  await first(tail(client, "2026-1", await first(tail(client, "2026-1"))));
  const printed = log.mock.calls.map((call) => call.arguments.join(" "));
  assert.deepEqual(printed, ["2026-1", "2026-1 ann", "ann 1 120", "70", "50"]);
  await cluster.settled();
  assert.deepEqual(await first(client.get("customer", "ann").watch()), { spent: 120 });
});

test("a client and a function read a page of receipts", async (t) => {
  const cluster = await createTestCluster({ functions: { ...functions, account } });
  t.after(() => cluster.close());
  const { client } = cluster;
  for (const customer of ["ann", "bob"])
    await client.get("order", customer).place({ customer, amount: 5 });
  const items = [{ key: "ann", result: "ann owes 5" }];
  assert.deepEqual(await receipts(client as never), { items, count: 1 });
  assert.deepEqual(await client.get("account", "ann").orders(), { items });
});

test("an inbox hears a guest, who stays through a reload and is missed later", async (t) => {
  const cluster = await createTestCluster({ functions: { room, inbox } });
  t.after(() => cluster.close());
  const guest = await cluster.connect();
  await cluster.client.get("inbox", "ann").subscribe("hall");
  await guest.get("room", "hall").enter("bob");
  await guest.get("room", "hall").say("hello");
  await guest.close();
  const reloaded = await cluster.connect();
  await reloaded.get("room", "hall").enter("bob");
  await cluster.advance(8_000);
  const hall = await first(cluster.client.get("room", "hall").watch());
  assert.deepEqual(Object.values(hall!.guests), ["bob"]);
  await reloaded.close();
  await cluster.advance(8_000);
  assert.deepEqual(await first(cluster.client.get("inbox", "ann").watch()), { unread: 1 });
  assert.deepEqual(await first(cluster.client.get("room", "hall").watch()), { guests: {} });
});
