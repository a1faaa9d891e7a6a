/** `httpClient` gives what `connect` gives. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { connect } from "../../../src/entry/client.ts";
import { httpClient, LatticeError, type HttpClient } from "../../../src/entry/http.ts";
import { pipe, type Value } from "../../../src/entry/main.ts";
import type { Authenticate } from "../../../src/entry/node.ts";
import { collect } from "../../support/collect.ts";
import { startShop, type Shop } from "./shop.ts";

type Step = (client: HttpClient<Shop>) => unknown;

const auth: Authenticate = ({ token, headers }) => {
  const id = token?.split(".")[0] ?? headers["cookie"];
  if (id === "ann" || id === "amy") return { id, grants: [{ may: ["call", "query", "list"] }] };
  return id === "bob" ? { id, grants: [{ may: "query", keys: "a" }] } : undefined;
};

const values: unknown[] = [
  ...[undefined, null, "", -0, 2 ** 53, 0.1, "\uFEFF🙂", Uint8Array.of(1), { $bytes: "AQ==" }],
  ...[JSON.parse('{"__proto__":[{}]}') as Value, { gone: undefined }, NaN, 1n, "\uD800"],
  ...[2 ** 20 - 5, 2 ** 20].map((length) => new Uint8Array(length)),
];
const keys = [".", "..", "a/b", "%2F?#", "ключ 🙂", "é".repeat(256), "x".repeat(513), ""];
const a = (client: HttpClient<Shop>) => client.get("counter", "a");
const named = (handle: object, name: string) => (handle as Record<string, () => unknown>)[name]!();
const steps: Step[] = [
  ...values.map(
    (value): Step =>
      (client) =>
        a(client).echo(value as Value),
  ),
  ...keys.map(
    (key): Step =>
      (client) =>
        client.get("counter", key).key(),
  ),
  ...["refuse", "crash", "hidden", "ad", "events", "(claim-read)"].map(
    (name): Step =>
      (client) =>
        named(a(client), name),
  ),
  ...[1, 1, 2].map(
    (by): Step =>
      (client) =>
        a(client)
          .with({ idempotencyKey: "鍵".repeat(256) })
          .add(by),
  ),
  (client) => a(client).with({ idempotencyKey: "another" }).add(1),
  (client) => client.get("countr" as "counter", "a").count(),
  (client) => a(client).with({ reply: "full", acks: "all" }).add(2),
  (client) => a(client).with({ readFrom: "linearizable", traceparent: null }).count(),
  (client) => a(client).with({ readFrom: 2 }).count(),
  (client) => a(client).with({ timeoutMs: 0 }),
  (client) => a(client).with({ signal: AbortSignal.abort() }).count(),
  (client) => client.get("till", "b").add(5),
  (client) => client.get("till", "b").with({ idempotencyKey: "k" }).add(5),
  (client) => client.get("till", "b").addAll(["b", "c"]),
  (client) => a(client).cut(),
  (client) => a(client).name("Ann"),
  (client) => client.get("counter", "b").name("Ann"),
  (client) => client.holderOf("counter", "name", "Ann"),
  (client) => client.holderOf("counter", "name", "Nobody"),
  (client) => collect(client.keys("counter")),
  (client) => collect(client.find("counter", { count: { gt: 1 } }, { order: "count" })),
  (client) => collect(client.find("counter", { size: 1 } as never)),
  (client) => client.find("counter", { count: { notIn: [1] } }, { order: "count" }).toArray(),
  (client) => client.find("counter", {}, { order: "count", descending: true }).first(),
  (client) => client.find("counter", {}).page({ query: "count", count: true }),
  async (client) => {
    const matches = client.find("counter", {}, { limit: 2 });
    return matches.page({ cursor: (await matches.page()).cursor });
  },
  async (client) => ({ ...(await client.total("counter", { sum: "count" })), at: 0 }),
  (client) => client.queryMany("counter", ["a", "b"], "count"),
];

async function outcomeOf(step: Step, client: HttpClient<Shop>): Promise<object> {
  try {
    return { value: await step(client) };
  } catch (error) {
    assert.ok(error instanceof LatticeError, String(error));
    const message = error.message.replace(error.call ?? "no id", "");
    return Object.assign({}, error, { message, reason: error.reason, call: typeof error.call });
  }
}

for (const user of ["ann", "bob"]) {
  test(`${user} gets the same results and errors from both clients`, async () => {
    await using one = await startShop({ auth, nodeId: "n" });
    await using other = await startShop({ auth, nodeId: "n" });
    await using connected = await connect<Shop>({ nodes: [one.address], auth: user });
    const client = httpClient<Shop>({ nodes: [other.address], auth: user });
    for (const step of steps) {
      const expected = await outcomeOf(step, connected as unknown as HttpClient<Shop>);
      const actual = await outcomeOf(step, client);
      assert.deepEqual({ ...actual, step: String(step) }, { ...expected, step: String(step) });
    }
    assert.equal(await a(client).count(), user === "ann" ? 4 : 0);
  });
}

test("what needs a connection is missing from the types, and names the way out", async () => {
  await using node = await startShop();
  const nodes = [node.address];
  const client = await Promise.resolve(httpClient<Shop>({ nodes }));
  const handle = await Promise.resolve(a(client));
  const wayOut = /need a connection: use connect/;
  for (const source of [handle, client.find("counter", {}), client.total("counter")])
    assert.throws(() => named(source, "watch"), wayOut);
  // @ts-expect-error -- a handle has no watch
  assert.ok(handle.watch);
  // @ts-expect-error -- there are no sessions
  assert.throws(() => httpClient({ nodes, session: true }), wayOut);
  await assert.rejects(collect(named(handle, "broadcasts") as AsyncIterable<Value>), wayOut);
  await assert.rejects(pipe(handle.add, handle.add)(1), wayOut);
});

test("a client takes a path, its own fetch and cookies, and nothing may be cached", async () => {
  await using node = await startShop({ auth });
  const seen = new Set<unknown>();
  const fetch = async (request: Request): Promise<Response> => {
    const response = await node.fetch(request);
    seen.add(request.url).add(request.cache).add(response.headers.get("cache-control"));
    return response;
  };
  const options = { nodes: ["wss://localhost/grid/"], fetch, auth: () => null };
  assert.equal(await a(httpClient({ ...options, headers: { cookie: "ann" } })).add(1), 1);
  assert.deepEqual([...seen], ["https://localhost/grid/fn/:call", "no-store"]);
  const refusal = { code: "unauthenticated", indeterminate: false };
  await assert.rejects(a(httpClient(options)).add(1), refusal);
  await assert.rejects(a(httpClient({ ...options, auth: "a\nb" })).add(1), /printable ASCII/);
});

test("the headers of another request can be passed on, and refusals of them are not retried", async () => {
  await using node = await startShop({ auth });
  const nodes = [node.address];
  const headers = { authorization: "Bearer ann", cookie: undefined, "Content-Length": "1" };
  assert.equal(await a(httpClient({ nodes, headers })).add(1), 1);
  await assert.rejects(a(httpClient({ nodes, headers, auth: null })).add(1), {
    code: "unauthenticated",
  });
  for (const [status, code] of [
    [431, "too_large"],
    [429, "overloaded"],
  ] as const) {
    let count = 0;
    const fetch = () => new Response(`${++count}`, { status, headers: { "retry-after": "600" } });
    await assert.rejects(a(httpClient({ nodes, fetch })).add(1), { code, indeterminate: false });
    assert.equal(count, 1);
  }
});

test("work of several calls survives a new token, but not a new user", async () => {
  await using node = await startShop({ auth });
  const many = Array.from({ length: 1_025 }, () => "a");
  const read = (tokens: string[]) =>
    httpClient<Shop>({ nodes: [node.address], auth: () => tokens.shift()! }).queryMany(
      "counter",
      many,
      "count",
    );
  assert.equal((await read(["ann.1", "ann.2"])).length, many.length);
  await assert.rejects(read(["ann", "amy"]), /another user/);
});

test("plain HTTP finds the holder of a value, and a malformed call is refused", async () => {
  await using node = await startShop({ auth });
  await node.get("counter", "a").name("Ann");
  const ask = async (path: string, init: RequestInit = {}) => {
    const url = `http://localhost/fn/${path}`;
    const answer = await node.fetch(new Request(url, { headers: { cookie: "ann" }, ...init }));
    return answer.ok ? answer.json() : answer.status;
  };
  const path = 'counter:holderOf?name=name&value="Ann"';
  const post = { method: "POST", body: '{"name":"name","value":"Ann"}' };
  assert.deepEqual(await ask(path), { key: "a" });
  assert.deepEqual(await ask("counter:holderOf", post), { key: "a" });
  assert.deepEqual(await ask(`${path}&prefix=b`), { key: null });
  assert.equal(await ask(path, { headers: { cookie: "bob" } }), 403);
  assert.equal(await ask(`${path}&limit=1`), 400);
  assert.equal(await ask("counter:holderOf?name=name"), 400);
  for (const body of ["", "1", "{}"]) assert.equal(await ask(":call", { ...post, body }), 400);
});
