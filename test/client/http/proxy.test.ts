/** The client over HTTP behind a proxy, which the option `fetch` plays where no socket is needed. */
import assert from "node:assert/strict";
import { EventEmitter, once } from "node:events";
import { createServer } from "node:http";
import { test } from "node:test";
import { setImmediate } from "node:timers/promises";
import { inspect } from "node:util";
import { readResponse } from "../../../src/client/http/responses.ts";
import { connect } from "../../../src/entry/client.ts";
import { httpClient } from "../../../src/entry/http.ts";
import { crdt, defineFunction } from "../../../src/entry/main.ts";
import { startNode } from "../../../src/entry/node.ts";
import { listen } from "../../gateway/support/listen.ts";
import { counterBehind, errorOf, never, newHost, page, type Fetch } from "./behind.ts";
import { startShop, type Shop } from "./shop.ts";
import { userNamed } from "../../support/user.ts";

test("one address is asked again when a request stalls, and a late copy counts for nothing", async () => {
  await using node = await startShop();
  const stalled: Request[] = [];
  let stallCount = 0;
  const counter = counterBehind(async (request) => {
    if (stallCount-- <= 0) return node.fetch(request);
    stalled.push(new Request(request.url, { method: "POST", body: await request.arrayBuffer() }));
    return never();
  });
  await counter.add(1);
  stallCount = 1;
  assert.equal(await counter.add(1), 2);
  await node.fetch(stalled[0]!);
  stallCount = 1;
  assert.equal(await counter.count(), 2);
});

/** Starts a node with a handler that waits for the event "go on", and then fails if it is told to. */
async function startSlow() {
  const steps = new EventEmitter();
  const gate = once(steps, "go on");
  const slow = defineFunction({
    deadlineMs: 120_000,
    state: { count: crdt.counter() },
    handlers: {
      async work(ctx, fails: boolean) {
        await gate;
        if (fails) ctx.fail("failed_precondition", "sold out");
        ctx.state.count.add(1);
        return ctx.state.count.value;
      },
    },
  });
  const functions = { slow };
  const node = await startNode({
    functions,
    listen: { port: 0 },
    partitions: 16,
    logger: "silent",
  });
  const behind = (fetch: Fetch) =>
    httpClient<typeof functions>({ nodes: [`http://${newHost()}`], fetch }).get("slow", "a");
  return { node, behind, goOn: () => steps.emit("go on") };
}

test("a node shows that it is working on a slow call, and then sends the result", async () => {
  const { node, behind, goOn } = await startSlow();
  await using _ = node;
  let beatCount = 0;
  const counting = () =>
    new TransformStream<Uint8Array, Uint8Array>({
      transform(part, next) {
        if (part.length === 1 && ++beatCount === 2) goOn();
        next.enqueue(part);
      },
    });
  const slow = behind(async (request) => {
    const answer = await fetch(`${node.address.replace("ws", "http")}/fn/:call`, {
      method: "POST",
      body: await request.arrayBuffer(),
    });
    return new Response(answer.body!.pipeThrough(counting()), answer);
  });
  assert.equal(await slow.work(false), 1);
});

for (const copy of ["passed on", "refused"] as const) {
  for (const fails of [false, true]) {
    if (fails && copy === "refused") continue;
    test(`a slow call that ${fails ? "fails" : "succeeds"} is answered through a buffering proxy, with its copy ${copy}`, async () => {
      const { node, behind, goOn } = await startSlow();
      await using _ = node;
      let open: Promise<Response> | undefined;
      const buffered = async (request: Request) => {
        const answer = await node.fetch(request);
        return new Response(await answer.arrayBuffer(), answer);
      };
      const slow = behind(async (request) => {
        const isProtected = (await request.clone().text()).includes("protected");
        if (!isProtected) return buffered(request);
        if (open === undefined) return (open = buffered(request));
        void setImmediate().then(goOn);
        return copy === "refused" ? page(429, { "retry-after": "600" }) : buffered(request);
      });
      if (fails) await assert.rejects(slow.work(true), { reason: "sold out" });
      else assert.equal(await slow.work(false), 1);
    });
  }
}

test("Retry-After is read as seconds, or as a date by the sender's clock", async () => {
  const date = "Fri, 06 Nov 2026 08:49:07 GMT";
  const table = {
    "30": 30_000,
    "Fri, 06 Nov 2026 08:49:37 GMT": 30_000,
    "Friday, 06-Nov-26 08:49:37 GMT": 30_000,
    "Fri Nov  6 08:49:37 2026": 30_000,
    "Fri, 06 Nov 2026 08:00:00 GMT": undefined,
    "-5": undefined,
    "1e9": undefined,
    "soon 2099": undefined,
  };
  for (const [text, ms] of Object.entries(table)) {
    const got = await readResponse(page(429, { date, "retry-after": text }), () => {});
    assert.equal(got.type === "refused" && got.error.retryAfterMs, ms, text);
  }
});

test("a final status ends a call at once, and says that it had no effect", async () => {
  await using node = await startShop();
  for (const status of [300, 301, 303, 400, 402, 404, 406, 409, 410, 414, 422, 451, 501, 505]) {
    let refusedCount = -1;
    const counter = counterBehind((request) =>
      refusedCount < 0
        ? node.fetch(request)
        : (refusedCount++, page(status, { location: "/in?s=1" })),
    );
    await counter.add(1);
    refusedCount = 0;
    const { indeterminate, retryable, message } = await errorOf(counter.add(1));
    assert.deepEqual([refusedCount, indeterminate, retryable], [1, false, false], message);
    assert.match(message, new RegExp(`status ${status}`));
    assert.equal(message.includes("upgrade"), status === 404, message);
  }
});

test("redirects are followed, but no credentials go to another origin", async () => {
  await using node = await startShop();
  const arrived: (string | null)[] = [];
  const redirecting = (location: string) => (request: Request) => {
    if (!request.url.includes("/moved/")) return page(307, { location });
    arrived.push(request.headers.get("authorization"));
    return node.fetch(request);
  };
  const [near, far] = [
    redirecting("/moved/fn/:call"),
    redirecting("http://far.test/moved/fn/:call"),
  ];
  const nodes = [`http://ann:word@${newHost()}`];
  assert.equal(await counterBehind(near, { auth: "token" }).count(), 0);
  assert.equal(await counterBehind(far, { nodes }).count(), 0);
  for (const options of [{ auth: "token" }, { headers: { Cookie: "id=1" } }])
    await assert.rejects(counterBehind(far, options).count(), /far\.test.*another origin/);
  assert.deepEqual([...new Set(arrived)], ["Bearer token", null]);
  await assert.rejects(counterBehind(redirecting("/again")).count(), /more than 20 times/);
  await assert.rejects(
    counterBehind(redirecting("data:,a")).count(),
    /no address that can be used/,
  );
});

test("a password in the address reaches the proxy, and the token reaches the node", async () => {
  const tokens = new Set<string | undefined>();
  await using node = await startShop({
    auth: ({ token }) => (tokens.add(token), userNamed("ann")),
  });
  const logins = new Set<string | undefined>();
  const server = createServer();
  node.attach(server);
  using listening = await listen(server);
  server.on("connection", (socket) =>
    socket.on("data", (bytes) =>
      logins.add(/^authorization: Basic (\S+)/im.exec(String(bytes))?.[1]),
    ),
  );
  const nodes = [`http://ann:p%40ss%2Fü@127.0.0.1:${listening.port}/lattice`];
  assert.equal(await httpClient<Shop>({ nodes, auth: "http" }).get("counter", "a").add(1), 1);
  assert.equal(await httpClient<Shop>({ nodes }).get("counter", "a").add(1), 2);
  await (await connect({ nodes, auth: "socket" })).close();
  logins.delete(undefined);
  assert.deepEqual([...logins], [Buffer.from("ann:p@ss/ü").toString("base64")]);
  assert.deepEqual([...tokens], ["http", undefined, "socket"]);
});

test("no error shows a password that is in an address", async () => {
  using closed = await listen(createServer((_, response) => response.writeHead(410).end()));
  for (const password of ["hush", "a@hush", "hush/a", "a/hush", "hush#a", "a hush"]) {
    const nodes = [`http://ann:${password}@127.0.0.1:${closed.port}`];
    const overHttp = async () => httpClient<Shop>({ nodes }).get("counter", "a").count();
    for (const call of [overHttp, () => connect({ nodes, timeoutMs: 50 })])
      assert.doesNotMatch(inspect(await errorOf(call())), /hush/);
  }
});
