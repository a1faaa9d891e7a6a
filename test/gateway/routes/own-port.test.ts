/** A port that serves only routes and webhooks. */
import assert from "node:assert/strict";
import { once } from "node:events";
import { request as httpRequest, type IncomingMessage } from "node:http";
import { test } from "node:test";
import { defineRoutes } from "../../../src/entry/main.ts";
import { startNode } from "../../../src/entry/node.ts";
import { pickPorts } from "../../support/pick-ports.ts";
import { counter, hook } from "./serve.ts";

const api = defineRoutes((request, ctx) => {
  const text = `mine ${new URL(request.url).pathname}`;
  if (!request.headers.has("upgrade")) return new Response(text);
  const { socket, response } = ctx.upgrade(request);
  socket.send(text);
  return response;
});
const options = {
  functions: { counter, hook, api },
  listen: { port: 0 },
  logger: "silent",
} as const;
const textOf = async (url: string) => (await fetch(url)).text();

test("routes get every path and WebSocket on their own port, but webhooks stay, and so does the node's port", async () => {
  await using node = await startNode({ ...options, routesPort: 0 });
  const [url, own] = [node.routesAddress!, node.address.replace("ws", "http")];
  for (const path of [
    "/",
    "/admin/status",
    "/console",
    "/fn/counter/a/count",
    "/healthz",
    "/yjs/a",
  ]) {
    assert.equal(await textOf(url + path), `mine ${path}`);
    const [{ data }] = (await once(new WebSocket(url + path), "message")) as [{ data: string }];
    assert.equal(data, `mine ${path}`);
  }
  assert.equal(await textOf(`${url}/webhooks/hook`), "hook");
  assert.equal(await textOf(`${url}/webhooks/hook/../../admin/status`), "mine /admin/status");
  assert.deepEqual(
    [await textOf(`${own}/fn/counter/a/count`), await textOf(`${own}/x`)],
    ["0", "mine /x"],
  );
  await node.leave();
  await assert.rejects(fetch(url));
});

test("without auth, the routes' port serves only this machine", async () => {
  await using node = await startNode({ ...options, routesPort: 0 });
  const sent = httpRequest(node.routesAddress!, { headers: { host: "public.example" } }).end();
  const [response] = (await once(sent, "response")) as [IncomingMessage];
  assert.equal(response.resume().statusCode, 403);
});

test("without routes, that port serves nothing of the node", async () => {
  await using node = await startNode({ ...options, functions: { counter }, routesPort: 0 });
  assert.equal((await fetch(`${node.routesAddress}/fn/counter/a/count`)).status, 404);
});

test("a port that is taken, or is the node's own, is refused by the name of its option", async () => {
  await using node = await startNode(options);
  const [port] = await pickPorts(1);
  const start = (routesPort: number) => startNode({ ...options, listen: { port }, routesPort });
  await assert.rejects(start(Number(new URL(node.address).port)), /--routes-port, routesPort/);
  await assert.rejects(start(port!), /routesPort must differ/);
  await (await start(0)).leave();
});
