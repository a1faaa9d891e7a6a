/** An application's routes on the port of a real node. */
import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer, request as httpRequest, type IncomingMessage } from "node:http";
import { connect } from "node:net";
import { networkInterfaces } from "node:os";
import { PassThrough } from "node:stream";
import { test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { gzipSync } from "node:zlib";
import { Hono } from "hono";
import { bodyLimit } from "hono/body-limit";
import { cors } from "hono/cors";
import { proxy } from "hono/proxy";
import { patienceMs } from "../../../scripts/cluster/patience.ts";
import { until } from "../../../scripts/cluster/until.ts";
import {
  defineRoutes,
  LatticeError,
  type RouteContext,
  type RouteHandler,
} from "../../../src/entry/main.ts";
import { startNode } from "../../../src/entry/node.ts";
import { RequestBody } from "../../../src/transport/node/request-body.ts";
import { userNamed } from "../../support/user.ts";
import { listen } from "../support/listen.ts";
import { counter, foreign, manualRounds, serve, type Site } from "./serve.ts";

const hasIpv6 = Object.values(networkInterfaces()).some((all) =>
  all!.some(({ address }) => address === "::1"),
);

test("Hono answers every request that is not the node's own, and calls internal handlers", async () => {
  const app = new Hono<{ Bindings: RouteContext }>();
  app.post("/v2/keys.use", bodyLimit({ maxSize: 99 }), async (c) => {
    const { key } = await c.req.json<{ key: string }>();
    return c.json(await c.env.get(counter, key).add());
  });
  app.all("*", (c) => c.text(`mine ${c.req.method} ${c.req.path}`));
  const { Request: before } = globalThis;
  await using site = await serve(app.fetch);
  const body = ReadableStream.from([Buffer.from('{"key":'), Buffer.from('"a"}')]);
  assert.equal(await site.text("/v2/keys.use", { method: "POST", body, duplex: "half" }), "1");
  assert.equal(await site.text("/fn/counter/a/count"), "1");
  assert.equal(await site.text("/webhooks/hook"), "hook");
  assert.equal(await site.text("/healthz/live"), "yes\n");
  for (const path of [
    "/",
    "/fnord",
    "/webhooks",
    "/webhooks/other",
    "/v1/admin/status",
    "/x/fn/counter/a/count",
  ]) {
    assert.equal(await site.text(path, { method: "PATCH" }), `mine PATCH ${path}`);
    const passed = await site.pass(new Request(`http://localhost${path}`));
    assert.equal(await passed.text(), `mine GET ${path}`);
  }
  assert.doesNotMatch(await site.text("/openapi.json"), /"api"/);
  assert.equal(site.node.stats().functions.find(({ name }) => name === "api")!.calls, 13);
  assert.equal(globalThis.Request, before);
});

test("attach serves no routes", async () => {
  const api = defineRoutes(() => new Response("mine"));
  await using node = await startNode({ functions: { api }, listen: { port: 0 }, logger: "silent" });
  const server = createServer((_, response) => response.end("host"));
  node.attach(server);
  using host = await listen(server);
  assert.equal((await fetch(`${host.url}/lattice/x`)).status, 404);
  assert.equal(await (await fetch(`${host.url}/x`)).text(), "host");
});

test("there is at most one definition of routes", async () => {
  const [a, b] = [defineRoutes(() => new Response()), defineRoutes(() => new Response())];
  await assert.rejects(startNode({ functions: { a, b } }), /'a' and 'b' are both routes/);
  assert.throws(() => defineRoutes(new Hono() as never), /such as app.fetch/);
});

test("an error is logged, and its sender learns only whether to retry", async () => {
  const ways: Record<string, () => unknown> = {
    "/bug": () => Promise.reject(new Error("secret bug")),
    "/refusal": () => Promise.reject(new LatticeError("not_found", "secret refusal")),
    "/outage": () => Promise.reject(new LatticeError("unavailable", "secret outage")),
    "/nothing": () => undefined,
    "/slow": () => new Promise(() => undefined),
  };
  const route = (request: Request) => ways[new URL(request.url).pathname]!() as Response;
  await using site = await serve(route, { deadlineMs: 500 });
  const answers = [];
  for (const path of Object.keys(ways)) {
    const response = await site.ask(path);
    answers.push([response.status, response.headers.get("retry-after"), await response.text()]);
  }
  assert.deepEqual(answers, [
    [500, null, "Internal Server Error\n"],
    [500, null, "Internal Server Error\n"],
    [503, "1", "Service Unavailable\n"],
    [500, null, "Internal Server Error\n"],
    [504, null, "Gateway Timeout\n"],
  ]);
  for (const cause of ["secret bug", "secret outage", "return a Response", "missed its deadline"])
    assert.ok(
      site.errors.some((line) => line.includes(cause)),
      `${cause} in ${String(site.errors)}`,
    );
});

test("with auth, routes get every origin, and authenticate ignores the cookies of a foreign one", async () => {
  const who: RouteHandler = async (request, { authenticate }) =>
    new Response(`${request.method} ${(await authenticate(request))?.id}`);
  await using open = await serve(who);
  assert.equal((await open.ask("/", { headers: foreign })).status, 403);
  await using site = await serve(who, {
    allowedOrigins: ["https://app.example"],
    auth: ({ token, headers }) => {
      const id = token ?? headers["cookie"];
      return id === undefined ? undefined : userNamed(String(id));
    },
  });
  const as = (headers: Record<string, string>) =>
    site.text("/", { headers: { cookie: "ann", ...headers } });
  assert.equal(await as({}), "GET ann");
  assert.equal(await as({ origin: "https://app.example" }), "GET ann");
  assert.equal(await as(foreign), "GET undefined");
  const embedded = { "sec-fetch-site": "cross-site", "sec-fetch-dest": "image" };
  assert.equal(await as(embedded), "GET undefined");
  assert.equal(await as({ ...embedded, referer: "https://app.example/page" }), "GET ann");
  assert.equal(await as({ ...embedded, "sec-fetch-dest": "document" }), "GET ann");
  assert.equal(await as({ ...foreign, authorization: "Bearer bob" }), "GET bob");
  for (const origin of [foreign.origin, "https://app.example"]) {
    const headers = { origin, "access-control-request-method": "PUT" };
    const preflight = await site.ask("/", { method: "OPTIONS", headers });
    assert.equal(await preflight.text(), "OPTIONS undefined");
    assert.equal(preflight.headers.get("access-control-allow-origin"), null);
  }
  assert.equal((await site.ask("/fn/counter/a/count", { headers: foreign })).status, 403);
});

test("without auth, routes serve only this machine", async () => {
  await using site = await serve(() => new Response("mine"));
  const sent = httpRequest(site.url, { headers: { host: "public.example" } }).end();
  const [response] = (await once(sent, "response")) as [IncomingMessage];
  assert.equal(response.resume().statusCode, 403);
});

test("bodies stream in both directions, also after the deadline", async () => {
  await using site = await serve((request) => new Response(request.body), { deadlineMs: 200 });
  const sent = httpRequest(site.url, { method: "POST" });
  sent.write("one");
  const [response] = (await once(sent, "response")) as [IncomingMessage];
  assert.equal(String(await once(response, "data")), "one");
  await sleep(300);
  sent.end("two");
  assert.equal(String(await once(response, "data")), "two");
});

test("a route that has answered gets the whole body or an error, but never a part", async () => {
  const reads: Promise<string>[] = [];
  let late!: Request;
  await using site = await serve((request) => {
    if (request.url.endsWith("/late")) late = request;
    else reads.push(request.text());
    return new Response(null, { status: 202 });
  });
  for (const path of ["/early", "/late"]) {
    const sent = httpRequest(site.url + path, { method: "PUT", headers: { "content-length": 6 } });
    sent.write("one");
    await once(sent, "response");
    await once(sent.end("two"), "finish");
  }
  assert.equal(await reads[0], "onetwo");
  await assert.rejects(late.text(), TypeError);
});

test("a body that has arrived whole can be read after its sender has hung up", async () => {
  const read = Promise.withResolvers<string>();
  await using site = await serve(async (request) => {
    if (!request.signal.aborted) await once(request.signal, "abort");
    read.resolve(request.text());
    return new Response();
  });
  const socket = connect(Number(new URL(site.url).port), "127.0.0.1").resume();
  socket.end("POST / HTTP/1.1\r\nhost: localhost\r\ncontent-length: 6\r\n\r\nreport");
  assert.equal(await read.promise, "report");
});

test("a route may look at the start of a body, answer, and then read the rest", async () => {
  let body!: ReadableStream<Uint8Array>;
  await using site = await serve(async (request) => {
    body = request.body!;
    const reader = body.getReader();
    await reader.read();
    reader.releaseLock();
    return new Response(null, { status: 202 });
  });
  const sent = httpRequest(site.url, { method: "PUT" });
  sent.write("one");
  await once(sent, "response");
  sent.end("two");
  assert.equal(Buffer.concat(await Array.fromAsync(body)).toString(), "two");
});

test("a client that leaves during a large body that is whole aborts the signal", async () => {
  let signal!: AbortSignal;
  await using site = await serve((request) => {
    signal = request.signal;
    return new Response(new Uint8Array(64 * 2 ** 20));
  });
  await (await site.ask("/")).bytes();
  await until("the first request is over", patienceMs, site.isIdle);
  assert.equal(signal.aborted, false);
  const [response] = (await once(httpRequest(site.url).end(), "response")) as [IncomingMessage];
  response.destroy();
  await until("the second request is over", patienceMs, site.isIdle);
  assert.equal(signal.aborted, true);
});

test("a stream that is silent sends its headers, and the watches of a HEAD end with it", async () => {
  const ends: string[] = [];
  await using site = await serve((request, ctx) => {
    void Array.fromAsync(ctx.get(counter, "a").watch()).then(() => ends.push(request.method));
    return new Response(new ReadableStream());
  });
  await site.ask("/", { method: "HEAD" });
  await site.pass(new Request(site.url, { method: "HEAD" }));
  await (await site.ask("/")).body!.cancel();
  await until("the watches have ended", patienceMs, () => ends.length === 3);
});

test("a body that throws is logged, and gives a 500 or fails its reader", async () => {
  await using site = await serve(({ url }) => {
    async function* chunks() {
      if (url.endsWith("/late")) yield await sleep(1, "begun");
      if (url.endsWith("/late")) await sleep(1);
      throw new Error("broken body");
    }
    return new Response(ReadableStream.from(chunks()) as ReadableStream<never>);
  });
  for (const ask of [site.ask, (path: string) => site.pass(new Request(site.url + path))]) {
    assert.equal((await ask("/")).status, 500);
    await assert.rejects(ask("/late").then((response) => response.text()));
  }
  assert.equal(site.errors.filter((line) => line.includes("broken body")).length, 4);
});

test("a whole body leaves with its length, and no body differs from its announced length", async () => {
  await using site = await serve(({ headers }) => {
    const announced = headers.get("announce");
    const chunks = ReadableStream.from([Buffer.from("fo"), Buffer.from("ur")]);
    return new Response(chunks, { headers: announced ? { "content-length": announced } : {} });
  });
  const { headers } = await site.ask("/");
  assert.deepEqual([headers.get("content-length"), headers.get("x-accel-buffering")], ["4", null]);
  const statuses = [];
  for (const announce of ["4", "3", "5", "-1"])
    statuses.push((await site.ask("/", { headers: { announce } })).status);
  assert.deepEqual(statuses, [200, 500, 500, 500]);
  assert.match(site.errors[0]!, /Content-Length is 3, but its body has at least 4 bytes/);
});

test("a stream that is longer than announced does not look complete, even to HTTP/1.0", async () => {
  await using site = await serve(({ url }) => {
    async function* chunks() {
      yield await sleep(1, "ab");
      yield await sleep(1, "cd");
      if (url.endsWith("/long")) yield "ef";
      if (url.endsWith("/broken")) throw await sleep(1, new Error("broken"));
    }
    const headers = url.endsWith("/broken") ? {} : { "content-length": "4" };
    return new Response(ReadableStream.from(chunks()) as ReadableStream<never>, { headers });
  });
  assert.equal(await site.text("/"), "abcd");
  await assert.rejects(site.text("/long"));
  const socket = connect(Number(new URL(site.url).port), "127.0.0.1");
  socket.write("GET /broken HTTP/1.0\r\nhost: localhost\r\n\r\n");
  await assert.rejects(socket.toArray(), { code: "ECONNRESET" });
});

test("a body that is always ready leaves time for other work", async () => {
  let hasOtherRun = false;
  const pull = (source: ReadableStreamDefaultController) => {
    setImmediate(() => (hasOtherRun = true));
    if (hasOtherRun) source.close();
    else source.enqueue("");
  };
  await using site = await serve(() => new Response(new ReadableStream({ pull })));
  assert.equal(await site.text("/"), "");
});

test("a route may go on reading an upload for long after its response", async () => {
  const { after, round } = manualRounds();
  const source = new PassThrough();
  const body = new RequestBody(source, { after });
  const reader = body.stream.getReader();
  body.finish();
  for (let count = 0; count < 20; count++) {
    source.write("more");
    assert.equal((await reader.read()).value!.length, 4);
    round();
  }
  for (let count = 0; count < 6; count++) round();
  await assert.rejects(reader.read());
});

test("no retry is invited once a handler may have run", async () => {
  await using site = await serve(async ({ method }, ctx) => {
    await ctx.get(counter, "a")[method === "GET" ? "count" : "add"]();
    throw new LatticeError("unavailable", "an outage");
  });
  assert.equal((await site.ask("/")).status, 503);
  const { status, headers } = await site.ask("/", { method: "POST" });
  assert.deepEqual([status, headers.get("retry-after")], [500, null]);
});

test("a stream keeps its Latin-1 headers, and tells nginx not to hold it back", async () => {
  const init = { headers: { "x-name": "résumé" } };
  await using site = await serve(() => new Response(new ReadableStream(), init));
  const { headers } = await site.ask("/");
  assert.deepEqual([headers.get("x-name"), headers.get("x-accel-buffering")], ["résumé", "no"]);
});

test("a node that is short of memory refuses further event streams, but answers other requests", async (t) => {
  const headers = { "content-type": "text/event-stream" };
  const start = (source: ReadableStreamDefaultController) => source.enqueue("open");
  const route: RouteHandler = ({ url }) =>
    url.endsWith("/events")
      ? new Response(new ReadableStream({ start }), { headers })
      : new Response("page");
  await using site = await serve(route, { heapBytesMax: 2 ** 24 });
  const open = () => site.pass(new Request(`${site.url}/events`));
  const scarce = t.mock.getter(site.node.parts.memory, "isScarce", () => true);
  const streams = [];
  do streams.push(await open());
  while (streams.at(-1)!.ok && streams.length < 1_000);
  assert.deepEqual([streams[0]!.status, streams.at(-1)!.status], [200, 503]);
  assert.equal(await site.text("/"), "page");
  await streams[0]!.body!.cancel();
  assert.deepEqual([(await open()).status, (await open()).status], [200, 503]);
  scarce.mock.restore();
  assert.equal((await open()).status, 200);
});

test("remoteAddress has brackets on IPv6", { skip: !hasIpv6 }, async () => {
  const route: RouteHandler = (_, ctx) => new Response(ctx.remoteAddress);
  await using site = await serve(route, { listen: { host: "::1", port: 0 } });
  assert.match(await site.text("/"), /^\[::1\]:\d+$/);
});

test("a node that leaves lets a route finish, and refuses new requests meanwhile", async () => {
  const [begun, mayEnd] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()];
  await using site = await serve(async (request, ctx) => {
    if (request.method === "GET") return new Response();
    begun.resolve();
    await mayEnd.promise;
    return Response.json(await ctx.get(counter, "a").add());
  });
  const running = site.text("/", { method: "POST" });
  await begun.promise;
  void site.node.leave();
  await until("requests are refused", patienceMs, async () => (await site.ask("/")).status === 503);
  mayEnd.resolve();
  assert.equal(await running, "1");
});

test("a body is produced only as fast as it is read", async () => {
  let pulledCount = 0;
  const pull = (controller: ReadableStreamDefaultController) => {
    pulledCount += 1;
    controller.enqueue(new Uint8Array(2 ** 20));
  };
  await using site = await serve(() => new Response(new ReadableStream({ pull })));
  const [response] = (await once(httpRequest(site.url).end(), "response")) as [IncomingMessage];
  for (let count = 0; count < 100; count++) await site.text("/healthz/live");
  assert.ok(pulledCount < 32, `${pulledCount} MiB`);
  response.destroy();
});

/** Streams a key's count, and notes how its loop and its request end. */
function following(seen: string[]): RouteHandler {
  return (request, ctx) => {
    request.signal.addEventListener("abort", () => seen.push("aborted"));
    const { readable, writable } = new TransformStream<string, string>();
    const writer = writable.getWriter();
    void (async () => {
      for await (const count of ctx.get(counter, "a").watch("count"))
        writer.write(String(count)).catch(() => undefined);
      seen.push("ended");
    })().catch(() => seen.push("threw"));
    return new Response(readable.pipeThrough(new TextEncoderStream()));
  };
}

for (const way of ["the port", "node.fetch"]) {
  const open = async (site: Site) => {
    const asked = way === "the port" ? site.ask("/") : site.pass(new Request(site.url));
    const reader = (await asked).body!.pipeThrough(new TextDecoderStream()).getReader();
    assert.equal((await reader.read()).value, "0");
    return reader;
  };

  test(`through ${way}, a client that leaves aborts the signal, and ends the route's watches`, async () => {
    const seen: string[] = [];
    await using site = await serve(following(seen));
    const reader = await open(site);
    await site.node.get("counter", "a")["add"]!(undefined as never);
    assert.equal((await reader.read()).value, "1");
    await reader.cancel();
    await until("the watch has ended", patienceMs, () => seen.length === 2);
    assert.deepEqual([seen, site.errors], [["aborted", "ended"], []]);
  });

  test(`through ${way}, a node that stops ends an open stream`, async () => {
    const seen: string[] = [];
    const site = await serve(following(seen));
    const reader = await open(site);
    await site.node.leave();
    await assert.rejects(reader.read());
    await until("the watch is over", patienceMs, () => seen.length === 2);
    assert.deepEqual(seen, ["aborted", "threw"]);
  });
}

test("a route can return what fetch has returned, and several cookies", async () => {
  const headers = { "content-encoding": "gzip", "set-cookie": ["a=1", "b=2"] };
  using upstream = await listen(
    createServer((_, response) => response.writeHead(200, headers).end(gzipSync("far"))),
  );
  await using site = await serve((request) => fetch(upstream.url, request));
  const response = await site.ask("/");
  assert.deepEqual(
    [await response.text(), response.headers.getSetCookie()],
    ["far", ["a=1", "b=2"]],
  );
});

test("hono/proxy passes a compressed answer through a middleware, whereas fetch gives a 500 with advice", async () => {
  const packed = gzipSync("5".repeat(1_000));
  const headers = { "content-encoding": "gzip", "content-length": packed.length };
  using upstream = await listen(
    createServer((_, response) => response.writeHead(200, headers).end(packed)),
  );
  const app = new Hono().use(cors());
  app.get("/proxy", (c) => proxy(upstream.url, { signal: c.req.raw.signal }));
  app.get("/fetch", () => fetch(upstream.url));
  await using site = await serve(app.fetch);
  assert.equal(await site.text("/proxy"), "5".repeat(1_000));
  assert.equal((await site.ask("/fetch")).status, 500);
  assert.match(site.errors[0]!, /hono\/proxy/);
});

test("a route's calls continue the trace of its request", async () => {
  await using site = await serve(
    async (_, ctx) => new Response(await ctx.get(counter, "a").traceId()),
  );
  const id = "4bf92f3577b34da6a3ce929d0e0e4736";
  assert.equal(
    await site.text("/", { headers: { traceparent: `00-${id}-00f067aa0ba902b7-01` } }),
    id,
  );
});
