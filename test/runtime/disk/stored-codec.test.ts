import assert from "node:assert/strict";
import { test } from "node:test";
import { crc32 } from "node:zlib";
import * as fc from "fast-check";
import { MalformedBytes } from "../../../src/codec/malformed.ts";
import { blankSummary } from "../../../src/model/entity-summary.ts";
import { decodeStored, encodeStored } from "../../../src/runtime/disk/stored-codec.ts";

const anyHead = fc.oneof(
  fc.constant({ type: "stored" } as const),
  fc.maxSafeNat().map((committed) => ({ type: "evicted", committed }) as const),
);
const anyEntity = fc.record({
  name: fc.string({ unit: "grapheme" }),
  image: fc.array(fc.uint8Array({ maxLength: 200, size: "max" }), { maxLength: 3 }),
  summary: fc.nat().map((digest) => ({ ...blankSummary, digest })),
  placed: fc.constant(() => {}),
});

const join = (chunks: readonly Uint8Array[]) => new Uint8Array(Buffer.concat(chunks));

test("the writer and the reader of a record agree on each entity and its place", async () => {
  await fc.assert(
    fc.property(anyHead, fc.array(anyEntity), fc.nat(), (head, given, address) => {
      const { bytes, placements } = encodeStored(head, given);
      const record = join(bytes);
      const entities = given.map(({ name, summary, image: chunks }, index) => {
        const { offset, byteCount, crc } = placements[index]!;
        const image = join(chunks);
        assert.deepEqual([record.slice(offset, offset + byteCount), crc], [image, crc32(image)]);
        return { name, summary, image, place: { address: address + offset, byteCount, crc } };
      });
      assert.deepEqual(decodeStored(record, address), { ...head, entities });
    }),
  );
});

test("a record that ends within an entity is malformed", async () => {
  await fc.assert(
    fc.property(anyEntity, fc.nat(), (entity, cut) => {
      const record = join(encodeStored({ type: "stored" }, [entity]).bytes);
      const rest = record.subarray(0, 2 + (cut % (record.length - 2)));
      assert.throws(() => decodeStored(rest, 0), MalformedBytes);
    }),
  );
});
