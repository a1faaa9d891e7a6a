import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import * as fc from "fast-check";
import { hash53 } from "../../src/codec/hash53.ts";
import { murmur3 } from "../../src/codec/murmur3.ts";
import { lazyLimits } from "../../src/state/encoding/node-bytes.ts";
import { Entity } from "../../src/state/entity.ts";
import { plainOf } from "../../src/state/plain.ts";
import { loadYjs } from "../../src/state/yjs.ts";
import { name, onTheWire, play, shape, shuffled, steps, turn, writers } from "./histories.ts";
import { viewOf } from "./view-of.ts";

const usualLimits = { ...lazyLimits };
before(loadYjs);
before(() => Object.assign(lazyLimits, { fieldBytesMin: 0 }));
after(() => Object.assign(lazyLimits, usualLimits));

function lazyCopy(entity: Entity): Entity {
  return Entity.decode(name, entity.encode(), { stateBytes: entity.stateBytes });
}

function assertPacksAlike(entity: Entity, eager: Entity): void {
  assert.deepEqual(entity.pack(), { bytes: eager.encodeChunked(), summary: eager.summary() });
}

test("a lazily decoded entity has the bytes, hash and size of an eager one after any commits", async () => {
  await fc.assert(
    fc.property(steps, fc.nat(), (script, order) => {
      const { replicas, commits } = play(script);
      let eager = replicas[1]!;
      if (order % 2 === 0) turn(eager, 7, 1, ({ live }) => live.tags.add("é".repeat(600)));
      let lazy = eager;
      for (const commit of shuffled(commits, order)) {
        lazy = lazyCopy(lazy);
        eager = Entity.decode(name, eager.encode());
        for (const entity of [lazy, eager]) entity.apply(onTheWire(commit));
        assertPacksAlike(lazy, eager);
        assertPacksAlike(eager, eager);
      }
      assert.deepEqual(plainOf(lazyCopy(lazy), shape), plainOf(eager, shape));
      const merged = lazyCopy(replicas[0]!);
      merged.merge(lazyCopy(lazy));
      replicas[0]!.merge(eager);
      assert.equal(merged.stateHash(), replicas[0]!.stateHash());
    }),
    { numRuns: 150 },
  );
});

test("an encoded map keeps its writers when another takes their place in the vector", () => {
  const eager = Entity.create(name);
  for (const writer of [2, 4]) turn(eager, writer, 1, ({ live }) => live.tags.add(`by ${writer}`));
  const lazy = lazyCopy(eager);
  for (const { context } of [lazy, eager]) {
    context.advance(6, 1);
    context.retire([2]);
  }
  assertPacksAlike(lazy, eager);
});

test("a lazily decoded entity does not depend on the buffer that it was read from", () => {
  const entity = Entity.create(name);
  turn(entity, writers[0], 1, ({ live }) => {
    live.register.set("open");
    live.tags.add("gift");
  });
  const image = Buffer.from(entity.encode());
  const lazy = Entity.decode(name, image, { stateBytes: entity.stateBytes });
  image.fill(0);
  assert.deepEqual(plainOf(lazy, shape), plainOf(entity, shape));
});

test("a malformed value fails a foreign image at once, and a trusted one at each use", () => {
  const entity = Entity.create(name);
  turn(entity, writers[0], 1, ({ live }) => {
    live.settings.set("good", 1);
    live.settings.set("bad", 0xabcd);
  });
  const image = Buffer.from(entity.encode());
  image[image.indexOf("cdabcd", "hex")] = 0xc1;
  assert.throws(() => Entity.decode(name, image), { code: "incompatible" });
  const { settings } = viewOf(Entity.decode(name, image, { stateBytes: entity.stateBytes }), shape);
  assert.equal(settings.get("good"), 1);
  assert.throws(() => settings.get("bad"), { code: "incompatible" });
  assert.throws(() => [...settings.values()], { code: "incompatible" });
});

test("the hash of an image of any length and alignment is made of two murmur3 hashes", () => {
  const all = Uint8Array.from({ length: 300 }, (_, at) => at * 37);
  for (let start = 0; start <= all.length; start += 1) {
    const bytes = all.subarray(start);
    const high = murmur3(bytes, 0x9747b28c) & 0x1fffff;
    assert.equal(hash53(bytes), high * 2 ** 32 + murmur3(bytes, 0));
  }
});

test("an encoded map shares an image's buffer only if it fills most of it", () => {
  const eager = Entity.create(name);
  turn(eager, 2, 1, ({ live }) => live.tags.add("x".repeat(600)));
  const image = eager.encode();
  const sharesWith = (buffer: Uint8Array): boolean => {
    buffer.set(image);
    const lazy = Entity.decode(name, buffer.subarray(0, image.length), eager);
    assertPacksAlike(lazyCopy(lazy), eager);
    const [, node] = lazy.contents.entries(false)[0]!;
    return node.type === "dict" && node.encoded!.bytes.buffer === buffer.buffer;
  };
  assert.equal(sharesWith(new Uint8Array(image.length)), true);
  assert.equal(sharesWith(new Uint8Array(3 * image.length)), false);
});
