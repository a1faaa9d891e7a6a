/** Whatever the API accepts reaches the followers, and comes back from every place that stores it. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { isActive, RestorePlan } from "../../../src/cli/state/restore-plan.ts";
import { entryOf, lineOf } from "../../../src/features/backup/lines/state-lines.ts";
import type { ImageEntry } from "../../../src/features/backup/state-entry.ts";
import { failedTasksOf, recordsOf } from "../../../src/features/tasks/failed-tasks.ts";
import type { LatticeError } from "../../../src/model/error.ts";
import { openBank, prod, type Bank } from "../../features/bucket/bank.ts";
import { collect } from "../../support/collect.ts";
import { edges, isValue, printOf } from "./edge-values.ts";
import { edgeOf, functions, keys, useOf } from "./uses.ts";

const abc = ["a", "b", "c"];
const open = (seed: number) => openBank({ seed, partitionCount: 1, hasDisks: true }, functions);
const handleOf = (bank: Bank, key: string) =>
  bank.node().get("keeper", key) as unknown as Record<"read" | "write", () => Promise<string>>;

async function eachKey<T>(
  bank: Bank,
  call: (key: string) => Promise<T>,
): Promise<Record<string, T>> {
  const pairs = keys.map(async (key) => [key, await call(key)] as const);
  return Object.fromEntries(await bank.time.settled(Promise.all(pairs)));
}

const readAll = (bank: Bank) =>
  eachKey<string>(bank, (key) => handleOf(bank, key).read().catch(String));

const primaryOf = ({ cluster }: Bank) =>
  cluster.running().find(({ parts }) => parts.partitions.isPrimary(0))!;

/** The lines of an export, or of the backup `cut`. */
async function linesOf(bank: Bank, cut?: string): Promise<string[]> {
  const slices = primaryOf(bank).readPartition(0, {
    functions: undefined,
    after: "",
    form: cut === undefined ? "values" : "images",
    cut,
  });
  return (await bank.time.settled(collect(slices))).flat().map(lineOf);
}

function assertSame(
  found: Record<string, string>,
  expected: Record<string, string>,
  counts = (_: string) => true,
): void {
  const wrong = keys.filter((key) => counts(key) && found[key] !== expected[key]);
  assert.deepEqual(
    wrong.map((key) => `${key}: ${found[key]} instead of ${expected[key]}`),
    [],
  );
}

test("edge values are refused at once, or kept everywhere", async (t) => {
  const bank = await open(1);
  await bank.start(abc);
  const blank = await readAll(bank);
  const refusals = await eachKey(bank, (key) =>
    handleOf(bank, key)
      .write()
      .catch((error: unknown) => error),
  );
  await bank.time.sleep(5_000);
  const held = await readAll(bank);

  await t.test("a key holds what was accepted, and nothing of what was refused", () => {
    const expected = { ...held };
    for (const [key, error] of Object.entries(refusals)) {
      if (error !== undefined) {
        assert.match((error as LatticeError).code, /^(invalid_argument|too_large)$/, key);
        expected[key] = blank[key]!;
      } else if (useOf(key).isExact) expected[key] = printOf(edges[edgeOf(key)]);
    }
    assertSame(held, expected);
    bank.assertNoDefects();
  });

  await t.test("in records that nodes of 0.7.0 can read", () => {
    const replica = primaryOf(bank).parts.partitions.replica(0)!;
    const failed = keys.flatMap((key) => failedTasksOf(replica.glance(`keeper/${key}`)).all());
    assert.notDeepEqual(failed, []);
    for (const task of failed.map((one) => recordsOf(one)))
      assert.ok([task.get("end"), ...task.list("step").values()].every(isValue), task.start.name);
  });

  await t.test("in an export", async () => {
    const target = await open(2);
    await target.start(["a"]);
    const entries = (await linesOf(bank)).map(entryOf);
    await target.time.settled(Promise.all(entries.map((entry) => target.node().writeState(entry))));
    // An export has no tasks.
    assertSame(await readAll(target), held, (key) => !key.startsWith("taskId"));
  });

  await t.test("in a backup", async () => {
    const target = await open(3);
    await target.start(["a"]);
    const cut = await bank.time.settled(bank.node().backups.takeCut());
    const lines = await linesOf(bank, cut.id);
    const plan = new RestorePlan();
    for (const [at, line] of lines.entries()) plan.note(at + 1, line);
    for (const step of ["reserve", "fill"] as const) {
      const entries = (step === "fill" ? lines.filter(isActive) : lines).map(
        (line) => entryOf(plan.trimmed(line)) as ImageEntry,
      );
      await target.time.settled(
        Promise.all(entries.map((entry) => target.node().restoreKey(entry, { step, backup: "b" }))),
      );
    }
    assertSame(await readAll(target), held);
  });

  await t.test("in the commits of the data folders", async () => {
    bank.kill(abc);
    await bank.start(abc);
    assertSame(await readAll(bank), held);
  });

  await t.test("in the bucket", async () => {
    await bank.stop(abc);
    await bank.start(["d", "e"], { from: prod });
    assertSame(await readAll(bank), held);
  });

  await t.test("in the images of the data folders", async () => {
    await bank.time.sleep(5_000);
    bank.kill(["d", "e"]);
    await bank.start(["d", "e"]);
    assertSame(await readAll(bank), held);
  });

  await t.test("in a key that is copied from the past", async () => {
    const time = bank.node().parts.foundation.platform.clock.wallNow();
    const isOfField = (key: string): boolean => /^(register|row|counter) /.test(key);
    const found = await eachKey(bank, async (key) => {
      if (!isOfField(key) || refusals[key] !== undefined || held[key] === blank[key])
        return held[key]!;
      const copy = key.replace(" ", " copy ");
      await bank.node().bucket.rewind({ functionName: "keeper", key, time }, copy);
      return handleOf(bank, copy).read();
    });
    assertSame(found, held);
    bank.assertNoDefects();
  });
});
