/** The sends that a journal holds in notes arrive once, and in order. */
import assert from "node:assert/strict";
import { mkdtempDisposable } from "node:fs/promises";
import { tmpdir } from "node:os";
import path from "node:path";
import { test } from "node:test";
import { startNode } from "latticework/node";
import { patienceMs } from "../../../../scripts/cluster/patience.ts";
import { until } from "../../../../scripts/cluster/until.ts";
import { copySample } from "../copy-sample.ts";
import { functionsOf, nodeOptions } from "./functions.ts";

test("the open sends of a stored journal arrive once", async () => {
  await using folder = await mkdtempDisposable(path.join(tmpdir(), "notes-"));
  await copySample(path.join(import.meta.dirname, "0.9.0"), folder.path);
  const functions = functionsOf(true);
  await using node = await startNode({ ...nodeOptions, functions, dataDir: folder.path });
  const heard = () => node.get("reader", "ann").heard();
  await until("the last word arrives", patienceMs, async () => (await heard()).includes("three"));
  assert.equal(await heard(), " one two three");
});
