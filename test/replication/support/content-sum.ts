import assert from "node:assert/strict";
import type { Copy } from "../../../src/replication/copy/copy.ts";
import { Checksum } from "../../../src/replication/keys/checksum.ts";

/** The checksum of the committed contents in one share of a copy's entities. */
export function contentSumOf(copy: Copy, share: number): number {
  const checksum = (copy.store.checksum = new Checksum(copy.position, share));
  copy.store.beginChecksum(0);
  checksum.step(Infinity);
  copy.dropChecksum();
  return checksum.contentSum ?? assert.fail("the watermark is moving");
}
