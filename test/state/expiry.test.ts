/** When an entity expires is state like any other, and what has expired stays until it is written. */
import assert from "node:assert/strict";
import { before, test } from "node:test";
import { crdt } from "../../src/definition/kinds.ts";
import { isTermWriter } from "../../src/model/writer.ts";
import { Draft, type DraftOptions } from "../../src/state/draft.ts";
import { Entity } from "../../src/state/entity.ts";
import { outlastingExpiry } from "../../src/state/envelope/expiry.ts";
import { plainOf } from "../../src/state/plain.ts";
import { loadYjs } from "../../src/state/yjs.ts";

const shape = {
  count: crdt.counter(),
  tags: crdt.set<string>(),
  lines: crdt.map(crdt.counter()),
  title: crdt.register("untitled"),
  text: crdt.text(),
};
type Options = Partial<DraftOptions<typeof shape>>;
let time = 0;

before(loadYjs);

function turn(
  entity: Entity,
  writer: number,
  run: (draft: Draft<typeof shape>) => void,
  options: Options = {},
): boolean {
  time += 1;
  const draft = new Draft({ entity, shape, writer, hybridTime: time, ...options });
  run(draft);
  const commit = draft.finish();
  if (commit !== undefined) entity.apply(commit);
  return commit !== undefined;
}

function fill(entity: Entity): void {
  turn(entity, 2, ({ live }) => {
    live.count.add(5);
    live.tags.add("old");
    live.lines.at("old").add(1);
    live.title.set("old");
    live.text.insert(0, "old ");
  });
}

const expired: Options = { hasExpired: true };

test("the time of expiry is the last one set, survives encoding and goes with a delete", () => {
  const entity = Entity.create("f/k");
  assert.deepEqual([entity.expireAt, entity.lapsedAt], [undefined, 0]);
  for (const at of [5_000, 3_000, Infinity, 9_000]) {
    turn(entity, 1, (draft) => {
      draft.expiry.set(at);
    });
    assert.equal(Entity.decode("f/k", entity.encode()).expireAt, at);
  }
  const end = entity.expiryTimer("run")!;
  assert.deepEqual([end.id, end.at, end.operation], ["", 9_000, "run"]);
  turn(entity, 1, (draft) => draft.take(end, end.at));
  const read = Entity.decode("f/k", entity.encode());
  assert.deepEqual([read.expireAt, read.lapsedAt], [9_000, time]);
  assert.equal(read.expiryTimer("run"), undefined);
  turn(entity, 1, (draft) => {
    assert.equal(draft.take(end, end.at), false);
    draft.delete();
  });
  assert.deepEqual([entity.expireAt, entity.lapsedAt], [undefined, 0]);
});

test("a change of the state gives it more time, and never less", () => {
  const entity = Entity.create("f/k");
  const changeUntil = (at: number, run: (draft: Draft<typeof shape>) => void): unknown => {
    turn(entity, 1, (draft) => {
      run(draft);
      draft.expiry.keepUntil(at);
    });
    return entity.expireAt;
  };
  const add = ({ live }: Draft<typeof shape>): void => live.count.add(1);
  assert.equal(
    changeUntil(5, () => undefined),
    undefined,
  );
  assert.equal(changeUntil(5, add), 5);
  assert.equal(changeUntil(4, add), 5);
  const own = (at: number) => (draft: Draft<typeof shape>) => {
    add(draft);
    draft.expiry.set(at);
  };
  assert.equal(changeUntil(9, own(2)), 2);
  assert.equal(changeUntil(9, own(Infinity)), Infinity);
  assert.equal(changeUntil(9, add), Infinity);
});

test("of what two sides of a split say, the later time counts", () => {
  const pairs: readonly (readonly [number, number, number])[] = [
    [5, 9, 9],
    [9, 5, 9],
    [Infinity, 9, Infinity],
    [9, Infinity, Infinity],
  ];
  for (const [mine, theirs, latest] of pairs) {
    const [a, b] = [Entity.create("f/k"), Entity.create("f/k")];
    turn(a, 2, (draft) => {
      draft.expiry.set(mine);
    });
    turn(b, 4, (draft) => {
      draft.expiry.set(theirs);
    });
    a.merge(b);
    assert.equal(a.expireAt, latest);
  }
  // One side has seen it expire, the other has used it on.
  const a = Entity.create("f/k");
  turn(a, 2, (draft) => {
    draft.expiry.set(5);
  });
  const b = a.clone();
  turn(a, 2, (draft) => draft.take(a.expiryTimer("run")!, 5));
  turn(b, 3, (draft) => {
    draft.expiry.set(8);
  });
  a.merge(b);
  assert.deepEqual([a.expireAt, a.lapsedAt], [8, 0]);
});

test("a turn sees nothing of an expired entity, and leaves it as it is if it changes nothing", () => {
  const entity = Entity.create("f/k");
  fill(entity);
  const image = entity.encode();
  const look = ({ live, timers }: Draft<typeof shape>): void => {
    assert.deepEqual([live.count.value, [...live.tags.values()], live.lines.size], [0, [], 0]);
    assert.deepEqual([live.title.value, String(live.text), live.text.length], ["untitled", "", 0]);
    assert.deepEqual(timers.list(), []);
  };
  assert.equal(turn(entity, 2, look, expired), false);
  assert.deepEqual(entity.encode(), image);
});

test("its first change removes all that was there, whoever wrote it", () => {
  for (const writer of [2, 3, 4]) {
    const entity = Entity.create("f/k");
    fill(entity);
    turn(entity, 2, (draft) => {
      draft.expiry.set(7);
      const input = new Uint8Array(0);
      draft.timers.set({ id: "t", operation: "run", at: 9, every: undefined, input });
    });
    const begin = ({ live }: Draft<typeof shape>): void => live.count.add(1);
    turn(entity, writer, begin, expired);
    const anew = { count: 1, tags: [], lines: {}, title: "untitled", text: "" };
    assert.deepEqual(plainOf(entity, shape), anew);
    const expireAt = isTermWriter(writer) ? undefined : outlastingExpiry;
    assert.deepEqual([entity.expireAt, entity.timers], [expireAt, []]);
    assert.deepEqual(plainOf(Entity.decode("f/k", entity.encode()), shape), anew);
  }
});

test("what was written meanwhile on the other side of a split stays", () => {
  const entity = Entity.create("f/k");
  fill(entity);
  const other = entity.clone();
  turn(
    entity,
    3,
    ({ live }) => {
      live.tags.add("new");
      live.count.add(1);
      live.text.insert(0, "new ");
    },
    expired,
  );
  turn(other, 4, ({ live }) => {
    live.tags.add("kept");
    live.count.add(2);
    live.title.set("kept");
    live.text.insert(4, "kept");
  });
  entity.merge(other);
  other.merge(entity);
  assert.deepEqual(plainOf(other, shape), plainOf(entity, shape));
  const { text, ...rest } = plainOf(entity, shape);
  assert.deepEqual(rest, { count: 3, tags: ["kept", "new"], lines: {}, title: "kept" });
  assert.deepEqual(text.trim().split(" ").toSorted(), ["kept", "new"]);
});

test("a turn may delete what has expired", () => {
  const entity = Entity.create("f/k");
  fill(entity);
  turn(
    entity,
    2,
    (draft) => {
      draft.delete();
    },
    expired,
  );
  assert.deepEqual([entity.dead, entity.stateBytes], [true, 0]);
});

test("only what may expire is woken for it", () => {
  const entity = Entity.create("f/k");
  turn(entity, 1, (draft) => {
    draft.live.count.add(1);
    draft.expiry.set(5);
  });
  assert.equal(entity.summary().wakeAt, 5);
  turn(entity, 1, (draft) => {
    draft.expiry.set(Infinity);
  });
  assert.equal(entity.summary().wakeAt, Infinity);
});
