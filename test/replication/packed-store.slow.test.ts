/** Packed entities: nobody can tell a copy that holds some from one that holds none. */
import assert from "node:assert/strict";
import { test } from "node:test";
import * as fc from "fast-check";
import { crdt } from "../../src/definition/kinds.ts";
import { Copy } from "../../src/replication/copy/copy.ts";
import { putBack } from "../../src/replication/keys/packing.ts";
import { PackedStore } from "../../src/replication/keys/packed-store.ts";
import { DedupeRetention } from "../../src/replication/primary/dedupe-retention.ts";
import { passivate } from "../../src/replication/copy/eviction.ts";
import { Replay } from "../../src/replication/copy/replay.ts";
import type { EntityFactory } from "../../src/replication/replicated-entity.ts";
import { limits } from "../../src/replication/timing.ts";
import type { StateCommit } from "../../src/state/commit.ts";
import { Draft } from "../../src/state/draft.ts";
import { Entity } from "../../src/state/entity.ts";
import { packedDigestOf } from "../../src/state/encoding/first-commit.ts";
import { contentSumOf } from "./support/content-sum.ts";

const shape = { count: crdt.counter(), name: crdt.register("?"), text: crdt.text() };
const names = ["a", "b", "c"].map((key) => `counter/${key}`);
const nobody = { isBusy: () => false, unite: () => undefined };

function turn(
  copy: Copy<Entity>,
  name: string,
  write: (live: Draft<typeof shape>["live"]) => void,
): StateCommit {
  const entity = copy.loadEntity(name) ?? Entity.create(name);
  const draft = new Draft({ entity, shape, writer: 7, hybridTime: entity.hybridTime + 1 });
  write(draft.live);
  const commit = draft.finish();
  assert(commit !== undefined);
  return commit;
}

function copyOf(entities: readonly string[]): Copy<Entity> {
  const copy = new Copy(Entity, "g", { number: 1, process: "a#1" }, "a#1");
  for (const name of entities) copy.appendCommitted(turn(copy, name, ({ count }) => count.add(3)));
  return copy;
}

function packIdle(copy: Copy<Entity>): void {
  passivate(copy, nobody);
  passivate(copy, nobody);
}

function awakeCount(copy: Copy<Entity>): number {
  return [...copy.store.awake].length;
}

test("a packed copy has the same digests and the same image, and goes on", () => {
  const [copy, other] = [copyOf(names), copyOf(names)];
  packIdle(copy);
  assert.deepEqual([awakeCount(copy), awakeCount(other)], [0, 3]);
  const check = (): void => {
    assert.equal(copy.digest(), other.digest());
    for (let share = 0; share < limits.contentShares; share++) {
      assert.equal(contentSumOf(copy, share), contentSumOf(other, share));
    }
    assert.deepEqual(copy.image(undefined), other.image(undefined));
  };
  check();
  assert.equal(awakeCount(copy), 0, "comparing and sending wake nobody");
  for (const each of [copy, other]) {
    each.appendCommitted(turn(each, "counter/b", ({ count }) => count.add(4)));
  }
  assert.equal(awakeCount(copy), 1);
  check();
  packIdle(copy);
  check();
  for (const each of [copy, other])
    each.install(copyOf(["counter/b", "counter/d"]).image(undefined));
  check();
});

test("an entity stays awake while it is changed, read or busy, whatever its size", () => {
  const copy = copyOf(names);
  passivate(copy, nobody);
  copy.appendCommitted(turn(copy, "counter/a", ({ count }) => count.add(1)));
  copy.appendCommitted(turn(copy, "counter/long", ({ name }) => name.set("x".repeat(2_000))));
  passivate(copy, { ...nobody, isBusy: (name) => name === "counter/b" });
  assert.deepEqual(
    [...copy.store.awake].map(([name]) => name),
    ["counter/a", "counter/b", "counter/long"],
  );
  for (let round = 0; round < 3; round++) {
    copy.loadEntity("counter/a");
    passivate(copy, nobody);
  }
  assert.deepEqual(
    [...copy.store.awake].map(([name]) => name),
    ["counter/a"],
  );
});

test("the size of a packed entity is told without building it", (t) => {
  const copy = copyOf(names);
  const size = copy.keys.loadStateBytes("counter/a");
  const received = Copy.fromImage(Entity, copy.image(undefined));
  packIdle(copy);
  const decode = t.mock.method(Entity, "decode");
  assert.deepEqual(
    [copy.keys.loadStateBytes("counter/a"), received.keys.loadStateBytes("counter/a")],
    [size, size],
  );
  assert.equal(decode.mock.callCount(), 0);
});

test("an entity that is unpacked and packed again and again takes no more room", () => {
  const copy = copyOf(names);
  packIdle(copy);
  const { packedBytes } = copy.keys.memory;
  for (let round = 0; round < 20; round++) {
    copy.loadEntity("counter/a");
    packIdle(copy);
  }
  assert.equal(awakeCount(copy), 0);
  assert.ok(copy.keys.memory.packedBytes < 2 * packedBytes);
});

test("a large partition is compacted in slices, while its entities wake, change and are packed", (t) => {
  const many = Array.from({ length: 2 * limits.sliceKeys }, (_, at) => `counter/${at}`);
  const other = copyOf(many);
  const copy = Copy.fromImage(Entity, other.image(undefined));
  const change = (name: string): void => {
    for (const each of [copy, other])
      each.appendCommitted(turn(each, name, ({ count }) => count.add(1)));
  };
  const moves = t.mock.method(PackedStore.prototype, "move");
  const { indexBytes } = copy.keys.memory;
  let at = 0;
  while (at < many.length / 2) change(many[at++]!);
  for (let isFirst = true; isFirst || copy.store.isCompacting; isFirst = false) {
    const name = many[(at++ * 7_919) % many.length]!;
    change(name);
    moves.mock.resetCalls();
    putBack(copy.store, name, nobody);
    assert.ok(moves.mock.callCount() <= limits.sliceKeys);
    if (isFirst) assert.ok(copy.store.isCompacting);
    if (at % 500 === 0) copy.keys.check();
  }
  copy.store.tidy();
  copy.keys.check();
  assert.ok(copy.keys.memory.indexBytes < indexBytes);
  assert.deepEqual(copy.image(undefined), other.image(undefined));
});

test("the expired call records of many entities are dropped in slices", () => {
  const calls = new DedupeRetention<Entity>();
  for (let at = 0; at < 2 * limits.sliceKeys + 1; at++) {
    const entity = { retryBytes: 1, expireCalls: () => (entity.retryBytes = 0) };
    calls.note(`counter/${at}`, { retryBytes: 0, committed: entity } as never);
  }
  calls.set({ time: 1, deliveryDeadline: 0, position: 0 });
  calls.advance(1);
  const left = [];
  for (; calls.isExpiring; left.push(calls.retryBytes))
    calls.expire(limits.sliceKeys, { preserve: () => undefined });
  assert.deepEqual(left, [limits.sliceKeys + 1, 1, 0]);
});

test("a partition packs a few at a time", () => {
  const copy = copyOf(Array.from({ length: limits.passivated + 5 }, (_, at) => `counter/${at}`));
  packIdle(copy);
  assert.equal(awakeCount(copy), 5);
});

test("a whole image goes into the packed store, which shrinks as its entities are used", () => {
  const other = copyOf(names);
  const copy = Copy.fromImage(Entity, other.image(undefined));
  assert.equal(copy.keys.loadStateBytes("counter/a"), other.keys.loadStateBytes("counter/a"));
  assert.deepEqual([...copy.keys.names()], names);
  assert.deepEqual([...copy.store.awake], []);
  for (const name of names) {
    const { packedBytes } = copy.keys.memory;
    for (const each of [copy, other]) {
      each.appendCommitted(turn(each, name, ({ count }) => count.add(1)));
    }
    passivate(copy, { ...nobody, isBusy: () => true });
    assert.ok(copy.keys.memory.packedBytes < packedBytes);
    assert.deepEqual(
      [copy.digest(), copy.image(undefined)],
      [other.digest(), other.image(undefined)],
    );
  }
  assert.equal(copy.keys.memory.packedBytes, 0);
});

/** An empty copy, and a replay of all that it is told. */
function replayed(factory: EntityFactory<Entity> = Entity) {
  const [copy, replay] = [copyOf([]), new Replay(factory, { packedDigest: packedDigestOf })];
  replay.take({ type: "image", image: copy.image(undefined), promised: undefined });
  copy.keepIn({ write: (entry) => replay.take(entry), mark: () => 0 });
  return { copy, again: replay.copy!, replay };
}

test("a replay builds no entity that has one plain commit", () => {
  const { copy, again, replay } = replayed({
    create: () => assert.fail(),
    decode: () => assert.fail(),
  });
  for (const name of names) copy.appendCommitted(turn(copy, name, ({ count }) => count.add(1)));
  replay.end();
  assert.equal(again.digest(), copy.digest());
});

/** The hash of a packed key is computed only when a comparison needs it. */
const withoutHash = (summary: object | undefined) => ({ ...summary, hash: undefined });

test("a replay leaves all to the first who asks about all, and then misses nothing that waits", () => {
  const built: string[] = [];
  const { copy, again, replay } = replayed({
    create: (name) => (built.push(name), Entity.create(name)),
    decode: (name, image) => (built.push(name), Entity.decode(name, image)),
  });
  const other = copyOf(names);
  other.appendCommitted(turn(other, "counter/a", ({ name }) => name.set("x".repeat(600))));
  copy.install(other.image(undefined));
  copy.appendCommitted(turn(copy, "counter/b", ({ count }) => count.add(1)));
  copy.appendCommitted(turn(copy, "counter/c", ({ name }) => name.set("x".repeat(600))));
  replay.end();
  assert.deepEqual(built, []);
  assert.deepEqual(
    [...again.keys.loadCatalog().summaries()].map(([name, each]) => [name, withoutHash(each)]),
    names.map((name) => [name, withoutHash(copy.keys.loadBriefly(name)!.summary())]),
  );
  assert.equal(again.digest(), copy.digest());
});

test("a replay summarizes a small image only if its entity needs background work", () => {
  const { again, replay } = replayed();
  const other = copyOf(names);
  const draft = new Draft({
    entity: other.loadEntity("counter/b")!,
    shape,
    writer: 7,
    hybridTime: 9,
  });
  draft.delete();
  other.appendCommitted(draft.finish()!);
  // The log holds such small images without their summaries.
  replay.take({ type: "image", image: other.image(undefined), promised: undefined });
  replay.end();
  assert.deepEqual(
    [...again.keys.loadCatalog().summaries()].map(([name]) => name),
    ["counter/b"],
  );
  assert.deepEqual(
    withoutHash(again.keys.loadCatalog().summary("counter/a")),
    withoutHash(other.loadEntity("counter/a")!.summary()),
  );
  assert.equal(again.digest(), other.digest());
});

test("a replay applies the commits of a busy entity, so that no later call has to", (t) => {
  const { copy, again, replay } = replayed();
  for (let count = 0; count < 100; count++) {
    copy.appendCommitted(turn(copy, "counter/a", (state) => state.count.add(1)));
  }
  replay.end();
  const apply = t.mock.method(Entity.prototype, "apply");
  assert.equal(again.loadEntity("counter/a")?.digest, copy.loadEntity("counter/a")?.digest);
  assert.equal(apply.mock.callCount(), 0);
});

test("what a replay has left unread forgets calls as the copy did meanwhile", () => {
  const { copy, again, replay } = replayed();
  const remember = (name: string, caller: string, until: number): void => {
    const entity = copy.loadEntity(name) ?? Entity.create(name);
    const draft = new Draft({ entity, shape, writer: 7, hybridTime: entity.hybridTime + 1 });
    const call = { caller, until, number: 1, path: "", received: 0, settled: 0, digest: 0 };
    draft.recordResult({ ...call, outcome: { type: "ok", value: new Uint8Array(0) } });
    copy.appendCommitted(draft.finish()!);
  };
  for (const caller of ["x", "y"]) {
    remember("counter/over", caller, 10);
    remember("counter/open", caller, 30);
  }
  copy.appendWatermark({ time: 20, deliveryDeadline: 0 });
  copy.advance(copy.position + 1, []);
  copy.appendBarrier();
  replay.end();
  assert.deepEqual(
    ["counter/over", "counter/open"].map((name) => again.loadEntity(name)!.dedupe.records().length),
    [0, 2],
  );
  assert.ok(copy.calls.retryBytes > 0);
  assert.equal(again.calls.retryBytes, copy.calls.retryBytes);
});

test("a replay with a packed store sends the same images as the copy, from wherever it once stood", async () => {
  const changes = ["commit", "commit", "append", "append", "reap"] as const;
  const kinds = fc.constantFrom(...changes, "know", "term", "passivate");
  const steps = fc.array(fc.tuple(kinds, fc.nat(7)), { maxLength: 40, size: "max" });
  await fc.assert(
    fc.property(steps, (all) => {
      const { copy, again, replay } = replayed();
      const newest = copyOf([]);
      const stands = [undefined, copy.at];
      for (const [kind, key] of all) {
        const entity = `counter/${key}`;
        if (kind === "term") copy.inherit({ number: stands.length, process: "a#1" }, copy.owners);
        else if (kind === "passivate") passivate(copy, nobody);
        else if (kind === "know") copy.advance(copy.position + 1 - (key % 3), []);
        else {
          const commit =
            kind === "reap"
              ? { entity, writer: 7, sequence: 0, delta: new Uint8Array(0), kind }
              : turn(newest, entity, ({ count }) => count.add(1));
          newest.appendCommitted(commit);
          if (kind !== "append" && copy.isFullyCommitted) copy.appendCommitted(commit);
          else copy.append(commit);
        }
        stands.push(copy.at);
      }
      // It tells the replay what was known to be committed last.
      copy.appendBarrier();
      replay.end();
      // Before its packed store is read, and after.
      for (let pass = 0; pass < 2; pass++) {
        for (const at of stands) assert.deepEqual(sortedImage(again, at), sortedImage(copy, at));
        assert.equal(again.digest(), copy.digest());
      }
    }),
    { numRuns: 300 },
  );
});

function sortedImage(copy: Copy<Entity>, have: Copy["at"] | undefined): object {
  const image = copy.image(have);
  return { ...image, entities: image.entities.toSorted((a, b) => (a.name < b.name ? -1 : 1)) };
}
