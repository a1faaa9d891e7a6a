/** One key with all its contents at their limits, through disk, join, backup and export. */
import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import path from "node:path";
import { test } from "node:test";
import { crdt, defineFunction, event, type Value } from "latticework";
import { launchInspectable } from "../../scripts/cluster/launch-inspectable.ts";
import { patienceMs } from "../../scripts/cluster/patience.ts";
import { until } from "../../scripts/cluster/until.ts";
import { limits } from "../../src/model/limits.ts";
import { maxValueDepth } from "../../src/model/value.ts";
import type { LatticeNode } from "../../src/node/lattice-node.ts";
import { writtenOf } from "../../src/state/plain.ts";
import { whyBusy } from "../../src/testing/why-busy.ts";
import { runCli } from "./cli-process.ts";

const mebibyte = 1024 * 1024;
/** One more of the largest size would fill their room. */
const failedSendCount = 31;
const dayMs = 24 * 3_600_000;
const bytes = (length: number): Uint8Array => new Uint8Array(length).fill(7);
const nested = (depth: number): Value => (depth === 0 ? 1 : [nested(depth - 1)]);

const target = defineFunction({
  state: {},
  handlers: {
    refuse: (ctx, _input: Uint8Array) => ctx.fail("failed_precondition", "closed"),
    hang: (_ctx, _input: Uint8Array) => new Promise<void>(() => undefined),
  },
});
const full = defineFunction({
  acks: "durable",
  eventsKept: 50_000,
  state: {
    blob: crdt.register<Value>(null),
    deep: crdt.register<Value>(null),
    list: crdt.list(),
    text: crdt.text(),
  },
  events: { noted: event<Uint8Array>() },
  tasks: { wait: (task, _input: Uint8Array) => task.sleep("long", dayMs) },
  handlers: {
    state(ctx) {
      ctx.state.blob.set(bytes(mebibyte - 96 * 1024));
      ctx.state.deep.set(nested(maxValueDepth));
      // Together these have more elements than one value may have.
      for (let at = 0; at < 2; at++) ctx.state.list.push(new Array<Value>(600_000).fill(true));
      ctx.state.text.insert(0, "x".repeat(2_900_000));
    },
    timers(ctx) {
      for (let at = 0; at < 256; at++)
        ctx.schedule("echo", { inMs: dayMs, id: `${at}` }, bytes(250));
    },
    tasks(ctx) {
      for (let at = 0; at < 256; at++) ctx.start("wait", bytes(32_000));
    },
    emit(ctx) {
      for (let at = 0; at < 10_000; at++) ctx.emit("noted", bytes(32));
    },
    bounce: (ctx) => ctx.send(target, "closed").refuse(bytes(mebibyte - 8)),
    send(ctx) {
      for (let at = 0; at < 1_024; at++) ctx.send(target, "slow").hang(bytes(8_000));
    },
    echo: (_ctx, input: Uint8Array) => input,
  },
});
const key = "k".repeat(limits.keyBytesMax);

const entityAt = (node: LatticeNode) => node.parts.partitions.replica(0)?.glance(`full/${key}`);
const handleAt = (node: LatticeNode) =>
  node.get<typeof full>("full", key).with({ timeoutMs: patienceMs });

async function fill(node: LatticeNode): Promise<void> {
  const handle = handleAt(node);
  await handle.state();
  await handle.timers();
  await handle.tasks();
  for (let at = 0; at < 5; at++) await handle.emit();
  for (let at = 1; at <= failedSendCount; at++) {
    await handle.bounce();
    if (at % 4 === 3)
      await until(
        "they are refused",
        patienceMs,
        () => entityAt(node)?.outbox.failed.length === at,
      );
  }
  for (let at = 0; at < 8; at++)
    await handle.with({ idempotencyKey: `echo ${at}` }).echo(bytes(mebibyte - 8));
  await handle.send();
}

/** Waits until a node has its copy of the key, and summarizes it. */
async function contentsAt(node: LatticeNode) {
  await until("the key is there", patienceMs, () => (entityAt(node)?.stateBytes ?? 0) > mebibyte);
  const entity = entityAt(node)!;
  const { blob, deep, list, text } = writtenOf(entity, full.state);
  const state = createHash("sha256")
    .update(blob as Uint8Array)
    .update(JSON.stringify([deep, list, text]));
  return {
    exported: { state: state.digest("hex"), timers: entity.timers.length },
    pending: entity.outbox.entries.length,
    refused: entity.outbox.failed.map(({ input }) => input.length),
    results: entity.dedupe.records().filter(({ caller }) => caller.includes("echo ")).length,
    feedMebibytes: Math.round((entity.feedIfAny?.bytes ?? 0) / mebibyte),
    stateAndTaskMebibytes: Math.round(entity.stateBytes / mebibyte),
  };
}

test("a key that is full in every way survives a restart, a join, a backup and an export", async (t) => {
  const folder = await mkdtemp(path.join(tmpdir(), "full-key-"));
  const running: LatticeNode[] = [];
  const stopAll = () => Promise.all(running.splice(0).map((node) => node.stop()));
  t.after(() => stopAll().then(() => rm(folder, { recursive: true })));
  const start = async (name: string): Promise<LatticeNode> => {
    const join = running.map(({ identity }) => identity.address);
    const node = await launchInspectable(
      {
        functions: { full, target },
        dataDir: path.join(folder, name),
        join,
        minNodes: 1 + join.length,
        listen: { port: 0 },
        logger: "silent",
      },
      { ways: new Map(), partitionCount: 1 },
    );
    running.push(node);
    return node;
  };
  const state = async (...words: string[]): Promise<void> => {
    const env = { LATTICEWORK_NODE: running.at(-1)!.identity.address };
    const { how, stderr } = await runCli(["state", ...words], { env, cwd: folder });
    assert.equal(how, 0, stderr);
  };

  const first = await start("first");
  await fill(first);
  const expected = await contentsAt(first);
  assert.ok(entityAt(first)!.encode().length > (22 + failedSendCount) * mebibyte);
  await state("backup", "backup");
  await state("export", "export.ndjson");
  await stopAll();
  const restarted = await start("first");
  await until(
    "the last commit counts",
    patienceMs,
    () => (entityAt(restarted)?.outbox.entries.length ?? 0) > 0,
  );
  assert.deepEqual(await contentsAt(restarted), expected);
  assert.deepEqual(await contentsAt(await start("joined")), expected);
  await stopAll();

  for (const names of [["alone"], ["a", "b", "c"]]) {
    for (const name of names) await start(name);
    await until("all have joined", patienceMs, () => whyBusy(running) === undefined);
    await state("restore", "backup");
    for (const node of running) assert.deepEqual(await contentsAt(node), expected);
    await stopAll();
  }

  const importer = await start("importer");
  await state("import", "export.ndjson");
  assert.deepEqual((await contentsAt(importer)).exported, expected.exported);
});
