/** Conformance tests for the implementations of `ObjectStore`: S3, a folder, and the simulated. */
import assert from "node:assert/strict";
import { listedMax, type ObjectStore } from "../../features/bucket/stores/object-store.ts";
import { LatticeError } from "../../model/error.ts";
import type { ConformanceCase } from "./conformance-case.ts";

export interface StoreSubject {
  /** Opens a prefix, which starts empty. Each call acts like a separate process. */
  readonly open: (prefix: string) => ObjectStore;
  /** Lets time pass until `promise` settles. */
  readonly wait: <T>(promise: Promise<T>) => Promise<T>;
  readonly end: () => Promise<void>;
}

interface StoreCase {
  readonly name: string;
  readonly run: (store: ObjectStore, subject: StoreSubject) => Promise<void>;
}

/** Returns the conformance cases for object stores. Each runs on the empty prefix `shop`. */
export function storeConformance(
  make: () => StoreSubject | Promise<StoreSubject>,
): readonly ConformanceCase[] {
  return [...objectCases, ...swapCases, ...listCases].map(({ name, run }) => ({
    name,
    async run() {
      const subject = await make();
      try {
        await subject.wait(run(subject.open("shop"), subject));
      } finally {
        await subject.end();
      }
    },
  }));
}

const text = (value: string): Uint8Array => new TextEncoder().encode(value);

async function contentOf(
  store: ObjectStore,
  ...what: Parameters<ObjectStore["get"]>
): Promise<string | undefined> {
  const object = await store.get(...what);
  return object && new TextDecoder().decode(object.bytes);
}

const objectCases: readonly StoreCase[] = [
  {
    name: "an object is missing until it is written, and after it is deleted",
    async run(store) {
      assert.equal(await store.get("data/a"), undefined);
      assert.equal(await store.get("data/a", { offset: 1, length: 1 }), undefined);
      await store.delete("data/a");
      await store.put("data/a", text("one"));
      assert.equal(await contentOf(store, "data/a"), "one");
      await store.delete("data/a");
      assert.equal(await store.get("data/a"), undefined);
    },
  },
  {
    name: "an object is replaced, also by an empty one, and its version changes",
    async run(store) {
      const versions = new Set<string | undefined>();
      for (const content of ["one", "two", ""]) {
        await store.put("a", text(content));
        assert.equal(await contentOf(store, "a"), content);
        versions.add((await store.get("a"))?.version);
      }
      assert.equal(versions.size, 3);
    },
  },
  {
    name: "a range gives the part that the object has, with the version of the whole",
    async run(store) {
      await store.put("a", text("0123456789"));
      const version = (await store.get("a"))?.version;
      for (const [offset, length, part] of [
        [0, 10, "0123456789"],
        [3, 4, "3456"],
        [8, 4, "89"],
        [3, 0, ""],
        [10, 4, ""],
        [50, 4, ""],
      ] as const) {
        assert.deepEqual(await store.get("a", { offset, length }), { bytes: text(part), version });
      }
      await store.put("empty", text(""));
      assert.equal(await contentOf(store, "empty", { offset: 0, length: 4 }), "");
    },
  },
  {
    name: "a large object comes back whole and in parts",
    async run(store) {
      const bytes = new Uint8Array(3_000_001).map((_, index) => index % 251).subarray(7);
      const version = await store.swap("data/large.gz", bytes, undefined);
      assert.deepEqual(await store.get("data/large.gz"), { bytes, version });
      const part = await store.get("data/large.gz", { offset: 2_000_000, length: 100_000 });
      assert.deepEqual(part, { bytes: bytes.subarray(2_000_000, 2_100_000), version });
    },
  },
  {
    name: "a prefix is shared by those who open it, and hidden from others",
    async run(store, { open }) {
      await store.put("a", text("one"));
      assert.equal(await contentOf(open("shop"), "a"), "one");
      assert.equal(await open("sho").get("a"), undefined);
      assert.deepEqual(await open("sho").list(""), []);
    },
  },
  {
    name: "closing fails the requests under way, and not later ones",
    async run(store) {
      const reading = store.get("a");
      store.close();
      await assert.rejects(reading, { code: "unavailable" });
      assert.equal(await store.get("a"), undefined);
    },
  },
];

const racerCount = 8;
const raceCount = 5;

const swapCases: readonly StoreCase[] = [
  {
    name: "a swap writes only over the version that it expects",
    async run(store) {
      const first = await store.swap("head.json", text("one"), undefined);
      assert.ok(first !== undefined);
      assert.equal(await store.swap("head.json", text("two"), undefined), undefined);
      assert.deepEqual(await store.get("head.json"), { bytes: text("one"), version: first });
      const second = await store.swap("head.json", text("two"), first);
      assert.equal(await store.swap("head.json", text("six"), first), undefined);
      assert.deepEqual(await store.get("head.json"), { bytes: text("two"), version: second });
    },
  },
  {
    name: "a swap does not bring back a deleted object",
    async run(store) {
      const version = await store.swap("head.json", text("one"), undefined);
      await store.delete("head.json");
      assert.equal(await store.swap("head.json", text("two"), version), undefined);
      assert.equal(await store.get("head.json"), undefined);
    },
  },
  {
    name: "of racing swaps exactly one wins",
    async run(store, { open }) {
      const racers = Array.from({ length: racerCount }, () => open("shop"));
      for (let race = 0; race < raceCount; race++) {
        const expected = (await store.get("head.json"))?.version;
        const versions = await Promise.all(
          racers.map((racer, index) =>
            racer.swap("head.json", text(`${race} ${index}`), expected).catch(asLost),
          ),
        );
        const winners = versions.flatMap((version, index) =>
          version === undefined ? [] : [{ bytes: text(`${race} ${index}`), version }],
        );
        assert.deepEqual(winners, [await store.get("head.json")]);
      }
    },
  },
];

/** A store may tell a racing writer to try again. */
function asLost(error: unknown): undefined {
  if (error instanceof LatticeError && error.code === "unavailable") return undefined;
  throw error;
}

const writerCount = 16;

const listCases: readonly StoreCase[] = [
  {
    name: "lists the keys directly in a folder, in the order of their bytes",
    async run(store) {
      assert.deepEqual(await store.list("data/"), []);
      const keys = ["data/-", "data/10", "data/9", "data/Z", "data/_", "data/a", "data/a.b"];
      for (const key of [...keys.toReversed(), "data/deep/x", "data2/x", "head.json"]) {
        await store.put(key, text(key));
      }
      assert.deepEqual(await store.list("data/"), keys);
      assert.deepEqual(await store.list(""), ["head.json"]);
      assert.deepEqual(await store.list("data/", "data/9"), keys.slice(3));
      assert.deepEqual(await store.list("data/", "data/5"), keys.slice(2));
      assert.deepEqual(await store.list("data/", "data/a.b"), []);
    },
  },
  {
    name: "a long list comes in pages",
    async run(store) {
      const keys = Array.from({ length: listedMax + 5 }, (_, index) => `data/${10_000 + index}`);
      for (let start = 0; start < keys.length; start += writerCount) {
        const batch = keys.slice(start, start + writerCount);
        await Promise.all(batch.map((key) => store.put(key, text(""))));
      }
      const listed: string[] = [];
      for (;;) {
        const page = await store.list("data/", listed.at(-1));
        if (page.length === 0) break;
        assert.ok(page.length <= listedMax && listed.length < keys.length);
        listed.push(...page);
      }
      assert.deepEqual(listed, keys);
    },
  },
];
