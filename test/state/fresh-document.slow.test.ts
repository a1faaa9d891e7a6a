/** Texts that are edited for long: their history goes, and nobody notices. */
import assert from "node:assert/strict";
import { before, test } from "node:test";
import * as fc from "fast-check";
import { applyUpdate, Doc } from "yjs";
import { limits } from "../../src/model/limits.ts";
import { documentBytesMax } from "../../src/state/documents/document-section.ts";
import type { Entity } from "../../src/state/entity.ts";
import { documentField } from "../../src/state/crdt/field-tag.ts";
import { plainOf } from "../../src/state/plain.ts";
import { loadYjs } from "../../src/state/yjs.ts";
import { caseCount } from "../support/is-thorough.ts";
import { shape, shuffled, type TurnDraft } from "./histories.ts";
import { Stream, type Fork } from "./terms.ts";

before(loadYjs);

const textOf = (entity: Entity): string => plainOf(entity, shape).text;
const insert =
  (index: number, text: string) =>
  ({ live }: TurnDraft): void =>
    live.text.insert(Math.min(index, live.text.length), text);
const rewrite =
  (text: string) =>
  ({ live }: TurnDraft): void => {
    live.text.delete(0, live.text.length);
    live.text.insert(0, text);
  };

/** Begins a fresh document, and goes on in it. */
function refresh(stream: Stream): void {
  stream.historyBytes = -Infinity;
  stream.turn(({ live }) => {
    live.text.insert(0, ".");
    live.text.delete(0, 1);
  });
  stream.historyBytes = Infinity;
}

test("a short text stays small on all owners, however often it is edited", () => {
  const stream = new Stream(Infinity);
  let most = 0;
  for (let count = 0; count < 6_000; count += 1) {
    const at = (count * 7_919) % 1_000;
    stream.turn(({ live: { text } }) => {
      if (text.length >= 1_000) text.delete(at % text.length, 1);
      else text.insert(Math.min(at, text.length), "x");
    });
    const { primary, follower } = stream;
    most = Math.max(most, primary.documents.bytes, follower.documents.bytes);
  }
  assert.ok(most < 32 * 1024, `${most} bytes`);
  assert.ok(stream.primary.contents.get(documentField) !== undefined);
  assert.equal(textOf(stream.follower), textOf(stream.primary));
  stream.check();
});

test("a large text can be replaced as often as one likes, also by a new primary", () => {
  const stream = new Stream(Infinity);
  for (let count = 0; count < 12; count += 1) {
    stream.term(rewrite(String.fromCharCode(97 + count).repeat(900_000)));
    stream.copy();
  }
  assert.equal(textOf(stream.follower), "l".repeat(900_000));
  assert.ok(stream.follower.documents.bytes < 3 * 900_000);
});

test("a text may be as large as it may be, whatever it was", () => {
  const stream = new Stream(Infinity);
  const tooMuch = { code: "too_large", message: /text.* 4,194,305 of 4,194,304 bytes/ };
  for (const letter of ["a", "b"]) {
    stream.turn(rewrite(letter.repeat(documentBytesMax)));
    assert.throws(() => stream.turn(insert(5, "c")), tooMuch);
    stream.turn(({ live }) => live.text.delete(0, 1));
    stream.turn(insert(5, "c"));
  }
  assert.equal(textOf(stream.follower).length, documentBytesMax);
  stream.check();
});

test("an owner of an earlier version goes on with the old document and reads the same", () => {
  const stream = new Stream(Infinity);
  // Such an owner keeps every update that comes, and knows nothing of fresh documents.
  const old = new Doc();
  for (let count = 0; count < 60; count += 1) {
    stream.historyBytes = count % 4 === 0 ? -Infinity : Infinity;
    const commit = stream.turn(({ live }) => {
      live.text.insert(Math.floor(live.text.length / 2), "ab");
      if (count % 3 === 2) live.text.delete(1, 3);
    });
    if (count % 7 === 0) stream.nextTerm();
    for (const operation of commit!.operations) {
      if (operation.type === "text") applyUpdate(old, operation.update);
    }
    assert.equal(old.getText("text").toJSON(), textOf(stream.primary));
  }
});

test("what a fork did to the old document is done to the fresh one", () => {
  const stream = new Stream(Infinity);
  const base = "The quick brown fox jumps over the lazy dog. It does so every day of the year.";
  stream.turn(insert(0, base));
  const fork = stream.fork();
  stream.turnOf(fork, insert(base.indexOf("fox"), "and clever "));
  stream.turnOf(fork, ({ live }) => live.text.delete(live.text.toString().indexOf("lazy "), 5));
  stream.turnOf(fork, ({ live }) => live.text.insert(live.text.length, " Even today."));
  stream.turn(insert(0, "A story. "));
  refresh(stream);
  stream.turn(({ live }) => live.text.delete(live.text.toString().indexOf("every "), 6));
  stream.merge(fork);
  const expected =
    "A story. The quick brown and clever fox jumps over the dog. It does so day of the year. Even today.";
  assert.equal(textOf(stream.primary), expected);
  stream.check();
});

test("a text that a fork has written anew keeps what was written meanwhile", () => {
  const stream = new Stream(Infinity);
  stream.turn(insert(0, "one two three"));
  const fork = stream.fork();
  stream.turnOf(fork, rewrite("ONE TWO THREE"));
  refresh(stream);
  stream.turn(insert(4, "and a half "));
  stream.merge(fork);
  assert.equal(textOf(stream.primary), "ONE TWO THREEand a half ");
  stream.check();
});

for (const [name, now, expected] of [
  ["the last four characters before it", "meanwhile: b cd", "meanwhile: b cd!"],
  ["nothing of its surroundings", "something else", "something! else"],
] as const) {
  test(`an edit of a fork cuts no word in two where ${name} can be found`, () => {
    const stream = new Stream(Infinity);
    stream.turn(insert(0, "ab cd ef"));
    const fork = stream.fork();
    stream.turnOf(fork, insert(5, "!"));
    refresh(stream);
    stream.turn(rewrite(now));
    stream.merge(fork);
    assert.equal(textOf(stream.primary), expected);
  });
}

test("a merge refuses nothing: two sides may each have filled a text", () => {
  const stream = new Stream(Infinity);
  stream.turn(insert(0, "start"));
  const fork = stream.fork();
  const half = 0.6 * documentBytesMax;
  stream.turnOf(fork, insert(5, "a".repeat(half)));
  refresh(stream);
  stream.turn(insert(5, "b".repeat(half)));
  stream.merge(fork);
  assert.ok(textOf(stream.primary).length > 2 * half);
  assert.throws(() => stream.turn(insert(0, "c")), { code: "too_large" });
  stream.turn(({ live }) => live.text.delete(0, 10));
  stream.check();
});

test("what a call does in a split fits in one message, or is refused", () => {
  const stream = new Stream(Infinity);
  stream.turn(insert(0, "a".repeat(documentBytesMax)));
  const fork = stream.fork();
  stream.turnOf(fork, rewrite("b".repeat(documentBytesMax)));
  const { length } = fork.commits[0]!.delta;
  assert.ok(length < limits.nodeFrameBytesMax - 2 * limits.clientPayloadBytesMax, String(length));
  const often = (draft: TurnDraft): void => {
    for (const letter of ["c", "d"]) rewrite(letter.repeat(documentBytesMax))(draft);
  };
  assert.throws(() => stream.turnOf(fork, often), { code: "too_large" });
  refresh(stream);
  stream.merge(fork);
  assert.equal(textOf(stream.follower), "b".repeat(documentBytesMax));
});

test("whatever is done, owners hold the same and no text of a fork is lost", async () => {
  const deed = fc.record({
    type: fc.constantFrom(
      "turn",
      "turn",
      "refresh",
      "term",
      "fork",
      "fork turn",
      "fork turn",
      "merge",
      "copy",
    ),
    at: fc.nat(40),
    length: fc.nat(3),
  });
  await fc.assert(
    fc.property(fc.array(deed, { minLength: 5, maxLength: 40 }), fc.nat(), (deeds, order) => {
      const stream = new Stream(3);
      const forks: Fork[] = [];
      let expected = "";
      for (const [index, { type, at, length }] of deeds.entries()) {
        // One letter: where a merge has to guess, it may put text between any two.
        const letter = String.fromCharCode(0x430 + index);
        const word = `<${letter}>`;
        const fork = forks.at(at % Math.max(1, forks.length));
        // Only what nobody else has written is deleted, so every word has to be there.
        const run = ({ live }: TurnDraft): void => {
          live.text.insert(at % (live.text.length + 1), "~".repeat(length));
          const place = live.text.toString().indexOf("<", at);
          live.text.insert(place < 0 ? live.text.length : place, word);
          const mark = live.text.toString().indexOf("~");
          if (mark >= 0) live.text.delete(mark, 1);
        };
        if (type === "refresh") refresh(stream);
        else if (type === "copy") stream.copy();
        else if (type === "fork") forks.push(stream.fork());
        else if (type === "merge" && fork !== undefined) stream.merge(fork);
        else if (type === "fork turn" && fork !== undefined) stream.turnOf(fork, run);
        else if (type === "term") stream.term(run);
        else if (type === "turn") stream.turn(run);
        else continue;
        if (type.endsWith("turn") || type === "term") expected += letter;
        stream.check();
      }
      for (const fork of shuffled(forks, order)) stream.merge(fork);
      stream.check();
      const letters = textOf(stream.primary).match(/\p{L}/gu) ?? [];
      assert.equal(letters.sort().join(""), expected);
    }),
    { numRuns: caseCount(200) },
  );
});
