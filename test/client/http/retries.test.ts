/** The client over HTTP when answers and nodes fail. */
import assert from "node:assert/strict";
import { EventEmitter, once } from "node:events";
import { test } from "node:test";
import { exchange } from "../../../src/client/http/exchange.ts";
import { httpClient } from "../../../src/entry/http.ts";
import { crdt, defineFunction } from "../../../src/entry/main.ts";
import { startNode } from "../../../src/entry/node.ts";
import type { HttpAttempt } from "../../../src/wire/http-call.ts";
import { encodeValue } from "../../../src/codec/value-bytes.ts";
import { pickPorts } from "../../support/pick-ports.ts";
import { errorOf } from "./behind.ts";
import { functions } from "./functions.ts";
import { startProxy, startShop, type Fault, type Shop } from "./shop.ts";
import { userNamed } from "../../support/user.ts";

const clientOf = (...nodes: string[]) => httpClient<Shop>({ nodes });

test("handlers and transactions count once through lost answers, with one token", async () => {
  await using node = await startShop({ auth: ({ token = "" }) => userNamed(token) });
  let faults: Fault[] = [];
  using proxy = await startProxy(node.address, (one) =>
    one.kind === "query" ? undefined : faults.shift(),
  );
  let userCount = 0;
  const client = httpClient<Shop>({ nodes: [proxy.url], auth: () => `user${++userCount}` });
  faults = ["drop", "cut", 502, 504, 200];
  assert.equal(await client.get("counter", "a").add(1), 1);
  faults.push("drop", 502);
  await client.get("till", "t").addAll(["a", "b"]);
  assert.deepEqual([faults, userCount], [[], 2]);
  faults = ["drop"];
  assert.equal(await client.get("counter", "d").with({ idempotencyKey: "k" }).add(1), 1);
  faults = ["drop"];
  await assert.rejects(client.get("till", "b").add(1), { indeterminate: true });
  faults = ["drop", 401];
  await assert.rejects(client.get("counter", "c").add(1), {
    code: "unauthenticated",
    indeterminate: true,
  });
  assert.deepEqual(await node.queryMany("counter", ["a", "b", "c"], "count"), [2, 2, 1]);
});

test("an interrupted handler is indeterminate, and a query never", async () => {
  await using node = await startShop();
  const stop = new AbortController();
  let isHanging = false;
  using proxy = await startProxy(node.address, () => {
    if (isHanging) stop.abort();
    return isHanging ? "hang" : undefined;
  });
  const counter = clientOf(proxy.url).get("counter", "a");
  await counter.add(1);
  isHanging = true;
  const error = await errorOf(counter.with({ signal: stop.signal }).add(1));
  assert.deepEqual([error.code, error.indeterminate], ["cancelled", true]);
  assert.match(error.call!, /^\w{32}\.http:\d$/);
  await assert.rejects(counter.with({ timeoutMs: 30 }).count(), {
    code: "deadline_exceeded",
    indeterminate: false,
  });
});

test("the next call of the process does not break a handler whose caller has given up", async () => {
  const stop = new AbortController();
  const steps = new EventEmitter();
  const { counter } = functions;
  const payer = defineFunction({
    state: {},
    deadlineMs: 120_000,
    handlers: {
      async pay(ctx) {
        stop.abort();
        await once(steps, "go on");
        steps.emit("paid", await ctx.get(counter, "a").add(10).catch(String));
      },
    },
  });
  const served = { counter, payer };
  await using node = await startNode({ functions: served, listen: { port: 0 }, logger: "silent" });
  const client = httpClient<typeof served>({ nodes: [node.address] });
  await errorOf(client.get("payer", "p").with({ signal: stop.signal }).pay());
  await client.get("counter", "a").add(100);
  steps.emit("go on");
  assert.deepEqual(await once(steps, "paid"), [110]);
});

test("mistaken addresses and headers are recognized", async () => {
  await using node = await startShop();
  const url = node.address.replace("ws", "https");
  const sending = { body: new Uint8Array(), signal: new AbortController().signal, heard: () => {} };
  const ask = (to: string) =>
    exchange({ fetch: undefined, headers: {}, addresses: new Map([[to, to]]) }, to, sending);
  assert.match(JSON.stringify(await ask(url)), /does not speak TLS/);
  assert.equal((await ask(`${url},${url}`)).type, "not_sent");
  const headers = Promise.resolve({}) as never;
  assert.throws(() => httpClient({ nodes: [url], headers }), /is an await missing/);
});

test("a refused origin is explained in the node's words", async () => {
  await using node = await startShop();
  const client = httpClient<Shop>({ nodes: [node.address], headers: { origin: "https://a.test" } });
  await assert.rejects(client.get("counter", "a").count(), /allowedOrigins/);
});

test("stateless calls pass by nodes that are down, have left or lack the route", async () => {
  await using node = await startShop();
  await using left = await startShop();
  await left.leave();
  const [port] = await pickPorts(1);
  const lacking = `${node.address}/elsewhere`;
  const client = httpClient<Shop>({
    nodes: [`ws://127.0.0.1:${port!}`, lacking, `${node.address}/left`, node.address],
    fetch: (request) => (request.url.includes("/left") ? left.fetch : fetch)(request),
  });
  for (let count = 1; count <= 8; count++)
    assert.equal(await client.get("till", "a").add(1), count);
  await assert.rejects(clientOf(lacking).get("till", "a").add(1), {
    code: "incompatible",
    indeterminate: false,
  });
});

test("a key forgets each call at the next, and does not run a late copy of it", async (t) => {
  await using node = await startShop();
  const attempts: HttpAttempt[] = [];
  using proxy = await startProxy(node.address, (one) => void attempts.push(one));
  const now = Date.now();
  const clock = t.mock.method(Date, "now", () => now);
  for (let count = 0; count < 3; count++) await clientOf(proxy.url).get("counter", "a").add(1);
  clock.mock.restore();
  const body = encodeValue(
    attempts.findLast(({ number }) => number < attempts.at(-1)!.number) as never,
  ).slice();
  const answer = await fetch(`${proxy.url}/fn/:call`, { method: "POST", body });
  assert.match(await answer.text(), /late duplicate/);
  assert.equal(await node.get("counter", "a").count(), 3);
});

test("ordered calls keep their order, and competing transactions all finish", async () => {
  await using node = await startShop();
  const client = clientOf(node.address);
  let refusalCount = 2;
  const flaky = httpClient<Shop>({
    nodes: [node.address],
    fetch: (request) => (refusalCount-- > 0 ? new Response("", { status: 502 }) : fetch(request)),
  });
  const ordered = flaky.get("counter", "a").with({ ordered: true });
  assert.deepEqual(await Promise.all([1, 2, 3].map((by) => ordered.add(by))), [1, 3, 6]);
  const orders = ["xy", "yx", "xzy", "yzx"];
  await Promise.all(orders.map((keys) => client.get("till", keys).addAll(keys.split(""))));
  assert.deepEqual(await client.queryMany("counter", ["x", "y"], "count"), [4, 4]);
});

test("a query that has become a handler is not repeated as a query", async () => {
  const state = { count: crdt.counter() };
  const before = { page: defineFunction({ state, queries: { view: () => 0 } }) };
  const page = defineFunction({
    state,
    handlers: {
      view(ctx) {
        ctx.state.count.add(1);
        return ctx.state.count.value;
      },
    },
  });
  await using node = await startNode({
    functions: before,
    listen: { port: 0 },
    partitions: 16,
    logger: "silent",
  });
  const faults: Fault[] = [undefined, "drop", undefined, "drop"];
  using proxy = await startProxy(node.address, () => faults.shift());
  const home = httpClient<typeof before>({ nodes: [proxy.url] }).get("page", "home");
  assert.equal(await home.view(), 0);
  await node.reload({ page } as never);
  assert.deepEqual([await home.view(), faults], [1, []]);
});

test("what Next.js throws from fetch to stop prerendering passes through", async () => {
  const thrown = Object.assign(new Error("dynamic"), { digest: "DYNAMIC_SERVER_USAGE" });
  const client = httpClient<Shop>({
    nodes: ["http://localhost"],
    fetch: () => Promise.reject(thrown),
  });
  assert.equal(await errorOf(client.get("counter", "a").count()), thrown);
});
