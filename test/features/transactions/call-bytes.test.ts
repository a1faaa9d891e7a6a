/** The calls within transactions, and their answers, read back as they were written. */
import assert from "node:assert/strict";
import { test } from "node:test";
import * as fc from "fast-check";
import * as codec from "../../../src/features/transactions/call-bytes.ts";
import { attemptIdOf, type BranchName } from "../../../src/features/transactions/messages.ts";
import { plainMetadata } from "../../../src/model/call-metadata.ts";
import { LatticeError } from "../../../src/model/error.ts";
import type { CallMessage } from "../../../src/wire/messages.ts";

const [text, number, flag] = [fc.string({ unit: "grapheme" }), fc.maxSafeNat(), fc.boolean()];
const texts = fc.array(text, { maxLength: 3 });
const record = <T>(model: { [K in keyof T]: fc.Arbitrary<T[K]> }) =>
  fc.record(model, { noNullPrototype: true }) as fc.Arbitrary<T>;
const branch = fc
  .tuple(fc.tuple(text, text, number, number), flag)
  .map(([load, hasFollowed]): BranchName => (hasFollowed ? [...load, true] : load));
const branches = fc.array(branch, { maxLength: 3 });

test("a request reads back whole", async () => {
  const ticket = record({
    transaction: text,
    run: number,
    coordinator: text,
    root: text,
    isSerial: flag,
    guardedWrites: texts,
  }).map((own) => ({ ...own, id: attemptIdOf(own.transaction, own.run), ageTime: 0, ageId: "" }));
  const name = record({ caller: text, number, path: text });
  const requests = record({
    ticket,
    metadata: name.map((own) => ({ ...plainMetadata, ...own })),
    path: text,
    operation: text,
    input: fc.uint8Array(),
    timeoutMs: fc.constant(7),
    isWrapped: flag,
    earlierRun: fc.constantFrom("unknown", "noted", "forced"),
    mayGoUnlocked: flag,
    abandoned: texts,
    followed: branches,
    page: fc.constantFrom(undefined, {}, { where: { price: 1 } }),
  });
  const property = fc.property(requests, (request) => {
    const call = { input: codec.encodeRequest(request), metadata: plainMetadata, timeoutMs: 7 };
    assert.deepEqual(codec.decodeRequest(call as CallMessage), request);
  });
  await fc.assert(property, { seed: 1 });
});

test("an answer reads back whole", async () => {
  const wanted = fc.option(fc.tuple(text, text, number), { nil: undefined });
  const footprint = record({ branches, abandoned: texts, changed: texts, searched: texts, wanted });
  const error = text.map((why) => new LatticeError("not_found", why, { key: why, data: [why] }));
  const answers = fc.oneof(
    record({ type: fc.constant("ok"), footprint, value: fc.uint8Array(), hasDrawn: flag }),
    record({ type: fc.constantFrom("refused", "failed", "fatal"), footprint, error }),
    record({ type: fc.constantFrom("gone", "unlocked"), footprint }),
  );
  const property = fc.property(answers, (answer) => {
    assert.deepEqual(codec.decodeAnswer(codec.encodeAnswer(answer)), answer);
  });
  await fc.assert(property, { seed: 1 });
});
