/** Uses what version 0.5.0 added and the tests of its pages leave out. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { crdt, words } from "latticework";
import { httpClient } from "latticework/http";
import { startNode } from "latticework/node";
import { createTestCluster } from "latticework/testing";
import { functions as wallets } from "./examples/wallet/functions.ts";
import { define, definePatiently, values } from "./exports.ts";
import { account } from "./pages/http/functions.ts";

test("every exported value is there", () => {
  assert.equal(values.indexOf(undefined), -1);
});

test("example wallet", async () => {
  await using node = await startNode({ functions: wallets, partitions: 16, listen: { port: 0 }, logger: "silent" });
  const ann = node.get("wallet", "ann");
  await ann.receive(100);
  await node.get("wallet", "cy").freeze();
  await ann.pay({ to: "bob", amount: 30 });
  await assert.rejects(ann.pay({ to: "cy", amount: 30 }), { code: "failed_precondition" });
  assert.deepEqual(await node.get("bank", "main").balances(["ann", "bob", "cy"]), [70, 30, 0]);
});

test("records are found by their words, and by all of their tags", async () => {
  const film = define({
    state: { about: crdt.record({ title: "", tags: [] as string[] }) },
    index: { text: words(({ about }) => about.get("title")), tags: ({ about }) => about.get("tags") },
    handlers: { save: (ctx, about: { title: string; tags: string[] }) => ctx.state.about.update(about) },
  });
  await using cluster = await createTestCluster({ functions: { film }, acks: "durable", dataDir: true });
  const { client } = cluster;
  await client.get("film", "1").save({ title: "Ocean's Eleven", tags: ["crime", "comedy"] });
  await client.get("film", "2").save({ title: "Eleven Days", tags: ["crime"] });
  for (const found of [client.find("film", { text: { words: "oceans elev" } }), client.find("film", { tags: { all: ["crime", "comedy"] } })])
    assert.deepEqual((await found.page()).items.map(({ key }) => key), ["1"]);
});

test("defaults add up, and a function's own options win", () => {
  const { settings } = definePatiently({ whenSplit: "serve", state: { count: crdt.counter() } });
  assert.deepEqual([settings.whenSplit, settings.deadlineMs], ["serve", 60_000]);
});

test("the HTTP client calls a node, through the network and through its fetch", async () => {
  const functions = { account };
  await using node = await startNode({ functions, partitions: 16, listen: { port: 0 }, logger: "silent" });
  const nodes = [node.address.replace("ws", "http")];
  assert.equal(await httpClient<typeof functions>({ nodes, auth: null }).get("account", "ann").deposit(5), 5);
  assert.equal(await httpClient<typeof functions>({ nodes, fetch: node.fetch }).get("account", "ann").balance(), 5);
});
