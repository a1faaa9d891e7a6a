/** Copies of partitions that are larger than any message. */
import assert from "node:assert/strict";
import { test } from "node:test";
import * as fc from "fast-check";
import { concatBytes } from "../../../src/codec/concat-bytes.ts";
import { chunksOf } from "../../../src/model/chunked.ts";
import { bytesOf } from "../../../src/model/cold-image.ts";
import { imageBytes } from "../../../src/runtime/partitions/image-contents.ts";
import { cutImage, ImageAssembly } from "../../../src/runtime/partitions/image-pieces.ts";
import type {
  ImageMessage,
  ImagePiece,
  LongMessage,
} from "../../../src/wire/replication-messages.ts";
import { VirtualCluster } from "../../node/support/virtual-cluster.ts";
import { snapshotOf } from "./support/messages.ts";

const from = "a#1";

/** A snapshot with entities and log commits of these sizes. */
function snapshot(entities: readonly number[], log: readonly number[]): ImageMessage {
  return snapshotOf(
    entities.map((size, index) => ({
      name: `ledger/${index}`,
      image: new Uint8Array(size),
    })),
    log.map((size, index) => ({
      position: index,
      commit: { entity: "ledger/0", writer: 1, sequence: index, delta: new Uint8Array(size) },
    })),
  );
}

/** Gives the parts to an assembly, and returns what comes out of it, each entity in one array. */
function join(assembly: ImageAssembly, parts: readonly (LongMessage | ImagePiece)[]): unknown[] {
  return parts
    .map((message) => assembly.take(from, { partition: 1, message }))
    .filter((whole) => whole !== undefined)
    .map((whole) => {
      const { copy } = whole as ImageMessage;
      const entities = copy.entities.map(({ name, image }) => ({
        name,
        image: concatBytes(chunksOf(bytesOf(image))),
      }));
      return { ...whole, copy: { ...copy, entities } };
    });
}

test("an image that was cut comes out of its pieces as it was, whatever its parts", async () => {
  const sizes = fc.array(fc.nat(300), { maxLength: 20 });
  await fc.assert(
    fc.property(sizes, sizes, fc.integer({ min: 1, max: 1_000 }), (entities, log, pieceBytes) => {
      const message = snapshot(entities, log);
      const parts = [...cutImage(message, 1, pieceBytes)];
      assert.deepEqual(join(new ImageAssembly(), parts), [message]);
      const rests = parts.filter((part) => part.rest !== undefined);
      assert.deepEqual(rests, parts.slice(-1), "only the last one brings the message itself");
    }),
  );
});

test("no piece is much longer than it may be, whatever an entity weighs", () => {
  const message = snapshot([10, 40_000_000, 0, 70_000, 5], []);
  const parts = [...cutImage(message, 1, 65_536)];
  for (const part of parts) {
    assert.ok(imageBytes(part) < 2 * 65_536);
  }
  assert.deepEqual(join(new ImageAssembly(), parts), [message]);
});

test("an image that misses a piece is lost, and the next one is not", () => {
  const parts = [...cutImage(snapshot([50, 50, 50, 50], []), 1, 60)];
  assert.ok(parts.length >= 3);
  for (const lost of parts.keys()) {
    const assembly = new ImageAssembly();
    assert.deepEqual(join(assembly, parts.toSpliced(lost, 1)), []);
    const next = snapshot([60, 60], [60]);
    assert.deepEqual(join(assembly, [...cutImage(next, 2, 60)]), [next]);
  }
});

test("pieces of two images never make one", () => {
  const first = [...cutImage(snapshot([50, 50, 50], []), 1, 60)];
  const second = [...cutImage(snapshot([51, 51, 51], []), 2, 60)];
  const assembly = new ImageAssembly();
  assert.deepEqual(join(assembly, [...first.slice(0, 1), ...second.slice(1)]), []);
});

test("a link that breaks ends the images that were under way over it", () => {
  const parts = [...cutImage(snapshot([50, 50, 50], []), 1, 60)];
  const assembly = new ImageAssembly();
  join(assembly, parts.slice(0, 1));
  assembly.drop(from);
  assert.deepEqual(join(assembly, parts.slice(1)), []);
});

test("a partition larger than any message is copied to a node that joins", async () => {
  const cluster = new VirtualCluster(1);
  const settings = { partitionCount: 1, replicas: 3 };
  await cluster.form(["a"], settings);
  const text = "x".repeat(500_000);
  // 20 MB; a message has at most 16 MiB.
  const keys = Array.from({ length: 40 }, (_, index) => `big-${index}`);
  const client = await cluster.client("client-1", ["a"]);
  for (const key of keys) await cluster.settled(client.get("ledger", key).keep(text));
  await cluster.start("b", settings);
  await cluster.until("b is an owner", () => cluster.isWhole, 60_000);
  for (const key of keys) {
    const copies = ["a", "b"].map((host) =>
      cluster.node(host).parts.partitions.replica(0)?.committedEntity(`ledger/${key}`),
    );
    assert.equal(copies[1]?.digest, copies[0]?.digest, key);
  }
  assert.deepEqual(cluster.lines("error"), []);
  await cluster.end();
});
