/** What the `ctx` of a route and that of `auth` may do, in a test cluster. */
import assert from "node:assert/strict";
import { once } from "node:events";
import { test } from "node:test";
import {
  crdt,
  defineFunction,
  defineRoutes,
  event,
  internal,
  LatticeError,
  pipe,
  type RouteContext,
} from "../../../src/entry/main.ts";
import type { Authenticate, Principal } from "../../../src/entry/node.ts";
import { createTestCluster } from "../../../src/entry/testing.ts";
import { collect } from "../../support/collect.ts";
import { userNamed } from "../../support/user.ts";

const stock = defineFunction({
  state: { count: crdt.counter() },
  handlers: { take: (ctx) => ctx.fail("failed_precondition", "sold_out", { left: 0 }) },
  queries: { check: (ctx) => ctx.fail("failed_precondition", "sold_out", { left: 0 }) },
});
const note = defineFunction({
  state: { text: crdt.register("") },
  index: { length: (state) => state.text.value.length },
  events: { written: event<string>() },
  handlers: {
    async write(ctx, text: string) {
      ctx.state.text.set(text);
      if (text !== "") await ctx.claim("text", text);
      return text;
    },
    erase: internal((ctx) => ctx.delete()),
    issue: (ctx) => (ctx.state.text.set(`${ctx.state.text.value}x`), ctx.state.text.value),
    now: (ctx) => ctx.now(),
    relay: (ctx) => ctx.get(stock, ctx.key).take(),
    relayTwice: (ctx): Promise<void> => ctx.get(note, `${ctx.key} too`).relay(),
  },
  queries: {
    read: (ctx) => `${ctx.state.text.value} for ${ctx.caller.principal}`,
    text: internal((ctx) => ctx.state.text.value),
    relayed: (ctx) => ctx.get(stock, ctx.key).check(),
  },
});
const ann: Principal = {
  id: "ann",
  grants: [{ may: ["call", "query", "watch", "list"], keys: "ann/" }],
};

/** A token is the key of a note that holds its user's name. */
const byNote: Authenticate = async ({ token = "nobody" }, ctx) => {
  const id = await ctx.get(note, token).text();
  return id === "" ? undefined : userNamed(id);
};

async function open(auth: Authenticate = byNote) {
  let route: (ctx: RouteContext, request: Request) => unknown;
  const api = defineRoutes(async (request, ctx) => {
    try {
      const result = await route(ctx, request);
      return result instanceof Response ? result : Response.json(result ?? null);
    } catch (error) {
      return Response.json((error as LatticeError).code);
    }
  });
  const cluster = await createTestCluster({ functions: { note, stock, api }, auth });
  for (const [key, text] of [
    ["ann/1", "one"],
    ["bob/1", "other"],
    ["t1", "ann"],
  ] as const)
    await cluster.client.get("note", key).write(text);
  const fetch = (code: typeof route, token = "t1", more = {}) => {
    route = code;
    const headers = { ...(token !== "" && { authorization: `Bearer ${token}` }), ...more };
    return cluster.nodes[0]!.fetch(new Request("http://localhost/app", { headers }));
  };
  const run = async (...given: Parameters<typeof fetch>) => (await fetch(...given)).json();
  return { cluster, fetch, run };
}

const first = async <T>(values: AsyncIterable<T>) => (await collect(values, 1))[0];

test("a route calls, searches and watches without grants", async () => {
  const { run } = await open();
  const answers = await run(async ({ get, keys, find, total, queryMany, holderOf }) => [
    await get(note, "bob/1").text(),
    await collect(keys(note, { prefix: "ann/" })),
    (await find(note, { length: 5 }).page({ query: "text" })).items,
    (await total(note)).count,
    await queryMany(note, ["t1"], "text"),
    await holderOf(note, "text", "one"),
    await first(get(note, "bob/1").watch()),
  ]);
  const items = [{ key: "bob/1", result: "other" }];
  assert.deepEqual(answers, ["other", ["ann/1"], items, 3, ["ann"], "ann/1", { text: "other" }]);
});

test("as a user, a route may do only what that user's client may", async () => {
  const { run } = await open();
  const tried = (
    code: (user: ReturnType<RouteContext["as"]>, ctx: RouteContext) => unknown,
    user = ann,
  ) => run((ctx) => code(ctx.as(user), ctx));
  const own = { prefix: "ann/" };
  assert.equal(await tried(({ get }) => get(note, "ann/1").read()), "one for ann");
  assert.equal(await tried(({ get }) => first(get(note, "ann/1").watch("read"))), "one for ann");
  assert.deepEqual(await tried(({ queryMany }) => queryMany(note, ["ann/1"], "read")), [
    "one for ann",
  ]);
  assert.deepEqual(
    await tried(({ find }) => first(find(note, {}, own).page({ query: "read" }).watch())),
    {
      items: [{ key: "ann/1", result: "one for ann" }],
    },
  );
  const lister: Principal = { id: "lister", grants: [{ may: "list" }] };
  const denied = [
    await tried(({ get }) => get(note, "bob/1").write("x")),
    await tried(({ get }) => get(note, "bob/1").read()),
    await tried(({ get }) => first(get(note, "bob/1").watch("read"))),
    await tried(({ get }) => first(get(note, "ann/1").watch())),
    await tried(({ get }) => first(get(note, "ann/1").events())),
    await tried(({ get }) => first(get(note, "ann/1").broadcasts())),
    await tried(({ get }) => pipe(get(note, "ann/1").write, get(note, "bob/1").write)("x")),
    await tried(({ keys }) => collect(keys(note))),
    await tried(({ total }) => total(note)),
    await tried(({ total }) => first(total(note).watch())),
    await tried(({ holderOf }) => holderOf(note, "text", "other")),
    await tried(({ queryMany }) => queryMany(note, ["bob/1"], "read")),
    await tried(({ find }) => find(note, {}).page({ query: "read" }), lister),
    await tried(({ find }) => first(find(note, {}).page({ query: "read" }).watch()), lister),
  ];
  assert.deepEqual(
    denied,
    denied.map(() => "permission_denied"),
  );
  const hidden = [
    await tried((user) => (user as RouteContext).get(note, "ann/1").erase()),
    await tried((user) => (user as RouteContext).queryMany(note, ["ann/1"], "text")),
    await tried((user) => first((user as RouteContext).get(note, "ann/1").watch("text" as "read"))),
    await tried((user, ctx) =>
      pipe(user.get(note, "ann/1").write, ctx.get(note, "ann/1").erase as never)("x"),
    ),
  ];
  assert.deepEqual(
    hidden,
    hidden.map(() => "not_found"),
  );
  const expired = { ...ann, expiresAt: 1 };
  assert.equal(await tried(({ get }) => get(note, "ann/1").read(), expired), "unauthenticated");
  assert.equal(await run((ctx) => ctx.as(undefined as never)), "invalid_argument");
});

test("a user's watches and calls in a route end with the login", async () => {
  const { cluster, fetch } = await open();
  let user!: ReturnType<RouteContext["as"]>;
  const response = await fetch(async (ctx, request) => {
    user = ctx.as((await ctx.authenticate(request))!);
    return new Response(
      ReadableStream.from(user.get(note, "ann/1").watch("read")).pipeThrough(
        new TextEncoderStream(),
      ),
    );
  });
  const reader = response.body!.getReader();
  assert.equal(Buffer.from((await reader.read()).value).toString(), "one for ann");
  await cluster.client.get("note", "t1").write("");
  await cluster.time.sleep(61_000);
  await assert.rejects(reader.read(), { code: "unauthenticated" });
  await assert.rejects(user.get(note, "ann/1").write("x"), { code: "unauthenticated" });
});

test("auth reads the cluster, but changes and watches nothing", async () => {
  const { cluster, run } = await open();
  const who = async (ctx: RouteContext, request: Request) => (await ctx.authenticate(request))?.id;
  assert.deepEqual([await run(who), await run(who, "t2")], ["ann", null]);
  const client = await cluster.connect({ auth: "t1" });
  assert.equal(await client.get("note", "ann/1").read(), "one for ann");
  const tries = [
    (ctx: RouteContext) => ctx.get(note, "t1").write("x"),
    (ctx: RouteContext) => ctx.get(note, "t1").watch(),
  ];
  for (const misuse of tries) {
    const other = await open(async (_, ctx) => (await misuse(ctx as RouteContext), ann));
    assert.equal(await other.run(who), null);
    assert.equal(await other.run((ctx) => ctx.get(note, "t1").text()), "ann");
  }
});

test("a client is asked to retry if the cluster cannot answer auth, even if auth hides the error", async () => {
  const hiding: Authenticate = (login, ctx) => {
    const owner = ctx.get(note, login.token!).with({ timeoutMs: 200 }).text();
    return owner.then(userNamed, () => undefined);
  };
  const { cluster, run } = await open(hiding);
  const [own, ...others] = cluster.nodes.map(({ id }) => id);
  cluster.network.split([own!], others);
  await cluster.time.sleep(10_000);
  assert.equal(await run((ctx, request) => ctx.authenticate(request)), "unavailable");
});

test("a route has the cluster's time, and watches internal queries", async () => {
  const { cluster, run } = await open();
  await cluster.time.sleep(3_600_000);
  const inHandler = await cluster.client.get("note", "t1").now();
  const sinceMs = Number(await run((ctx) => ctx.now())) - inHandler;
  assert.ok(sinceMs >= 0 && sinceMs < 1_000, `${sinceMs}`);
  assert.equal(await run((ctx) => first(ctx.get(note, "bob/1").watch("text"))), "other");
});

test("a route gets the inner refusal as the cause of a handler_error from any node, but a client does not", async () => {
  const { cluster, run } = await open();
  const causeOf = (result: Promise<unknown>) =>
    result.catch((error: unknown) => {
      const { code, cause } = error as LatticeError;
      return cause instanceof LatticeError
        ? `${code} ${cause.code} ${JSON.stringify(cause.data)}`
        : code;
    });
  for (let at = 0; at < 9; at++) {
    const causes = await run(async (ctx) => {
      const key = ctx.get(note, `k${at}`);
      const repeated = key.with({ idempotencyKey: "once" });
      return [
        await causeOf(key.relay()),
        await causeOf(key.relayTwice()),
        await causeOf(repeated.relay()),
        await causeOf(repeated.relay()),
        await causeOf(key.relayed()),
        await causeOf(first(key.watch("relayed"))),
      ];
    });
    assert.deepEqual(causes, Array(6).fill('handler_error failed_precondition {"left":0}'));
    const key = cluster.client.get("note", `k${at}`);
    const ofClient = [
      key.relay(),
      key.relayTwice(),
      key.relayed(),
      first(key.watch("relayed")),
    ].map(causeOf);
    assert.deepEqual(await Promise.all(ofClient), Array(4).fill("handler_error"));
  }
});

test("an idempotency key runs once, and another user who repeats it does not get its result", async () => {
  const { cluster, run } = await open();
  await cluster.client.get("note", "t2").write("bob");
  const issue = (key: string) => async (ctx: RouteContext, request: Request) => {
    await ctx.authenticate(request);
    return ctx.get(note, key).with({ idempotencyKey: "order-1" }).issue();
  };
  for (let at = 0; at < 6; at++) {
    const answers = [];
    for (const token of ["t1", "t1", "t2", "nobody", "t1"])
      answers.push(await run(issue(`k${at}`), token));
    assert.deepEqual(answers, ["x", "x", "invalid_argument", "invalid_argument", "x"]);
  }
  await cluster.time.sleep(3_600_000);
  assert.equal(await run(issue("k0"), "t2"), "invalid_argument");
  assert.equal(
    await run((ctx) => ctx.get(note, "k0").with({ idempotencyKey: "order-1" }).issue()),
    "x",
  );
});

/** Admits the sender, and streams a watch of the trusted `ctx`. */
const trustedStream = async (ctx: RouteContext, request: Request) => {
  await ctx.authenticate(request);
  const values = ReadableStream.from(ctx.get(note, "ann/1").watch("text"));
  return new Response(values.pipeThrough(new TextEncoderStream()));
};

for (const header of ["authorization", "cookie", "x-api-key"]) {
  test(`the end of a login by ${header} ends trusted watches, even if auth now takes the user for a guest`, async () => {
    let askedCount = 0;
    const { cluster, fetch } = await open(({ headers }) =>
      userNamed(++askedCount === 1 && headers[header] ? "ann" : `guest-${askedCount}`),
    );
    const reader = (await fetch(trustedStream, "", { [header]: "Bearer t1" })).body!.getReader();
    await reader.read();
    await cluster.time.sleep(61_000);
    await assert.rejects(reader.read(), /another user/);
  });
}

test("a guest without credentials keeps a stream, although auth makes up a new id each time", async () => {
  let askedCount = 0;
  const { cluster, fetch } = await open(() => userNamed(`guest-${++askedCount}`));
  const reader = (await fetch(trustedStream, "", { cookie: "theme=dark" })).body!.getReader();
  await reader.read();
  await cluster.time.sleep(200_000);
  await cluster.client.get("note", "ann/1").write("two");
  assert.equal(Buffer.from((await reader.read()).value).toString(), "two");
});

test("in a test cluster, a route's socket carries messages, and ends with its login or its node", async () => {
  const { cluster, fetch } = await open();
  await cluster.client.get("note", "t2").write("bob");
  const chat = async (ctx: RouteContext, request: Request) => {
    await ctx.authenticate(request);
    const { socket, response } = ctx.upgrade(request);
    socket.onmessage = async ({ data }) =>
      socket.send(await ctx.get(note, "ann/1").write(String(data)));
    return response;
  };
  const connect = async (token: string) => {
    const { status, webSocket } = await fetch(chat, token, { upgrade: "websocket" });
    assert.equal(status, 101);
    return webSocket!;
  };
  const next = async (socket: WebSocket, type: string) =>
    (await once(socket, type))[0] as MessageEvent & CloseEvent;
  const [ofAnn, ofBob] = [await connect("t1"), await connect("t2")];
  ofAnn.send("hello");
  assert.equal((await next(ofAnn, "message")).data, "hello");
  await cluster.client.get("note", "t1").write("");
  assert.equal((await next(ofAnn, "close")).code, 1008);
  cluster.crash(cluster.nodes[0]!.id);
  assert.equal((await next(ofBob, "close")).code, 1006);
});
