import assert from "node:assert/strict";
import { test } from "node:test";
import { ByteReader } from "../../src/codec/byte-reader.ts";
import { ByteWriter } from "../../src/codec/byte-writer.ts";
import { MalformedBytes } from "../../src/codec/malformed.ts";
import {
  readTraceparent,
  traceparentBytes,
  writeTraceparent,
} from "../../src/codec/traceparent-bytes.ts";

const traceparent = "00-0102030405060708090a0b0c0d0e0f10-f0e0d0c0b0a09080-0a";

test("a trace context takes 26 bytes, in the order of its digits", () => {
  const writer = new ByteWriter();
  writeTraceparent(writer, traceparent);
  const bytes = writer.take();
  assert.equal(bytes.length, traceparentBytes);
  assert.equal(
    Buffer.from(bytes).toString("hex"),
    "000102030405060708090a0b0c0d0e0f10f0e0d0c0b0a090800a",
  );
  const reader = new ByteReader(bytes);
  assert.equal(readTraceparent(reader), traceparent);
  reader.finish();
});

test("another version and ids of zeros are read as no trace, and only too few bytes are malformed", () => {
  const whole = new Uint8Array(traceparentBytes).fill(7, 1);
  assert.match(readTraceparent(new ByteReader(whole))!, /^00-(07){16}-(07){8}-07$/);
  assert.throws(() => readTraceparent(new ByteReader(whole.subarray(0, -1))), MalformedBytes);
  for (const bytes of [
    whole.slice().fill(1, 0, 1),
    new Uint8Array(traceparentBytes),
    whole.slice().fill(0, 1, 17),
    whole.slice().fill(0, 17, 25),
  ]) {
    const reader = new ByteReader(bytes);
    assert.equal(readTraceparent(reader), undefined);
    reader.finish();
  }
});

test("trace contexts that repeat, alternate or differ in one digit keep their own bytes", () => {
  const other = `${traceparent.slice(0, -1)}b`;
  const sent = [traceparent, traceparent, other, traceparent, other, other];
  const writer = new ByteWriter();
  for (const text of sent) writeTraceparent(writer, text);
  writer.raw(new Uint8Array(traceparentBytes));
  writeTraceparent(writer, other);
  const reader = new ByteReader(writer.take());
  for (const text of [...sent, undefined, other]) assert.equal(readTraceparent(reader), text);
});
