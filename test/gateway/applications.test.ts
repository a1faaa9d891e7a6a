/** A node inside an application: through its server, its port and its path. */
import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer, request, type IncomingMessage, type Server } from "node:http";
import type { AddressInfo } from "node:net";
import { after, test, type TestContext } from "node:test";
import { getRequestListener } from "@hono/node-server";
import express from "express";
import fastify from "fastify";
import { Hono } from "hono";
import { WebSocket, WebSocketServer } from "ws";
import { connect } from "../../src/entry/client.ts";
import type { HttpServer } from "../../src/entry/node.ts";
import { startCartNode, type CartFunctions } from "./support/cart-node.ts";

const { node } = await startCartNode();
after(() => node.leave());

/** What every application answers by itself. */
const own = "from the application";

async function listen(t: TestContext, server: Server): Promise<string> {
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  t.after(() => {
    server.closeAllConnections();
    server.close();
  });
  return `127.0.0.1:${(server.address() as AddressInfo).port}`;
}

const applications: Readonly<Record<string, (t: TestContext) => Promise<[HttpServer, string]>>> = {
  async "node:http"(t) {
    const server = createServer((_, response) => response.end(own));
    return [server, await listen(t, server)];
  },
  async Express(t) {
    const app = express();
    app.use((_, response) => {
      response.send(own);
    });
    const server = createServer(app);
    return [server, await listen(t, server)];
  },
  async Fastify(t) {
    const app = fastify({ forceCloseConnections: true });
    app.all("*", () => own);
    t.after(() => app.close());
    return [app.server, (await app.listen({ port: 0 })).replace("http://", "")];
  },
};

for (const [name, start] of Object.entries(applications)) {
  test(`a node attached to a server of ${name} serves clients and requests below its path`, async (t) => {
    const [server, host] = await start(t);
    node.attach(server);
    const address = `ws://${host}/lattice`;
    const client = await connect<CartFunctions>({ nodes: [address] });
    assert.equal(await client.get("cart", name).add({ sku: "milk" }), 1);
    await client.close();
    const path = `http://${host}/lattice/fn/cart/${encodeURIComponent(name)}`;
    const added = await fetch(`${path}/add`, { method: "POST", body: '{"sku":"tea"}' });
    assert.equal(await added.json(), 1);
    assert.equal((await fetch(`http://${host}/lattice/nothing`)).status, 404);
    for (const others of ["/", "/latticework"]) {
      assert.equal(await (await fetch(`http://${host}${others}`)).text(), own);
    }
  });
}

test("node.fetch answers where a framework has mounted it", async (t) => {
  const hono = new Hono().get("/", (c) => c.text(own)).all("/grid/*", (c) => node.fetch(c.req.raw));
  const app = express().use("/grid", getRequestListener(node.fetch));
  const handlers = [getRequestListener(hono.fetch), app, getRequestListener(node.fetch)];
  for (const [index, handler] of handlers.entries()) {
    const host = await listen(
      t,
      createServer((request, response) => void handler(request, response)),
    );
    const path = `http://${host}/grid/fn/cart/mounted-${index}`;
    const added = await fetch(`${path}/add`, { method: "POST", body: '{"sku":"tea"}' });
    assert.deepEqual([added.status, await added.json()], [200, 1]);
    const followed = await fetch(path, { headers: { accept: "text/event-stream" } });
    for await (const text of followed.body!.pipeThrough(new TextDecoderStream())) {
      assert.match(text, /^id: \S+\ndata: .*"tea":1/);
      break;
    }
    const large = await fetch(`${path}/size`, { method: "POST", body: "x".repeat(2 ** 21) });
    assert.equal(large.status, 413);
  }
});

test("an attached node refuses pages of others, and other machines as long as it knows nobody", async (t) => {
  const server = createServer((_, response) => response.end(own));
  const host = await listen(t, server);
  node.attach(server);
  const statusFor = async (headers: Record<string, string>): Promise<number | undefined> => {
    const sent = request(`http://${host}/lattice/fn/cart/ann/count`, { headers }).end();
    const [response] = (await once(sent, "response")) as [IncomingMessage];
    response.resume();
    return response.statusCode;
  };
  assert.equal(await statusFor({ origin: "https://evil.example" }), 403);
  assert.equal(await statusFor({ host: "app.example" }), 403);
  assert.notEqual(await statusFor({ origin: `http://${host}` }), 403);
});

test("upgrades of other paths stay with the application", async (t) => {
  const server = createServer();
  const host = await listen(t, server);
  node.attach(server);
  const refused = new WebSocket(`ws://${host}/chat`);
  const [, response] = (await once(refused, "unexpected-response")) as [unknown, IncomingMessage];
  assert.equal(response.statusCode, 404);
  const chats = new WebSocketServer({ server, path: "/chat" });
  chats.on("connection", (socket) => {
    socket.send("hello");
  });
  const socket = new WebSocket(`ws://${host}/chat`);
  const [said] = (await once(socket, "message")) as [Buffer];
  assert.equal(said.toString(), "hello");
  socket.close();
});
