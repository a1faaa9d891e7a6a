import assert from "node:assert/strict";
import { test } from "node:test";
import fc from "fast-check";
import { LatticeError } from "../../src/model/error.ts";
import { SessionPositions } from "../../src/routing/session-positions.ts";
import { readToken, writeToken } from "../../src/wire/session-token.ts";

const at = (number: number, process: string, position: number) =>
  ({ term: { number, process }, position }) as const;

test("a session remembers the newest of each partition, whatever is told later", () => {
  const session = new SessionPositions("");
  session.note([{ partition: 3, mark: at(2, "b#1", 7) }]);
  session.note([
    { partition: 3, mark: at(2, "b#1", 6) },
    { partition: 3, mark: at(1, "z#1", 90) },
    { partition: 4, mark: at(1, "a#1", 0) },
  ]);
  assert.deepEqual(session.seenOf(3), at(2, "b#1", 7));
  assert.deepEqual(session.seenOf(4), at(1, "a#1", 0));
  assert.equal(session.seenOf(5), undefined);
  session.note([{ partition: 3, mark: at(2, "c#1", 0) }]);
  assert.deepEqual(
    session.seenOf(3),
    at(2, "c#1", 0),
    "of two terms with a number the later process",
  );
});

test("a token goes on where the session was", () => {
  const session = new SessionPositions("");
  session.note([{ partition: 1023, mark: at(12, "ws://10.0.0.1:7400#1764394234000123", 812_345) }]);
  const next = new SessionPositions(session.token(1024));
  assert.deepEqual(next.seenOf(1023), session.seenOf(1023));
  next.checkCluster(1024);
  assert.throws(() => {
    next.checkCluster(256);
  }, /is from a cluster with 1024 partitions, but this one has 256/);
});

test("tokens keep the positions that were seen last, say if they lack others, and fit into a cookie", () => {
  const logPosition = fc
    .tuple(
      fc.integer({ min: 1, max: 2 ** 40 }),
      fc.constantFrom("a#1", "b#2", "node-ä#17"),
      fc.nat(),
    )
    .map(([number, process, position]) => at(number, process, position));
  const positions = fc.array(fc.tuple(fc.integer({ min: 0, max: 255 }), logPosition), {
    maxLength: 300,
    size: "max",
  });
  fc.assert(
    fc.property(positions, (entries) => {
      const token = { partitionCount: 256, positions: new Map(entries), isPartial: false };
      const text = writeToken(token);
      const { positions: kept, partitionCount, isPartial } = readToken(text);
      const newest = [...token.positions].slice(token.positions.size - kept.size);
      assert.deepEqual([...kept].sort(), newest.sort());
      assert.deepEqual([partitionCount, isPartial], [256, kept.size < token.positions.size]);
      assert.ok(text.length <= 2_048 && kept.size >= Math.min(token.positions.size, 30));
    }),
  );
  const all = Array.from(
    { length: 1_024 },
    (_, p) => [p, at(9, "node-1#1764394234000123", 4_000)] as const,
  );
  const text = writeToken({ partitionCount: 1_024, positions: new Map(all), isPartial: false });
  assert.ok(readToken(text).positions.size >= 100);
  assert.equal(readToken(new SessionPositions(text).token(1_024)).isPartial, true);
  assert.match(text, /^[\w.~-]+$/, "it can stand in a URL and in a header");
});

test("what is no token is refused, whatever it is", () => {
  const good = new SessionPositions("");
  good.note([{ partition: 1, mark: at(1, "a#1", 1) }]);
  const token = good.token(8);
  const isRefused = (error: unknown): boolean =>
    error instanceof LatticeError && error.code === "invalid_argument";
  for (const bad of [
    "%%%",
    "AA",
    "",
    `${token}~`,
    `${token}-1`,
    `${token}.`,
    token.slice(1),
    token.replace("1.8", "1.1"),
  ]) {
    assert.throws(() => readToken(bad), isRefused, bad);
  }
  fc.assert(
    fc.property(fc.string(), (text) => {
      try {
        readToken(text);
      } catch (error) {
        assert.ok(isRefused(error));
      }
    }),
  );
});
