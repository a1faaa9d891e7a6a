/** Exports that released versions wrote are imported whole. */
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import path from "node:path";
import { test } from "node:test";
import { startNode, type StateEntry } from "latticework/node";
import * as ledgers from "../../node/data-folders/ledgers/functions.ts";
import { partitionCountOf } from "../../node/data-folders/partition-count.ts";
import * as tables from "../../node/data-folders/tables/functions.ts";
import { functions as kinds } from "../backups/functions.ts";
import { functions as underWay } from "../backups/under-way.ts";
import { functions as versioned } from "../backups/versioned.ts";
import { runCli } from "../cli-process.ts";
import { functions } from "./functions.ts";
import { price } from "./versions.ts";

const samples = [
  "../backups/format-1/exported.ndjson",
  "../backups/format-2/exported.ndjson",
  "../backups/tables/exported.ndjson",
  "../backups/0.3.0/exported.ndjson",
  "../backups/0.4.0/exported.ndjson",
  "../backups/before-0.5.0/exported.ndjson",
  "../backups/0.5.0/exported.ndjson",
  "../backups/0.6.0/exported.ndjson",
  "../backups/0.6.0-one-partition/exported.ndjson",
  "../backups/0.7.0/exported.ndjson",
  "../backups/0.8.0/exported.ndjson",
  "../backups/0.9.0/exported.ndjson",
  "0.2.0.ndjson",
  "versions.ndjson",
];

for (const sample of samples) {
  test(`${sample} is imported, and exported again as it was`, async () => {
    await using node = await startNode({
      functions: { ...kinds, ...underWay, ...functions, price, ...versioned },
      partitions: 16,
      listen: { port: 0 },
      logger: "silent",
    });
    const file = path.join(import.meta.dirname, sample);
    const imported = await runCli(["state", "import", file, "--node", node.address]);
    assert.equal(imported.how, 0, imported.stderr);
    const { stdout } = await runCli(["state", "export", "--node", node.address]);
    assert.deepEqual(entriesOf(stdout), entriesOf(readFileSync(file, "utf8")));
  });
}

for (const sample of ["tables", "0.3.0"]) {
  test(`the backup ${sample} is restored with its table`, async () => {
    await using node = await startNode({
      functions: tables.functionsThat(),
      partitions: 16,
      listen: { port: 0 },
      logger: "silent",
    });
    const folder = path.join(import.meta.dirname, "../backups", sample);
    const restored = await runCli(["state", "restore", folder, "--node", node.address]);
    assert.equal(restored.how, 0, restored.stderr);
    assert.deepEqual(await node.get("room", "lobby").read(), ["tea", tables.rows]);
  });
}

for (const sample of [
  "0.4.0",
  "before-0.5.0",
  "0.5.0",
  "0.6.0",
  "0.6.0-one-partition",
  "0.7.0",
  "0.8.0",
  "0.9.0",
]) {
  test(`the backup ${sample} is restored with its table, unique values and versions`, async () => {
    await using node = await startNode({
      functions: versioned,
      partitions: partitionCountOf(sample),
      listen: { port: 0 },
      logger: "silent",
    });
    const folder = path.join(import.meta.dirname, "../backups", sample);
    const restored = await runCli(["state", "restore", folder, "--node", node.address]);
    assert.equal(restored.how, 0, restored.stderr);
    assert.deepEqual(await node.get("room", "lobby").read(), ["tea", tables.rows]);
    assert.equal(await node.get("item", "migrated").price(), 301);
    assert.equal(await node.get("item", "untouched").price(), 300);
    const bob = node.get("user", "bob");
    await assert.rejects(bob.take("held@example.com"), { code: "already_exists" });
    await bob.take("freed@example.com");
  });
}

for (const sample of ["0.5.0-intents", "0.6.0-intents", "0.8.0-intents", "0.9.0-intents"]) {
  test(`the backup ${sample} is restored, and its open transactions are resolved`, async () => {
    await using node = await startNode({
      functions: ledgers.functionsThat(),
      partitions: 16,
      listen: { port: 0 },
      logger: "silent",
    });
    const folder = path.join(import.meta.dirname, "../backups", sample);
    const restored = await runCli(["state", "restore", folder, "--node", node.address]);
    assert.equal(restored.how, 0, restored.stderr);
    assert.deepEqual(await ledgers.balancesIn((key) => node.get("wallet", key)), [-1, 1, 0, 0]);
  });
}

/** Parses an export, without the times that change when an overdue timer fires. */
function entriesOf(text: string): unknown[] {
  const lines = text.trimEnd().split("\n").sort();
  return lines.map((line) => {
    const { changedAt: _changedAt, timers, ...entry } = JSON.parse(line) as StateEntry;
    return { ...entry, timers: timers?.map(({ at: _at, ...timer }) => timer) };
  });
}
