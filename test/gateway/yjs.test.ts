/** `y-websocket` clients, and `client.open` beside them, on a real node that knows who they are. */
import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { after, before, test } from "node:test";
import * as fc from "fast-check";
import { crdt, defineFunction, pipe } from "latticework";
import { connect } from "latticework/client";
import { startNode, type Node, type Principal } from "latticework/node";
import * as Y from "yjs";
import { patienceMs } from "../../scripts/cluster/patience.ts";
import { until } from "../../scripts/cluster/until.ts";
import { ByteWriter } from "../../src/codec/byte-writer.ts";
import { MalformedBytes } from "../../src/codec/malformed.ts";
import { readMessage, stampsIn, writeMessage } from "../../src/gateway/yjs/messages.ts";
import { yjsClient } from "../support/yjs-client.ts";
import { userGrants } from "../support/user.ts";

const note = defineFunction({
  state: { body: crdt.text(), page: crdt.list(), isLocked: crdt.register(false) },
  documents: {
    read: ({ principal }) => principal !== "eve",
    write: (_, { state }) => !state.isLocked.value,
    compactAfterMs: 1,
  },
  onEdit: ({ after }, { principal }) => !after.body.includes(`not by ${principal!}`),
  handlers: {
    lock: ({ state }, is: boolean) => state.isLocked.set(is),
    append: ({ state: { body } }, text: string) => body.insert(body.length, text),
  },
  queries: {
    body: ({ state }) => state.body.toString(),
    page: ({ state }) => state.page.toArray(),
  },
});
const functions = { note, closed: defineFunction({ state: { body: crdt.text() }, handlers: {} }) };
const grants: Record<string, Principal["grants"]> = {
  reader: [{ may: "watch" }],
  caller: [{ may: "call" }],
};
let node: Node<typeof functions>;

before(async () => {
  node = await startNode({
    functions,
    cluster: "yjs",
    listen: { port: 0 },
    logger: "silent",
    auth: ({ token: id }) =>
      id
        ? {
            id,
            grants: grants[id] ?? userGrants,
            expiresAt: id === "brief" ? Date.now() + 300 : undefined,
          }
        : undefined,
  });
});
after(() => node.leave());

const editor = (token: string, key: string) => yjsClient(node.address, `note/${key}`, { token });
const soon = (holds: () => boolean | Promise<boolean>) =>
  until(String(holds), patienceMs, async () => holds());
const stored = (key: string) => node.get("note", key).body();

test("it shares text, XML and awareness with client.open, through an application's server", async (t) => {
  const server = createServer().listen(0, "127.0.0.1");
  t.after(() => server.close());
  await once(server, "listening");
  node.attach(server);
  using ann = yjsClient(
    `ws://127.0.0.1:${(server.address() as AddressInfo).port}/lattice`,
    "note/a/b%20c",
    { token: "ann" },
  );
  ann.body.insert(0, "typed early");
  ann.provider.awareness.setLocalStateField("name", "Ann");
  const paragraph = new Y.XmlElement("p");
  paragraph.insert(0, [new Y.XmlText("rich")]);
  ann.doc.getXmlFragment("page").push([paragraph]);
  await using client = await connect<typeof functions>({ nodes: [node.address], auth: "bob" });
  const bob = await client.open("note", "a/b c");
  await soon(() => bob.state.body.length > 0 && bob.awareness.getStates().size === 2);
  assert.equal(bob.doc.getXmlFragment("page").toJSON(), "<p>rich</p>");
  assert.deepEqual(await node.get("note", "a/b c").page(), [
    { name: "p", attributes: {}, children: ["rich"] },
  ]);
  bob.state.body.delete(0, 6);
  await soon(() => ann.body.toJSON() === "early" && ann.provider.awareness.getStates().size === 2);
  ann.body.insert(5, " and late");
  ann.provider.disconnect();
  await soon(
    () => bob.awareness.getStates().size === 1 && bob.state.body.toJSON() === "early and late",
  );
  ann.provider.connect();
  await soon(() => bob.awareness.getStates().get(ann.doc.clientID)?.["name"] === "Ann");
  assert.deepEqual(ann.closeCodes, []);
});

test("who may not read is closed for good, and has seen nothing", async () => {
  await node.get("note", "private").append("private");
  const cases = [
    ["", "note/private", 4401],
    ["caller", "note/private", 4403],
    ["eve", "note/private", 4403],
    ["ann", "closed/a", 4403],
    ["ann", "nothing/a", 4404],
    ["ann", "note", 4400],
  ] as const;
  for (const [token, room, code] of cases) {
    using one = yjsClient(node.address, room, { token });
    await soon(() => !one.provider.shouldConnect);
    assert.deepEqual([one.closeCodes, one.body.length], [[code], 0], `${token} ${room}`);
  }
  await using client = await connect<typeof functions>({ nodes: [node.address], auth: "caller" });
  await assert.rejects(client.open("note", "private"), { code: "permission_denied" });
});

test("without the grant to call, both kinds of client follow and cannot write", async (t) => {
  const warn = t.mock.method(console, "warn", () => undefined);
  using one = editor("reader", "read");
  one.body.insert(0, "early");
  await one.synced;
  one.body.insert(0, "late");
  await using client = await connect<typeof functions>({ nodes: [node.address], auth: "reader" });
  const other = await client.open("note", "read");
  assert.equal(other.canWrite, false);
  other.state.body.insert(0, "mine");
  await other.saved();
  await node.get("note", "read").append("news");
  await soon(
    () =>
      one.body.toJSON().includes("news") &&
      other.state.body.toJSON() === "news" &&
      warn.mock.callCount() > 0,
  );
  assert.equal(await stored("read"), "news");
});

test("the operations of editors cannot be reached as stages of a chain", async () => {
  await using client = await connect<typeof functions>({ nodes: [node.address], auth: "ann" });
  const handle = client.get("note", "chain");
  for (const name of ["(edit)", "(document)"]) {
    const chain = async () =>
      pipe(handle.body, Reflect.get(handle, name) as typeof handle.append)();
    await assert.rejects(chain, ({ code }: { code: string }) =>
      ["not_found", "invalid_argument"].includes(code),
    );
  }
});

test("onEdit knows the principal, and the client goes on after a refusal", async (t) => {
  t.mock.method(console, "warn", () => undefined);
  using ann = editor("ann", "rules");
  await ann.synced;
  for (const text of ["a ", "not by ann", "not by bob"]) ann.body.insert(ann.body.length, text);
  await soon(
    async () => ann.body.toJSON() === "a not by bob" && (await stored("rules")) === "a not by bob",
  );
  assert.deepEqual(ann.closeCodes, []);
});

test("an update under another principal's id, or bytes that are none, close the connection", async () => {
  using ann = editor("ann", "ids");
  ann.body.insert(0, "a");
  await soon(async () => (await stored("ids")) === "a");
  const bytes = new ByteWriter();
  for (const number of [1, 1, ann.doc.clientID, 0, 0, 1e9, 0]) bytes.varint(number);
  const mute = writeMessage({ type: "update", bytes: bytes.take() });
  for (const [frame, code] of [
    [mute, 4403],
    [Uint8Array.of(0, 2, 1, 9), 4400],
    [Uint8Array.of(0, 2, 9), 4400],
  ] as const) {
    using bob = editor("bob", "ids");
    await bob.synced;
    bob.socket().send(frame);
    await soon(() => !bob.provider.shouldConnect);
    assert.deepEqual(bob.closeCodes, [code]);
  }
  ann.body.insert(1, "b");
  await soon(async () => (await stored("ids")) === "ab");
});

test("a client goes on reading while a document is locked, and saves when it is open again", async (t) => {
  t.mock.method(console, "warn", () => undefined);
  using ann = editor("ann", "lock");
  await ann.synced;
  const handle = node.get("note", "lock");
  ann.body.insert(0, "a");
  await handle.lock(true);
  await handle.append("b");
  await soon(() => ann.body.length === 2);
  assert.equal(await stored("lock"), "b");
  await handle.lock(false);
  await soon(async () => (await stored("lock")) === ann.body.toJSON());
});

test("what a client holds without its predecessor does not keep its own edits back", async () => {
  using ann = editor("ann", "gap");
  Y.applyUpdate(ann.doc, Uint8Array.of(1, 1, 7, 5, 0, 1, 0), ann.provider);
  await ann.synced;
  ann.body.insert(0, "mine");
  await soon(async () => (await stored("gap")) === "mine");
});

test("a large paste arrives with the next connection", async () => {
  using ann = editor("ann", "paste");
  await ann.synced;
  ann.body.insert(0, "x".repeat(900_000));
  await soon(async () => (await stored("paste")).length === 900_000);
  assert.deepEqual(ann.closeCodes, [1009]);
});

test("a paste above the limit is refused for good, instead of being sent again and again", async () => {
  using ann = editor("ann", "picture");
  await ann.synced;
  ann.body.insert(0, "x".repeat(5 * 1024 * 1024));
  await soon(() => ann.closeCodes.length > 0);
  assert.deepEqual([ann.closeCodes, ann.provider.shouldConnect], [[4413], false]);
});

test("a connection ends with its credentials", async () => {
  using brief = editor("brief", "brief");
  await soon(() => brief.closeCodes.length > 0);
  assert.ok([1013, 4401].includes(brief.closeCodes[0]!));
});

test("a client that was away for a compaction is closed with 4409 before anything is applied", async () => {
  const bytes = () => node.stats().functions.find(({ name }) => name === "note")!.stateBytes;
  using ann = editor("ann", "old");
  for (let n = 0; n < 5_000; n++) ann.body.insert(0, "x");
  await soon(async () => (await stored("old")).length === 5_000);
  const long = bytes();
  ann.provider.disconnect();
  await soon(() => bytes() < long - 20_000);
  ann.body.insert(0, "offline");
  ann.provider.connect();
  await soon(() => ann.closeCodes.length > 0);
  assert.deepEqual(
    [ann.closeCodes, ann.body.length, (await stored("old")).length],
    [[4409], 5_007, 5_000],
  );
  using again = editor("ann", "old");
  await again.synced;
  again.body.insert(0, "y");
  await soon(async () => (await stored("old")).length === 5_001);
});

test("messages are read as they were written, and any bytes are read or called malformed", async () => {
  const entries = fc.array(fc.tuple(fc.nat(), fc.nat(), fc.string({ unit: "grapheme" })));
  const property = fc.property(entries, fc.uint8Array({ max: 4 }), (entries, bytes) => {
    for (const message of [
      { type: "awareness", entries },
      { type: "missing", bytes },
    ] as const) {
      assert.deepEqual(readMessage(writeMessage(message)), message);
    }
    for (const read of [readMessage, stampsIn]) {
      try {
        read(bytes);
      } catch (error) {
        assert.ok(error instanceof MalformedBytes);
      }
    }
  });
  await fc.assert(property, { seed: 1, numRuns: 500 });
});

test("a frame that waits for a slow editor keeps no memory but its own", () => {
  const frame = writeMessage({ type: "update", bytes: new Uint8Array(4_096) });
  assert.equal(frame.buffer.byteLength, frame.length);
});
