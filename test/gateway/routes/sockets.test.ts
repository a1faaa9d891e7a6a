/** The WebSockets of routes, on a real node. */
import assert from "node:assert/strict";
import { once } from "node:events";
import type { IncomingMessage } from "node:http";
import { connect } from "node:net";
import { test } from "node:test";
import { setImmediate as poll } from "node:timers/promises";
import { WebSocket as Peer, type ClientOptions } from "ws";
import { patienceMs } from "../../../scripts/cluster/patience.ts";
import { until } from "../../../scripts/cluster/until.ts";
import type { RouteHandler } from "../../../src/entry/main.ts";
import { maxFrameBytesDefault } from "../../../src/transport/limits.ts";
import { userNamed } from "../../support/user.ts";
import { counter, foreign, manualRounds, serve } from "./serve.ts";

const echo: RouteHandler = (request, ctx) => {
  const { socket, response } = ctx.upgrade(request);
  socket.onmessage = ({ data }) => socket.send(data as string | Blob);
  return response;
};

/** Opens a socket, and collects its messages and its close code. */
function dial(url: string, options?: ClientOptions, protocols: string[] = []) {
  const peer = new Peer(url, protocols, options).on("error", () => undefined);
  const messages: unknown[] = [];
  peer.on("message", (data: Buffer, isBinary) =>
    messages.push(isBinary ? [...data] : String(data)),
  );
  const closed = new Promise<string>((resolve) => {
    peer.on("close", (code, reason) => resolve(`${code} ${String(reason)}`.trim()));
  });
  const got = async (count: number) => {
    while (messages.length < count) await once(peer, "message");
    return messages;
  };
  return { peer, messages, closed, got, opened: () => once(peer, "open") };
}

async function refusalOf(url: string, options?: ClientOptions): Promise<string> {
  const response = (
    await once(dial(url, options).peer, "unexpected-response")
  )[1] as IncomingMessage;
  return `${response.statusCode} ${(await response.toArray()).join("")}`.trim();
}

test("text and bytes pass in order, and either side closes with its code and reason", async () => {
  const events: string[] = [];
  await using site = await serve((request, ctx) => {
    const { socket, response } = ctx.upgrade(request);
    socket.send("before it opens");
    socket.addEventListener("open", () => events.push(`open ${socket.readyState}`));
    socket.onmessage = ({ data }) =>
      data === "bye" ? socket.close(4001, "done") : socket.send(data as string | Blob);
    socket.onclose = ({ code, reason, wasClean }) =>
      events.push(`close ${code} ${reason} ${wasClean} ${request.signal.aborted}`);
    return response;
  });
  const first = dial(`${site.address}/chat`);
  await first.opened();
  for (const message of [Uint8Array.of(1, 2), "é", "", "bye"]) first.peer.send(message);
  assert.equal(await first.closed, "4001 done");
  assert.deepEqual(first.messages, ["before it opens", [1, 2], "é", ""]);
  await until("the first is over", patienceMs, site.isIdle);
  const second = dial(`${site.address}/chat`);
  await second.opened();
  second.peer.close(4002, "mine");
  await until("the second is over", patienceMs, site.isIdle);
  assert.deepEqual(events, [
    "open 1",
    "close 4001 done true true",
    "open 1",
    "close 4002 mine true true",
  ]);
});

test("the response's cookies and subprotocol go with the handshake, also from a copy", async () => {
  await using site = await serve((request, ctx) => {
    const { socket, response } = ctx.upgrade(request);
    socket.onopen = () => socket.send(socket.protocol);
    const copy = new Response(response.body, response);
    copy.headers.set("sec-websocket-protocol", "second");
    for (const cookie of ["a=1", "b=2"]) copy.headers.append("set-cookie", cookie);
    return copy;
  });
  const { peer, got } = dial(`${site.address}/chat`, {}, ["first", "second"]);
  const [{ headers }] = (await once(peer, "upgrade")) as [IncomingMessage];
  assert.deepEqual([headers["set-cookie"], await got(1)], [["a=1", "b=2"], ["second"]]);
});

test("a route refuses with its own response, and a plain request gets a 426", async () => {
  const closes: number[] = [];
  await using site = await serve((request, ctx) => {
    const { socket, response } = ctx.upgrade(request);
    socket.onclose = ({ code }) => closes.push(code);
    if (request.url.endsWith("/bug")) throw new Error("a bug");
    return request.url.endsWith("/private") ? new Response("sign in", { status: 401 }) : response;
  });
  assert.equal(await refusalOf(`${site.address}/private`), "401 sign in");
  assert.equal(await refusalOf(`${site.address}/bug`), "500 Internal Server Error");
  assert.equal((await site.ask("/chat")).status, 426);
  const passed = new Request(`${site.url}/chat`, { headers: { upgrade: "websocket" } });
  assert.equal((await site.pass(passed)).status, 426);
  await until("all is over", patienceMs, () => site.isIdle() && closes.length === 4);
  assert.deepEqual(closes, [1006, 1006, 1006, 1006]);
});

test("routes get no WebSocket on the node's own paths", async () => {
  const paths: string[] = [];
  await using site = await serve(({ url }) => {
    paths.push(new URL(url).pathname);
    return new Response(null, { status: 404 });
  });
  for (const path of [
    "/",
    "/?x",
    "/yjs/counter/a/doc",
    "/admin/status",
    "/fn/x",
    "/yjsx",
    "/v1/ws",
  ]) {
    const { peer, closed } = dial(site.address + path);
    peer.on("open", () => peer.terminate());
    await closed;
  }
  assert.deepEqual(paths, ["/yjsx", "/v1/ws"]);
});

test("an upgrade from an origin that is not allowed loses its cookies", async () => {
  const route: RouteHandler = ({ headers }) => new Response(headers.get("cookie") ?? "none");
  const allowedOrigins = ["https://app.example"];
  await using site = await serve(route, { auth: () => undefined, allowedOrigins });
  const cookieFrom = (headers: object) =>
    refusalOf(`${site.address}/chat`, { headers: { cookie: "a=1", ...headers } });
  assert.equal(await cookieFrom({}), "200 a=1");
  assert.equal(await cookieFrom({ origin: "https://app.example" }), "200 a=1");
  assert.equal(await cookieFrom(foreign), "200 none");
  assert.equal(await cookieFrom({ origin: "null" }), "200 none");
});

test("a listener that throws or rejects closes only its socket, with 1011, and is logged", async () => {
  await using site = await serve((request, ctx) => {
    const { socket, response } = ctx.upgrade(request);
    socket.addEventListener("message", ({ data }) => void JSON.parse(String(data)));
    socket.onmessage = async ({ data }) => assert.notEqual(await data, "1", "a late bug");
    return response;
  });
  for (const text of ["{", "1"]) {
    const { peer, opened, closed } = dial(`${site.address}/chat`);
    await opened();
    peer.send(text);
    assert.equal(await closed, "1011");
  }
  assert.equal(site.errors.filter((line) => line.startsWith("a listener of")).length, 2);
});

test("a message may have 16 MiB, and a larger one closes the socket with 1009", async () => {
  await using site = await serve(echo);
  const { peer, opened, closed, got } = dial(`${site.address}/chat`);
  await opened();
  peer.send("x".repeat(maxFrameBytesDefault));
  assert.equal(((await got(1))[0] as string).length, 16 * 2 ** 20);
  peer.send("x".repeat(maxFrameBytesDefault + 1));
  assert.equal(await closed, "1009");
});

test("a large message may come in small fragments", async () => {
  await using site = await serve(echo);
  const { peer, opened, got } = dial(`${site.address}/chat`);
  await opened();
  for (let count = 1; count <= 2_000; count++)
    peer.send("x".repeat(1_024), { fin: count === 2_000 });
  assert.equal(((await got(1))[0] as string).length, 2_048_000);
});

test("a socket closes only after all that was sent before, and goes on while its peer reads", async () => {
  const { after, round } = manualRounds();
  const route: RouteHandler = (request, ctx) => {
    const { socket, response } = ctx.upgrade(request);
    for (let count = 0; count < 400; count++) socket.send("x".repeat(2 ** 17));
    socket.close(1000);
    return response;
  };
  await using site = await serve(route, { after });
  const { peer, closed, messages } = dial(`${site.address}/chat`, { autoPong: false });
  peer.on("message", () => messages.length % 4 === 0 && round());
  assert.deepEqual([await closed, messages.length], ["1000", 400]);
});

test("the end of a login closes its socket with 1008, and a stop closes the others with 1001", async () => {
  const known = new Set(["ann", "bob"]);
  const route: RouteHandler = async (request, ctx) => {
    await ctx.authenticate(request);
    const { socket, response } = ctx.upgrade(request);
    socket.onmessage = () => socket.send("heard");
    socket.onopen = () => Array.fromAsync(ctx.get(counter, "a").watch());
    return response;
  };
  const auth = ({ token = "" }) => (known.has(token) ? userNamed(token) : undefined);
  await using site = await serve(route, { auth });
  const [ann, bob] = [...known].map((name) =>
    dial(`${site.address}/chat`, { headers: { authorization: `Bearer ${name}` } }),
  );
  await Promise.all([ann!.opened(), bob!.opened()]);
  known.delete("ann");
  site.checkLogins();
  assert.equal(await ann!.closed, "1008");
  bob!.peer.send("still here");
  await bob!.got(1);
  await site.node.leave();
  assert.equal(await bob!.closed, "1001");
});

test("a socket's watches end when it closes", async () => {
  const hasEnded = Promise.withResolvers<void>();
  await using site = await serve((request, ctx) => {
    const { socket, response } = ctx.upgrade(request);
    socket.onmessage = () => ctx.get(counter, "a").add();
    socket.onopen = async () => {
      for await (const count of ctx.get(counter, "a").watch("count")) socket.send(`${count}`);
      hasEnded.resolve();
    };
    return response;
  });
  const { peer, got } = dial(`${site.address}/chat`);
  await got(1);
  peer.send("add");
  assert.deepEqual(await got(2), ["0", "1"]);
  peer.terminate();
  await hasEnded.promise;
});

test("a peer that answers no ping is dropped, but a silent one that does is not", async () => {
  const { after, round } = manualRounds();
  await using site = await serve(echo, { after });
  const [dead, alive] = [false, true].map((autoPong) => dial(`${site.address}/chat`, { autoPong }));
  await Promise.all([dead!.opened(), alive!.opened()]);
  for (let count = 0; count < 100; count++) {
    round();
    // Once this has been answered, so has the node's ping.
    alive!.peer.ping();
    await once(alive!.peer, "pong");
  }
  assert.equal(await dead!.closed, "1006");
  assert.equal(alive!.peer.readyState, Peer.OPEN);
});

test("a peer that does not read is cut off", async () => {
  const { after, round } = manualRounds();
  let own!: WebSocket;
  const route: RouteHandler = (request, ctx) => {
    const { socket, response } = ctx.upgrade(request);
    own = socket;
    return response;
  };
  await using site = await serve(route, { after });
  const { peer, opened } = dial(`${site.address}/chat`);
  await opened();
  peer.pause();
  for (let count = 0; count < 40; count++) own.send(new Uint8Array(2 ** 20));
  while (own.readyState === own.OPEN) {
    // The peer shows that it is alive.
    peer.send("here");
    await poll();
    round();
  }
  await until("nothing is left open", patienceMs, site.isIdle);
  peer.terminate();
});

test("an upgrade behind an unanswered request closes only its connection", async () => {
  await using site = await serve((request, ctx) =>
    request.url.endsWith("/slow") ? new Response(new ReadableStream()) : echo(request, ctx),
  );
  const socket = connect(Number(new URL(site.url).port), "127.0.0.1").on("error", () => undefined);
  const upgrade = "connection: upgrade\r\nupgrade: websocket\r\nsec-websocket-version: 13\r\n";
  const get = (path: string, headers = "") =>
    `GET ${path} HTTP/1.1\r\nhost: localhost\r\n${headers}\r\n`;
  socket.resume().write(get("/slow") + get("/chat", upgrade));
  await once(socket, "close");
  await until("nothing is left open", patienceMs, site.isIdle);
  await dial(`${site.address}/chat`).opened();
});
