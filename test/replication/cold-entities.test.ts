/** A copy with cold entities behaves like one without, and reads them only when it must. */
import assert from "node:assert/strict";
import { test } from "node:test";
import * as fc from "fast-check";
import { crdt } from "../../src/definition/kinds.ts";
import type { Chunked } from "../../src/model/chunked.ts";
import { byteCountOf, bytesOf } from "../../src/model/cold-image.ts";
import { PlacedImage, type Place, type StoredEntity } from "../../src/replication/keys/cold.ts";
import { checkpoint, evict, fold, pack } from "../../src/replication/copy/eviction.ts";
import { freeze } from "../../src/replication/copy/images.ts";
import { Copy } from "../../src/replication/copy/copy.ts";
import type { JournalEntry, LazyImage } from "../../src/replication/copy/journal.ts";
import { Replay } from "../../src/replication/copy/replay.ts";
import { changeLimits } from "../../src/replication/keys/changed-image.ts";
import { limits } from "../../src/replication/timing.ts";
import { Draft } from "../../src/state/draft.ts";
import { packedDigestOf } from "../../src/state/encoding/first-commit.ts";
import { Entity } from "../../src/state/entity.ts";
import type { Commit } from "../../src/wire/replication-messages.ts";
import { lowerLimits } from "../features/bucket/lower-limits.ts";
import { caseCount } from "../support/is-thorough.ts";
import { contentSumOf } from "./support/content-sum.ts";

const shape = { text: crdt.register(""), count: crdt.counter() };
const names = ["a", "b", "c", "d"].map((key) => `note/${key}`);

function emptyCopy(): Copy<Entity> {
  return new Copy(Entity, "g", { number: 1, process: "a#1" }, "a#1");
}

/** A commit that writes `length` characters, and records its call if `until` is given. */
function writing(copy: Copy<Entity>, name: string, length: number, until?: number): Commit {
  const entity = copy.keys.loadBriefly(name) ?? Entity.create(name);
  const draft = new Draft({ entity, shape, writer: 7, hybridTime: entity.hybridTime + 1 });
  draft.live.text.set(String(entity.hybridTime).padEnd(length, "x"));
  if (until !== undefined) {
    const call = { until, number: 1, path: "", received: 0, settled: 0, digest: 0 };
    const outcome = { type: "ok", value: new Uint8Array(0) } as const;
    draft.recordResult({ ...call, caller: `caller ${entity.hybridTime}`, outcome });
  }
  return draft.finish()!;
}

function moveWatermark(copy: Copy<Entity>, time: number): void {
  copy.appendWatermark({ time, deliveryDeadline: 0 });
  copy.advance(copy.position + 1, []);
}

function checksums(copy: Copy<Entity>): number[] {
  const contents = Array.from({ length: limits.contentShares }, (_, at) => contentSumOf(copy, at));
  return [copy.digest(), ...contents];
}

/** A copy with a journal in memory, whose cleaning makes earlier places unreadable. */
class Journaled {
  readonly copy = emptyCopy();
  readonly images: Chunked[] = [];
  readonly unsynced: (() => void)[] = [];
  readonly #entries: JournalEntry[] = [];
  #cleaning: { readonly image: LazyImage; readonly from: number } | undefined;
  readableFrom = 0;
  readCount = 0;

  constructor() {
    this.write({ type: "image", image: this.copy.image(undefined), promised: undefined });
    this.copy.keepIn({ write: (entry) => this.write(entry), mark: () => 0 }, { cold: this });
  }

  read({ address }: Place): Chunked {
    if (address < this.readableFrom) throw new Error("the segment is gone");
    this.readCount += 1;
    return this.images[address]!;
  }

  write(entry: JournalEntry): void {
    if (entry.type === "image") this.#append(entry.image.entities);
    const isEviction = entry.type === "evicted";
    this.#entries.push(isEviction ? { ...entry, entities: this.#append(entry.entities) } : entry);
  }

  #append(entities: readonly StoredEntity[]): StoredEntity[] {
    return entities.map(({ name, image, summary, placed }) => {
      const address = this.images.push(bytesOf(image)) - 1;
      const place = { address, byteCount: byteCountOf(image), crc: 0 };
      this.unsynced.push(() => placed?.(place));
      return { name, summary, image: new PlacedImage(this, place) };
    });
  }

  sync(): void {
    for (const report of this.unsynced.splice(0)) report();
  }

  evictAll(): void {
    pack(this.copy, Infinity);
    evict(this.copy, Infinity);
    this.sync();
  }

  /** Begins a full image, or finishes the one that has begun. */
  clean(): void {
    if (this.#cleaning === undefined) {
      this.#cleaning = { image: this.copy.lazyImage(undefined), from: this.images.length };
      return;
    }
    const { image, from } = this.#cleaning;
    this.#append([...image.entities]);
    image.release();
    this.sync();
    this.readableFrom = from;
    this.#cleaning = undefined;
  }

  /** Replays the whole journal, as if nothing had been cleaned. */
  replayed(): Copy<Entity> {
    this.readableFrom = 0;
    const replay = new Replay(Entity, { packedDigest: packedDigestOf, cold: this });
    for (const entry of this.#entries) replay.take(entry);
    replay.end();
    return replay.copy!;
  }
}

function filled(): Journaled {
  const log = new Journaled();
  for (const name of names) log.copy.appendCommitted(writing(log.copy, name, 3_000));
  return log;
}

test("checksums, sizes, images and a replay read no cold entity", () => {
  const [log, { copy: awake }] = [filled(), filled()];
  log.evictAll();
  for (const copy of [log.copy, log.replayed()]) {
    assert.deepEqual(checksums(copy), checksums(awake));
    assert.equal(copy.keys.loadStateBytes("note/a"), awake.keys.loadStateBytes("note/a"));
    assert.equal(copy.image(undefined).entities.length, 4);
    const { coldKeys, packedBytes, awakeBytes } = copy.keys.memory;
    assert.deepEqual([coldKeys, packedBytes, awakeBytes, log.readCount], [4, 0, 0, 0]);
  }
});

test("the least recently used entity is packed first, and the first packed is evicted first", () => {
  const log = filled();
  const { copy } = log;
  pack(copy, 1);
  copy.loadEntity("note/a");
  copy.loadEntity("note/b");
  pack(copy, 1);
  assert.deepEqual(
    names.filter((name) => !copy.keys.peek(name)),
    ["note/c"],
  );
  pack(copy, Infinity);
  assert.equal(evict(copy, 1), copy.keys.memory.evictingBytes);
  assert.equal(copy.keys.memory.coldKeys, 0, "its bytes stay until they are synced");
  log.sync();
  assert.deepEqual(
    names.filter((name) => copy.keys.isCold(name)),
    ["note/c"],
  );
});

test("an entity that was only read, or came in an image, goes cold without another write", () => {
  const log = new Journaled();
  log.copy.install(filled().copy.image(undefined));
  log.sync();
  log.evictAll();
  log.copy.loadEntity("note/a");
  log.evictAll();
  assert.deepEqual([log.copy.keys.memory.coldKeys, log.images.length], [4, 4]);
});

test("an entity that cannot be read throws every time, and stays as it was", () => {
  const log = filled();
  log.evictAll();
  log.readableFrom = Infinity;
  for (const use of ["load", "loadBriefly"] as const) {
    assert.throws(() => log.copy.keys[use]("note/a"), /segment is gone/);
  }
  log.readableFrom = 0;
  assert.equal(log.copy.loadEntity("note/a")?.digest, filled().copy.loadEntity("note/a")?.digest);
});

test("comparing contents reads a cold entity once for each set of live call records", () => {
  const [log, awake] = [new Journaled(), emptyCopy()];
  for (const copy of [log.copy, awake]) {
    for (const until of [10, 20]) copy.appendCommitted(writing(copy, "note/a", 5, until));
  }
  log.evictAll();
  const readCounts = [1, 10, 11, 20, 21].map((time) => {
    for (const copy of [log.copy, awake]) moveWatermark(copy, time);
    assert.deepEqual(checksums(log.copy), checksums(awake));
    return log.readCount;
  });
  assert.deepEqual(readCounts, [1, 1, 2, 2, 2]);
});

test("the watermark keeps moving until the call records in an installed image have expired", () => {
  const source = emptyCopy();
  source.appendCommitted(writing(source, names[0]!, 10, 100));
  const copy = Copy.fromImage(Entity, source.image(undefined));
  assert.deepEqual([copy.keys.memory.packedKeys, copy.calls.isDue], [1, true]);
  moveWatermark(copy, 100);
  assert.equal(copy.calls.isDue, true);
  moveWatermark(copy, 101);
  assert.equal(copy.calls.isDue, false);
});

test("an entity that is read and forgets a call during cleaning learns its new place", () => {
  const log = new Journaled();
  const { copy } = log;
  for (const until of [10, 20]) copy.appendCommitted(writing(copy, "note/a", 5, until));
  log.evictAll();
  const { digest } = copy.loadEntity("note/a")!;
  log.clean();
  moveWatermark(copy, 15);
  log.clean();
  log.evictAll();
  assert.equal(copy.loadEntity("note/a")?.digest, digest);
});

test("a frozen copy shows a cold entity as it was, and keeps only its place", () => {
  const log = filled();
  const { digest } = log.copy.loadEntity("note/a")!;
  log.evictAll();
  const frozen = freeze(log.copy, (bytes) => assert.ok(bytes < 1_000));
  log.copy.appendCommitted(writing(log.copy, "note/a", 5));
  assert.equal(frozen.glance("note/a")?.digest, digest);
});

/** Makes a small change to `note/a`, which is committed only after it was logged, as in a cluster. */
function count(copy: Copy<Entity>): void {
  const entity = copy.loadEntity("note/a")!;
  const draft = new Draft({ entity, shape, writer: 7, hybridTime: entity.hybridTime + 1 });
  draft.live.count.add(1);
  copy.append(draft.finish()!);
  copy.advance(copy.position + 1, []);
}

test("a packed entity that was only read is neither encoded nor hashed again", (t) => {
  const { copy } = filled();
  pack(copy, Infinity);
  for (const method of ["encodeChunked", "summary"] as const)
    t.mock.method(Entity.prototype, method, () => assert.fail(method));
  copy.loadEntity("note/a");
  pack(copy, Infinity);
  assert.equal(copy.keys.memory.packedKeys, 4);
});

test("a cold entity is written again only after several changes, and a larger one after more", () => {
  const imageCounts = [20_000, 200_000].map((length) => {
    const log = new Journaled();
    log.copy.appendCommitted(writing(log.copy, "note/a", length));
    for (let round = 0; round < 60; round++) {
      count(log.copy);
      log.evictAll();
      assert.ok(log.copy.keys.isCold("note/a"));
    }
    log.copy.appendBarrier();
    assert.deepEqual(checksums(log.replayed()), checksums(log.copy));
    return log.images.length;
  });
  assert.deepEqual(imageCounts, [4, 2]);
});

test("cleaning folds the commits from before it, and keeps those that come meanwhile", () => {
  const [log, { copy: model }] = [filled(), filled()];
  log.evictAll();
  for (let half = 0; half < 2; half++) {
    [log.copy, model].forEach(count);
    log.evictAll();
    log.clean();
  }
  assert.ok(log.copy.keys.memory.changeBytes > 0);
  assert.equal(log.copy.loadEntity("note/a")!.stateHash(), model.loadEntity("note/a")!.stateHash());
});

test("a checkpoint writes each change once, and leaves packed entities in memory", () => {
  const log = filled();
  const imageCounts = [true, false, true, false].map((isChanged) => {
    if (isChanged) count(log.copy);
    pack(log.copy, Infinity);
    while (checkpoint(log.copy, 1) > 0);
    log.sync();
    return log.images.length;
  });
  assert.deepEqual([imageCounts, log.copy.keys.memory.packedKeys], [[4, 4, 5, 5], 4]);
});

test("a replay applies no commit that a later eviction replaces", (t) => {
  const log = filled();
  log.evictAll();
  for (let round = 0; round < 100; round++) count(log.copy);
  log.evictAll();
  t.mock.method(Entity.prototype, "apply", () => assert.fail());
  log.readCount = 0;
  assert.deepEqual([log.replayed().digest(), log.readCount], [log.copy.digest(), 0]);
});

test("no order of changes, evictions, cleaning and snapshots makes a difference", async (t) => {
  lowerLimits(t, changeLimits, { shareMax: Infinity, countFactor: 1 / 4 });
  const step = fc.tuple(fc.nat(999), fc.constantFrom(...names), fc.constantFrom(5, 900, 3_000));
  await fc.assert(
    fc.property(fc.array(step, { maxLength: 80, size: "max" }), (steps) => {
      const [log, model] = [new Journaled(), emptyCopy()];
      const { copy } = log;
      const both = (act: (each: Copy<Entity>) => void): void => [copy, model].forEach(act);
      both((each) => each.advance(1, []));
      for (const [choice, name, size] of steps) {
        const commit = writing(model, name, size, model.calls.time + (choice % 5));
        const actions = [
          () => both((each) => each.appendCommitted(commit)),
          () => {
            both((each) => each.append(commit));
            log.evictAll();
            both((each) => each.advance(each.position + 1, []));
          },
          () => {
            model.appendCommitted(commit);
            copy.install(model.image(size === 5 ? undefined : copy.at));
          },
          () => both((each) => moveWatermark(each, each.calls.time + 1)),
          () => assert.equal(copy.loadEntity(name)?.digest, model.loadEntity(name)?.digest),
          () => assert.deepEqual(checksums(copy), checksums(model)),
          () => pack(copy, 10 * size),
          () => evict(copy, size),
          () => {
            both((each) => each.appendCommitted(commit));
            log.evictAll();
          },
          () => fold(copy, size, "cheap"),
          () => checkpoint(copy, size),
          () =>
            assert.deepEqual(
              checksums(Copy.fromImage(Entity, copy.image(undefined))),
              checksums(model),
            ),
          () => log.sync(),
          () => log.clean(),
          () => {
            log.unsynced.length = 0;
            copy.store.writeBack.abandon();
          },
        ];
        actions[choice % actions.length]!();
        copy.keys.check();
      }
      pack(copy, Infinity);
      assert.deepEqual(checksums(copy), checksums(model));
      fold(copy, Infinity, "any");
      log.evictAll();
      const { coldKeys, awakeBytes, packedBytes, evictingBytes } = copy.keys.memory;
      assert.deepEqual(
        [coldKeys, awakeBytes, packedBytes, evictingBytes],
        [model.keys.size, 0, 0, 0],
      );
      const check = (each: Copy<Entity>): void => {
        assert.deepEqual(checksums(each), checksums(model));
        for (const name of names) each.loadEntity(name);
        assert.deepEqual(checksums(each), checksums(model));
        assert.equal(each.keys.memory.coldBytes, 0);
      };
      check(copy);
      copy.appendBarrier();
      check(log.replayed());
    }),
    { numRuns: caseCount(200), seed: 1 },
  );
});
