import assert from "node:assert/strict";
import { test } from "node:test";
import * as fc from "fast-check";
import type { EndedCall } from "../../src/state/envelope/call-record.ts";
import { DedupeTable } from "../../src/state/envelope/dedupe.ts";
import { Draft } from "../../src/state/draft.ts";
import { Entity } from "../../src/state/entity.ts";
import { callDigest, type Outcome } from "../../src/state/envelope/outcome.ts";

const none: Outcome = { type: "ok", value: new Uint8Array(0) };
const numbered = (byte: number): Outcome => ({ type: "ok", value: Uint8Array.of(byte) });

type Call = Partial<EndedCall> & { readonly number: number };

function ended(call: Call): EndedCall {
  const { number, received = 1, settled = 1 } = call;
  const digest = number * 7;
  return { caller: "c", path: "", until: 100, digest, outcome: none, ...call, received, settled };
}

function record(entity: Entity, call: Call, writer = 1, at = 1): void {
  const draft = new Draft({ entity, shape: {}, writer, hybridTime: at });
  draft.recordResult(ended(call));
  entity.apply(draft.finish()!);
}

/** What the table says of a call whose caller says nothing new. */
function known(
  { dedupe }: Pick<Entity, "dedupe">,
  number: number,
  path = "",
  caller = "c",
): string {
  return dedupe.lookup(caller, { number, path }, { received: 0, settled: 0 }).type;
}

test("a call that was recorded is answered with its outcome, also on another owner", () => {
  const entity = Entity.create("f/k");
  const outcome: Outcome = {
    type: "failed",
    code: "failed_precondition",
    message: "out of stock",
    data: Uint8Array.of(1, 2),
  };
  record(entity, { number: 3, outcome });
  const other = Entity.decode("f/k", entity.encode());
  const call = { number: 3, path: "", received: 1, settled: 1 };
  assert.deepEqual(other.dedupe.lookup("c", call, call), {
    type: "hit",
    outcome,
    digest: 21,
    until: 100,
  });
  assert.deepEqual(
    [known(other, 4), known(other, 3, "1"), known(other, 3, "", "d")],
    ["new", "new", "new"],
  );
});

test("a call whose answer its caller has is forgotten and does not run again", () => {
  const entity = Entity.create("f/k");
  record(entity, { number: 3 });
  record(entity, { number: 5, received: 5 });
  assert.deepEqual(
    [3, 4, 5].map((n) => known(entity, n)),
    ["forgotten", "forgotten", "hit"],
  );
  assert.equal(entity.dedupe.records().length, 1);
  // What the call itself says counts as well.
  const call = { number: 6, path: "", received: 7, settled: 0 };
  assert.equal(entity.dedupe.lookup("c", call, call).type, "forgotten");
});

test("what a caller has received does not fall when an older call comes late", () => {
  const entity = Entity.create("f/k");
  record(entity, { number: 9, received: 8 });
  record(entity, { number: 8, received: 2 });
  assert.equal(known(entity, 7), "forgotten");
  assert.deepEqual([known(entity, 8), known(entity, 9)], ["hit", "hit"]);
});

test("what came of a call is over with the call, and not when its asker has the answer", () => {
  const entity = Entity.create("f/k");
  for (const path of ["1", "2", "1.1"])
    record(entity, { number: 3, path, received: 3, settled: 3 });
  record(entity, { number: 4, received: 4, settled: 3 });
  assert.deepEqual(
    ["1", "2", "1.1", "3"].map((path) => known(entity, 3, path)),
    [...["hit", "hit", "hit"], "new"],
  );
  record(entity, { number: 6, path: "1", received: 5, settled: 5 });
  assert.deepEqual(
    ["1", "2", "1.1", "3"].map((path) => known(entity, 3, path)),
    [...["forgotten", "forgotten", "forgotten"], "forgotten"],
  );
  assert.deepEqual(
    entity.dedupe.records().map(({ number }) => number),
    [6],
  );
});

test("calls of an outbox keep one record: the highest number applied", () => {
  const entity = Entity.create("f/k");
  for (const number of [1_024, 2_048, 2_049]) record(entity, { number, received: number });
  assert.equal(entity.dedupe.records().length, 1);
  assert.deepEqual(
    [2_048, 2_049, 3_072].map((n) => known(entity, n)),
    ["forgotten", "hit", "new"],
  );
});

test("what is settled stays known until none of it can come again", () => {
  const entity = Entity.create("f/k");
  record(entity, { number: 1, until: 900 });
  record(entity, { number: 2, received: 2, until: 50 });
  record(entity, { number: 3, received: 3, until: 60, caller: "d" });
  const copy = Entity.decode("f/k", entity.encode());
  for (const each of [entity, copy]) {
    each.expireCalls(500);
    assert.equal(known(each, 1), "forgotten", "its copies may come until 900");
    assert.equal(known(each, 3, "", "d"), "new");
    each.expireCalls(901);
    assert.equal(known(each, 1), "new");
    assert.equal(each.retryBytes, 0);
  }
});

test("it remembers as many callers and results as there are, and lets go of them at their end", () => {
  const entity = Entity.create("f/k");
  const callers = 20_000;
  for (let n = 0; n < callers; n += 1) {
    record(entity, { caller: `c${n}`, number: 1, until: n < 5 ? 70 : 50 });
  }
  record(entity, {
    caller: "large",
    number: 1,
    outcome: { type: "ok", value: new Uint8Array(2 ** 20) },
  });
  assert.ok(entity.retryBytes > 2 ** 20 && entity.retryBytes < 2 ** 20 + callers * 400);
  assert.equal(known(entity, 1, "", "c77"), "hit");
  const copy = entity.clone();
  copy.expireCalls(60);
  assert.deepEqual(
    copy.dedupe.records().map(({ caller }) => caller),
    ["c0", "c1", "c2", "c3", "c4", "large"],
  );
  assert.equal(known(entity, 1, "", "c77"), "hit", "a clone forgets by itself");
  assert.equal(entity.stateHash(60), copy.stateHash(60), "what has expired means nothing");
  assert.notEqual(entity.stateHash(50), copy.stateHash(50));
});

test("one caller with many calls that are not settled costs no more per call", () => {
  const table = new DedupeTable();
  const calls = 50_000;
  for (let number = 1; number <= calls; number += 1) {
    table.record(ended({ number, path: "1", received: 1, settled: 1 }), number);
  }
  assert.equal(table.records().length, calls);
  table.record(ended({ number: calls + 1, received: calls, settled: calls }), calls + 1);
  assert.deepEqual(
    table.records().map(({ number }) => number),
    [calls, calls + 1],
  );
});

test("a sender that says so is forgotten at the end of its last attempt", () => {
  const entity = Entity.create("f/k");
  record(entity, { caller: "@1:f/a", number: 1_024, received: 1_024, until: 10_000 });
  record(entity, { caller: "@1:f/b", number: 1_024, received: 1_024, until: 10_000 });
  // This sweep schedules the next one for much later, and the notice must bring it forward.
  entity.expireCalls(1);
  const before = entity.clone();
  const draft = new Draft({ entity, shape: {}, writer: 2, hybridTime: 5 });
  draft.envelope.endCalls({ caller: "@1:f/a", below: 1_025, until: 70 });
  draft.envelope.endCalls({ caller: "@1:f/b", below: 1_024, until: 70 });
  draft.envelope.endCalls({ caller: "@1:f/c", below: 1_024, until: 70 });
  entity.apply(draft.finish()!);
  entity.expireCalls(70);
  assert.equal(known(entity, 1_024, "", "@1:f/a"), "hit");
  entity.expireCalls(71);
  assert.equal(known(entity, 1_024, "", "@1:f/a"), "new");
  assert.equal(known(entity, 1_024, "", "@1:f/b"), "hit", "that call may come again");
  assert.equal(before.dedupe.records(71).length, 2, "a clone keeps its own records");
});

test("the table outlives a delete of the entity, and holds it until its calls are over", () => {
  const entity = Entity.create("f/k");
  record(entity, { number: 1 });
  const draft = new Draft({ entity, shape: {}, writer: 1, hybridTime: 5 });
  draft.delete();
  draft.recordResult(ended({ number: 2 }));
  entity.apply(draft.finish()!);
  assert.ok(entity.dead);
  assert.deepEqual([known(entity, 1), known(entity, 2)], ["hit", "hit"]);
  record(entity, { number: 3 });
  assert.ok(entity.dead, "recording a result does not revive it");
  assert.ok(entity.mayBeReaped(6));
  assert.deepEqual([entity.mayComeAgain(100), entity.mayComeAgain(101)], [true, false]);
});

test("a call that ran on both sides of a fork is answered the same everywhere", () => {
  for (const rightAt of [10, 20]) {
    const left = Entity.create("f/k");
    const right = Entity.create("f/k");
    record(left, { number: 1, outcome: numbered(3) }, 1, 20);
    record(right, { number: 1, outcome: numbered(2) }, 2, rightAt);
    left.merge(right);
    right.merge(left);
    for (const side of [left, right]) {
      const call = { number: 1, path: "", received: 1, settled: 1 };
      assert.deepEqual(side.dedupe.lookup("c", call, call), {
        type: "hit",
        outcome: numbered(2),
        digest: 7,
        until: 100,
      });
    }
  }
});

test("a copy knows which answers a caller has, also if that came with a call that had run before", () => {
  const entity = Entity.create("f/k");
  record(entity, { number: 4 });
  record(entity, { number: 5 });
  record(entity, { number: 4, received: 4 }, 2);
  const copy = Entity.decode("f/k", entity.encode());
  for (const each of [entity, copy]) {
    assert.deepEqual(
      [3, 4, 5].map((number) => known(each, number)),
      ["forgotten", "hit", "hit"],
    );
  }
});

test("the digest of a call tells operations and inputs apart", () => {
  const digests = [
    callDigest("add", Uint8Array.of(1)),
    callDigest("add", Uint8Array.of(2)),
    callDigest("sub", Uint8Array.of(1)),
    callDigest("add", Uint8Array.of()),
  ];
  assert.equal(new Set(digests).size, digests.length);
  assert.ok(digests.every(Number.isSafeInteger));
  assert.equal(callDigest("add", Uint8Array.of(1)), digests[0]);
});

const call = fc.record({
  caller: fc.constantFrom("a", "b"),
  number: fc.integer({ min: 1, max: 12 }),
  path: fc.constantFrom("", "1"),
  back: fc.nat(4),
  until: fc.integer({ min: 1, max: 40 }),
});

test("it answers like a list of all calls that are neither settled nor over", async () => {
  await fc.assert(
    fc.property(fc.array(call, { maxLength: 30 }), fc.nat(40), (calls, watermark) => {
      let table = new DedupeTable();
      const all: EndedCall[] = [];
      for (const [at, { caller, number, path, back, until }] of calls.entries()) {
        const settled = Math.max(1, number - back);
        const next = ended({ caller, number, path, until, received: settled, settled });
        if (table.lookup(caller, next, next).type !== "new") continue;
        table.record(next, at);
        all.push(next);
        if (at % 5 === 4) table = table.clone();
      }
      const settledOf = (caller: string): number =>
        Math.max(0, ...all.filter((each) => each.caller === caller).map((each) => each.settled));
      const live = all.filter((each) => each.number >= settledOf(each.caller));
      assert.equal(table.records().length, live.length);
      table.expire(watermark);
      for (const each of live) {
        if (each.until < watermark) continue;
        assert.equal(table.lookup(each.caller, each, { received: 0, settled: 0 }).type, "hit");
      }
      if (
        live.every(({ until }) => until < watermark) &&
        all.every(({ until }) => until < watermark)
      ) {
        assert.deepEqual([table.records(watermark).length, table.bytes], [0, 0]);
      }
    }),
  );
});

test("a mark that moves in place equals a new record, and changes no clone or earlier listing", async () => {
  const step = fc.record({
    caller: fc.constantFrom("a", "b"),
    late: fc.constantFrom(0, 0, 0, 3),
    unanswered: fc.constantFrom(0, 0, 0, 4),
    until: fc.nat(100),
    path: fc.constantFrom("", "", "", "", "1"),
    outcome: fc.constantFrom(none, none, none, numbered(1)),
    after: fc.constantFrom("", "", "", "clone", "list", "end", "expire"),
  });
  await fc.assert(
    fc.property(fc.array(step, { minLength: 40, maxLength: 80 }), (steps) => {
      const table = new DedupeTable();
      let model = new DedupeTable();
      const kept: [actual: () => unknown, expected: unknown][] = [];
      for (const [at, { late, unanswered, after, ...rest }] of steps.entries()) {
        const number = at + 10 - late;
        const call = ended({ ...rest, number, received: number - unanswered, settled: at + 2 });
        // A clone owns none of its records, so it never changes one in place.
        model = model.clone();
        for (const each of [table, model]) {
          each.record(call, at);
          if (after === "end") each.endBelow(call.caller, number + 1, 5);
          if (after === "expire") each.expire(at);
        }
        if (after === "clone") {
          const clone = table.clone();
          kept.push([() => clone.records(), model.records()]);
        } else if (after === "list") {
          const list = table.records();
          kept.push([() => list, model.records()]);
        }
        assert.equal(table.bytes, model.bytes);
        assert.deepEqual(
          table.lookup(call.caller, call, call),
          model.lookup(call.caller, call, call),
        );
      }
      assert.deepEqual(table.records(), model.records());
      for (const [actual, expected] of kept) assert.deepEqual(actual(), expected);
    }),
  );
});
