/** Webhooks on real nodes, with requests that are signed as providers sign them. */
import assert from "node:assert/strict";
import { createHmac, timingSafeEqual } from "node:crypto";
import { createServer } from "node:http";
import { after, test } from "node:test";
import { getRequestListener } from "@hono/node-server";
import { Validator } from "@seriousme/openapi-schema-validator";
import express from "express";
import { Webhook } from "standardwebhooks";
import { connect } from "../../src/entry/client.ts";
import {
  crdt,
  defineFunction,
  defineWebhook,
  internal,
  type Functions,
  type WebhookContext,
  type ReceivedWebhookRequest,
} from "../../src/entry/main.ts";
import { startNode, type Logger } from "../../src/entry/node.ts";
import { limits } from "../../src/model/limits.ts";
import { savedForms } from "../support/saved-texts.ts";
import { listen } from "./support/listen.ts";
import { clusterSecret } from "../support/user.ts";

const order = defineFunction({
  state: { cents: crdt.counter(), by: crdt.register("") },
  handlers: {
    paid: internal((ctx, cents: number) => {
      if (cents < 0) ctx.fail("invalid_argument", "a payment is positive");
      ctx.state.cents.add(cents);
      ctx.state.by.set(ctx.caller.principal ?? "");
    }),
    late: internal((ctx) => ctx.sleep(1).then(() => ctx.fail("not_found", "too late"))),
    cancel: (ctx) => ctx.delete(),
  },
  queries: { read: ({ state }) => [state.cents.value, state.by.value] },
});

const sign = (body: string | Uint8Array, secret = "whsec"): string =>
  createHmac("sha256", secret).update(body).digest("hex");
const verify = ({ headers, body }: ReceivedWebhookRequest): boolean =>
  timingSafeEqual(Buffer.from(sign(body)), Buffer.from(headers["x-signature"] ?? ""));
const calls = [{ function: order, handlers: ["paid", "late"] }] as const;

const payments = defineWebhook({
  verify,
  calls,
  async handle(ctx, { text }) {
    const event = JSON.parse(text) as { id: string; order: string; cents: number };
    await ctx.get(order, event.order).with({ idempotencyKey: event.id }).paid(event.cents);
  },
});

type Context = WebhookContext<(typeof calls)[number]>;
/** A webhook that takes every request. */
const open = (
  handle: (ctx: Context, request: ReceivedWebhookRequest) => unknown,
  deadlineMs?: number,
) => defineWebhook({ verify: () => true, calls, handle: handle as () => undefined, deadlineMs });

async function start(functions: Functions, join: readonly string[] = []) {
  const lines: string[] = [];
  const note = (message: string, fields: object = {}): void => {
    const texts = Object.values(fields).map((value) => (value as Error).stack ?? String(value));
    lines.push(`${message} ${texts.join(" ")}`);
  };
  const quiet = (): void => undefined;
  const logger: Logger = {
    level: "warn",
    debug: quiet,
    info: quiet,
    warn: note,
    error: note,
    child: () => logger,
  };
  const node = await startNode({
    functions: { order, ...functions },
    listen: { port: 0 },
    logger,
    join,
    secret: clusterSecret,
    auth: ({ token }) => (token === "ann" ? { id: "ann", grants } : undefined),
  });
  const origin = node.address.replace("ws:", "http:");
  const post = (name: string, body = "", signature = sign(body)) =>
    deliver(`${origin}/webhooks/${name}`, body, signature);
  const log = (): string => lines.join("\n");
  return { node, origin, post, log, [Symbol.asyncDispose]: () => node.leave() };
}
const grants = [{ may: ["call", "query", "observe"] }] as const;

async function deliver(url: string, body: string | Uint8Array, signature = sign(body)) {
  const headers = { "x-signature": signature, "content-type": "application/json" };
  const response = await fetch(url, { method: "POST", body, headers });
  return { status: response.status, text: await response.text(), headers: response.headers };
}

const payment = (id: string, key: string, cents = 5): string =>
  `{ "id": "${id}",\r\n  "order": "${key}", "cents": ${cents}, "note": "caf\\u00e9 ☕" }`;

const shared = await start({
  payments,
  echo: open((_, { method, query, body }) =>
    method === "GET"
      ? Response.json({ challenge: query.get("challenge") })
      : new Response(body, { status: 202, headers: { "X-Size": String(body.length) } }),
  ),
  empty: open(() => new Response(null, { status: 204 })),
  refusing: open((ctx) => ctx.fail("not_found", "no such account")),
  undeclared: open((ctx) => (ctx.get(order, "kept") as unknown as { cancel(): void }).cancel()),
  hasty: open((ctx, { text }) => void ctx.get(order, "hasty").paid(Number(text))),
  chained: open((ctx) => void ctx.get(order, "chained").late().then(String, String)),
  forgiving: open((ctx) =>
    ctx
      .get(order, "x")
      .paid(-1)
      .catch(() => undefined),
  ),
  nameless: open((ctx) =>
    ctx
      .get(order, "nameless")
      .with({ idempotencyKey: undefined as never })
      .paid(1),
  ),
  keyless: open((ctx) => ctx.get(order, undefined as never).paid(1)),
  dated: open((ctx) => ctx.get(order, "dated").paid(new Date() as never)),
  wordy: open(() => new Response("x".repeat(2 * limits.clientPayloadBytesMax))),
  target: open((_, { target }) => new Response(target)),
  text: open((_, { text }) => Response.json(text)),
  plain: open(() => ({ status: 400 })),
  endless: open(() => new Promise(() => undefined), 20),
  vague: defineWebhook({ verify: () => "yes" as never, calls: [], handle: () => assert.fail() }),
});
after(() => shared.node.leave());
const read = (key: string) => shared.node.get("order", key).read();

test("a signed request needs no token at any entrance, keeps its address, and its retries take effect once", async () => {
  const application = createServer(express().use(express.json()));
  shared.node.attach(application);
  using attached = await listen(application);
  const passOn = getRequestListener(shared.node.fetch, { overrideGlobalObjects: false });
  using mounted = await listen(createServer((asked, answer) => void passOn(asked, answer)));
  for (const base of [shared.origin, `${attached.url}/lattice`, `${mounted.url}/api`]) {
    for (const id of ["everywhere", base]) {
      const { status, text } = await deliver(`${base}/webhooks/payments`, payment(id, "1"));
      assert.deepEqual([status, text], [200, ""]);
    }
    const address = `${base}/webhooks/target/?to=a@b.org&next=%2fx,y+z&flag`;
    assert.equal(new URL(base).origin + (await deliver(address, "")).text, address);
  }
  assert.deepEqual(await read("1"), [20, "webhook:payments"]);
});

test("a retry that reaches another node after the first has left takes no effect", async () => {
  await using first = await start({ payments });
  await using second = await start({ payments }, [first.node.address]);
  const keys = ["a", "b", "c", "d", "e", "f"];
  for (const key of keys) await first.post("payments", payment("1", key));
  await first.node.leave();
  for (const key of keys) {
    assert.equal((await second.post("payments", payment("1", key))).status, 200);
    assert.deepEqual(await second.node.get("order", key).read(), [5, "webhook:payments"]);
  }
});

test("a request that fails the check is refused, creates no key, and is logged once", async () => {
  await using own = await start({ payments });
  const body = payment("1", "1");
  const signatures = [sign(body, "other"), sign(JSON.stringify(JSON.parse(body))), "", "short"];
  for (const signature of signatures) {
    assert.equal((await own.post("payments", body, signature)).status, 403);
  }
  assert.deepEqual(await own.node.exportState().next(), { done: true, value: undefined });
  assert.equal(own.log().match(/refused a request payments verify returned false/g)?.length, 1);
  assert.equal(own.log().match(/verify threw: .*same byte length/g)?.length, 1);
  assert.equal(own.node.stats().functions.find(({ name }) => name === "payments")?.failures, 4);
});

test("the library of Standard Webhooks, which Svix uses, takes the body", async () => {
  const library = new Webhook(btoa("a secret"));
  const standard = defineWebhook({
    verify: ({ body, headers }) => (library.verify(body, headers), true),
    calls: [],
    handle: () => undefined,
  });
  await using own = await start({ standard });
  const [body, now] = [payment("1", "1"), new Date()];
  const headers = {
    "webhook-id": "1",
    "webhook-timestamp": String(Math.floor(now.getTime() / 1_000)),
    "webhook-signature": library.sign("1", now, body),
  };
  const url = `${own.origin}/webhooks/standard`;
  assert.equal((await fetch(url, { method: "POST", headers, body })).status, 200);
  assert.equal((await fetch(url, { method: "POST", headers, body: "{}" })).status, 403);
});

test("verify decides the handshake of CloudEvents, and handle does not run", async () => {
  const ask = async (name: string, headers: Record<string, string>) => {
    const answer = await fetch(`${shared.origin}/webhooks/${name}`, { method: "OPTIONS", headers });
    return [answer.status, answer.headers.get("webhook-allowed-origin")];
  };
  const sender = { "webhook-request-origin": "events.example.org" };
  assert.deepEqual(await ask("refusing", sender), [200, "events.example.org"]);
  assert.deepEqual(await ask("payments", sender), [403, null]);
  assert.deepEqual(await ask("refusing", {}), [405, null]);
});

test("a sender of CloudEvents may name itself in Origin, but a foreign page may not come", async () => {
  const application = createServer();
  shared.node.attach(application);
  using attached = await listen(application);
  for (const base of [shared.origin, `${attached.url}/lattice`]) {
    for (const [path, origin, status] of [
      ["webhooks/empty", "events.example.org", 204],
      ["webhooks/empty", "https://events.example.org", 403],
      ["webhooks/empty", "null", 403],
      ["fn/order/1/read", "events.example.org", 403],
    ] as const) {
      const answer = await fetch(`${base}/${path}`, { method: "POST", headers: { origin } });
      assert.equal(answer.status, status, `${path} ${origin}`);
    }
  }
});

test("only true passes the check", async () => {
  assert.equal((await shared.post("vague")).status, 403);
  assert.match(shared.log(), /verify must return true or false/);
});

test("a webhook gets any bytes and the query, and chooses status, headers and body", async () => {
  const body = Uint8Array.of(0xef, 0xbb, 0xbf, 0xff, 0);
  const url = `${shared.origin}/webhooks/echo`;
  const echoed = await fetch(url, { method: "POST", body });
  assert.deepEqual([echoed.status, echoed.headers.get("x-size")], [202, "5"]);
  assert.deepEqual(new Uint8Array(await echoed.arrayBuffer()), body);
  assert.deepEqual(await (await fetch(`${url}/?challenge=a%20b`)).json(), { challenge: "a b" });
  assert.equal((await fetch(url, { method: "PUT" })).status, 405);
  assert.equal((await shared.node.fetch(new Request("http://app/webhooks/empty"))).status, 204);
  assert.equal((await shared.post("refusing")).status, 404);
});

test("nothing but a webhook is reached without a token, and no client can start one", async () => {
  for (const name of ["order", "order/1/cancel", "missing", ""]) {
    const { status, text } = await shared.post(name);
    assert.equal(status, 404);
    assert.doesNotMatch(text, /payments/);
  }
  assert.equal((await deliver(`${shared.origin}/fn/order/1/cancel`, "")).status, 401);
  const asAnn = { method: "POST", headers: { authorization: "Bearer ann" } };
  for (const path of ["order/1/paid", "payments/1/(webhook)"]) {
    assert.equal((await fetch(`${shared.origin}/fn/${path}`, asAnn)).status, 404);
  }
  await using client = await connect<Functions>({ nodes: [shared.node.address], auth: "ann" });
  const handle = client.get("payments", "1") as unknown as Record<string, () => Promise<unknown>>;
  await assert.rejects(async () => handle["(webhook)"]!());
});

test("a handler that the webhook has not declared does not run", async () => {
  await shared.node.get("order", "kept").paid(3);
  assert.equal((await shared.post("undeclared")).status, 500);
  assert.match(shared.log(), /has not declared order cancel: add it to `calls`/);
  assert.deepEqual(await read("kept"), [3, ""]);
});

test("the answer waits for a call that was not awaited, and fails with it", async () => {
  assert.equal((await shared.post("hasty", "7")).status, 200);
  assert.deepEqual(await read("hasty"), [7, "webhook:hasty"]);
  assert.equal((await shared.post("hasty", "-7")).status, 500);
  assert.equal((await shared.post("chained")).status, 500);
  assert.equal((await shared.post("forgiving")).status, 200);
});

test("mistakes in a webhook fail the request, and only the log says why", async () => {
  for (const [name, logged] of [
    ["payments", /SyntaxError/],
    ["plain", /handle returned .*: return nothing, new Response/],
    ["nameless", /idempotencyKey is undefined/],
    ["keyless", /TypeError: .*\bkey\b/],
    ["dated", /Date/],
    ["wordy", /returned a body above/],
  ] as const) {
    const { status, text } = await shared.post(name, "not JSON");
    assert.equal(status, 500, name);
    assert.doesNotMatch(text, logged);
    assert.match(shared.log(), logged);
  }
  assert.equal((await shared.post("endless")).status, 504);
});

test("node.fetch still serves other routes below a mount path named webhooks", async () => {
  await using own = await start({ metrics: open(() => new Response("the webhook")) });
  const text = async (path: string): Promise<string> => {
    const headers = { authorization: "Bearer ann" };
    return (await own.node.fetch(new Request(`http://app/webhooks/${path}`, { headers }))).text();
  };
  assert.equal(await text("grid/fn/order/1/read"), '[0,""]');
  assert.equal(await text("metrics"), "the webhook");
  assert.match(await text("missing"), /there is no webhook/);
});

test("node.fetch says so if the application has read the body", async () => {
  const request = new Request("http://app/webhooks/payments", { method: "POST", body: "{}" });
  await request.json();
  assert.match(await (await shared.node.fetch(request)).text(), /has read the body already/);
});

test("one body is limited, and so are all that a node holds", async () => {
  let release!: () => void;
  const released = new Promise<void>((resolve) => (release = resolve));
  let filled!: () => void;
  const isFull = new Promise<void>((resolve) => (filled = resolve));
  let roomCount = limits.webhookBodiesBytesMax / limits.clientPayloadBytesMax;
  const length = roomCount;
  const slow = open(() => {
    if (--roomCount === 0) filled();
    return released;
  }, limits.deadlineMsMax);
  await using own = await start({ slow });
  const body = "x".repeat(limits.clientPayloadBytesMax);
  assert.equal((await own.post("slow", `${body}x`, "")).status, 413);
  const held = Array.from({ length }, () => own.post("slow", body, ""));
  await isFull;
  const refused = await own.post("slow", body, "");
  assert.deepEqual([refused.status, refused.headers.get("retry-after")], [503, "1"]);
  release();
  assert.ok((await Promise.all(held)).every(({ status }) => status === 200));
  assert.equal((await own.post("slow", body, "")).status, 200);
});

test("a reload adds, changes and removes webhooks", async () => {
  await using own = await start({});
  for (const status of [201, 202]) {
    await own.node.reload({ order, hook: open(() => new Response("", { status })) } as never);
    assert.equal((await own.post("hook")).status, status);
  }
  await own.node.reload({ order });
  assert.equal((await own.post("hook")).status, 404);
});

test("the OpenAPI document has the webhook, without a token", async () => {
  const headers = { authorization: "Bearer ann" };
  const response = await fetch(`${shared.origin}/openapi.json`, { headers });
  const document = (await response.json()) as { paths: Record<string, { post: { security: [] } }> };
  assert.deepEqual(document.paths["/webhooks/payments"]?.post.security, []);
  assert.deepEqual(await new Validator().validate(document), { valid: true });
});

test("a definition that cannot work is refused with the way out", async () => {
  const parts = { verify, calls, handle: () => undefined };
  for (const [change, message] of [
    [{ verify: undefined }, /verify must be a function that checks the signature$/],
    [{ calls: undefined }, /calls must be a list like/],
    [{ calls: [order] }, /calls\[0\] must have a definition and names/],
    [{ calls: [{ function: "order", handlers: [] }] }, /must have a definition/],
    [{ calls: [{ function: order, handlers: ["piad"] }] }, /did you mean 'paid'/],
    [
      { calls: [{ function: order, handlers: ["read", "cancel"] }] },
      /could call cancel without.*internal\(\)/,
    ],
    [{ handler: verify }, /did you mean 'handle'/],
    [{ idempotencyKeyMs: Infinity }, /idempotencyKeyMs must be/],
  ] as const) {
    assert.throws(() => defineWebhook({ ...parts, ...change } as never), { message });
  }
  await assert.rejects(startNode({ functions: { payments }, listen: { port: 0 } }), {
    message: /the webhook payments calls paid, late of a function that the node is started without/,
  });
});

test("a webhook accepts any bytes, and its text follows a byte-order mark", async () => {
  const textOf = async (body: Uint8Array): Promise<unknown> =>
    JSON.parse((await deliver(`${shared.origin}/webhooks/text`, body)).text);
  assert.equal(await textOf(Uint8Array.of(0x61, 0xe9, 0)), "a\uFFFD\0");
  assert.equal(await textOf(Uint8Array.of(0xff, 0xfe, 0x61)), "\uFFFD");
  for (const body of savedForms("café")) assert.equal(await textOf(body), "café");
});
