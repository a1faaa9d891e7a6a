/** When a node is short of memory, by what it uses, garbage included. */
import assert from "node:assert/strict";
import { test } from "node:test";
import {
  ampleShare,
  fullShare,
  MemoryPressureMonitor,
  tightShare,
} from "../../../src/runtime/partitions/memory-pressure-monitor.ts";
import { memoryShare } from "../../../src/platform/node/node-memory.ts";

function watch() {
  const heard: string[] = [];
  const memory = { used: 0, share: () => memory.used };
  const memoryMonitor = new MemoryPressureMonitor({
    self: "a",
    memory,
    events: {
      tell: ({ type }) => {
        heard.push(type);
      },
    },
    ownersOf: (partition) => (partition === 0 ? ["a", "b"] : ["b", "c"]),
    broadcast: ({ level, percent }) => {
      heard.push(`${level} ${percent}`);
    },
    roomMaker: {
      makeRoom: (node) => {
        heard.push(`room on ${node}`);
      },
      hasRoom: () => {
        heard.push("grow");
      },
    },
  });
  return {
    memoryMonitor,
    memory,
    /** What it does about these readings. */
    after: (...shares: readonly number[]): string[] => {
      heard.length = 0;
      for (const share of shares) {
        memory.used = share;
        memoryMonitor.look();
      }
      return [...heard];
    },
  };
}

test("a node becomes tight, then full, and ample again far below", () => {
  const { memoryMonitor, after } = watch();
  assert.deepEqual(after(0.5, 0.79), []);
  assert.deepEqual(after(tightShare), ["tight 80", "room on a"]);
  assert.deepEqual(after(0.81, 0.82), []);
  assert.deepEqual(after(fullShare), ["memory.full", "full 85", "room on a"]);
  assert.deepEqual(after(0.7, 0.84, 0.7, 0.84), ["full 84", "room on a", "full 84", "room on a"]);
  assert.equal(memoryMonitor.level, "full");
  assert.deepEqual(after(ampleShare - 0.01), ["memory.free", "ample 64", "grow"]);
});

test("garbage alone changes nothing, however often it is collected", () => {
  const { after } = watch();
  // V8 lets a heap of which 55 % are needed grow to 77 %.
  const heard = after(...Array.from({ length: 50 }, (_, n) => (n % 5 === 0 ? 0.55 : 0.7)));
  assert.deepEqual(new Set(heard), new Set(["grow"]));
});

test("a key needs room on all its owners, and one of a cache less", () => {
  const { memoryMonitor, after } = watch();
  const full = (isCache: boolean): unknown[] =>
    [0, 1].map((partition) => memoryMonitor.fullOwner(partition, isCache));
  memoryMonitor.heard("c", { type: "memory", level: "full", percent: 86 });
  assert.deepEqual(
    [full(false), full(true)],
    [
      [undefined, "c"],
      [undefined, undefined],
    ],
  );
  after(0.95);
  assert.deepEqual(
    [full(false), full(true)],
    [
      ["a", "c"],
      ["a", undefined],
    ],
  );
  memoryMonitor.lost("c");
  assert.deepEqual([memoryMonitor.isTight(0), memoryMonitor.isTight(1)], [true, false]);
});

test("memory is read with every few hundred new keys too: a loop of calls leaves no other time", () => {
  const { memoryMonitor, memory } = watch();
  memory.used = 0.9;
  const found = Array.from({ length: 1_000 }, () => memoryMonitor.fullOwner(0, false));
  assert.deepEqual([found.at(0), found.at(-1)], [undefined, "a"]);
});

test("the container counts where it has less room than the heap", () => {
  const use = { heapUsed: 300, heapMax: 1_000, semiSpace: 0, external: 100, base: 50 };
  assert.equal(memoryShare({ ...use, containerMax: Infinity }), 0.3);
  assert.equal(memoryShare({ ...use, containerMax: 500 }), 0.9);
});

test("without a container, the heap's limit also bounds the pages of tables", () => {
  const use = { heapUsed: 1e8, heapMax: 2e9, semiSpace: 0, external: 1.8e9, base: 0 };
  assert.equal(memoryShare({ ...use, containerMax: Infinity }), 0.9);
});

test("large young spaces need room in the old part of the heap, and all need it in the container", () => {
  const mebibyte = 1024 * 1024;
  const use = { heapUsed: 64 * mebibyte, heapMax: 256 * mebibyte, external: 0, base: 0 };
  const shareWith = (semiSpace: number, container = Infinity): number =>
    memoryShare({ ...use, semiSpace: semiSpace * mebibyte, containerMax: container * mebibyte });
  assert.deepEqual([shareWith(16), shareWith(64), shareWith(512)], [0.25, 0.4, 0.5]);
  assert.equal(shareWith(16, 128), 0.75);
});
