/** What becomes of connections when their node stops, and of readers when it is back. */
import assert from "node:assert/strict";
import { once } from "node:events";
import { cpSync, mkdtempSync, readdirSync, readFileSync, rmSync } from "node:fs";
import { createServer } from "node:http";
import { connect as dial } from "node:net";
import { tmpdir } from "node:os";
import { test } from "node:test";
import { EventSource } from "eventsource";
import { patienceMs } from "../../scripts/cluster/patience.ts";
import { until } from "../../scripts/cluster/until.ts";
import { connect } from "../../src/entry/client.ts";
import { startNode } from "../../src/entry/node.ts";
import { pickPorts } from "../support/pick-ports.ts";
import { listen } from "./support/listen.ts";
import { tallyOptions, type TallyFunctions } from "./support/tally.ts";
import { clusterSecret } from "../support/user.ts";

const soon = (holds: () => boolean) => until(String(holds), patienceMs, holds);

function follow(url: string) {
  // Asks the reader to come back at once, instead of after three seconds.
  const hurried = async (...asked: Parameters<typeof fetch>): Promise<Response> => {
    const answer = await fetch(...asked);
    const prefix = new TransformStream<Uint8Array, Uint8Array>({
      start: (stream) => stream.enqueue(new TextEncoder().encode("retry: 20\n\n")),
    });
    return new Response(answer.body?.pipeThrough(prefix), answer);
  };
  const source = new EventSource(url, { fetch: hurried });
  const seen: string[] = [];
  for (const type of ["message", "problem"]) {
    source.addEventListener(type, ({ data }) => seen.push(String(data)));
  }
  return {
    source,
    seen,
    sees(part: string) {
      return soon(() => {
        const isSeen = seen.some((data) => data.includes(part));
        assert.ok(isSeen || source.readyState !== source.CLOSED, "the reader has given up");
        return isSeen;
      });
    },
    [Symbol.dispose]: () => source.close(),
  };
}

test("a stopped node ends every connection, on its port and in an application", async () => {
  const node = await startNode(tallyOptions);
  const server = createServer();
  node.attach(server);
  using application = await listen(server);
  // Readers then have their watch at once, and keep it until the node stops.
  await fetch(`${application.url}/lattice/fn/tally/a`);
  const head = (line: string, ...more: string[]) =>
    [`${line} HTTP/1.1`, "host: localhost", ...more, "", ""].join("\r\n");
  const webSocket = [
    "connection: upgrade",
    "upgrade: websocket",
    "sec-websocket-version: 13",
    "sec-websocket-key: AAAAAAAAAAAAAAAAAAAAAA==",
  ];
  // Each is answered with something, and then never says another word.
  const usesBelow = (path: string) => [
    head(`GET ${path}/fn/tally/a`, "accept: text/event-stream"),
    head(`POST ${path}/fn/tally/a/add`, "content-length: 9", "expect: 100-continue"),
    head(`GET ${path}/`, ...webSocket),
    head(`GET ${path}/yjs/note/a`, ...webSocket),
  ];
  const live = head("GET /healthz/live");
  const ownPort = Number(new URL(node.address).port);
  const uses = [
    ...[...usesBelow(""), live, `${live}GET /heal`].map((text) => ({ port: ownPort, text })),
    ...usesBelow("/lattice").map((text) => ({ port: application.port, text })),
  ];
  const sockets = uses.map(({ port, text }) => {
    const socket = dial(port, "127.0.0.1", () => socket.write(text));
    return socket.on("error", () => undefined);
  });
  await Promise.all(sockets.map((socket) => once(socket, "data")));
  await node.leave();
  // Pongs show that the peers live, so no limit on silence ends the WebSockets.
  const pongs = setInterval(() => {
    for (const [index, socket] of sockets.entries()) {
      if (uses[index]!.text.includes("websocket"))
        socket.write(Uint8Array.of(138, 128, 0, 0, 0, 0));
    }
  }, 500);
  await soon(() => sockets.every((socket) => socket.closed)).finally(() => clearInterval(pongs));
});

test("the first reader of a node that is leaving is told to try again", async () => {
  const node = await startNode(tallyOptions);
  const left = node.leave();
  const answer = await node.fetch(new Request("http://localhost/fn/tally/a"));
  assert.equal(answer.status, 503);
  await left;
});

test("an EventSource and a watch come through a restart that takes a while", async () => {
  const [port = 0] = await pickPorts(1);
  const options = { ...tallyOptions, listen: { port } };
  await using first = await startNode(options);
  using reader = follow(`http://127.0.0.1:${port}/fn/tally/a`);
  await using client = await connect<TallyFunctions>({ nodes: [first.address] });
  const watched = (async () => {
    for await (const { count } of client.get("tally", "a").watch()) if (count === 7) return;
    assert.fail("the watch has ended");
  })();
  await reader.sees('{"count":0}');
  await first.leave();
  const starting = startNode({ ...options, minNodes: 2 });
  await reader.sees("this node is starting");
  assert.equal((await fetch(reader.source.url)).status, 503);
  await using second = await startNode({ ...tallyOptions, join: [first.address] });
  await using again = await starting;
  await second.get("tally", "a").add(3);
  await again.get("tally", "a").add(4);
  await Promise.all([reader.sees('{"count":7}'), watched]);
});

test("an EventSource waits for the next node of an application, which gets its path back meanwhile", async () => {
  const server = createServer((_, response) => response.writeHead(404).end("the application"));
  using application = await listen(server);
  await using first = await startNode(tallyOptions);
  first.attach(server);
  using reader = follow(`${application.url}/lattice/fn/tally/a`);
  await reader.sees('{"count":0}');
  await first.leave();
  await reader.sees("this node has stopped");
  assert.equal(await (await fetch(reader.source.url)).text(), "the application");
  assert.equal((await first.fetch(new Request(reader.source.url))).status, 503);
  await using second = await startNode(tallyOptions);
  second.attach(server);
  await second.get("tally", "a").add(7);
  await reader.sees('{"count":7}');
});

test("an EventSource whose query refuses for good is told why, and stops", async () => {
  await using node = await startNode(tallyOptions);
  using reader = follow(`${node.address.replace("ws:", "http:")}/fn/tally/a/closed`);
  await soon(() => reader.source.readyState === reader.source.CLOSED || reader.seen.length > 1);
  assert.equal(reader.seen.length, 1);
  assert.match(reader.seen[0]!, /closed for good/);
});

test("a restarted node that waits for another names it, but only to operators", async (t) => {
  const folder = mkdtempSync(`${tmpdir()}/latticework-waiting-`);
  t.after(() => rmSync(folder, { recursive: true }));
  const [port = 0] = await pickPorts(1);
  const options = {
    ...tallyOptions,
    nodeId: "a",
    listen: { port },
    secret: clusterSecret,
    auth: ({ token }: { readonly token?: string | undefined }) => ({
      id: "someone",
      grants: token === "operator" ? [{ may: ["observe" as const] }] : [],
    }),
  };
  {
    await using first = await startNode({ ...options, dataDir: `${folder}/a` });
    await using second = await startNode({
      ...tallyOptions,
      nodeId: "b",
      secret: clusterSecret,
      join: [first.address],
    });
    // The copy is what a power cut would leave, once the folder names the second node.
    const [log = ""] = readdirSync(`${folder}/a`).filter((name) => name.startsWith("log-"));
    const written = () =>
      readdirSync(`${folder}/a/${log}`).map((name) => readFileSync(`${folder}/a/${log}/${name}`));
    await soon(() => written().some((bytes) => bytes.includes(second.address)));
    cpSync(`${folder}/a/${log}`, `${folder}/copy/${log}`, { recursive: true });
  }
  const stop = new AbortController();
  const starting = startNode({
    ...options,
    dataDir: `${folder}/copy`,
    minNodes: 2,
    signal: stop.signal,
  });
  t.after(() => stop.abort());
  const detailFor = async (token: string): Promise<string> => {
    const headers = { authorization: `Bearer ${token}` };
    const answer = await fetch(`http://127.0.0.1:${port}/admin/status`, { headers }).catch(
      () => undefined,
    );
    return ((await answer?.json()) as { detail: string } | undefined)?.detail ?? "";
  };
  await until("it names b", patienceMs, async () =>
    (await detailFor("operator")).endsWith("has not heard of b yet"),
  );
  assert.equal(await detailFor("user"), "this node is starting");
  stop.abort();
  await assert.rejects(starting, { code: "cancelled" });
});
