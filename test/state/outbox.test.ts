import assert from "node:assert/strict";
import { test } from "node:test";
import type { CommitLike } from "../../src/state/commit-like.ts";
import { Draft } from "../../src/state/draft.ts";
import { Entity } from "../../src/state/entity.ts";
import { outboxBytesMax, sendsMax } from "../../src/state/envelope/outbox.ts";
import type { SendRequest } from "../../src/state/envelope/send.ts";

let time = 0;

function turn(
  entity: Entity,
  writer: number,
  run: (draft: Draft) => void,
  made?: (commit: CommitLike) => void,
): void {
  time += 1;
  const draft = new Draft({ entity, shape: {}, writer, hybridTime: time });
  run(draft);
  const commit = draft.finish();
  if (commit === undefined) return;
  entity.apply(commit);
  // As it travels: others have nothing of it but the bytes.
  const { writer: by, sequence, delta } = commit;
  made?.({ entity: entity.name, writer: by, sequence, delta });
}

function target(key: string, bytes = 1) {
  return { functionName: "shop", key, operation: "sell", input: new Uint8Array(bytes) };
}

test("sent calls wait in order, with rising numbers, until they are confirmed", () => {
  const entity = Entity.create("f/k");
  turn(entity, 1, (draft) => {
    draft.envelope.send(target("a"));
    draft.envelope.send(target("b"));
  });
  turn(entity, 1, (draft) => draft.envelope.send(target("c")));
  const copy = Entity.decode("f/k", entity.encode());
  assert.deepEqual(
    copy.outbox.entries.map((entry) => entry.key),
    ["a", "b", "c"],
  );
  const numbers = copy.outbox.entries.map((entry) => entry.number);
  assert.deepEqual(
    numbers,
    numbers.toSorted((a, b) => a - b),
  );
  assert.equal(new Set(numbers).size, 3);
  turn(copy, 2, (draft) => draft.envelope.confirm(copy.outbox.entries.slice(0, 2)));
  assert.deepEqual(
    copy.outbox.entries.map((entry) => entry.key),
    ["c"],
  );
  turn(copy, 1, (draft) => draft.envelope.send(target("d")));
  assert.ok(copy.outbox.entries[1]!.number > numbers[2]!);
});

test("what was sent outlives a delete of the entity, sent before it or in the same turn", () => {
  const entity = Entity.create("f/k");
  turn(entity, 1, (draft) => {
    draft.envelope.send(target("before"));
  });
  turn(entity, 1, (draft) => {
    draft.envelope.send(target("beside"));
    draft.delete();
  });
  assert.ok(entity.dead);
  assert.deepEqual(
    entity.outbox.entries.map((entry) => entry.key),
    ["before", "beside"],
  );
});

test("merging forks keeps both sides' calls and what either side has confirmed stays confirmed", () => {
  const left = Entity.create("f/k");
  turn(left, 1, (draft) => draft.envelope.send(target("shared")));
  const right = left.clone();
  turn(left, 1, (draft) => draft.envelope.confirm(left.outbox.entries));
  turn(left, 1, (draft) => draft.envelope.send(target("left")));
  turn(right, 2, (draft) => draft.envelope.send(target("right")));
  left.merge(right);
  right.merge(left);
  assert.deepEqual(
    left.outbox.entries.map((entry) => entry.key),
    ["left", "right"],
  );
  assert.deepEqual(right.outbox.entries, left.outbox.entries);
});

test("a full outbox refuses the turn, and one that could never hold it says so", () => {
  const entity = Entity.create("f/k");
  const refused = { code: "overloaded" };
  const neverFits = { code: "too_large" };
  turn(entity, 1, (draft) => {
    for (let count = 0; count < sendsMax; count += 1) draft.envelope.send(target("a"));
    assert.throws(() => draft.envelope.send(target("a")), neverFits);
  });
  assert.equal(entity.outbox.entries.length, sendsMax);
  assert.throws(() => turn(entity, 1, (draft) => draft.envelope.send(target("a"))), refused);
  const other = Entity.create("f/k");
  const large = target("a", outboxBytesMax / 2);
  turn(other, 1, (draft) => draft.envelope.send(large));
  assert.throws(() => turn(other, 1, (draft) => draft.envelope.send(large)), refused);
  const both = (draft: Draft): void => [large, large].forEach((one) => draft.envelope.send(one));
  assert.throws(() => turn(Entity.create("f/k"), 1, both), neverFits);
});

const trace = "00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01";

test("the trace of a sent call is kept with it, in changes, in copies and where copies merge", () => {
  const entity = Entity.create("f/k");
  const copy = Entity.create("f/k");
  turn(
    entity,
    1,
    (draft) => {
      draft.envelope.send({ ...target("a"), trace });
      draft.envelope.send(target("b"));
    },
    (delta) => copy.apply(delta),
  );
  const traces = ({ outbox }: Entity): unknown => outbox.entries.map((entry) => entry.trace);
  assert.deepEqual(traces(entity), [trace, undefined]);
  assert.deepEqual(copy.outbox.entries, entity.outbox.entries);
  const decoded = Entity.decode("f/k", entity.encode());
  assert.deepEqual(decoded.outbox.entries, entity.outbox.entries);
  assert.equal(decoded.stateHash(), copy.stateHash());
  const right = copy.clone();
  turn(right, 2, (draft) => draft.envelope.send({ ...target("c"), trace }));
  copy.merge(right);
  assert.deepEqual(traces(copy), [trace, undefined, trace]);
  turn(copy, 1, (draft) => draft.envelope.confirm(copy.outbox.entries));
  assert.deepEqual(traces(copy), []);
});

test("a call that was refused for good keeps its trace, and is sent anew in it", () => {
  const entity = Entity.create("f/k");
  const copy = Entity.create("f/k");
  const change = (run: (draft: Draft) => void): void => {
    turn(entity, 1, run, (delta) => copy.apply(delta));
  };
  change((draft) => {
    draft.envelope.send({ ...target("a"), trace });
    draft.envelope.send(target("b"));
  });
  change((draft) => {
    for (const sent of entity.outbox.entries) {
      draft.envelope.park(sent, { code: "not_found", message: "no such thing" });
    }
  });
  const decoded = Entity.decode("f/k", copy.encode());
  for (const { outbox } of [entity, copy, decoded]) {
    assert.deepEqual(
      outbox.failed.map((failed) => failed.trace),
      [trace, undefined],
    );
  }
  change((draft) => {
    for (const failed of entity.outbox.failed) draft.envelope.resendFailed(failed);
  });
  assert.deepEqual(
    copy.outbox.entries.map((entry) => entry.trace),
    [trace, undefined],
  );
  assert.equal(copy.stateHash(), entity.stateHash());
});

test("a sent call takes a byte more than its target and input, plus its trace and principal", () => {
  const sizeOf = (request: SendRequest): number => {
    time = 0;
    let size = 0;
    turn(
      Entity.create("f/k"),
      1,
      (draft) => draft.envelope.send(request),
      (commit) => (size = commit.delta.length),
    );
    return size;
  };
  const plain = sizeOf(target("a"));
  assert.equal(plain, "0100010107000473686f7001610473656c6c010000".length / 2);
  assert.equal(sizeOf({ ...target("a"), trace }), plain + 26);
  assert.equal(sizeOf({ ...target("a"), principal: "ann" }), plain + 1 + "ann".length);
});

test("on whose behalf a call was sent is kept with it, in changes and in copies", () => {
  const entity = Entity.create("f/k");
  turn(entity, 1, (draft) => draft.envelope.send({ ...target("a"), principal: "ann" }));
  const copy = Entity.decode("f/k", entity.encode());
  assert.equal(copy.outbox.entries[0]?.principal, "ann");
  assert.equal(copy.stateHash(), entity.stateHash());
});

test("a send whose trace has an id of zeros is read without it, from a change and from a copy", () => {
  const entity = Entity.create("f/k");
  let delta = new Uint8Array(0);
  turn(
    entity,
    1,
    (draft) => draft.envelope.send({ ...target("a"), trace }),
    (commit) => (delta = commit.delta.slice()),
  );
  const other = Entity.create("f/k");
  const change = { entity: "f/k", writer: 1, sequence: 1 };
  other.apply({ ...change, delta: delta.fill(0, -25, -9) });
  const tracesOf = ({ outbox }: Entity) => outbox.entries.map((entry) => entry.trace);
  assert.deepEqual(tracesOf(other), [undefined]);
  const image = entity.encode();
  const at = Buffer.from(image).indexOf(Buffer.from("4bf92f35", "hex"));
  assert.deepEqual(tracesOf(Entity.decode("f/k", image.fill(0, at, at + 16))), [undefined]);
  assert.throws(() => Entity.decode("f/k", entity.encode().fill(8, at - 2, at - 1)), {
    code: "incompatible",
    message: /unknown form of a sent call/,
  });
});
