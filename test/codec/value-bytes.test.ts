import assert from "node:assert/strict";
import { test } from "node:test";
import * as fc from "fast-check";
import { Packr, Unpackr } from "msgpackr";
import { decodeValue, encodeValue } from "../../src/codec/value-bytes.ts";
import { LatticeError } from "../../src/model/error.ts";
import { checkValue } from "../../src/model/value-check.ts";
import { maxEncodedDepth, type Value } from "../../src/model/value.ts";
import { anyBytes, anyValue } from "./values.ts";

function hex(text: string): Uint8Array {
  return Uint8Array.from(Buffer.from(text, "hex"));
}

function refused(bytes: Uint8Array, message: RegExp): void {
  assert.throws(
    () => decodeValue(bytes),
    (error: unknown) => {
      assert.ok(error instanceof LatticeError);
      assert.equal(error.code, "invalid_argument");
      assert.match(error.message, message);
      return true;
    },
  );
}

test("every value comes back as it was", async () => {
  await fc.assert(
    fc.property(anyValue, (value) => {
      assert.deepEqual(decodeValue(encodeValue(value)), value);
    }),
    { numRuns: 300 },
  );
});

test("the bytes are MessagePack as anybody else writes and reads it", () => {
  const golden: readonly (readonly [Value, string])[] = [
    [null, "c0"],
    [false, "c2"],
    [true, "c3"],
    [127, "7f"],
    [-1, "ff"],
    [200, "ccc8"],
    [1.5, "cb3ff8000000000000"],
    ["tea", "a3746561"],
    [Uint8Array.of(1, 2), "c4020102"],
    [[1, "a"], "9201a161"],
    [{ quantity: 2 }, "81a87175616e7469747902"],
  ];
  for (const [value, bytes] of golden) {
    assert.equal(Buffer.from(encodeValue(value)).toString("hex"), bytes);
    assert.deepEqual(decodeValue(hex(bytes)), value);
  }
});

test("a value has the same bytes as msgpackr gives it", async () => {
  const packr = new Packr({ useRecords: false, variableMapSize: true });
  const edges = [0, 0x7f, 0x80, 0xff, 0x100, 0xffff, 0x10000, 0xffffffff, 2 ** 32, -1, -33];
  const low = [-0x20, -0x80, -0x81, -0x8000, -0x8001, -(2 ** 31), -(2 ** 31) - 1, 0.5];
  const lengths = fc.constantFrom(0, 1, 15, 16, 31, 32, 255, 256, 65_535, 65_536);
  const sized = lengths.chain((length) =>
    fc.constantFrom<Value>(
      ...["a".repeat(length), "ä".repeat(length / 2), new Uint8Array(length)],
      ...[
        new Array<number>(length).fill(1),
        Object.fromEntries(new Array(length).fill(2).map((two, at) => [`k${at}`, two])),
      ],
    ),
  );
  const number = fc.oneof(fc.constantFrom(...edges, ...low), fc.nat(70_000), fc.maxSafeInteger());
  await fc.assert(
    fc.property(fc.oneof(number, sized, anyValue), (value) => {
      const bytes = encodeValue(value);
      assert.equal(Buffer.from(bytes).toString("hex"), packr.pack(value).toString("hex"));
      assert.deepEqual(decodeValue(bytes), value);
    }),
  );
});

test("reads every integer and length form, also those that msgpackr never writes", () => {
  const golden: readonly (readonly [string, Value])[] = [
    ["cc05", 5],
    ["cd0100", 256],
    ["ce80000000", 2 ** 31],
    ["cf0000000100000000", 2 ** 32],
    ["d0ff", -1],
    ["d18000", -32_768],
    ["d280000000", -(2 ** 31)],
    ["d3ffffffffffffffff", -1],
    ["d3ffffffff00000000", -(2 ** 32)],
    ["ca3fc00000", 1.5],
    ["cb8000000000000000", 0],
    ["d90161", "a"],
    ["da000161", "a"],
    ["db0000000161", "a"],
    ["c5000107", Uint8Array.of(7)],
    ["c60000000107", Uint8Array.of(7)],
    ["dc000101", [1]],
    ["dd0000000101", [1]],
    ["de0001a16101", { a: 1 }],
    ["df00000001a16101", { a: 1 }],
    ["81d9016101", { a: 1 }],
  ];
  for (const [bytes, value] of golden) assert.deepEqual(decodeValue(hex(bytes)), value);
});

test("an independent reader agrees", async () => {
  const unpackr = new Unpackr({ useRecords: false, mapsAsObjects: true });
  await fc.assert(
    fc.property(anyValue, (value) => {
      // A leading U+FEFF is what the other reader loses, see the next test, and it renames `__proto__`.
      if (/\ufeff|"__proto__":/.test(JSON.stringify(value))) return;
      const read: unknown = unpackr.unpack(Buffer.from(encodeValue(value)));
      assert.deepEqual(checkValue(read, "read"), value);
    }),
  );
});

test("a long string keeps its leading U+FEFF", () => {
  const text = `\ufeff${"x".repeat(100)}`;
  assert.equal(decodeValue(encodeValue(text)), text);
});

test("records with more than 65,535 keys survive", () => {
  const value = Object.fromEntries(
    Array.from({ length: 70_000 }, (_, index) => [`k${index}`, index]),
  );
  assert.deepEqual(decodeValue(encodeValue(value)), value);
});

test("refuses extension types: dates, sets, errors, expressions, records, big integers", () => {
  const packr = new Packr({ useRecords: false, moreTypes: true, structuredClone: true });
  const values = [
    new Date(0),
    new Set([1]),
    new Error("x"),
    /x/,
    new Float64Array(2),
    2n ** 70n,
    undefined,
  ];
  for (const value of values) refused(new Uint8Array(packr.pack(value)), /extension token/);
  refused(new Uint8Array(new Packr({ useRecords: true }).pack({ a: 1 })), /extension token/);
  refused(hex("c1"), /unknown or extension token 0xc1/);
});

test("reads a key called __proto__ as a key", () => {
  const value = decodeValue(encodeValue(JSON.parse('{"__proto__":{"polluted":1}}') as Value));
  assert.equal(JSON.stringify(value), '{"__proto__":{"polluted":1}}');
  assert.equal(Object.getPrototypeOf(value), Object.prototype);
  assert.equal((value as { polluted?: unknown }).polluted, undefined);
});

test("refuses keys that are not strings", () => {
  refused(hex("810101"), /key that is not a string/);
  refused(hex("81c40161c0"), /key that is not a string/);
});

test("accepts 128 levels and refuses 129 without running out of stack", () => {
  const arrays = (depth: number): Uint8Array => new Uint8Array(depth + 1).fill(0x91, 0, depth);
  assert.doesNotThrow(() => decodeValue(arrays(maxEncodedDepth)));
  refused(arrays(maxEncodedDepth + 1), /nested deeper than 128/);
  refused(arrays(1_000_000), /nested deeper than 128/);
});

test("refuses numbers that are not finite", () => {
  refused(hex("cb7ff8000000000000"), /holds NaN/);
  refused(hex("cb7ff0000000000000"), /holds Infinity/);
  refused(hex("caff800000"), /holds -Infinity/);
});

test("refuses lengths that the bytes do not have before allocating for them", () => {
  for (const bytes of [
    "ddffffffff",
    "dfffffffff",
    "dbffffffff",
    "c6ffffffff",
    "dc0005c0c0",
    "de0003a161",
  ]) {
    refused(hex(bytes), /ends too early/);
  }
});

test("refuses nothing, too little and too much", async () => {
  refused(new Uint8Array(0), /ends too early \(byte 0 of 0\)/);
  refused(hex("0101"), /bytes left over \(byte 1 of 2\)/);
  await fc.assert(
    fc.property(anyValue, (value) => {
      const bytes = encodeValue(value);
      for (let end = 0; end < bytes.length; end += 1 + (end >> 4)) {
        assert.throws(() => decodeValue(bytes.subarray(0, end)), LatticeError);
      }
    }),
    { numRuns: 50 },
  );
});

test("random and damaged bytes give a value or a LatticeError", async () => {
  const decode = (bytes: Uint8Array): void => {
    try {
      decodeValue(bytes);
    } catch (error) {
      assert.ok(error instanceof LatticeError);
    }
  };
  await fc.assert(fc.property(anyBytes, decode), { numRuns: 500 });
  await fc.assert(
    fc.property(anyValue, fc.nat(), fc.nat(255), (value, at, byte) => {
      const bytes = encodeValue(value).slice();
      bytes[at % bytes.length] = byte;
      decode(bytes);
    }),
    { numRuns: 500 },
  );
});

test("a decoded value shares no memory with the bytes", () => {
  const bytes = encodeValue([Uint8Array.of(1, 2, 3)]).slice();
  const value = decodeValue(bytes) as [Uint8Array];
  bytes.fill(9);
  assert.deepEqual(value, [Uint8Array.of(1, 2, 3)]);
  assert.equal(Object.getPrototypeOf(value[0]), Uint8Array.prototype);
});

test("an encoded value stays as it is while others are encoded", () => {
  const first = encodeValue({ a: "first" });
  const copy = first.slice();
  for (let index = 0; index < 2_000; index += 1) encodeValue({ b: "x".repeat(index % 50), index });
  assert.deepEqual(first, copy);
  assert.equal(Object.getPrototypeOf(first), Uint8Array.prototype);
});

test("keys that look alike to the cache are told apart", () => {
  for (const keys of [
    ["axb", "ayb"],
    ["aéb", "aèb"],
    ["\u00e9", "\u00ff"],
    ["ab", "ba", "aab"],
  ]) {
    for (let round = 0; round < 3; round += 1) {
      for (const key of keys)
        assert.deepEqual(decodeValue(encodeValue({ [key]: 300 })), { [key]: 300 });
    }
  }
});
