/** A node's own port, `attach` and `fetch` answer alike, to the HTTP that clients and proxies send. */
import assert from "node:assert/strict";
import { once } from "node:events";
import { Agent, createServer, request, type IncomingMessage } from "node:http";
import { text } from "node:stream/consumers";
import { after, test } from "node:test";
import { getRequestListener } from "@hono/node-server";
import express from "express";
import { WebSocket } from "ws";
import { checkConnectOptions } from "../../src/client/connect-options.ts";
import { connect } from "../../src/entry/client.ts";
import { startNode, type Logger } from "../../src/entry/node.ts";
import { listen } from "./support/listen.ts";
import { tallyOptions, type TallyFunctions } from "./support/tally.ts";
import { userNamed } from "../support/user.ts";

const warnings: string[] = [];
const quiet = (): void => undefined;
const logger: Logger = {
  level: "warn",
  debug: quiet,
  info: quiet,
  error: quiet,
  child: () => logger,
  warn: (...line) => warnings.push(JSON.stringify(line)),
};
const node = await startNode({
  ...tallyOptions,
  logger,
  auth: () => userNamed("ann"),
  allowedOrigins: ["https://*.friend.test", "capacitor://localhost", "https://*"],
});
const application = createServer(
  express().post("/own", express.text({ type: () => true }), (asked, answer) => {
    answer.send(asked.body);
  }),
);
node.attach(application);
const attached = await listen(application);
const passOn = getRequestListener(node.fetch, { overrideGlobalObjects: false });
const mounted = await listen(createServer((asked, answer) => void passOn(asked, answer)));
const port = node.address.replace("ws:", "http:");
const entrances = { port, attach: `${attached.url}/lattice`, fetch: `${mounted.url}/lattice` };
const agent = new Agent({ keepAlive: true, maxSockets: 1 });
after(async () => {
  agent.destroy();
  for (const server of [attached, mounted]) server[Symbol.dispose]();
  await node.leave();
});

type Headers = Readonly<Record<string, string>>;

/** Unlike `fetch`, this sends any header. Several pieces make a chunked body. */
async function ask(method: string, url: string, headers: Headers = {}, ...pieces: string[]) {
  const sent = request(url, { method, headers, agent });
  for (const piece of pieces.slice(0, -1)) sent.write(piece);
  const [answer] = (await once(sent.end(pieces.at(-1)), "response")) as [IncomingMessage];
  const { statusCode: status, headers: got } = answer;
  return { status, headers: got, body: await text(answer), isReused: sent.reusedSocket };
}

/** The status of a call through each entrance, and the origin that may read its answer. */
async function outcomesFor(headers: Headers, method = "POST"): Promise<string[]> {
  const outcomes: string[] = [];
  for (const base of Object.values(entrances)) {
    const answer = await ask(method, `${base}/fn/tally/a/touch`, headers);
    const reader = answer.headers["access-control-allow-origin"] ?? "nobody";
    outcomes.push(`${String(answer.status)} ${reader}`);
  }
  return outcomes;
}

const thrice = (outcome: string): string[] => [outcome, outcome, outcome];
const h2c = { connection: "Upgrade, HTTP2-Settings", upgrade: "h2c", "http2-settings": "AAEAAEAA" };

test("a request that offers another protocol is served as it is, on a connection that stays", async () => {
  for (const name of ["port", "attach"] as const) {
    const url = `${entrances[name]}/fn/tally/h2c-${name}/add`;
    assert.equal((await ask("POST", url, h2c, "10")).body, "10");
    for (let count = 11; count < 30; count++) {
      const { body, isReused } = await ask("POST", url, h2c, " ".repeat(100_000), "1");
      assert.deepEqual([body, isReused], [String(count), true]);
    }
    assert.equal((await ask("GET", `${entrances[name]}/healthz/live`, h2c)).status, 200);
  }
});

test("attaching nodes does not break the application's own routes for such requests", async () => {
  node.attach(application, { path: "/second" });
  assert.equal((await ask("POST", `${attached.url}/own`, h2c, "mine")).body, "mine");
  for (const path of ["lattice", "second"]) {
    const url = `${attached.url}/${path}/fn/tally/a/touch`;
    assert.equal((await ask("POST", url, h2c)).status, 204);
  }
});

test("an application that takes upgrades itself still gets all of its own", async () => {
  const server = createServer().on("upgrade", (_, socket) =>
    socket.end("HTTP/1.1 418 Mine\r\n\r\n"),
  );
  node.attach(server);
  using own = await listen(server);
  assert.equal((await ask("GET", `${own.url}/tunnel`, h2c)).status, 418);
  assert.equal((await ask("GET", `${own.url}/lattice/healthz/live`, h2c)).status, 200);
});

test("own pages and allowed ones may call with cookies, and read the answer", async () => {
  const pages: readonly (Headers & { origin: string })[] = [
    { origin: "https://shop.friend.test" },
    { origin: "capacitor://localhost" },
    { origin: "http://localhost:5173" },
    { origin: "https://app.test", host: "app.test" },
    { origin: "https://app.test", "x-forwarded-host": "app.test" },
    { origin: "https://app.test", "sec-fetch-site": "same-origin" },
  ];
  for (const page of pages) {
    const expected = thrice(`204 ${page.origin}`);
    assert.deepEqual(await outcomesFor({ ...page, cookie: "a=1" }), expected);
    const preflight = { ...page, "access-control-request-method": "POST" };
    assert.deepEqual(await outcomesFor(preflight, "OPTIONS"), expected);
  }
});

test("a foreign page is refused and logged; without cookies fetch leaves it to the application", async () => {
  for (const origin of ["https://evil.test", "null"]) {
    assert.deepEqual(await outcomesFor({ origin, cookie: "a=1" }), thrice("403 nobody"));
    assert.deepEqual(await outcomesFor({ origin }), ["403 nobody", "403 nobody", "204 nobody"]);
  }
  // Once for the port and `attach`, and once for `fetch`.
  assert.equal(warnings.filter((line) => line.includes("evil.test")).length, 2);
});

test("an entry of allowedOrigins that cannot match is logged at the start", () => {
  assert.match(warnings[0]!, /allowedOrigins match no page.*"entries":\["https:\/\/\*"\]/);
});

test("without auth, the port refuses the host name of a proxy and names the way out", async () => {
  await using open = await startNode(tallyOptions);
  const url = `${open.address.replace("ws:", "http:")}/fn/tally/a`;
  const { status, body } = await ask("GET", url, { host: "app.test" });
  assert.equal(status, 403);
  assert.match(body, /start it with auth/);
});

test("the port takes large tokens and cookies", async () => {
  const headers = { authorization: `Bearer ${"t".repeat(16_000)}`, cookie: "c".repeat(32_000) };
  assert.equal((await ask("POST", `${port}/fn/tally/a/touch`, headers)).status, 204);
});

test("every entrance forgives a doubled slash, sends a 204 without a length, and explains a 404", async () => {
  for (const base of Object.values(entrances)) {
    const empty = await ask("POST", `${base}//fn/tally/a/touch`);
    assert.deepEqual([empty.status, empty.headers["content-length"]], [204, undefined], base);
    const { status, headers } = await ask("GET", `${base}/nothing`);
    assert.deepEqual([status, headers["content-type"]], [404, "application/problem+json"], base);
  }
});

test("a WebSocket may have a query, as proxies and routers add them", async () => {
  for (const base of [port, entrances.attach]) {
    const socket = new WebSocket(`${base}/?region=north`);
    await once(socket, "open");
    socket.terminate();
  }
});

test("a client takes http addresses, and keeps the slash at the end of a path", async () => {
  const given = ["ws://a:1/", "https://a/grid/", "http://a/grid"];
  const { nodes } = checkConnectOptions({ nodes: given });
  assert.deepEqual(nodes, ["ws://a:1", "wss://a/grid/", "ws://a/grid"]);
  for (const base of [port, entrances.attach]) {
    await using client = await connect<TallyFunctions>({ nodes: [`${base}/`] });
    assert.equal(await client.get("tally", base).add(1), 1);
  }
});

test("a request for a state or for keys does not ignore its Lattice headers", async () => {
  const statusOf = async (path: string, headers: Headers) =>
    (await ask("GET", `${port}/fn/tally/${path}`, headers)).status;
  assert.equal(await statusOf("a", { "lattice-read-from": "any" }), 200);
  for (const headers of [
    { "lattice-timeout": "5" },
    { "lattice-timeout-ms": "soon" },
    { "lattice-read-from": "linearizable" },
    { "lattice-when-split": "refuse" },
  ]) {
    assert.equal(await statusOf("a", headers), 400);
    assert.equal(await statusOf("a", { ...headers, accept: "text/event-stream" }), 400);
  }
  await using open = await startNode(tallyOptions);
  const keys = `${open.address.replace("ws:", "http:")}/fn/tally`;
  assert.equal((await ask("GET", keys, { "lattice-timeout": "5" })).status, 400);
});
