/** Lists and documents in handlers, and `client.open`, on whole clusters in virtual time. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { crdt, defineFunction, type Edit, type Live } from "latticework";
import { createTestCluster } from "latticework/testing";
import * as Y from "yjs";

const state = {
  body: crdt.text(),
  items: crdt.list(),
  data: crdt.document(),
  mode: crdt.register("open"),
};
type State = Live<typeof state>;
let action: (state: State) => unknown;
let onEdit: (change: Edit<typeof state>) => unknown;

const note = defineFunction({
  whenSplit: "serve",
  state,
  documents: {
    read: (_, { state }) => state.mode.value !== "hidden",
    write: (_, { state }) => state.mode.value === "open" && state.data.get("isFinal") !== true,
    compactAfterMs: 2_000,
  },
  onEdit: (change) => onEdit(change),
  handlers: {
    run: (ctx) => action(ctx.state),
    remove: (ctx) => ctx.delete(),
    expire: (ctx, ms: number) => ctx.expireIn(ms),
  },
});
const closed = defineFunction({ state, handlers: { run: (ctx) => action(ctx.state) } });

async function stage(nodes = 3) {
  onEdit = () => true;
  const cluster = await createTestCluster({ functions: { note, closed }, nodes });
  const ids = cluster.nodes.map(({ id }) => id);
  const run = (next: typeof action, name: "note" | "closed" = "note") => {
    action = next;
    return cluster.client.get(name, "a").run();
  };
  let clientCount = 1;
  const open = async () => {
    const host = `client-${++clientCount}`;
    const document = await (await cluster.connect()).open("note", "a");
    const told: string[] = [];
    document.on("refused", (reason) => told.push(reason));
    document.on("replaced", () => told.push("replaced"));
    document.on("closed", (error) => told.push(error?.code ?? "closed"));
    return Object.assign(document, {
      ...document.state,
      host,
      told,
      cutOff: () => cluster.network.split([host], ids),
    });
  };
  return {
    cluster,
    ids,
    run,
    open,
    body: () => run(({ body }) => body.toString()),
    /** Leaves a long history at the end of the text, and nothing else. */
    churn: () =>
      run(({ body }) => {
        const { length } = body;
        for (let n = 0; n < 3_000; n++) body.insert(length, "x");
        body.delete(length, 3_000);
      }),
    [Symbol.asyncDispose]: () => cluster.close(),
  };
}

test("handlers edit lists and nested documents, and watchers get them as plain values", async () => {
  await using s = await stage();
  const odd = JSON.parse('{"__proto__":{"a":1},"__proto__~":2}') as Record<string, number>;
  await s.run(({ items, data }) => {
    items.push("a", { b: 1 }, odd);
    items.insert(0, Uint8Array.of(1));
    items.delete(1);
    data.set("title", "Plan");
    data.text("title").insert(4, " B");
    data.set(["owner", "name"], "Ann");
    data.list("steps").push({ done: false }, 2, 3);
    data.set(["steps", 0, "done"], true);
    data.set(["steps", 1], "two");
    data.delete(["steps", 2]);
    data.delete(["nothing", "there"]);
  });
  const data = { title: "Plan B", owner: { name: "Ann" }, steps: [{ done: true }, "two"] };
  s.cluster.crash(s.cluster.primaryOf("note", "a"));
  const watch = s.cluster.client.get("note", "a").watch()[Symbol.asyncIterator]();
  assert.deepEqual((await watch.next()).value, {
    body: "",
    items: [Uint8Array.of(1), { b: 1 }, odd],
    data,
    mode: "open",
  });
  const read = await s.run(({ items, data }) => [
    items.length,
    items.get(1),
    items.get(-1) ?? null,
    data.get(["steps", 1]),
  ]);
  assert.deepEqual(read, [3, { b: 1 }, null, "two"]);
  await assert.rejects(
    s.run(({ items }) => items.delete(3)),
    /outside the list, which has 3 items/,
  );
  await assert.rejects(
    s.run(({ data }) => data.set(["title", "x"], 1)),
    /holds no document there/,
  );
  await assert.rejects(
    s.run(({ items }) => items.push(new Date() as never)),
    { code: "invalid_argument" },
  );
});

test("a list that handlers keep changing does not grow with its history", async () => {
  await using s = await stage(1);
  const turn = ({ items, data }: State) => {
    for (let n = 0; n < 100; n++) {
      items.insert(0, n);
      data.set(String(n % 3), { n });
    }
    items.delete(2, items.length - 2);
    return [items.toArray(), data.value];
  };
  for (let n = 0; n < 100; n++) {
    assert.deepEqual(await s.run(turn, "closed"), [
      [99, 98],
      { 0: { n: 99 }, 1: { n: 97 }, 2: { n: 98 } },
    ]);
  }
  assert.ok(
    s.cluster.nodes[0]!.stats().functions.find(({ name }) => name === "closed")!.stateBytes <
      30_000,
  );
});

for (const nodes of [1, 3]) {
  test(`two editors and a handler write one document on ${nodes} nodes, and see who is there`, async () => {
    await using s = await stage(nodes);
    const [ann, bob] = [await s.open(), await s.open()];
    ann.awareness.setLocalStateField("name", "Ann");
    ann.body.insert(0, "ann ");
    bob.body.insert(0, "bob ");
    bob.items.push([1]);
    ann.data.set("tags", Y.Array.from(["x"]));
    assert.equal(ann.isSaved, false);
    await ann.saved();
    await bob.saved();
    await s.run(({ body, data }) => {
      body.insert(8, "end");
      data.list("tags").push("y");
    });
    await s.cluster.advance(100);
    assert.match(ann.body.toJSON(), /^(ann bob|bob ann) end$/);
    assert.deepEqual(
      [bob.body.toJSON(), ann.items.toJSON(), bob.data.toJSON()],
      [await s.body(), [1], { tags: ["x", "y"] }],
    );
    assert.deepEqual(bob.awareness.getStates().get(ann.doc.clientID), { name: "Ann" });
    ann.body.insert(0, "last ");
    await ann.close();
    await s.cluster.advance(100);
    assert.deepEqual([...bob.awareness.getStates().keys()], [bob.doc.clientID]);
    assert.match(bob.body.toJSON(), /^last /);
  });
}

test("an edit that no majority holds is shown to nobody, and arrives after the takeover", async () => {
  await using s = await stage();
  await s.run(({ body }) => body.insert(0, "a"));
  const [ann, bob] = [await s.open(), await s.open()];
  const primary = s.cluster.primaryOf("note", "a");
  s.cluster.network.split(
    [primary],
    s.ids.filter((id) => id !== primary),
  );
  ann.body.insert(1, "b");
  await s.cluster.advance(200);
  assert.deepEqual([bob.body.toJSON(), ann.isSaved], ["a", false]);
  s.cluster.crash(primary);
  await ann.saved();
  await s.cluster.advance(3_000);
  assert.deepEqual([bob.body.toJSON(), await s.body()], ["ab", "ab"]);
});

test("a refused edit is undone and seen by nobody, and the next one stays", async () => {
  await using s = await stage();
  await s.run(({ body }) => body.insert(0, "Title: "));
  const [ann, bob] = [await s.open(), await s.open()];
  const seen: unknown[] = [];
  onEdit = ({ key, fields, before, after }) => {
    seen.push([key, fields, before.body, after.body, after.mode]);
    return after.body.includes("secret") ? "no secrets" : after.body.startsWith("Title");
  };
  bob.doc.gc = false;
  ann.body.insert(7, "secret");
  ann.body.insert(13, "fine");
  ann.body.delete(0, 3);
  await ann.saved();
  await s.cluster.advance(100);
  assert.deepEqual(
    [ann.body.toJSON(), bob.body.toJSON(), await s.body()],
    Array(3).fill("Title: fine"),
  );
  assert.deepEqual(ann.told, ["no secrets", "the edit was refused"]);
  assert.deepEqual(seen, [
    ["a", ["body"], "Title: ", "Title: secret", "open"],
    ["a", ["body"], "Title: ", "Title: fine", "open"],
    ["a", ["body"], "Title: fine", "le: fine", "open"],
  ]);
  assert.ok(!Buffer.from(Y.encodeStateAsUpdate(bob.doc)).includes("secret"));
});

test("what an editor writes to a key right after a refused edit of it stays", async () => {
  await using s = await stage();
  const [ann, bob] = [await s.open(), await s.open()];
  const [paragraph, inner] = [new Y.XmlElement("p"), new Y.Map()];
  ann.items.push([paragraph as never]);
  paragraph.setAttribute("id", "old");
  for (const key of ["set", "deleted", "nested", "undone"]) ann.data.set(key, "old");
  await ann.saved();
  onEdit = ({ after }) => !JSON.stringify(after).includes("bad") && "deleted" in after.data;
  for (const value of ["bad", "good"]) paragraph.setAttribute("id", value);
  for (const value of ["bad", "bad too", "better", "good"]) ann.data.set("set", value);
  ann.data.delete("deleted");
  ann.data.set("deleted", "good");
  ann.data.set("nested", "bad");
  ann.data.set("nested", inner);
  inner.set("is", "good");
  ann.data.set("undone", "bad");
  await ann.saved();
  await s.cluster.advance(100);
  assert.deepEqual(
    [ann.data.toJSON(), bob.data.toJSON(), await s.run(({ data }) => data.value)],
    Array(3).fill({ set: "good", deleted: "good", nested: { is: "good" }, undone: "old" }),
  );
  assert.deepEqual([paragraph.getAttribute("id"), ann.told.length], ["good", 6]);
});

test("an onEdit that throws or is async refuses, and so do unknown fields and wrong types", async () => {
  await using s = await stage();
  const ann = await s.open();
  for (onEdit of [() => assert.fail("private"), () => Promise.resolve(true)]) {
    ann.body.insert(0, "x");
    await ann.saved();
  }
  ann.doc.getText("quill").insert(0, "x");
  const other = new Y.Doc();
  other.getText("items").insert(0, "x");
  Y.applyUpdate(ann.doc, Y.encodeStateAsUpdate(other));
  await ann.saved();
  assert.deepEqual(ann.told, [
    ...["the edit was refused", "the edit was refused"],
    ...["the document has no field 'quill'; it has body, items, data", "items is a Y.Array"],
  ]);
  assert.deepEqual(await s.run(({ body, items }) => [body.length, items.length]), [0, 0]);
});

test("rules follow the state: a writer becomes a reader, and then sees nothing more", async () => {
  await using s = await stage();
  await assert.rejects(s.cluster.client.open("closed", "a"), {
    code: "permission_denied",
    message: /documents: \{ read/,
  });
  await assert.rejects(s.cluster.client.open("nothing" as never, "a"), { code: "not_found" });
  const ann = await s.open();
  await s.run(({ mode, body }) => {
    mode.set("locked");
    body.insert(0, "kept");
  });
  await s.cluster.advance(100);
  assert.equal(ann.canWrite, false);
  ann.body.delete(0, 2);
  await ann.saved();
  await s.run(({ mode, body }) => {
    mode.set("hidden");
    body.insert(0, "private ");
  });
  await s.cluster.advance(100);
  assert.equal(ann.body.toJSON(), "kept");
  assert.match(ann.told.join(), /may not edit this document,replaced,permission_denied$/);
  await assert.rejects(s.open(), { code: "permission_denied" });
});

test("an edit behind the one that ends writing is refused, and a reader's observer causes no flood", async () => {
  await using s = await stage();
  const ann = await s.open();
  ann.body.insert(0, "early");
  ann.data.set("isFinal", true);
  ann.body.insert(0, "late");
  await ann.saved();
  assert.deepEqual(
    [await s.body(), ann.told.splice(0)],
    ["early", ["you may not edit this document"]],
  );
  ann.data.observe(() => ann.data.has("colour") || ann.data.set("colour", "red"));
  ann.data.set("size", 1);
  await s.cluster.advance(2_500);
  assert.equal(ann.told.filter((told) => told === "replaced").length, 2);
});

test("formatting that Yjs tidies away by itself is not brought back by a refusal", async () => {
  await using s = await stage();
  const [ann, bob] = [await s.open(), await s.open()];
  ann.body.insert(0, "bold", { bold: true });
  await s.cluster.advance(100);
  let idleCount = 0;
  onEdit = ({ before, after }) => before.body !== after.body || ++idleCount < 0;
  ann.body.delete(0, 2);
  bob.body.delete(2, 2);
  await s.cluster.advance(200);
  assert.deepEqual([idleCount, ann.told, bob.told], [1, [], []]);
});

test("a document is compacted only without editors, and one that was away merges its edits", async () => {
  await using s = await stage();
  const ann = await s.open();
  ann.body.insert(0, "one two three");
  ann.items.push([1, 2, 3]);
  await ann.saved();
  await s.churn();
  await s.cluster.advance(60_000);
  assert.deepEqual(ann.told, []);
  // This one arrives, and its answer does not.
  onEdit = () => {
    onEdit = () => true;
    ann.cutOff();
  };
  ann.body.insert(13, " four");
  await s.cluster.advance(100);
  ann.body.delete(4, 4);
  ann.body.format(0, 3, { bold: true });
  ann.items.delete(1);
  ann.data.set("by", "ann");
  await s.cluster.advance(40_000);
  await s.run(({ body, items }) => {
    body.insert(0, "zero ");
    items.insert(0, 0);
  });
  await s.churn();
  await s.cluster.advance(5_000);
  s.cluster.heal();
  await ann.saved();
  ann.body.insert(ann.body.length, "!");
  await ann.saved();
  assert.deepEqual(ann.told, ["replaced"]);
  const delta = [
    { insert: "zero " },
    { insert: "one", attributes: { bold: true } },
    { insert: " three four!" },
  ];
  for (const { body, items, data, awareness } of [ann, await s.open()]) {
    assert.deepEqual(
      [body.toDelta(), items.toJSON(), data.toJSON()],
      [delta, [0, 1, 3], { by: "ann" }],
    );
    assert.ok(awareness.getStates().has(ann.doc.clientID));
  }
});

test("a deletion whose answer was lost before a compaction does not take an equal element too", async () => {
  await using s = await stage();
  await s.run(({ items }) => items.push("x", "a", "x"));
  const ann = await s.open();
  onEdit = () => {
    onEdit = () => true;
    ann.cutOff();
  };
  ann.items.delete(0);
  await s.cluster.advance(100);
  await s.churn();
  await s.cluster.advance(40_000);
  s.cluster.heal();
  await ann.saved();
  assert.deepEqual([ann.told, ann.items.toJSON()], [["replaced"], ["a", "x"]]);
});

for (const isCompacted of [false, true]) {
  test(`both sides of a split edit a document${isCompacted ? " that one of them compacts" : ""}`, async () => {
    await using s = await stage();
    await s.run(({ body, items }) => {
      body.insert(0, "the middle");
      items.push("m");
    });
    const ann = await s.open();
    await s.cluster.advance(3_000);
    const [lone, ...others] = s.cluster.ownersOf("note", "a");
    s.cluster.network.split([lone!, ann.host], [...others, "client-1"]);
    await s.cluster.advance(40_000);
    ann.body.insert(0, "left of ", { bold: true });
    ann.items.unshift(["l"]);
    await ann.saved();
    await s.run(({ body, items }) => {
      body.insert(10, " right");
      items.push("r");
    });
    if (isCompacted) await s.churn();
    await s.cluster.advance(40_000);
    s.cluster.heal();
    await s.cluster.settled();
    await s.cluster.advance(15_000);
    assert.deepEqual(
      [await s.body(), ann.body.toJSON()],
      Array(2).fill("left of the middle right"),
    );
    assert.deepEqual(
      [ann.items.toJSON(), ann.told],
      [["l", "m", "r"], isCompacted ? ["replaced"] : []],
    );
  });
}

test("a refused edit does not take along what the other side of a split has saved", async () => {
  await using s = await stage();
  await s.run(({ body }) => body.insert(0, "middle"));
  onEdit = ({ after }) => !after.body.includes("!");
  const ann = await s.open();
  await s.cluster.advance(3_000);
  const [lone, ...others] = s.cluster.ownersOf("note", "a");
  s.cluster.network.split([lone!, ann.host], [...others, "client-1"]);
  await s.cluster.advance(40_000);
  ann.body.insert(0, "left ");
  await ann.saved();
  await s.cluster.advance(1_000);
  s.cluster.heal();
  s.cluster.network.split([lone!], [...others, "client-1", ann.host]);
  ann.body.insert(11, "!");
  await s.cluster.advance(40_000);
  s.cluster.heal();
  await s.cluster.settled();
  await s.cluster.advance(15_000);
  assert.deepEqual(
    [await s.body(), ann.body.toJSON(), ann.told],
    ["left middle", "left middle", ["the edit was refused"]],
  );
});

test("editors do not bring back a document that was deleted or has expired", async () => {
  await using s = await stage();
  const ann = await s.open();
  const handle = s.cluster.client.get("note", "a");
  for (const end of [() => handle.remove(), () => handle.expire(500), () => handle.remove()]) {
    ann.body.insert(0, "text");
    await ann.saved();
    await s.cluster.advance(100);
    assert.deepEqual([await s.body(), ann.body.toJSON()], ["text", "text"]);
    await end();
    await s.cluster.advance(2_000);
    assert.deepEqual([await s.body(), ann.body.toJSON()], ["", ""]);
  }
});

test("a paste of megabytes arrives, and one beyond the limit of the document is undone", async () => {
  await using s = await stage();
  const [ann, bob] = [await s.open(), await s.open()];
  for (const text of ["a".repeat(3e6), "b".repeat(2e6), "c"]) ann.body.insert(0, text);
  await ann.saved();
  await s.cluster.advance(3_000);
  assert.deepEqual([ann.body.length, bob.body.length], [3_000_001, 3_000_001]);
  assert.match(ann.told.join(), /^note\/a: its texts would take 5,000,000 of 4,194,304 bytes/);
});

test("rules that cannot work are refused with the definition", () => {
  const refuses = (parts: object, message: RegExp) =>
    assert.throws(() => defineFunction({ state, handlers: {}, ...parts }), {
      code: "invalid_argument",
      message,
    });
  refuses({ onEdit: () => true }, /say who may open/);
  refuses({ documents: { read: true, wirte: true } }, /did you mean 'write'/);
  refuses({ documents: { read: true }, state: {} }, /need a field of crdt.text/);
  refuses({ state: { all: crdt.map(crdt.list()) } }, /cannot hold lists/);
});

test("closing fails once if edits are lost, and waits for a connection that returns", async () => {
  await using s = await stage();
  const [ann, bob] = [await s.open(), await s.open()];
  ann.cutOff();
  ann.body.insert(0, "lost");
  await assert.rejects(ann.close(), { code: "unavailable", indeterminate: true });
  assert.deepEqual(ann.told, ["unavailable"]);
  await ann.close();

  for (const id of s.ids) s.cluster.network.reset(bob.host, id);
  await s.cluster.advance(1);
  bob.body.insert(0, "kept");
  await bob.close();
  assert.equal(await s.body(), "kept");
});

test("closing a client fails if one of its documents loses edits", async () => {
  await using s = await stage(1);
  const client = await s.cluster.connect();
  const { state } = await client.open("note", "a");
  s.cluster.crash(s.ids[0]!);
  state.body.insert(0, "lost");
  await assert.rejects(client.close(), { code: "unavailable", message: /note\/a was closed/ });
  assert.equal(client.status().connected, false);
});
