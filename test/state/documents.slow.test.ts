/** Copying, undoing and patching documents of every shared type, and what is done with bad updates. */
import assert from "node:assert/strict";
import { test } from "node:test";
import * as Y from "yjs";
import { crdt } from "../../src/definition/kinds.ts";
import { restoringIdsEnd } from "../../src/model/documents.ts";
import { LatticeError } from "../../src/model/error.ts";
import { randomBelow, type Random } from "../../src/model/random.ts";
import { checkValue } from "../../src/model/value-check.ts";
import { seededRandom } from "../../src/platform/seeded-random.ts";
import { applyPatches } from "../../src/state/documents/apply-patch.ts";
import { decodePatches, encodePatches, patchesOf } from "../../src/state/documents/patch.ts";
import { Step } from "../../src/state/documents/step.ts";
import { keepFormatting } from "../../src/state/documents/text.ts";
import { Draft } from "../../src/state/draft.ts";
import { Entity } from "../../src/state/entity.ts";
import { freshDocument } from "../../src/state/documents/fresh-document.ts";
import { plainOf, writtenOf } from "../../src/state/plain.ts";
import { useYjs } from "../../src/state/yjs.ts";
import { fieldsFromPlain } from "../../src/state/fields-from-plain.ts";
import { documentIdOf } from "../../src/state/documents/refit.ts";
import { wholeStateOf } from "../../src/state/whole-state.ts";
import { caseCount } from "../support/is-thorough.ts";

useYjs(Y);
const writer = 2 ** 40;
const shape = { text: crdt.text(), list: crdt.list(), map: crdt.document(), xml: crdt.list() };

function docOf(clientID: number, ...updates: Uint8Array[]): Y.Doc {
  const doc = Object.assign(new Y.Doc(), { clientID });
  doc.on("afterTransaction", keepFormatting);
  rootsOf(doc);
  for (const update of updates) Y.applyUpdate(doc, update);
  return doc;
}

function rootsOf(doc: Y.Doc): unknown[] {
  return [doc.getText("text"), doc.getArray("list"), doc.getMap("map"), doc.getXmlFragment("xml")];
}

/** By the public interface of Yjs alone. */
function shown(value: unknown): unknown {
  if (value instanceof Y.Doc) return rootsOf(value).map(shown);
  if (value instanceof Y.Text) {
    return (value.toDelta() as { insert: unknown; attributes?: object }[]).flatMap(
      ({ insert, attributes }) =>
        (typeof insert === "string" ? Array.from(insert) : [shown(insert)]).map((one) => [
          one,
          attributes,
        ]),
    );
  }
  if (value instanceof Y.XmlElement)
    return [value.nodeName, value.getAttributes(), value.toArray().map(shown)];
  if (value instanceof Y.Array || value instanceof Y.XmlFragment) return value.toArray().map(shown);
  return value instanceof Y.Map
    ? new Map([...value].map(([key, one]) => [key, shown(one)]))
    : value;
}

function edit(doc: Y.Doc, random: Random, count: number): void {
  const below = (end: number) => randomBelow(random, end);
  const pick = <T>(all: readonly T[]): T => all[below(all.length)]!;
  const word = () => below(1e6).toString(36);
  const element = () =>
    pick([word(), { n: below(3) }, new Y.Map(), new Y.Array(), new Y.Text(word())]);
  const inText = (
    text: Y.Text,
    at = below(text.length + 1),
    length = below(text.length - at + 1),
  ) =>
    pick([
      () => text.insert(at, word()),
      () => text.insert(at, word(), { bold: true }),
      () => text.insertEmbed(at, pick([{ image: word() }, new Y.Map([["n", word()]])])),
      () => text.delete(at, Math.min(6, length)),
      () => text.format(at, length, { [pick(["bold", "size"])]: pick([true, null]) }),
    ])();
  const inMap = (map: Y.Map<unknown>, key = pick(["a", "b", "c"])): void => {
    if (map.get(key) instanceof Y.AbstractType && random() < 0.7) return into(map.get(key));
    if (random() < 0.2) map.delete(key);
    else map.set(key, element());
  };
  const into = (type: unknown): void => {
    if (type instanceof Y.Text) {
      inText(type);
      return;
    }
    if (type instanceof Y.Map) return inMap(type as Y.Map<unknown>);
    if (type instanceof Y.XmlElement && random() < 0.3) {
      type.setAttribute("id", word());
      return;
    }
    const list = type as Y.Array<unknown>;
    const at = below(list.length + 1);
    if (list.get(at) instanceof Y.AbstractType && random() < 0.6) return into(list.get(at));
    if (at < list.length && random() < 0.3) {
      list.delete(at);
      return;
    }
    list.insert(at, [
      type instanceof Y.Array ? element() : pick([new Y.XmlElement("p"), new Y.XmlText(word())]),
    ]);
  };
  for (let n = 0; n < count; n++) into(pick(rootsOf(doc)));
}

function forSeeds(run: (doc: Y.Doc, random: Random, seed: string) => void): void {
  for (let seed = 1; seed <= caseCount(100); seed++) {
    const random = seededRandom(seed, "documents");
    const doc = docOf(1);
    edit(doc, random, 60);
    run(doc, random, `seed ${seed}`);
  }
}

test("a fresh document has the same content, formatting and nested types", () => {
  forSeeds((doc, _, seed) =>
    assert.deepEqual(shown(docOf(2, freshDocument(doc, writer, true))), shown(doc), seed),
  );
});

test("an undone step leaves what was there, here and for whoever gets the updates", () => {
  forSeeds((doc, random, seed) => {
    for (let round = 0; round < 3; round++) {
      const before = shown(doc);
      const step = new Step(doc);
      edit(doc, random, 12);
      step.undo(writer);
      step.end();
      assert.deepEqual(shown(doc), before, seed);
      assert.deepEqual(shown(docOf(2, Y.encodeStateAsUpdate(doc))), before, seed);
      edit(doc, random, 5);
    }
  });
});

test("a patch makes the same changes in a fresh document", () => {
  forSeeds((doc, random, seed) => {
    const fresh = docOf(2, freshDocument(doc, writer, true));
    const step = new Step(doc);
    edit(doc, random, 20);
    applyPatches(fresh, decodePatches(encodePatches(patchesOf(step))));
    assert.deepEqual(shown(fresh), shown(doc), seed);
  });
});

test("what a patch inserts into roots gets in once, whatever others have done", () => {
  forSeeds((doc, random, seed) => {
    const fresh = docOf(2, freshDocument(doc, writer, true));
    edit(fresh, random, 60);
    const step = new Step(doc);
    edit(doc, random, 20);
    const [text, list] = [doc.getText("text"), doc.getArray("list")];
    text.insert(randomBelow(random, text.length + 1), "MINE");
    list.insert(randomBelow(random, list.length + 1), ["MINE"]);
    applyPatches(fresh, patchesOf(step));
    assert.equal(fresh.getText("text").toJSON().split("MINE").length, 2, seed);
    assert.equal(
      fresh
        .getArray("list")
        .toArray()
        .filter((item) => item === "MINE").length,
      1,
      seed,
    );
  });
});

test("a patch finds the element that it changes where others have moved or changed it", () => {
  const doc = docOf(1);
  const cards = (of: Y.Doc) => of.getArray<Y.Map<unknown>>("list");
  cards(doc).push(["a", "b", "c"].map((id) => new Y.Map([["id", id]])));
  const fresh = docOf(2, freshDocument(doc, writer, true));
  cards(fresh).get(1).set("theirs", 1);
  cards(fresh).insert(1, [new Y.Map([["id", "new"]])]);
  const step = new Step(doc);
  for (const at of [1, 2]) cards(doc).get(at).set("mine", at);
  applyPatches(fresh, patchesOf(step));
  assert.deepEqual(cards(fresh).toJSON(), [
    { id: "a" },
    { id: "new" },
    { id: "b", theirs: 1, mine: 1 },
    { id: "c", mine: 2 },
  ]);
});

for (const [old, at, present, expected] of [
  ["xax", 0, "ax", "ax"],
  ["xax", 2, "xa", "xa"],
  ["xxx", 0, "xx", "xx"],
  ["axaxa", 1, "aaxa", "aaxa"],
  ["xax", 0, "axx", "axx"],
  ["xax", 0, "bax", "bax"],
  ["xax", 0, "xa", "a"],
  ["xax", 0, "bxax", "bax"],
  ["xxx", 1, "xxx", "xx"],
  ["xa", 0, "ax", "a"],
] as const) {
  test(`a patch that deletes element ${at} of the list ${old} makes ${expected} of ${present}`, () => {
    const [doc, fresh] = [docOf(1), docOf(2)];
    doc.getArray("list").push(Array.from(old));
    fresh.getArray("list").push(Array.from(present));
    const step = new Step(doc);
    doc.getArray("list").delete(at);
    applyPatches(fresh, decodePatches(encodePatches(patchesOf(step))));
    assert.deepEqual(fresh.getArray("list").toJSON(), Array.from(expected));
  });
}

function receive(
  entity: Entity,
  update: Uint8Array,
  principal = "ann",
  { refusal, by = writer }: { refusal?: string | undefined; by?: number } = {},
): void {
  const draft = new Draft({ entity, shape, writer: by, hybridTime: 1 });
  draft.authors.receive(update, principal, () => refusal);
  const commit = draft.finish({ retireAt: 32, historyBytes: 0, hasEditors: true });
  if (commit !== undefined) entity.apply(commit);
}

function updateOf(client: number, change: (doc: Y.Doc) => unknown): Uint8Array {
  const doc = docOf(client);
  change(doc);
  return Y.encodeStateAsUpdate(doc);
}

const nested = (depth: number, wrap: (inner: unknown) => unknown): unknown =>
  Array.from({ length: depth }).reduce(wrap, 1);
const typed = (client: number) => updateOf(client, (doc) => doc.getText("text").insert(0, "hello"));
const stored = (value: unknown) => updateOf(7, (doc) => doc.getMap("map").set("x", value));

const refusals: Record<string, readonly [Uint8Array, RegExp]> = {
  nothing: [new Uint8Array(0), /no update/],
  "a claim of 33 million items": [Uint8Array.of(1, 255, 255, 255, 15, 1, 0), /no update/],
  "the V2 format": [Y.convertUpdateFormatV1ToV2(typed(7)), /no update/],
  "a long clock for another principal": [
    Uint8Array.of(1, 1, 42, 0, 0, 128, 148, 235, 220, 3, 0),
    /somebody else/,
  ],
  "the id of a node": [typed(writer), /somebody else/],
  "a clock above 2^31": [Uint8Array.of(1, 1, 7, 0, 0, 128, 128, 128, 128, 9, 0), /clock/],
  "a gap in its clock": [Uint8Array.of(1, 1, 7, 5, 0, 1, 0), /not here/],
  "overlapping deletes": [Uint8Array.of(0, 1, 42, 2, 0, 3, 1, 3), /overlap/],
  "the client id 0": [typed(0), /reserved client id 0/],
  "a subdocument": [stored(new Y.Doc()), /subdocument/],
  "deep values": [stored(nested(70, (inner) => [inner])), /too deeply/],
  "deep types": [stored(nested(70, (inner) => new Y.Map([["x", inner]]))), /too deeply/],
  "a prototype": [stored(JSON.parse('{"__proto__":{"isAdmin":true}}')), /__proto__/],
  "1,025 new ids": [
    Y.mergeUpdates(Array.from({ length: 1_025 }, (_, n) => typed(100 + n))),
    /too many/,
  ],
};

for (const [name, [update, message]] of Object.entries(refusals)) {
  test(`an update with ${name} is rejected, and changes nothing`, () => {
    const entity = Entity.create("note/a");
    receive(entity, typed(42));
    assert.throws(() => receive(entity, update, "bob"), { name: "LatticeError", message });
    assert.deepEqual(plainOf(entity, shape), { text: "hello", list: [], map: {}, xml: [] });
  });
}

test("both sides of a split restore keys under ids of their own, which no editor has or gets", () => {
  const entity = Entity.create("note/a");
  // The id that this writer would take first.
  const doc = docOf(1 + ((writer / 2) % (restoringIdsEnd - 1)));
  for (const key of ["a", "b"]) doc.getMap("map").set(key, key);
  const start = Y.encodeStateAsUpdate(doc);
  receive(entity, start);
  const fork = entity.clone();
  const deleted = (key: string) =>
    updateOf(9, (other) => {
      Y.applyUpdate(other, start);
      other.getMap("map").delete(key);
    });
  receive(entity, deleted("a"), "ann", { refusal: "no" });
  receive(fork, deleted("b"), "ann", { refusal: "no", by: writer + 1 });
  const merged = docOf(9, ...entity.documents.updates, ...fork.documents.updates);
  assert.deepEqual(merged.getMap("map").toJSON(), { a: "a", b: "b" });
  const { client } = merged.getMap("map")._map.get("a")!.id;
  assert.notEqual(client, doc.clientID);
  assert.throws(() => receive(entity, typed(client)), /somebody else/);
});

test("a key is deleted though its editor has not heard that its write before was refused", () => {
  for (const firstWriter of [8, 9]) {
    const entity = Entity.create("note/a");
    const first = docOf(firstWriter);
    first.getMap("map").set("a", "old");
    const editor = firstWriter === 9 ? first : docOf(9, Y.encodeStateAsUpdate(first));
    receive(entity, Y.encodeStateAsUpdate(first));
    const updates: Uint8Array[] = [];
    editor.on("update", (update: Uint8Array) => updates.push(update));
    editor.getMap("map").set("a", "refused");
    receive(entity, updates[0]!, "ann", { refusal: "no" });

    // A copy that has heard of it lists the refused write as deleted whenever it syncs.
    const synced = docOf(10, ...entity.documents.updates);
    receive(entity, Y.encodeStateAsUpdate(synced, Y.encodeStateVector(synced)));
    receive(entity, updates[0]!);
    assert.deepEqual(plainOf(entity, shape).map, { a: "old" });

    editor.getMap("map").delete("a");
    const strict = entity.clone();
    receive(strict, updates[1]!, "ann", { refusal: "no" });
    assert.deepEqual(plainOf(strict, shape).map, { a: "old" });
    receive(entity, updates[1]!);
    assert.deepEqual(plainOf(entity, shape).map, {});
    for (const update of entity.documents.updates) Y.applyUpdate(synced, update);
    assert.deepEqual(synced.getMap("map").toJSON(), {});
  }
});

test("anybody may send again what the document has of others", () => {
  const entity = Entity.create("note/a");
  receive(entity, typed(42));
  receive(entity, Y.mergeUpdates([typed(42), stored(1)]), "bob");
  assert.deepEqual(plainOf(entity, shape), { text: "hello", list: [], map: { x: 1 }, xml: [] });
});

test("a document that is restored or imported elsewhere has the same values, and is another one for editors", () => {
  forSeeds((doc, _, seed) => {
    const source = Entity.create("note/a");
    receive(source, Y.encodeStateAsUpdate(doc));
    const exported = { fields: fieldsFromPlain(shape, writtenOf(source, shape)), changedAt: 1 };
    for (const state of [wholeStateOf(source, []), exported]) {
      const entity = Entity.create(source.name);
      const draft = new Draft({ entity, shape, writer, hybridTime: 2 });
      draft.adopt(state, { before: 0, isDryRun: false });
      entity.apply(draft.finish()!);
      assert.deepEqual(plainOf(entity, shape), plainOf(source, shape), seed);
      assert.notEqual(documentIdOf(entity), documentIdOf(source));
    }
  });
});

test("a document under whose editors too many ids have gathered begins anew", () => {
  const entity = Entity.create("note/a");
  const ids = [1_000, 2_000, 3_000, 4_000].map((first) => {
    receive(entity, Y.mergeUpdates(Array.from({ length: 700 }, (_, n) => typed(first + n))));
    return documentIdOf(entity);
  });
  assert.deepEqual(
    ids.map((id) => ids.indexOf(id)),
    [0, 0, 2, 2],
  );
  assert.equal(plainOf(entity, shape).text, "hello".repeat(2_800));
});

test("a damaged update is rejected, or leaves a document that every copy reads alike", () => {
  let rejectedCount = 0;
  forSeeds((doc, random, seed) => {
    const entity = Entity.create("note/a");
    receive(entity, Y.encodeStateAsUpdate(doc));
    const vector = Y.encodeStateVector(doc);
    edit(doc, random, 10);
    for (let round = 0; round < 8; round++) {
      const update = Y.encodeStateAsUpdate(doc, vector);
      update[randomBelow(random, update.length)] = randomBelow(random, round < 4 ? 16 : 256);
      const copy = entity.clone();
      try {
        receive(copy, update, "ann", { refusal: round % 2 === 0 ? undefined : "no" });
      } catch (error) {
        assert.ok(error instanceof LatticeError, `${seed}: ${String(error)}`);
        rejectedCount += 1;
      }
      assert.deepEqual(
        plainOf(Entity.decode(copy.name, copy.encode()), shape),
        checkValue(plainOf(copy, shape), seed),
        seed,
      );
    }
  });
  assert.ok(rejectedCount > caseCount(100));
});
