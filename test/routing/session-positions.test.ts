import assert from "node:assert/strict";
import { test } from "node:test";
import * as fc from "fast-check";
import { LatticeError } from "../../src/model/error.ts";
import { labelFor, withSearched, type SeenPosition } from "../../src/model/log-position.ts";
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

test("tokens are read as they were written, and are small", async () => {
  const logPosition = fc
    .tuple(
      fc.integer({ min: 1, max: 2 ** 40 }),
      fc.constantFrom("a#1", "b#2", "node-ä#17"),
      fc.nat(),
    )
    .map(([number, process, position]) => at(number, process, position));
  const positions = fc.array(fc.tuple(fc.integer({ min: 0, max: 255 }), logPosition), {
    maxLength: 300,
  });
  await fc.assert(
    fc.property(positions, fc.boolean(), fc.nat(9), (entries, isPartial, step) => {
      const settled = new Set(entries.map(([p]) => p).filter((p) => p % step === 0));
      const token = { partitionCount: 256, positions: new Map(entries), isPartial, settled };
      assert.deepEqual(readToken(writeToken(token)), token);
    }),
  );
  const session = new SessionPositions("");
  session.note(range(0, 256));
  const text = session.token(256);
  assert.ok(text.length < 2_600, `${text.length} characters for 256 partitions`);
  assert.match(text, /^[\w.~-]+$/, "it can stand in a URL and in a header");
});

function range(from: number, to: number): SeenPosition[] {
  const mark = at(9, "node-1#1764394234000123", 4_000);
  return Array.from({ length: to - from }, (_, index) => ({ partition: from + index, mark }));
}

test("a token leaves out what only searches have seen, and only if it would outgrow a cookie", () => {
  let session = new SessionPositions("");
  const goOn = (seen: readonly SeenPosition[]) => {
    session.note(seen);
    session = new SessionPositions(session.token(1_024));
    const { positions, isPartial } = readToken(session.token(1_024));
    return [positions.size, isPartial];
  };
  assert.deepEqual(goOn(withSearched(range(0, 1), range(1, 200))), [200, false]);
  assert.deepEqual(goOn(withSearched(range(1, 2), range(0, 200))), [200, false]);
  assert.deepEqual(goOn(withSearched([], range(200, 380))), [380, false]);
  assert.deepEqual(goOn(withSearched([], range(380, 500))), [2, true]);
  assert.deepEqual(goOn(withSearched(range(2, 3), range(3, 9))), [3, true]);
  const forgotten = () => [0, 1, 2, 3].filter((partition) => session.hasForgotten(partition));
  assert.deepEqual(forgotten(), [2, 3]);
  goOn([...range(2, 3), labelFor(2, "confirmed")]);
  assert.deepEqual(forgotten(), [3]);
  assert.deepEqual(goOn(range(0, 1_024)), [1_024, true]);
});

test("a token of calls alone stays whole, however long it is", () => {
  const session = new SessionPositions("");
  session.note(range(0, 1_024));
  const { positions, isPartial } = readToken(session.token(1_024));
  assert.deepEqual([positions.size, isPartial], [1_024, false]);
});

test("what is no token is refused, whatever it is", async () => {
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
  await fc.assert(
    fc.property(fc.string(), (text) => {
      try {
        readToken(text);
      } catch (error) {
        assert.ok(isRefused(error));
      }
    }),
  );
});
