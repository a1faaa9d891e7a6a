import assert from "node:assert/strict";
import { test } from "node:test";
import fc from "fast-check";
import { decodeValue, encodeValue } from "../../../src/codec/value-bytes.ts";
import { errorCodes, LatticeError } from "../../../src/model/error.ts";
import { decodeNote, encodeNote } from "../../../src/runtime/context/journal/notes.ts";
import { effects, stepKinds } from "../../../src/runtime/context/journal/step.ts";

const plain = { noNullPrototype: true };
const maybe = <T>(value: fc.Arbitrary<T>) => fc.option(value, { nil: undefined });
const text = fc.string({ unit: "grapheme" });
const count = fc.maxSafeNat();
const word = fc.nat({ max: 2 ** 32 - 1 });
const error = fc
  .tuple(
    fc.constantFrom(...errorCodes),
    fc.oneof(text, fc.constant("half a pair: \ud83d")),
    fc.record({ indeterminate: fc.boolean(), key: maybe(text), data: maybe(fc.array(text)) }),
  )
  .map((parts) => new LatticeError(...parts));
const step = fc.record(
  {
    kind: fc.constantFrom(...stepKinds),
    effect: fc.constantFrom(...effects),
    key: text,
    operation: text,
    digest: text,
    repeat: count,
    ordinal: count,
    madeAt: count,
    readingCount: count,
    seenAt: count,
    drawn: fc.tuple(count, count),
    hadRandom: fc.boolean(),
    pinsDraws: fc.boolean(),
    answer: maybe(fc.oneof(fc.uint8Array(), error)),
  },
  plain,
);
const steps = fc.array(step, { maxLength: 3 });
const script = fc.record(
  { steps, seed: maybe(fc.tuple(word, word, word, word)), readings: fc.array(count) },
  plain,
);
const retry = fc.record(
  {
    expected: steps,
    others: steps,
    epochs: fc.array(fc.tuple(text, count)).map((entries) => new Map(entries)),
    fallback: maybe(script),
    tried: fc.array(text),
    isExplained: fc.boolean(),
    fallbackLevel: fc.nat(2),
    mayNeedNewTime: fc.boolean(),
  },
  plain,
);
const opening = fc.record(
  {
    script,
    retry: maybe(retry),
    isComplete: fc.boolean(),
    isUndoing: fc.boolean(),
    stallCount: count,
  },
  plain,
);
const note = fc.record(
  {
    added: script,
    opening: maybe(opening),
    hasEarlierIds: fc.boolean(),
    salt: maybe(fc.double({ min: 0, max: 1, noNaN: true })),
  },
  plain,
);

test("a note reads as it was written, and begins with the draws, as 0.7.0 expects", () => {
  fc.assert(
    fc.property(note, (written) => {
      const bytes = encodeNote(written);
      assert.deepEqual(decodeNote(bytes), written);
      const { seed = null, readings } = written.added;
      assert.deepEqual((decodeValue(bytes) as unknown[]).slice(0, 2), [seed, readings]);
    }),
  );
});

test("a note of 0.7.0 gives its draws", () => {
  const { added } = decodeNote(encodeValue([null, [1_000, 2]]));
  assert.deepEqual(added, { steps: [], seed: undefined, readings: [1_000, 2] });
});

test("a stored note of 0.8.0 gives its salt, and the call that pins its draws", () => {
  const stored = "k8CSzQPoAcQnBAAAAAAAANA/AQgAAAlnYXRld2F5L2cGY2hhcmdlAWQBAQEBAgEA";
  const { salt, added } = decodeNote(Buffer.from(stored, "base64"));
  assert.equal(salt, 0.25);
  assert.deepEqual(
    added.steps.map(({ key, pinsDraws }) => [key, pinsDraws]),
    [["gateway/g", true]],
  );
});
