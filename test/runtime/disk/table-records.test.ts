/** Log records with tables, as format 10 stores them. Never rewrite the sample. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { crdt } from "../../../src/definition/kinds.ts";
import { PartitionRecords } from "../../../src/runtime/disk/partition-records.ts";
import { Draft } from "../../../src/state/draft.ts";

/** An image in parts, a partial image with a missed commit, and a `whole` commit in parts. */
const sample = [
  ["image-begin", "AgECAWcBAQNhIzEBAgEBA2EjMQAAAAAAAAAAAAA="],
  [
    "plain",
    "AgIDA2YvawUGIQAAAANmL2shBQABAQIBAAEGby9yb3dzAQECAQEBi4+KCxYAAAAAAAAAA2YvaxYVCjA/eAAAAAAAAAACAQEGpWltYWdlAA==",
  ],
  ["image-end", "AgM="],
  [
    "plain",
    "AQIBZwEBA2EjMQIDAQEDYSMxAAAAAAAAAAEAA2YvawICIQEAAgECAgZvL3Jvd3MKMEAAAAAAAAAAAAAHpm1pc3NlZAUBAQEDYSMxAQMA",
  ],
  ["plain", "AgEBBAAAAA=="],
  [
    "plain",
    "AgIAAwADZi9rBQEFBiEAAAACAANmL2sFASEFAAMBBAEAAQZvL3Jvd3MBAQQBAQE8OXCRFgAAAAAAAAAGAANmL2sFARYVCjBABAAAAAAAAAAEAQMGpXdob2xlBg==",
  ],
  ["plain", "AgM="],
] as const;

async function valuesAfter(recordCount: number): Promise<string[]> {
  const records = new PartitionRecords();
  for (const [address, [, text]] of sample.slice(0, recordCount).entries())
    records.add(new Uint8Array(Buffer.from(text, "base64")), address);
  await records.apply(() => Promise.resolve());
  const entity = records.replay.copy!.loadEntity("f/k")!;
  const draft = new Draft({
    entity,
    shape: { rows: crdt.table<string>() },
    writer: 6,
    hybridTime: 4,
  });
  return draft.live.rows.range().map(([, value]) => value);
}

test("stored records with tables are replayed, and a commit without its last part is not", async () => {
  assert.deepEqual(await valuesAfter(sample.length), ["image", "missed", "whole"]);
  assert.deepEqual(await valuesAfter(sample.length - 1), ["image", "missed"]);
});
