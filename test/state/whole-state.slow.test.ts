/** What an entity holds, written anew elsewhere: by what a backup keeps, and by what people read. */
import assert from "node:assert/strict";
import { before, test } from "node:test";
import * as fc from "fast-check";
import { crdt } from "../../src/definition/kinds.ts";
import { hybridTicksPerMs } from "../../src/model/time.ts";
import type { Value } from "../../src/model/value.ts";
import { Draft } from "../../src/state/draft.ts";
import { Entity } from "../../src/state/entity.ts";
import { expiryField, isTableField, timersField } from "../../src/state/crdt/field-tag.ts";
import { fieldKeysOf, fieldsFromPlain } from "../../src/state/fields-from-plain.ts";
import { plainOf, writtenOf } from "../../src/state/plain.ts";
import { stateShape } from "../../src/state/drafts/state-shape.ts";
import {
  wholeEnvelopeOf,
  wholeStateOf,
  type Adoption,
  type WholeState,
} from "../../src/state/whole-state.ts";
import { loadYjs } from "../../src/state/yjs.ts";
import { checkedRows, name, onTheWire, play, shape, steps, turn } from "./histories.ts";

before(loadYjs);

const now = 1_000 * hybridTicksPerMs;

function adopt(entity: Entity, state: WholeState, { before = 0, isDryRun = false } = {}): Adoption {
  const draft = new Draft({ entity, shape, writer: 8, hybridTime: now });
  const adoption = draft.adopt(state, { before, isDryRun });
  const commit = draft.finish();
  if (commit !== undefined) entity.apply(commit);
  return adoption;
}

function asKept(entity: Entity): WholeState {
  return wholeStateOf(entity, stateShape(shape).fields);
}

/** As somebody has read it who knows the definition. */
function asRead(entity: Entity): WholeState {
  const fields: Record<string, Value> = { ...fieldsFromPlain(shape, writtenOf(entity, shape)) };
  const hidden = wholeStateOf(entity, []).fields;
  // Plain values hold no rows: an export has those beside them.
  for (const field of [timersField, expiryField, ...fieldKeysOf(shape).filter(isTableField)])
    if (hidden[field] !== undefined) fields[field] = hidden[field];
  const about = [...fieldKeysOf(shape), timersField, expiryField];
  return { fields, changedAt: entity.hybridTime, about };
}

function imageOf(entity: Entity): object {
  const { timers, expireAt, hybridTime } = entity;
  const settings = timers.map(({ writer: _writer, sequence: _sequence, ...timer }) => timer);
  return {
    plain: plainOf(entity, shape),
    rows: checkedRows(entity),
    timers: settings,
    expireAt,
    hybridTime,
  };
}

test("whatever an entity holds arrives whole, with timers and expiry, and once", async () => {
  await fc.assert(
    fc.property(steps, (script) => {
      for (const source of play(script).replicas) {
        for (const read of [asKept, asRead]) {
          const copy = Entity.create(name);
          const adoption = adopt(copy, read(source));
          assert.equal(adoption === "written", copy.hybridTime > 0);
          if (adoption === "written") assert.deepEqual(imageOf(copy), imageOf(source));
          else assert.deepEqual(plainOf(source, shape), plainOf(copy, shape));
          const { digest } = copy;
          assert.equal(adopt(copy, read(source)), "same");
          assert.equal(copy.digest, digest);
          assert.deepEqual(imageOf(Entity.decode(name, copy.encode())), imageOf(copy));
        }
      }
    }),
    { numRuns: 300 },
  );
});

test("an envelope arrives whole over the wire, and its sends are confirmed like any other", async () => {
  let sendCount = 0;
  await fc.assert(
    fc.property(steps, (script) => {
      for (const source of play(script).replicas) {
        const envelope = wholeEnvelopeOf(source);
        const copy = Entity.create(name);
        const draft = new Draft({ entity: copy, shape, writer: 8, hybridTime: now });
        draft.envelope.adopt(envelope);
        const commit = draft.finish();
        if (commit !== undefined) copy.apply(onTheWire(commit));
        const { entries, failed, apart, records } = wholeEnvelopeOf(copy);
        assert.deepEqual(
          [entries, failed, apart],
          [envelope.entries, envelope.failed, envelope.apart],
        );
        assert.equal(records.length, envelope.records.length);
        const before = copy.clone();
        turn(copy, 8, now + 1, (later) => later.envelope.confirm(entries));
        copy.merge(before);
        assert.deepEqual([copy.outbox.entries, copy.postponed], [[], undefined]);
        sendCount += entries.length;
      }
    }),
    { numRuns: 200 },
  );
  assert.ok(sendCount > 0);
});

function written(at: number, text: string): Entity {
  const entity = Entity.create(name);
  turn(entity, 5, at * hybridTicksPerMs, ({ live }) => live.register.set(text));
  return entity;
}

function textOf(entity: Entity): string {
  return plainOf(entity, shape).register;
}

test("the later change stays, also if it deleted everything", () => {
  const older = asRead(written(100, "older"));
  const present = written(200, "present");
  assert.equal(adopt(present, older), "later");
  assert.equal(textOf(present), "present");
  const newer = asRead(written(300, "newer"));
  assert.equal(adopt(present, newer, { isDryRun: true }), "written");
  assert.equal(textOf(present), "present");
  assert.equal(adopt(present, newer), "written");
  assert.deepEqual([textOf(present), present.hybridTime], ["newer", 300 * hybridTicksPerMs]);
  turn(present, 5, 400 * hybridTicksPerMs, (draft) => {
    draft.delete();
  });
  assert.equal(adopt(present, newer), "later");
  assert.equal(present.dead, true);
  assert.equal(adopt(present, asRead(written(500, "again"))), "written");
  assert.equal(textOf(present), "again");
});

test("what was edited in a file is written, if nobody has changed the entity since", () => {
  const entity = written(100, "read");
  const edited = { ...asRead(entity), fields: fieldsFromPlain(shape, { register: "edited" }) };
  assert.equal(adopt(entity, edited), "written");
  assert.equal(textOf(entity), "edited");
  assert.equal(adopt(entity, edited), "same");
  turn(entity, 5, 101 * hybridTicksPerMs, ({ live }) => live.register.set("called"));
  assert.equal(adopt(entity, edited), "later");
});

test("a replacement writes over what was changed before it began, and over nothing else", () => {
  const entity = written(200, "present");
  const older = asRead(written(100, "older"));
  const before = 300 * hybridTicksPerMs;
  assert.equal(adopt(entity, older, { before }), "written");
  assert.equal(textOf(entity), "older");
  turn(entity, 5, now + 1, ({ live }) => live.register.set("called"));
  assert.equal(adopt(entity, older, { before }), "later");
  assert.equal(textOf(entity), "called");
});

test("without the time of its last change a state is written where there is none", () => {
  const state = { ...asRead(written(100, "typed")), changedAt: 0 };
  const entity = Entity.create(name);
  assert.equal(adopt(entity, state), "written");
  assert.deepEqual([textOf(entity), entity.hybridTime], ["typed", now]);
  const other = { ...state, fields: fieldsFromPlain(shape, { register: "other" }) };
  assert.equal(adopt(entity, other), "later");
});

test("fields that the definition does not know stay as they are", () => {
  const wider = { ...shape, old: crdt.set<string>(), draft: crdt.text() };
  const entity = Entity.create(name);
  const draft = new Draft({ entity, shape: wider, writer: 5, hybridTime: 100 });
  draft.live.old.add("kept");
  draft.live.draft.insert(0, "kept too");
  draft.live.text.insert(0, "replaced");
  entity.apply(draft.finish()!);
  const state = { ...asRead(entity), fields: fieldsFromPlain(shape, { text: "new" }) };
  assert.equal(adopt(entity, state), "written");
  const { old, draft: text, text: replaced } = plainOf(entity, wider);
  assert.deepEqual([old, text, replaced], [["kept"], "kept too", "new"]);
});

test("what does not fit its field is refused with its path", () => {
  for (const [state, says] of [
    [{ counter: "2" }, /state\.counter: a counter is a number, got the string "2".*Number/],
    [{ lines: { tea: null } }, /state\.lines\.tea: a counter is a number, got null/],
    [{ lines: [1] }, /state\.lines: a map is an object/],
    [{ deep: { a: { b: true } } }, /state\.deep\.a\.b: a counter is a number, got true/],
    [{ flag: 1 }, /state\.flag: a flag is true or false, got 1/],
    [{ tags: "a" }, /state\.tags: a set is a list, got the string "a"/],
    [{ text: null }, /state\.text: a text is a string, got null/],
    [{ regster: "x" }, /unknown field 'regster' \(did you mean 'register'\?\)/],
    [{ settings: { ["k".repeat(600)]: 1 } }, /a key must not be longer than 512 bytes/],
  ] as const) {
    assert.throws(() => fieldsFromPlain(shape, state), says);
  }
});

test("a state that people have made too large is refused; one that was read off an entity is not", () => {
  const large = Object.fromEntries(
    Array.from({ length: 40_000 }, (_, index) => [`key-${index}`, 1]),
  );
  const fields = fieldsFromPlain(shape, { lines: large });
  assert.throws(
    () => adopt(Entity.create(name), { fields, changedAt: 1, about: [] }),
    /too_large|of 1,048,576 bytes/,
  );
  assert.equal(adopt(Entity.create(name), { fields, changedAt: 1 }), "written");
});

test("an import does not write large kept fields again, and still replaces all others", async () => {
  const hidden = { "o/hidden": { a: "x".repeat(1_100_000) } };
  const stateOf = (entity: Entity): object => ({ ...imageOf(entity), hybridTime: 0 });
  await fc.assert(
    fc.property(steps, steps, (one, other) => {
      const [old, source] = [asKept(play(one).replicas[0]!), play(other).replicas[0]!];
      const target = Entity.create(name);
      adopt(target, { ...old, fields: { ...old.fields, ...hidden } });
      const follower = Entity.decode(name, target.encode());
      const draft = new Draft({ entity: target, shape, writer: 10, hybridTime: 2 * now });
      draft.adopt(asRead(source), { before: 2 * now, isDryRun: false });
      const commit = draft.finish();
      if (commit === undefined) return;
      assert.ok(commit.delta.length < 100_000);
      target.apply(commit);
      follower.apply(onTheWire(commit));
      for (const copy of [target, follower, Entity.decode(name, target.encode())]) {
        assert.deepEqual(stateOf(copy), stateOf(source));
        assert.deepEqual(asKept(copy).fields["o/hidden"], hidden["o/hidden"]);
        assert.equal(copy.stateHash(0), target.stateHash(0));
      }
    }),
    { numRuns: 25 },
  );
});
