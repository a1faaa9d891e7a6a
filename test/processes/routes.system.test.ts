/** Routes on the processes of the built command, with real clients. */
import assert from "node:assert/strict";
import { once } from "node:events";
import { test } from "node:test";
import { WebSocket as Peer } from "ws";
import { patienceMs } from "../../scripts/cluster/patience.ts";
import { until } from "../../scripts/cluster/until.ts";
import { CliProcess } from "../cli/cli-process.ts";
import { startBehind } from "../deploy/start-behind.ts";
import { visitPage } from "../support/open-page.ts";
import { pickTwoPorts } from "../support/pick-ports.ts";
import { requires } from "../support/requires.ts";
import { clusterSecret } from "../support/user.ts";
import { httpOf, Project } from "./project.ts";

const soon = (holds: () => boolean | Promise<boolean>) => until(String(holds), patienceMs, holds);
const textOf = async (url: string) => (await fetch(url)).text();

/** A chat, whose sockets put their edition before all that they send. */
const chat = (edition: string) => `
import { crdt, defineFunction, defineRoutes, internal } from "latticework";
export const room = defineFunction({
  state: { last: crdt.register("open") },
  handlers: { say: internal((ctx, text) => ctx.state.last.set(text)) },
  queries: { last: internal((ctx) => ctx.state.last.value) },
});
export const auth = () => ({ id: "ann", grants: [{ may: ["deploy", "observe"] }] });
let openCount = 0;
export const api = defineRoutes(async (request, ctx) => {
  const { pathname } = new URL(request.url);
  const named = ctx.get(room, "a");
  await ctx.authenticate(request);
  if (pathname === "/memory") {
    for (let round = 0; round < 3; round++) await gc({ type: "major", execution: "async" });
    const { heapUsed, external } = process.memoryUsage();
    return Response.json({ openCount, bytes: heapUsed + external });
  }
  if (pathname === "/events") {
    const texts = ReadableStream.from(named.watch("last")).pipeThrough(new TextEncoderStream());
    return new Response(texts, { headers: { "content-type": "text/event-stream" } });
  }
  if (pathname !== "/chat") return new Response("${edition} " + pathname);
  const { socket, response } = ctx.upgrade(request);
  socket.onmessage = ({ data }) => named.say(data);
  socket.onopen = async () => {
    openCount += 1;
    for await (const text of named.watch("last")) socket.send("${edition} " + text);
    openCount -= 1;
  };
  return response;
});`;

test(
  "ws, Node.js and Chromium talk to a route on three nodes, behind nginx and through a deploy",
  requires("nginx", "openssl", "chromium"),
  async (t) => {
    const project = new Project(t, { "functions.mjs": chat("one"), "two.mjs": chat("two") });
    project.env = { LATTICEWORK_SECRET: clusterSecret };
    const nodes = await project.startThree("--accept-deploys");
    const hosts = nodes.map(({ address }) => new URL(address).host);
    await using proxy = await startBehind("nginx", hosts);
    await using browser = await visitPage(`${proxy.base}/page`);
    const url = `${proxy.base.replace("http", "ws")}/chat`;

    const inProcess = (socket: WebSocket | Peer) => {
      let last = "";
      socket.onmessage = ({ data }: { data: unknown }) => (last = String(data));
      socket.onclose = ({ code }: { code: number }) => (last = `closed ${code}`);
      return { last: () => last, say: (text: string) => socket.send(text) };
    };
    const inChromium = async () => {
      const held = await browser.page.evaluateHandle((address) => {
        const own = { socket: new WebSocket(address), last: "" };
        own.socket.onmessage = ({ data }) => (own.last = String(data));
        own.socket.onclose = ({ code }) => (own.last = `closed ${code}`);
        return own;
      }, url);
      return {
        last: () => held.evaluate(({ last }) => last),
        say: (text: string) => held.evaluate(({ socket }, said) => socket.send(said), text),
      };
    };
    const dial = async () => [
      inProcess(new Peer(url)),
      inProcess(new WebSocket(url)),
      await inChromium(),
    ];
    type Clients = Awaited<ReturnType<typeof dial>>;
    const allHave = async (clients: Clients, text: string) => {
      for (const client of clients) await soon(async () => (await client.last()) === text);
    };

    const early = await dial();
    await allHave(early, "one open");
    const events = (await fetch(`${proxy.base}/events`)).body!.getReader();
    assert.equal(Buffer.from((await events.read()).value).toString(), "open");
    const words = ["deploy", "two.mjs", "--trial", "0s", "--node", nodes[0]!.address];
    const { how, stderr } = await project.run(words, "any");
    assert.equal(how, 0, stderr);
    const late = await dial();
    await allHave(late, "two open");
    for (const [at, client] of [...early, ...late].entries()) {
      await client.say(`word ${at}`);
      await allHave(early, `one word ${at}`);
      await allHave(late, `two word ${at}`);
    }
    for (const node of nodes) node.process.signal("SIGTERM");
    await allHave([...early, ...late], "closed 1001");
  },
);

test("5,000 sockets open and close three times, and memory does not grow", async (t) => {
  const project = new Project(t, { "functions.mjs": chat("one") });
  project.env = { NODE_OPTIONS: "--expose-gc" };
  const node = await project.start();
  const look = async () =>
    (await (await fetch(httpOf(node, "memory"))).json()) as { openCount: number; bytes: number };
  const [whenOpen, whenClosed]: [number[], number[]] = [[], []];
  for (let round = 0; round < 3; round++) {
    const peers: Peer[] = [];
    while (peers.length < 5_000) {
      const batch = Array.from({ length: 100 }, () => new Peer(`${node.address}/chat`));
      await Promise.all(batch.map((peer) => once(peer, "message")));
      peers.push(...batch);
    }
    whenOpen.push((await look()).bytes);
    for (const [at, peer] of peers.entries()) peer[at % 2 === 0 ? "close" : "terminate"]();
    // Keeping 200 bytes of each socket would take 2 MB.
    const bytesMax = (whenClosed[0] ?? Infinity) + 2e6;
    await until(`the sockets of round ${round} are forgotten`, patienceMs, async () => {
      const { openCount, bytes } = await look();
      whenClosed[round] = bytes;
      return openCount === 0 && bytes < bytesMax;
    });
  }
  const shown = (all: number[]) => all.map((bytes) => (bytes / 1e6).toFixed(1)).join(", ");
  t.diagnostic(`MB when open: ${shown(whenOpen)}; when closed: ${shown(whenClosed)}`);
});

test("a write to a stream that the node has cancelled does not end the process, but another bug does", async (t) => {
  const code = `
import { defineRoutes } from "latticework";
export const api = defineRoutes(({ url }) => {
  if (url.endsWith("/bug")) setTimeout((stream) => stream.getReader() + stream.getReader(), 0, new ReadableStream());
  if (!url.endsWith("/ticks")) return new Response("alive");
  return new Response(new ReadableStream({ start: (ticks) => setInterval(() => ticks.enqueue("tick"), 5) }));
});`;
  const node = await new Project(t, { "functions.mjs": code }).start();
  assert.equal((await fetch(httpOf(node, "ticks"), { method: "HEAD" })).status, 200);
  await node.process.said(/has used a request that is over/);
  assert.equal(await textOf(httpOf(node, "")), "alive");
  await fetch(httpOf(node, "bug")).catch(() => undefined);
  assert.notEqual((await node.process.ended).how, 0);
});

for (const command of [
  ["start", "--in-memory", "--scale", "2"],
  ["dev", "--nodes", "2"],
] as const) {
  test(`under ${command.join(" ")}, each node's routes have a port, which no node's own may overlap`, async (t) => {
    const project = new Project(t, { "functions.mjs": chat("one") });
    const [port, routesPort] = [await pickTwoPorts(), await pickTwoPorts()];
    const wordsWith = (first: number) => [
      ...[command[0], "functions.mjs", ...command.slice(1)],
      ...["--port", `${port}`, "--routes-port", `${first}`],
    ];
    assert.match((await project.run(wordsWith(port + 1))).stderr, /choose another --routes-port/);
    const running = new CliProcess(wordsWith(routesPort), { cwd: project.folder });
    project.atEnd(() => (running.signal("SIGTERM"), running.ended));
    await running.said(new RegExp(`routes +http://127.0.0.1:${routesPort}`));
    for (const each of [routesPort, routesPort + 1]) {
      const url = `http://127.0.0.1:${each}/admin/status`;
      await soon(async () => (await textOf(url).catch(String)) === "one /admin/status");
    }
  });
}
