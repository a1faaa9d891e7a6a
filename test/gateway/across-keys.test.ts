/** Searches and events by HTTP. */
import assert from "node:assert/strict";
import { once } from "node:events";
import { connect as dial } from "node:net";
import { test } from "node:test";
import { Validator } from "@seriousme/openapi-schema-validator";
import { EventSource } from "eventsource";
import { patienceMs } from "../../scripts/cluster/patience.ts";
import { until } from "../../scripts/cluster/until.ts";
import { crdt, defineFunction, event, internal } from "../../src/entry/main.ts";
import { startNode, type Authenticate } from "../../src/entry/node.ts";
import { slowTest } from "../support/is-thorough.ts";

const partsOf = (watchState: boolean) =>
  defineFunction({
    watchState,
    eventsKept: 1_000,
    state: { customer: crdt.register(""), amount: crdt.counter() },
    index: { customer: (state) => state.customer.value, amount: (state) => state.amount.value },
    events: { placed: event<number>(), noted: event<string>() },
    handlers: {
      place(ctx, [customer, amount]: [string, number]) {
        ctx.state.customer.set(customer);
        ctx.state.amount.add(amount);
        ctx.emit("placed", amount);
      },
      note: (ctx, text: string) => ctx.emit("noted", text),
    },
    queries: {
      times: (ctx, factor: number) => ctx.state.amount.value * factor,
      long: () => "x".repeat(400_000),
      refuse: (ctx) => ctx.fail("not_found", "it is gone"),
      margin: internal(() => 1),
    },
  });
const diary = defineFunction({ state: {}, handlers: {}, queries: { events: () => "its own" } });
const functions = { order: partsOf(true), secret: partsOf(false), diary };

async function open(auth?: Authenticate) {
  const node = await startNode({
    functions,
    auth,
    listen: { port: 0 },
    partitions: 16,
    logger: "silent",
  });
  const origin = node.address.replace("ws:", "http:");
  for (let n = 0; n < 9; n++)
    await node.get("order", `o/${n}`).place([n % 3 ? "bob" : "änn", n % 4]);
  const ask = async <T = { detail: string }>(path: string, request: RequestInit = {}) => {
    const answer = await fetch(`${origin}/${path}`, request);
    return { status: answer.status, ...((await answer.json()) as T) };
  };
  return { node, origin, ask, [Symbol.asyncDispose]: () => node.leave() };
}

test("find and total take parameters or a body, and find turns its pages", async () => {
  await using shop = await open();
  const where = { amount: { gte: 1 } };
  const search = `fn/order:find?where=${JSON.stringify(where)}&order=amount&descending&limit=4`;
  interface Page {
    matches: { key: string }[];
    next?: string;
  }
  const first = await shop.ask<Page>(search);
  const second = await shop.ask<Page>(`${search}&after=${first.next!}`);
  const keys = [first, second].map(({ matches }) =>
    matches.map(({ key }) => key.slice(2)).join(""),
  );
  assert.deepEqual([keys, second.next], [["7362", "51"], undefined]);
  const body = JSON.stringify({
    where,
    order: "amount",
    descending: true,
    limit: 4,
    after: first.next,
  });
  assert.deepEqual(await shop.ask("fn/order:find", { method: "POST", body }), second);
  const { groups } = await shop.ask<{ groups: unknown }>("fn/order:total?by=customer&sum=amount");
  assert.deepEqual(groups, [
    { value: "bob", count: 6, sum: 7 },
    { value: "änn", count: 3, sum: 5 },
  ]);
});

test("an offset counts once, and a page has the count and a query's results", async () => {
  await using shop = await open();
  const search =
    'where={"amount":{"in":[1,2,3]},"customer":{"ne":"änn"}}&order=amount&offset=1&limit=2';
  const { next } = await shop.ask<{ next: string }>(`fn/order:find?${search}`);
  assert.deepEqual(await shop.ask(`fn/order:find?${search}&after=${next}`), {
    status: 200,
    matches: [{ key: "o/7", values: { customer: "bob", amount: 3 } }],
  });
  const path = `fn/order:page?${search}&query=times&input=10`;
  const { cursor, ...first } = await shop.ask<{ cursor: string }>(`${path}&count&cursor=`);
  const items = [
    { key: "o/5", result: 10 },
    { key: "o/2", result: 20 },
  ];
  assert.deepEqual(first, { status: 200, items, count: 4 });
  assert.deepEqual(await shop.ask(path, { method: "POST", body: JSON.stringify({ cursor }) }), {
    status: 200,
    items: [{ key: "o/7", result: 30 }],
  });
});

test("a query runs on a list of keys, and the keys that do not fit are handed back", async () => {
  await using shop = await open();
  assert.deepEqual(await shop.ask('fn/order:queryMany?keys=["o/3","none"]&query=times&input=2'), {
    status: 200,
    items: [
      { key: "o/3", result: 6 },
      { key: "none", result: 0 },
    ],
  });
  for (const [query, length] of [
    ["long", 5],
    ["times", 1_030],
  ] as const) {
    const keys = Array.from({ length }, (_, at) => `o/${at}`);
    const { items, remaining } = await shop.ask<{ items: { key: string }[]; remaining: string[] }>(
      "fn/order:queryMany",
      { method: "POST", body: JSON.stringify({ keys, query, input: 1 }) },
    );
    assert.deepEqual([...items.map(({ key }) => key), ...remaining], keys);
  }
});

test("mistakes are named", async () => {
  await using shop = await open();
  const mistakes = [
    ["fn/order:find?amount=3", 400, /amount/],
    ["fn/order:find?where=amount>3", 400, /not JSON/],
    ['fn/order:find?where={"amont":3}', 400, /did you mean .amount/],
    ["fn/order:find?after=o1", 400, /`next` of an earlier page/],
    ["fn/order:find?limit=ten", 400, /limit must be an integer/],
    ["fn/order:find?count", 400, /:page/],
    ["fn/order:find?offset=-1", 400, /offset must be/],
    ["fn/order:page?cursor=o1", 400, /cursor/],
    ["fn/order:page?query=place", 400, /place/],
    ["fn/order:page?query=margin", 404, /margin/],
    ["fn/order:page?query=refuse", 404, /o\/0.*it is gone/],
    ["fn/order:queryMany?query=times", 400, /keys must be an array/],
    ['fn/order:queryMany?keys=["a"]', 400, /query/],
    ['fn/order:queryMany?keys=["a"]&query=long&limit=1', 400, /limit/],
    ['fn/order:queryMany?keys=["a"]&query=long&where={}', 400, /where/],
    ["fn/order?where={}", 400, /:find/],
    ["fn/order:sum", 404, /:find or :total/],
    ["fn/diary:find", 400, /has no index/],
    ["fn/order/a/events?after=7", 400, /cursor of an event/],
    ["fn/order/a/events?since=now", 400, /since/],
  ] as const;
  for (const [path, status, detail] of mistakes) {
    const answer = await shop.ask(path);
    assert.equal(answer.status, status, path);
    assert.match(answer.detail, detail);
  }
  assert.equal(await (await fetch(`${shop.origin}/fn/diary/a/events`)).json(), "its own");
});

test("they need the grants that a client needs", async () => {
  await using shop = await open(({ token = "" }) => ({
    id: token,
    grants: [{ may: token as "list", keys: "o/" }],
  }));
  const cases = [
    ["list", "order:find?prefix=o/", 200],
    ["list", "order:find", 403],
    ["list", "order:total?prefix=o/&prefix=", 403],
    ["list", "order:page?prefix=o/&count", 200],
    ["list", "order:page?prefix=o/&query=times&input=1", 403],
    ["query", "order:page?prefix=o/&query=times&input=1", 403],
    ["query", 'order:queryMany?keys=["o/1"]&query=times&input=1', 200],
    ["query", 'order:queryMany?keys=["o/1","p"]&query=times&input=1', 403],
    ["call", "order:total?prefix=o/", 403],
    ["watch", "order/o%2F1/events", 200],
    ["watch", "order/p/events", 403],
    ["watch", "secret/o%2F1/events", 403],
    ["query", "order/o%2F1/events", 403],
  ] as const;
  for (const [token, path, status] of cases) {
    const headers = { authorization: `Bearer ${token}` };
    assert.equal((await shop.ask(`fn/${path}`, { headers })).status, status, `${token} ${path}`);
  }
  const widened = {
    method: "POST",
    headers: { authorization: "Bearer list" },
    body: '{"prefix":""}',
  };
  assert.equal((await shop.ask("fn/order:find?prefix=o/", widened)).status, 403);
});

test("events can be polled, and `now` is a place that a reader comes back to", async () => {
  await using shop = await open();
  interface Page {
    events: { data: number }[];
    next: string;
  }
  const path = "fn/order/o%2F1/events";
  const now = await shop.ask<Page>(`${path}?after=now`);
  const headers = { accept: "text/event-stream" };
  for await (const chunk of (await fetch(`${shop.origin}/${path}?after=now`, { headers })).body!) {
    assert.ok(
      Buffer.from(chunk as Uint8Array)
        .toString()
        .startsWith(`id: ${now.next}\n`),
    );
    break;
  }
  await shop.node.get("order", "o/1").place(["bob", 7]);
  const dataOf = async (request: RequestInit, query = "") =>
    (await shop.ask<Page>(path + query, request)).events.map(({ data }) => data);
  assert.deepEqual([now.events, await dataOf({})], [[], [1, 7]]);
  assert.deepEqual(await dataOf({ headers: { "last-event-id": now.next } }, "?after=now"), [7]);
});

slowTest("a reader that is stuck delays nobody, and is told of what it has missed", async (t) => {
  await using shop = await open();
  const url = new URL(`${shop.origin}/fn/order/big/events`);
  const stuck = dial(Number(url.port), url.hostname);
  stuck.write(
    `GET ${url.pathname} HTTP/1.1\r\nhost: localhost\r\naccept: text/event-stream\r\n\r\n`,
  );
  await once(stuck, "readable");
  const source = new EventSource(url);
  t.after(() => (source.close(), stuck.destroy()));
  // Far more than the sockets' buffers and the key hold.
  for (let n = 0; n < 200; n++) {
    const arrival = once(source, "message");
    await shop.node.get("order", "big").note(String(n).padEnd(200_000));
    const [{ data }] = (await arrival) as [{ data: string }];
    assert.ok(data.startsWith(`{"type":"noted","data":"${n} `));
  }
  let hasGap = false;
  let tail = "";
  stuck.on("data", (chunk: Buffer) => {
    tail = tail.slice(-20) + chunk.toString();
    hasGap ||= tail.includes('"type":"gap"');
  });
  await until("the gap is told", patienceMs, () => hasGap);
});

test("the OpenAPI document has them", async () => {
  await using shop = await open();
  const { status: _, ...document } = await shop.ask<{ paths: object }>("openapi.json");
  assert.deepEqual(await new Validator().validate(document), { valid: true });
  assert.deepEqual(
    Object.keys(document.paths).filter((path) => /:|events$/.test(path)),
    [
      ...["/fn/order/{key}/events", "/fn/order:find", "/fn/order:total"],
      ...["/fn/order:page", "/fn/order:queryMany", "/fn/order:holderOf"],
      ...["/fn/secret:find", "/fn/secret:total", "/fn/secret:page", "/fn/secret:queryMany"],
      "/fn/secret:holderOf",
      ...["/fn/diary/{key}/events", "/fn/diary:queryMany", "/fn/diary:holderOf"],
    ],
  );
  assert.doesNotMatch(JSON.stringify(document), /margin/);
});
