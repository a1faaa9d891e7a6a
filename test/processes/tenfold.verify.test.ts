/**
 * Passes the limits of `docs/limits.md` tenfold, each on a new node with a small heap. The node must
 * answer as that page says, before the call's deadline, and go on serving.
 */
import assert from "node:assert/strict";
import { once, setMaxListeners } from "node:events";
import { connect as connectTcp, createServer, type AddressInfo, type Socket } from "node:net";
import { after, test } from "node:test";
import { fileURLToPath } from "node:url";
import { crdt, defineFunction, event, LatticeError, type ErrorCode } from "latticework";
import { connect, type Client } from "latticework/client";
import { startNode } from "latticework/node";
import { WebSocket } from "ws";
import type { Awareness } from "y-protocols/awareness";
import * as Y from "yjs";
import { NodeProcess } from "../../scripts/cluster/node-process.ts";
import { patienceMs } from "../../scripts/cluster/patience.ts";
import { until } from "../../scripts/cluster/until.ts";
import { statedLimits } from "../docs/stated-limits.ts";
import { WrittenModules } from "../support/written-modules.ts";
import { yjsClient } from "../support/yjs-client.ts";
import type { Functions } from "./functions/greedy.ts";

const heapMiB = 256;
const httpTimeoutMs = 30_000;
const mebi = 2 ** 20;
const functionsFile = fileURLToPath(new URL("functions/greedy.ts", import.meta.url));
const modules = new WrittenModules({ one: "export default () => 1;" });
after(() => modules.remove());

const text = (bytes: number): string => "x".repeat(bytes);
const numbers = (count: number): number[] => Array.from({ length: count }, (_, at) => at);

type Init = Omit<RequestInit, "headers"> & { readonly headers?: Record<string, string> };

async function openStage() {
  const flags = [`--max-old-space-size=${heapMiB}`];
  const node = await NodeProcess.start(["--port", "0", "--functions", functionsFile], { flags });
  const nodes = [node.address];
  const client: Client<Functions> = await connect<Functions>({ nodes, timeoutMs: patienceMs });
  return {
    node,
    client,
    greedy: client.get("greedy", "{t}g"),
    /** Makes a request, and throws its error. The node retries `overloaded` until the timeout. */
    async http(this: void, path: string, init: Init = {}): Promise<void> {
      const headers = { ...init.headers, "lattice-timeout-ms": `${httpTimeoutMs}` };
      const response = await fetch(node.address.replace("ws", "http") + path, { ...init, headers });
      const body = await response.text();
      if (!response.ok) throw new Error(/"code": ?"(\w+)"/.exec(body)?.[1] ?? `${response.status}`);
    },
    async [Symbol.asyncDispose]() {
      await client.close().catch(() => undefined);
      await node.kill();
    },
  };
}
type Stage = Awaited<ReturnType<typeof openStage>>;

/** An error's code, an HTTP status, an edit that is `undone`, or `served` if the limit drops or holds back. */
type Outcome = ErrorCode | `${number}` | "undone" | "served";
type Probe<S> = readonly [expected: Outcome, pass: (stage: S) => unknown];

async function outcomeOf(pass: () => unknown): Promise<string> {
  try {
    await pass();
    return "served";
  } catch (error) {
    return error instanceof LatticeError ? error.code : (error as Error).message;
  }
}

async function inTurn(count: number, act: (at: number) => Promise<unknown>): Promise<void> {
  for (let at = 0; at < count; at++) await act(at);
}

/** Starts everything at once, and rejects with the first failure once all have ended. */
async function atOnce(count: number, act: (at: number) => Promise<unknown>): Promise<void> {
  const all = numbers(count).map(act);
  await Promise.allSettled(all);
  await Promise.all(all);
}

const post = (body: string | Uint8Array<ArrayBuffer> = "null") => ({ method: "POST", body });
const firstOf = (watch: AsyncIterable<unknown>) => watch[Symbol.asyncIterator]().next();
const named = <T>(count: number, value: T) =>
  Object.fromEntries(numbers(count).map((at) => [`n${at}`, value]));
const noop = (): void => undefined;

async function edit(
  { client }: Stage,
  change: (open: { doc: Y.Doc; awareness: Awareness }) => void,
): Promise<void> {
  const open = await client.open("greedy", "doc");
  let isRefused = false as boolean;
  open.on("refused", () => (isRefused = true));
  change(open);
  await open.saved();
  if (isRefused) throw new Error("undone");
}

let lastClientId = 0;

/** An update that holds one insertion of each of so many Yjs clients. */
function updateOfClients(count: number): Uint8Array {
  const doc = new Y.Doc();
  const body = doc.getText("body");
  doc.transact(() => {
    for (let at = 0; at < count; at++) {
      doc.clientID = ++lastClientId;
      body.insert(0, "x");
    }
  });
  return Y.encodeStateAsUpdate(doc);
}

/** Sets an editor's awareness state, and waits until the node has answered an edit after it. */
function showAwareness(stage: Stage, state: unknown): Promise<void> {
  return edit(stage, ({ awareness, doc }) => {
    awareness.setLocalStateField("user", state);
    doc.getText("body").insert(0, "x");
  });
}

/** Runs `act` with a client whose connection stops reading once `begin` has resolved. */
async function withDeafClient(
  { node }: Stage,
  begin: (client: Client<Functions>) => Promise<unknown>,
  act: () => Promise<unknown>,
): Promise<void> {
  const sockets: Socket[] = [];
  const server = createServer((down) => {
    const up = connectTcp(Number(new URL(node.address).port), "127.0.0.1");
    down.on("error", noop).pipe(up).on("error", noop).pipe(down);
    sockets.push(up, down);
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  const nodes = [`ws://127.0.0.1:${(server.address() as AddressInfo).port}`];
  const client = await connect<Functions>({ nodes, direct: false });
  try {
    await begin(client);
    sockets[0]!.unpipe().pause();
    await act();
  } finally {
    server.close();
    for (const socket of sockets) socket.destroy();
    await client.close();
  }
}

/** Lets many keys each send calls that hang. */
const hangSends = (senders: number, each: { count: number; keys: number }) => (s: Stage) =>
  inTurn(senders, (at) => s.client.get("greedy", `${at}`).sendToMany(each));

/** Emits events for recipients that hang, until the source refuses. */
const tellStuck = (rounds: number, notice: { times: number; count: number; text: string }) => {
  return (s: Stage) =>
    inTurn(rounds, (at) =>
      s.http("/fn/source/s/tell", post(JSON.stringify({ ...notice, first: at * notice.count }))),
    );
};

/** Starts tasks that fail, and waits for room whenever only unfinished tasks are in the way. */
const failTasks = (rounds: number, each: { count: number; bytes?: number }) => (s: Stage) =>
  inTurn(rounds, async () => {
    await until(
      "the tasks have failed",
      patienceMs,
      async () => (await s.greedy.taskCount()) === 0,
    );
    await s.http("/fn/greedy/{t}g/start", post(JSON.stringify({ name: "fail", ...each })));
  });

/** The limits that hold before any node runs. */
const ofDefinitions: Readonly<Record<string, () => unknown>> = {
  "length of the name of a function, handler or query": () =>
    defineFunction({ handlers: { [text(1_280)]: noop } }),
  "state fields": () => defineFunction({ state: named(2_560, crdt.counter()) }),
  "nesting depth of maps": () => {
    const deep = numbers(80).reduce((kind) => crdt.map(kind) as never, crdt.counter());
    defineFunction({ state: { deep } });
  },
  "handlers (the same limit applies to queries)": () =>
    defineFunction({ handlers: named(2_560, noop) }),
  "`acks` as a number": () => defineFunction({ state: {}, acks: 2_540 }),
  "call deadline": () => defineFunction({ state: {}, deadlineMs: 3_000_000 }),
  "functions per node": () => {
    const all = numbers(10_240).map((at) => [`f${at}`, defineFunction({ handlers: { noop } })]);
    return startNode({ functions: Object.fromEntries(all) as never, listen: { port: 0 } });
  },
  "indexed values per function": () => defineFunction({ state: {}, index: named(320, () => 1) }),
  "`eventsKept`": () => defineFunction({ state: {}, events: { e: event() }, eventsKept: 500_000 }),
};

const ofNodes: Readonly<Record<string, readonly Probe<Stage>[]>> = {
  key: [["invalid_argument", (s) => s.http(`/fn/item/${text(5_120)}/add`, post())]],
  "nesting depth of a value": [["invalid_argument", (s) => s.greedy.deepValue()]],
  "elements in a value": [["too_large", (s) => s.greedy.wideValue()]],
  "encoded input or result": [
    ["too_large", (s) => s.client.get("item", "a").echo(10 * mebi)],
    ["too_large", (s) => s.http("/fn/greedy/g/nothing", post(`"${text(10 * mebi)}"`))],
  ],
  "total size of the encoded inputs of one client's watches": [
    [
      "too_large",
      (s) =>
        atOnce(640, (at) => firstOf(s.client.get("item", `${at}`).watch("count", text(mebi / 2)))),
    ],
  ],
  "idempotency key": [
    [
      "invalid_argument",
      (s) => s.http("/fn/item/a/add", { ...post(), headers: { "idempotency-key": text(2_560) } }),
    ],
  ],
  "nested `ctx.get` calls, or stages of a chain": [
    ["invalid_argument", (s) => s.client.get("branch", "top").descend(160)],
  ],
  "keys that a transaction calls (all within its `deadlineMs`)": [
    ["too_large", (s) => s.greedy.manyKeys()],
    ["too_large", (s) => s.greedy.manyKeysInCallbacks()],
    ["too_large", (s) => s.greedy.manyKeysBelow()],
    ["too_large", (s) => s.greedy.manyKeysRead()],
  ],
  "keys in `ctx.transact`, including the handler's own key": [
    ["invalid_argument", (s) => s.greedy.manyJoined()],
  ],
  "encoded changes of a transaction": [["too_large", (s) => s.greedy.largeChanges()]],
  "session token": [
    ["invalid_argument", (s) => connect({ nodes: [s.node.address], token: text(10 * mebi) })],
  ],
  "timer id": [["invalid_argument", (s) => s.greedy.longTimerId()]],
  "time until a timer fires or a key expires": [["invalid_argument", (s) => s.greedy.lateTimer()]],
  "encoded state, excluding tables, texts, lists and documents": [
    ["too_large", (s) => s.greedy.largeState()],
  ],
  "texts, lists and documents": [["too_large", (s) => s.greedy.largeText()]],
  "queued calls": [["too_large", (s) => s.greedy.manyCallsOfOneKey()]],
  "undelivered sends in the outbox": [
    ["too_large", (s) => s.greedy.manySends()],
    ["overloaded", (s) => inTurn(10, () => s.http("/fn/greedy/g/sendToStuck", post()))],
  ],
  "total size of undelivered sends": [["too_large", (s) => s.greedy.largeSends()]],
  "unique values": [["too_large", (s) => s.greedy.manyClaims()]],
  "pending timers": [["too_large", (s) => s.greedy.manyTimers()]],
  "total size of timer inputs": [["too_large", (s) => s.greedy.largeTimers()]],
  "unfinished [tasks](tasks.md)": [["too_large", (s) => s.greedy.manyTasks()]],
  "total size of the inputs and records of unfinished tasks": [
    ["too_large", (s) => s.greedy.largeTasks()],
  ],
  "failed calls to one function (512 bytes each, plus data)": [
    ["overloaded", (s) => inTurn(640, () => s.http("/fn/greedy/g/sendRefused", post()))],
  ],
  "`afterCommit` callbacks per handler run": [["too_large", (s) => s.greedy.manyCallbacks()]],
  "total size of a key's [tables](tables.md)": [
    ["too_large", (s) => inTurn(1_280, () => s.greedy.addRows({ bytes: mebi / 2 }))],
  ],
  "rows written by one handler run": [["too_large", (s) => s.greedy.addRows({ bytes: 10 * mebi })]],
  "row key (a number counts as 8 bytes)": [["invalid_argument", (s) => s.greedy.longRowKey()]],
  "items in a row key": [["invalid_argument", (s) => s.greedy.wideRowKey()]],
  "`limit` of a `range`": [["invalid_argument", (s) => s.greedy.rowCount(100_000)]],
  "rows returned by one `range`": [
    [
      "too_large",
      async ({ greedy }) => {
        await inTurn(120, () => greedy.addRows({ bytes: mebi / 2 }));
        await greedy.rowCount();
      },
    ],
  ],
  "words or `all` values in a condition": [
    [
      "invalid_argument",
      (s) => s.client.find("tagged", { tags: { all: numbers(2_560).map(String) } }).page(),
    ],
  ],
  "text of a `words` condition": [
    ["invalid_argument", (s) => s.client.find("tagged", { body: { words: text(40_960) } }).page()],
  ],
  "groups in a total": [
    [
      "too_large",
      async ({ client }) => {
        await inTurn(100, (at) => client.get("tagged", `${at}.`).tag({ count: 10_000, length: 1 }));
        await client.total("tagged", { by: "tags" });
      },
    ],
  ],
  "reads that a watched query follows, per node": [
    ["too_large", (s) => firstOf(s.client.get("stateless", "a").watch("countOfMany"))],
    ["too_large", (s) => firstOf(s.client.get("stateless", "a").watch("manyCounts"))],
  ],
  "matches in a watched search": [
    [
      "too_large",
      async ({ client }) => {
        await inTurn(100, (to) => atOnce(1_000, (at) => client.get("item", `${to}.${at}`).add()));
        await firstOf(client.find("item", { count: 1 }).watch());
      },
    ],
  ],
  "encoded data of an event": [
    ["too_large", (s) => s.greedy.emit({ count: 1, bytes: 2.5 * mebi })],
  ],
  "events emitted by one handler run (128 bytes each, plus data)": [
    ["too_large", (s) => s.greedy.emit({ count: 163_840, bytes: 0 })],
  ],
  "events retained per key (128 bytes each, plus data)": [
    ["served", (s) => inTurn(80, () => s.greedy.emit({ count: 8, bytes: mebi / 8 }))],
  ],
  "encoded data of a broadcast": [
    ["too_large", (s) => s.greedy.broadcast({ count: 1, bytes: 655_360 })],
  ],
  "broadcasts per handler run": [
    ["too_large", (s) => s.greedy.broadcast({ count: 2_560, bytes: 60_000 })],
  ],
  "pending `whileConnected` handlers per key": [["too_large", (s) => s.greedy.manyLeases()]],
  "size of one update": [
    ["undone", (s) => edit(s, ({ doc }) => doc.getText("body").insert(0, text(40 * mebi)))],
  ],
  "size of one update from a `y-websocket` client after its initial sync": [
    [
      "served",
      async ({ node, client }) => {
        using editor = yjsClient(node.address, "greedy/doc");
        await editor.synced;
        editor.body.insert(0, text(2.5 * mebi));
        const { state } = await client.open("greedy", "doc");
        await until("the edit arrives", patienceMs, () => state.body.length > 0);
      },
    ],
  ],
  "Yjs client ids in one update": [
    ["undone", (s) => edit(s, ({ doc }) => Y.applyUpdate(doc, updateOfClients(10_240)))],
  ],
  "size of a document, including its history": [
    [
      "served",
      async ({ client }) => {
        const open = await client.open("greedy", "doc");
        await inTurn(120, () => {
          open.state.body.delete(0, open.state.body.length);
          open.state.body.insert(0, text(mebi));
          return open.saved();
        });
      },
    ],
  ],
  "awareness state of one editor": [["served", (s) => showAwareness(s, text(163_840))]],
  "nesting depth of an awareness state": [
    ["served", (s) => showAwareness(s, JSON.parse(`${"[".repeat(640)}${"]".repeat(640)}`))],
  ],
  "connections that have not sent their hello (the first frame)": [
    [
      "served",
      ({ node }) =>
        inTurn(40, () =>
          atOnce(256, () => once(new WebSocket(node.address).on("error", noop), "open")),
        ),
    ],
  ],
  "size of the hello, including any token": [
    [
      "served",
      async ({ node }) => {
        const socket = new WebSocket(node.address);
        await once(socket, "open");
        socket.send(new Uint8Array(81_920));
        await once(socket, "close");
      },
    ],
  ],
  "HTTP request headers": [
    [
      "431",
      async ({ node }) => {
        const socket = connectTcp(Number(new URL(node.address).port), "127.0.0.1");
        socket.on("error", noop).write(`GET /fn/item/a HTTP/1.1\r\nx: ${text(655_360)}\r\n\r\n`);
        throw new Error(String(await once(socket, "data")).split(" ")[1]);
      },
    ],
  ],
  "body of a request to a webhook": [
    ["too_large", (s) => s.http("/webhooks/hook", post(text(10 * mebi)))],
  ],
  "bodies of all unanswered requests to webhooks": [
    [
      "overloaded",
      (s) => {
        const body = new Uint8Array(mebi);
        return atOnce(640, () => s.http("/webhooks/hook", post(body)));
      },
    ],
  ],
  "calls in flight, per connection": [
    ["served", (s) => atOnce(10_240, (at) => s.client.get("item", `${at}`).add())],
  ],
  "calls in flight, in total": [["too_large", (s) => s.client.get("stateless", "a").manyCalls()]],
  "calls that one run has under way": [
    ["too_large", (s) => s.client.get("stateless", "a").manyCounts()],
  ],
  "results kept for retries": [
    [
      "overloaded",
      (s) =>
        inTurn(1_280, (at) =>
          s.http(`/fn/item/${at}/echo`, {
            ...post(`${mebi / 2}`),
            headers: { "idempotency-key": `${at}` },
          }),
        ),
    ],
  ],
  "memory usage up to which new keys can be created": [
    [
      "overloaded",
      (s) => inTurn(5_120, (at) => s.http(`/fn/item/${at}/fill`, post(`${mebi / 2}`))),
    ],
  ],
  "watches, per client": [
    ["overloaded", (s) => atOnce(10_240, (at) => firstOf(s.client.get("item", `${at}`).watch()))],
  ],
  "idempotency keys that one key remembers for that long": [
    [
      "overloaded",
      (s) =>
        inTurn(640, (at) =>
          s.http("/fn/item/a/echo", {
            ...post(`${mebi / 2}`),
            headers: { "idempotency-key": `${at}` },
          }),
        ),
    ],
  ],
  "failed tasks": [["overloaded", failTasks(2_000, { count: 250 })]],
  "total size of failed tasks": [["overloaded", failTasks(160, { count: 8, bytes: mebi / 2 })]],
  "rows written by a call that runs `migrate`": [
    [
      "handler_error",
      async ({ http, client }) => {
        // Only a line from an export is stored although its migration fails.
        const changedAt = new Date().toISOString();
        const line = {
          function: "migrating",
          key: "m",
          version: 1,
          state: { count: 1 },
          changedAt,
        };
        await http("/admin/import", post(`${JSON.stringify(line)}\n`));
        await client.get("migrating", "m").add();
      },
    ],
  ],
  "rows written and row keys deleted by one handler run": [
    [
      "too_large",
      async ({ greedy }) => {
        await inTurn(120, (at) => greedy.addKeys(1_000 * at));
        await greedy.deleteKeys();
      },
    ],
  ],
  "length of an indexed string": [
    ["served", (s) => s.client.get("tagged", "a").tag({ count: 1, length: 10_240 })],
  ],
  "elements of an indexed array": [
    ["too_large", (s) => s.client.get("tagged", "a").tag({ count: 100_000, length: 1 })],
  ],
  "total length of the strings in an indexed array, or in `words`": [
    ["too_large", (s) => s.client.get("tagged", "a").tag({ count: 5_120, length: 1_024 })],
  ],
  "words in an indexed text": [["too_large", (s) => s.client.get("tagged", "a").write(500_000)]],
  "items in a page": [
    [
      "served",
      async ({ client }) => {
        await atOnce(10_240, (at) => client.get("item", `${at}`).add());
        const { items } = await client.find("item", { count: 1 }, { limit: 10_240 }).page();
        assert.equal(items.length, 1_024);
      },
    ],
  ],
  "events that wait for the declared recipients of one function": [
    ["overloaded", tellStuck(160, { times: 4, count: 1, text: text(mebi / 8) })],
  ],
  "event deliveries in flight from one key": [
    ["served", tellStuck(160, { times: 1, count: 1_024, text: "" })],
  ],
  "total size of the event deliveries in flight from one key": [
    ["served", tellStuck(1, { times: 1, count: 320, text: text(mebi / 8) })],
  ],
  "event deliveries queued for the slow keys of a following function": [
    ["served", tellStuck(10, { times: 256, count: 1_024, text: "" })],
  ],
  "unsent data on a listener's connection": [
    [
      "served",
      (s) =>
        withDeafClient(
          s,
          async (client) => {
            const first = firstOf(client.get("greedy", "{t}g").broadcasts());
            const tell = () => s.greedy.broadcast({ count: 1, bytes: 1 }).then(() => false);
            await until("it listens", patienceMs, () =>
              Promise.race([first.then(() => true), tell()]),
            );
          },
          () => inTurn(40, () => s.greedy.broadcast({ count: 256, bytes: 60_000 })),
        ),
    ],
  ],
  "data buffered for a connection that is not reading": [
    [
      "served",
      (s) =>
        withDeafClient(
          s,
          (client) => atOnce(64, (at) => firstOf(client.get("item", `${at}`).watch())),
          () => inTurn(2_560, (at) => s.client.get("item", `${at % 64}`).fill(mebi / 2 + at)),
        ),
    ],
  ],
  "Yjs client ids that have written to a document": [
    [
      "served",
      (s) => inTurn(20, () => edit(s, ({ doc }) => Y.applyUpdate(doc, updateOfClients(1_000)))),
    ],
  ],
  "waiting tasks kept in memory": [
    [
      "served",
      (s) =>
        inTurn(40, (at) => s.client.get("greedy", `${at}`).start({ name: "wait", count: 256 })),
    ],
  ],
  "readers of the node's events": [
    [
      "503",
      async ({ node }) => {
        const url = `${node.address.replace("ws", "http")}/admin/events`;
        const ending = new AbortController();
        setMaxListeners(0, ending.signal);
        const all = await Promise.all(numbers(640).map(() => fetch(url, ending)));
        ending.abort();
        throw new Error(`${all.find(({ ok }) => !ok)?.status}`);
      },
    ],
  ],
  "keys that `stats()` tracks individually": [
    [
      "served",
      (s) =>
        inTurn(640, (to) => atOnce(1_024, (at) => s.client.get("item", `${to}.${at}`).count())),
    ],
  ],
  "keys that `stats()` lists per function": [
    ["invalid_argument", (s) => s.http("/admin/stats?keys=10000")],
  ],
  "background calls to one key": [["served", hangSends(3, { count: 1_024, keys: 1 })]],
  "background calls to one function": [["served", hangSends(80, { count: 1_024, keys: 1_024 })]],
  "computations waiting for a thread": [
    ["too_large", (s) => s.greedy.manyComputations(modules.url("one"))],
  ],
};

/** The limits that are not passed here, by the reason. */
const others: Readonly<Record<string, readonly string[]>> = {
  "it is a time, and takes no memory": [
    "lifetime of an idempotency key after the call ends",
    "time to send the hello",
  ],
  "it bounds a client, which runs outside the node": [
    "unread broadcasts (256 bytes each, plus data)",
    "members in a client's routing table",
  ],
  "passing it takes more connections than one machine has ports for, or than a node accepts": [
    "connections",
    "watches",
    "editors with an awareness state, per document",
    "data that a node holds for its editors",
  ],
  "a limit that is passed here is reached first, or by the same calls": [
    "keys starting to follow one key at the same time",
    "calls waiting in the [backlog](overload.md)",
    "background calls that began recently",
    "background calls to the stuck keys of one function",
    "background calls to all functions",
  ],
  "it takes a cluster that splits, or whose members keep changing": [
    "changes made without a majority (1 KiB each, plus their size)",
    "events buffered per reader",
  ],
  "no client or command sends that much": [
    "size of a state vector",
    "size of a [deployed](deploy.md) bundle",
  ],
};

test("every limit is passed here, or has a reason not to be", () => {
  const known = [...[ofDefinitions, ofNodes].flatMap(Object.keys), ...Object.values(others).flat()];
  assert.deepEqual(known.toSorted(), Object.keys(statedLimits).toSorted());
});

for (const [limit, pass] of Object.entries(ofDefinitions)) {
  test(`${limit}: invalid_argument`, async () => {
    assert.equal(await outcomeOf(pass), "invalid_argument");
  });
}

for (const [limit, probes] of Object.entries(ofNodes)) {
  for (const [at, [expected, pass]] of probes.entries()) {
    test(`${limit}${probes.length > 1 ? ` (${at + 1})` : ""}: ${expected}`, async () => {
      await using stage = await openStage();
      const { node, client } = stage;
      await client.get("item", "witness").add();
      const died = node.ended.then(() => `the node has died: ${node.output.slice(0, 2_000)}`);
      assert.equal(await Promise.race([outcomeOf(() => pass(stage)), died]), expected);
      // The calls that were made before the refusal may keep the node busy for a moment.
      const count = () => client.get("item", "witness").count().catch(noop);
      const serves = until("the node serves", patienceMs, async () => (await count()) === 1);
      assert.equal(await Promise.race([serves, died]), undefined);
    });
  }
}
