/** Work that an earlier version has left half done fails, and is done again only if an operator forces it. */
import assert from "node:assert/strict";
import { cp, mkdtemp, readFile, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import path from "node:path";
import { test, type TestContext } from "node:test";
import * as main from "latticework";
import { startNode } from "latticework/node";
import { patienceMs } from "../../scripts/cluster/patience.ts";
import { until } from "../../scripts/cluster/until.ts";
import type { FailedItem, FailedView } from "../../src/views/failed-work.ts";
import { runCli } from "../cli/cli-process.ts";
import * as reruns from "../node/data-folders/reruns/functions.ts";
import * as retries from "../node/data-folders/retries/functions.ts";
import * as staged from "../node/data-folders/task-stages/functions.ts";

/** The `ctx.callId` of the last run on each key. */
type Ids = Record<string, string>;

const samples = path.join(import.meta.dirname, "../node/data-folders");
const force = ["--retry", "--force", "--yes"];
const killedKeys = retries.killedWork.flatMap((key) => [`order/${key}`, `account/${key}`]);

/** Starts a node on a copy of a data folder. */
async function start<F extends main.Functions>(t: TestContext, folder: string, functions: F) {
  const dataDir = await mkdtemp(path.join(tmpdir(), "reruns-"));
  await cp(path.join(samples, folder), dataDir, { recursive: true });
  const node = await startNode({ ...reruns.nodeOptions, functions, dataDir });
  t.after(async () => {
    await node[Symbol.asyncDispose]();
    await rm(dataDir, { recursive: true });
  });
  return node;
}

/** Opens a sample a minute after it was written, because its records expire. */
async function open<F extends main.Functions>(t: TestContext, sample: string, functions: F) {
  const outside = await readFile(path.join(samples, sample, "outside.json"), "utf8");
  const before = JSON.parse(outside) as { at: number; charges: Ids };
  const [now, shiftMs] = [Date.now.bind(Date), before.at + 60_000 - Date.now()];
  t.mock.method(Date, "now", () => now() + shiftMs);
  const node = await start(t, `${sample}/data-folder`, functions);
  const failed = (...words: string[]) => runCli(["failed", ...words, "--node", node.address]);
  /** Waits until so many items have failed, and returns them by their keys. */
  async function listed(count: number): Promise<Record<string, FailedItem>> {
    let items: FailedView["items"] = [];
    await until(`${count} items have failed`, patienceMs, async () => {
      ({ items } = JSON.parse((await failed("--json")).stdout) as FailedView);
      return items.length === count;
    });
    return Object.fromEntries(items.map((item) => [item.key, item]));
  }
  return { node, oldIds: before.charges, failed, listed };
}

async function openReruns(t: TestContext, version: string) {
  const ids: Ids = {};
  const functions = reruns.functionsOf(main, { isUp: true, charge: (key, id) => (ids[key] = id) });
  const opened = await open(t, `reruns/${version}`, functions);
  return { ...opened, ids, entries: (key: string) => opened.node.get("account", key).entries() };
}

async function openRetries(t: TestContext, version: string) {
  const ids: Ids = {};
  const functions = retries.functionsOf(main, {
    stage: "today",
    see: (key, id) => (ids[key] = id),
  });
  const opened = await open(t, `retries/${version}`, functions);
  const entries = (key: string) => opened.node.get("account", key).entries();
  /** Checks that the old debit is followed by exactly one whole run. */
  async function assertDoneAgain(key: string): Promise<void> {
    await until(`${key} is paid`, patienceMs, async () => (await entries(key)).includes(0));
    assert.deepEqual(await entries(key), [1, 1, 0], key);
  }
  return { ...opened, ids, entries, assertDoneAgain };
}

function explanation(key: string): RegExp {
  return RegExp(
    `an earlier version was interrupted in this work after it had changed account/${key}:`,
  );
}

function assertSameIds(ids: Ids, oldIds: Ids, keys: readonly string[]): void {
  for (const key of keys) assert.equal(ids[key] ?? "none", oldIds[key], key);
}

function assertHalfDone(item: FailedItem | undefined, kind: string, key: string): void {
  assert.deepEqual([item?.kind, item?.code, item?.needsForce], [kind, "failed_precondition", true]);
  assert.match(item!.message!, explanation(key));
}

for (const version of ["0.7.0", "0.8.0"]) {
  const killed = ["timer", "send", "task"];

  test(`the work that ${version} was killed in fails, and is done again only by force`, async (t) => {
    const { node, ids, entries, failed, listed } = await openReruns(t, version);
    const items = await listed(4);
    for (const work of killed) {
      const { key, id } = items[`order/${work}`]!;
      assertHalfDone(items[key], work, work);
      const { how, stderr } = await failed(key, "--id", id, "--retry");
      assert.equal(how, 1);
      assert.match(stderr, /can only be retried with force: an earlier version/);
      assert.equal((await entries(work)).length, 1, work);
      assert.equal(ids[work], undefined);

      assert.equal((await failed(key, "--id", id, ...force)).how, 0);
      const placedAt = () => node.get("order", work).placedAt();
      await until(`the ${work} ends`, patienceMs, async () => (await placedAt()).length > 0);
      assert.deepEqual((await entries(work)).slice(1), [...(await placedAt()), 0], work);
    }
    assert.deepEqual(Object.keys(await listed(1)), ["order/failed"]);
  });

  test(`the work that ${version} was killed in can be discarded`, async (t) => {
    const { ids, entries, failed, listed } = await openReruns(t, version);
    await listed(4);
    assert.equal((await failed("--discard", "--all", "--yes")).how, 0);
    await listed(0);
    for (const work of killed) assert.equal((await entries(work)).length, 1, work);
    assert.deepEqual(ids, {});
  });

  test(`a call that ${version} was killed in is refused whenever its idempotency key is used`, async (t) => {
    const { node, entries } = await openReruns(t, version);
    const order = node.get("order", "key").with({ idempotencyKey: "k" });
    const error = { code: "failed_precondition", message: explanation("key") };
    await assert.rejects(order.place(), error);
    await assert.rejects(order.place(), error);
    assert.equal((await entries("key")).length, 1);
  });

  test(`a failed send of ${version} names a key that it has changed before force can repeat it`, async (t) => {
    const { entries, failed, listed } = await openReruns(t, version);
    const retry = async () => (await failed("order/failed", "--all", ...force)).how;
    const [fees, debits] = [await entries("fee"), await entries("from")];
    assert.equal((await listed(4))["order/failed"]!.needsForce, undefined);
    assert.equal(await retry(), 0);
    assertHalfDone((await listed(4))["order/failed"], "send", "fee");
    assert.deepEqual([await entries("fee"), await entries("from")], [fees, debits]);
    assert.equal(await retry(), 0);
    await until("it succeeds", patienceMs, async () => (await entries("to")).length > 0);
    assert.deepEqual(
      [(await entries("fee")).length, await entries("from")],
      [fees.length + 1, [...debits, -10]],
    );
  });
}

test("all other kinds of work that 0.8.0 was killed in need force too, also a retry in an outbox", async (t) => {
  const { node, ids, oldIds, entries, assertDoneAgain, failed, listed } = await openRetries(
    t,
    "0.8.0",
  );
  const items = await listed(7);
  assertHalfDone(items["bell/door"], "event", "event");
  assertHalfDone(items["order/onEnd"], "task", "onEnd");
  assertHalfDone(items["order/onExpire"], "timer", "onExpire");
  assertHalfDone(items["order/every"], "timer", "every");
  assertHalfDone(items["order/catching"], "task", "catching");
  assertHalfDone(items["order/desk"], "send", "queued");
  assert.match((await failed()).stdout, /order\/queued place, needs force/);

  const { how, stdout, stderr } = await failed("--retry", "--all");
  assert.equal(how, 1);
  assert.match(stdout, /retried 1 of 7 items; 6 must be forced/);
  assert.match(stderr, /add --force/);
  const needsForce = { code: "failed_precondition", message: /force: an earlier version/ };
  await assert.rejects(node.get("order", "onEnd").retry(false), needsForce);
  await assert.rejects(node.redeliver("bell/door", items["bell/door"]!.id), needsForce);
  const keys = [...retries.killedWork, "queued"];
  for (const key of keys) assert.deepEqual(await entries(key), [1], key);

  await node.get("order", "onEnd").retry(true);
  assert.equal((await failed("--all", ...force)).how, 0);
  for (const key of keys) await assertDoneAgain(key);
  await listed(0);
  assertSameIds(ids, oldIds, killedKeys);
});

test("the forced retries that 0.9.0 was killed in finish once, with the ids that they had", async (t) => {
  const { ids, oldIds, assertDoneAgain } = await openRetries(t, "0.9.0");
  for (const key of [...retries.killedWork, "queued"]) await assertDoneAgain(key);
  assertSameIds(ids, oldIds, [...killedKeys, "order/queued"]);
});

test("a failed timer whose retry 0.9.0 has stored as refused gets a new id in its next retry", async (t) => {
  const { node, ids, oldIds, listed } = await openRetries(t, "0.9.0");
  const { key, id, code } = (await listed(1))["order/declined"]!;
  assert.equal(code, "failed_precondition");
  await node.redeliver(key, id);
  await until("it runs", patienceMs, () => key in ids);
  assert.notEqual(ids[key], oldIds[key]);
});

for (const version of ["0.7.0", "0.9.0"]) {
  test(`the tasks that ${version} has left in each stage finish once`, async (t) => {
    const attempts: string[] = [];
    const functions = staged.functionsOf(main, (key, attempt) =>
      attempts.push(`${key} ${attempt}`),
    );
    const node = await start(t, `task-stages/${version}`, functions);
    for (const stage of staged.stagesOf(version)) {
      const job = node.get("job", stage);
      await until(`${stage} is gone`, patienceMs, async () => (await job.status()) === undefined);
      assert.equal(await job.added(), 1, stage);
    }
    assert.deepEqual(attempts.sort(), ["pending 1", "running 2"]);
  });
}
