/** What a node takes from editors and holds for them, asked without the manners of `client.open`. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { crdt, defineFunction } from "latticework";
import { Connection } from "../../../src/client/client.ts";
import { checkConnectOptions } from "../../../src/client/connect-options.ts";
import { openDocument, type DocumentHost } from "../../../src/client/documents/open-document.ts";
import { editorLimits, type DocumentRequest, type Joined } from "../../../src/model/documents.ts";
import { documentOperation } from "../../../src/model/readings.ts";
import { SimulatedCluster } from "../../../src/testing/simulated-cluster.ts";

const note = defineFunction({
  state: { body: crdt.text() },
  documents: { read: true, write: (_, { key }) => key !== "locked" },
  handlers: {},
});
const partBytes = 512 * 1024;

async function stage() {
  const cluster = await SimulatedCluster.create({ functions: { note }, seed: 1 });
  const { time, network } = cluster;
  cluster.start("node", { join: [] });
  const platform = time.node("client");
  const host = new Connection(checkConnectOptions({ nodes: [cluster.addressOf("node")] }), {
    platform,
    transport: network.transportFor("client", platform.input),
  });
  await time.settled(host.opened());
  const open = (by: DocumentHost = host) => time.settled(openDocument(by, "note", "a", undefined));
  const editor = (name: string | number, key = "a") => {
    const ask = (request: DocumentRequest) =>
      time.settled(
        host.call({
          functionName: "note",
          key,
          operation: documentOperation,
          input: { ...request, editor: String(name) },
          options: { timeoutMs: 10_000 },
        }),
      );
    return {
      ask,
      join: (vector = new Uint8Array(1)) =>
        ask({ type: "join", document: 0, vector, writes: true }) as Promise<Joined>,
      tell: (client: number, state: string) =>
        ask({ type: "awareness", entry: [client, 1, state] }),
      part: (index: number) => ask({ type: "part", index, bytes: new Uint8Array(partBytes) }),
    };
  };
  const pass = (ms: number) =>
    time.settled(new Promise<void>((resolve) => platform.timers.after(ms, resolve)));
  return {
    time,
    host,
    open,
    editor,
    pass,
    [Symbol.asyncDispose]: () => time.settled(host.close()),
  };
}

test("a state vector beyond its limit is refused", async () => {
  await using s = await stage();
  await s.editor("ann").join(new Uint8Array(editorLimits.vectorBytesMax));
  await assert.rejects(s.editor("bob").join(new Uint8Array(editorLimits.vectorBytesMax + 1)), {
    code: "invalid_argument",
    message: /vector/,
  });
});

test("an awareness state beyond its limit is not passed on, and its editor is told", async () => {
  await using s = await stage();
  const [ann, bob] = [await s.open(), await s.open()];
  const told: string[] = [];
  ann.on("refused", (reason) => told.push(reason));
  const name = "x".repeat(editorLimits.awarenessBytesMax - '{"name":""}'.length);
  for (const state of [{ name }, { name: `${name}x` }]) {
    ann.awareness.setLocalState(state);
    await s.pass(100);
    assert.deepEqual(bob.awareness.getStates().get(ann.doc.clientID), { name });
  }
  assert.match(told.join(), /^an awareness state is an object of at most 16384 bytes[^,]*$/);
});

test("of more editors than the limit, the further ones are not shown", async () => {
  await using s = await stage();
  const editors = Array.from({ length: editorLimits.awareEditorsMax + 1 }, (_, n) => s.editor(n));
  for (const editor of editors) await editor.join();
  for (const [client, editor] of editors.entries()) await editor.tell(client, "{}");
  const { awareness } = await s.editor("last").join();
  assert.equal(awareness.length, editorLimits.awareEditorsMax);
});

test("while a node holds too much for its editors, others wait", async () => {
  await using s = await stage();
  const partCount = editorLimits.updateBytesMax / partBytes;
  const editors = Array.from(
    { length: editorLimits.heldBytesMax / editorLimits.updateBytesMax },
    (_, n) => s.editor(n),
  );
  for (const editor of editors) await editor.join();
  for (let index = 0; index < partCount; index++)
    for (const editor of editors) await editor.part(index);
  await assert.rejects(s.editor("late", "b").join(), { code: "overloaded" });
  await s.pass(20_000);
  await s.editor("late", "b").join();
});

test("a node holds no parts of an update for somebody who may not write", async () => {
  await using s = await stage();
  const ann = s.editor("ann", "locked");
  await ann.join();
  await assert.rejects(ann.part(0), { code: "permission_denied" });
});

test("parts that no edit follows are dropped, although their editor stays", async () => {
  await using s = await stage();
  const ann = s.editor("ann");
  const { log, position } = await ann.join();
  await ann.part(0);
  // Each takes some seconds of virtual time.
  for (let n = 0; n < 60; n++) assert.ok(await ann.ask({ type: "poll", log, position }));
  await assert.rejects(ann.ask({ type: "edit", document: 0, updates: [], partCount: 1 }), {
    message: /send the parts again/,
  });
});

const nested = (depth: number) => "[".repeat(depth) + "]".repeat(depth);

test("an awareness state that is nested too deeply is not passed on", async () => {
  await using s = await stage();
  const ann = s.editor("ann", "locked");
  await ann.join();
  await ann.tell(1, nested(64));
  for (const depth of [65, 8_000])
    await assert.rejects(ann.tell(1, nested(depth)), { code: "invalid_argument" });
  assert.deepEqual((await s.editor("bob", "locked").join()).awareness, [[1, 1, nested(64)]]);
});

test("a bad awareness state that a node passes on neither ends a document nor hides others", async () => {
  await using s = await stage();
  const { platform, presence, dependants } = s.host;
  const awareness = [nested(100_000), "{", '{"name":"Bob"}'].map((state, n) => [n, 1, state]);
  const call: DocumentHost["call"] = async (request) => {
    const answer = await s.host.call(request);
    return (request.input as DocumentRequest).type === "join"
      ? { ...(answer as Joined), awareness }
      : answer;
  };
  const ann = await s.open({ platform, presence, dependants, isClosing: false, call });
  ann.doc.getText("body").insert(0, "x");
  await s.time.settled(ann.saved());
  assert.deepEqual(ann.awareness.getStates().get(2), { name: "Bob" });
});
