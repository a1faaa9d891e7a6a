/** Who may search, read events, and be waited for. */
import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import { connect } from "../../../src/entry/client.ts";
import { crdt, defineFunction, event, on } from "../../../src/entry/main.ts";
import { startNode, type Grant, type Node } from "../../../src/entry/node.ts";
import { collect } from "../../support/collect.ts";
import { nextOf } from "../../support/next-of.ts";
import { userGrants } from "../../support/user.ts";

const make = (watchState: boolean | undefined) =>
  defineFunction({
    watchState,
    state: { n: crdt.counter() },
    index: { n: ({ n }) => n.value },
    events: { added: event() },
    handlers: {
      add(ctx) {
        ctx.state.n.add(1);
        ctx.emit("added");
      },
      enter: (ctx) => ctx.whileConnected("add"),
    },
  });
const [open, closed] = [make(true), make(undefined)];
const audit = defineFunction({
  state: { by: crdt.register("") },
  follows: [on(open.events.added, (_, key) => key, "note")],
  handlers: { note: ({ state, caller }) => state.by.set(caller.principal ?? "nobody") },
});
const functions = { open, closed, audit };
const grants: Record<string, Grant[]> = { ann: [{ may: ["list", "watch"], keys: "ann/" }] };
const denied = { code: "permission_denied" };

let node: Node<typeof functions>;
const as = (auth: string) => connect<typeof functions>({ nodes: [node.address], auth });

before(async () => {
  node = await startNode({
    functions,
    listen: { port: 0 },
    logger: "silent",
    auth: ({ token = "" }) => ({ id: token, grants: grants[token] ?? userGrants }),
  });
  await using ben = await as("ben");
  for (const key of ["ann/1", "ben/1"]) await ben.get("open", key).add();
  await ben.get("closed", "ann/1").add();
});

after(() => node.leave());

test("a principal without the grant list searches nothing, and a node everything", async () => {
  await using ben = await as("ben");
  await assert.rejects(collect(ben.keys("open")), denied);
  await assert.rejects(ben.total("open").then(), denied);
  await assert.rejects(collect(ben.find("open", {}).watch()), denied);
  assert.deepEqual(await collect(node.keys("open")), ["ann/1", "ben/1"]);
});

test("a grant for some keys allows searches with a prefix within them", async () => {
  await using ann = await as("ann");
  const prefix = "ann/";
  assert.deepEqual(await collect(ann.keys("open", { prefix })), ["ann/1"]);
  assert.equal((await collect(ann.find("open", { n: 1 }, { prefix }))).length, 1);
  assert.equal((await nextOf(ann.total("open", { prefix }).watch())()).count, 1);
  await assert.rejects(collect(ann.keys("open", { prefix: "a" })), denied);
});

test("events are for those who may watch the whole state", async () => {
  await using ann = await as("ann");
  assert.equal((await collect(ann.get("open", "ann/1").events(), 1)).length, 1);
  assert.equal((await collect(node.get("closed", "ann/1").events(), 1)).length, 1);
  for (const handle of [ann.get("open", "ben/1"), ann.get("closed", "ann/1")]) {
    await assert.rejects(collect(handle.events()), denied);
    const raw = handle as unknown as Record<string, () => Promise<unknown>>;
    await assert.rejects(raw["(events)"]!(), denied);
  }
});

test("a follower runs on behalf of whoever caused the event", async () => {
  const next = nextOf(node.get("audit", "ann/1").watch());
  assert.deepEqual(await next(({ by }) => by !== ""), { by: "ben" });
});

test("a call by HTTP has no connection to wait for", async () => {
  const headers = { authorization: "Bearer ben", "content-type": "application/json" };
  const url = `${node.address.replace("ws:", "http:")}/fn/open/k/enter`;
  const answer = await fetch(url, { method: "POST", headers });
  assert.match(await answer.text(), /needs the call of a connected client/);
});
