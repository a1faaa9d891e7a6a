/** Searches and events by HTTP. */
import assert from "node:assert/strict";
import { once } from "node:events";
import { connect as dial } from "node:net";
import { test } from "node:test";
import { Validator } from "@seriousme/openapi-schema-validator";
import { EventSource } from "eventsource";
import { patienceMs } from "../../scripts/cluster/patience.ts";
import { until } from "../../scripts/cluster/until.ts";
import { crdt, defineFunction, event } from "../../src/entry/main.ts";
import { startNode, type Authenticate } from "../../src/entry/node.ts";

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

test("mistakes are named", async () => {
  await using shop = await open();
  const mistakes = [
    ["fn/order:find?amount=3", 400, /amount/],
    ["fn/order:find?where=amount>3", 400, /not JSON/],
    ['fn/order:find?where={"amont":3}', 400, /did you mean .amount/],
    ["fn/order:find?after=o1", 400, /`next` of an earlier page/],
    ["fn/order:find?limit=ten", 400, /limit must be an integer/],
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

test("a reader that is stuck delays nobody, and is told of what it has missed", async (t) => {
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
      ...["/fn/secret:find", "/fn/secret:total", "/fn/diary/{key}/events"],
    ],
  );
});
