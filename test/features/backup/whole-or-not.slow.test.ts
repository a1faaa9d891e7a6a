/** An import, a restore or a rewind of a large key is cut off at every step, and replaces all its rows or none. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { crdt, defineFunction } from "../../../src/entry/main.ts";
import { cutEntryOf } from "../../../src/features/backup/cut-entry.ts";
import type { ImageEntry, StateEntry } from "../../../src/features/backup/state-entry.ts";
import { unmarked } from "../../../src/gateway/admin/format-mark.ts";
import { readEntry } from "../../../src/features/backup/lines/long-lines.ts";
import { partitionLines } from "../../../src/gateway/admin/partition-lines.ts";
import type { LatticeNode } from "../../../src/node/lattice-node.ts";
import { Entity } from "../../../src/state/entity.ts";
import { rowsOf, tablesOf } from "../../../src/state/whole-tables.ts";
import { collect } from "../../support/collect.ts";
import { openBank } from "../bucket/bank.ts";

const book = defineFunction({
  state: { lines: crdt.table<string>(), reads: crdt.counter() },
  handlers: { read: ({ state }) => state.reads.add(1) },
  queries: {
    ages: ({ state }) => state.lines.range({ limit: 1_000 }).map(([, text]) => text.slice(0, 3)),
  },
});
const ids = ["a", "b", "c"];
const rowCount = 220;
const entryOf = (key: string, age: string, changedAt?: number): StateEntry => {
  const lines = Array.from({ length: rowCount }, (_, at) => [at, age.padEnd(5_000, "x")] as const);
  return { function: "book", key, state: {}, rows: { lines }, ...(changedAt && { changedAt }) };
};
/** A load has eight steps. The last one is cut off at several moments, in ms after its start. */
const cuts = [
  ...[1, 2, 3, 4, 5, 6, 7].map((step) => ({ step, afterMs: 1 })),
  ...[0, 1, 2, 4, 8, 16, 200].map((afterMs) => ({ step: "last", afterMs })),
];

function ageOf(ages: readonly string[]): string {
  const distinct = [...new Set(ages)];
  assert.deepEqual([ages.length, distinct.length], [rowCount, 1]);
  return distinct[0]!;
}

for (const kind of ["import", "restore", "rewind"] as const)
  for (const fault of ["crash", "power cut"] as const)
    test(`a large ${kind} that meets a ${fault} leaves all old rows or all new ones`, async () => {
      const bank = await openBank({ hasDisks: true, acks: "durable", partitionCount: 1 }, { book });
      const { time, cluster } = bank;
      await bank.start(ids);
      const leader = () => cluster.running().find(({ parts }) => parts.partitions.isPrimary(0))!;
      const isLed = () => cluster.running().some(({ parts }) => parts.partitions.isPrimary(0));
      const write = (entry: StateEntry, replaceBefore = 0) =>
        time.settled(leader().writeState(entry, { replaceBefore }));

      /** Gives a key its old rows, and returns the work that replaces them. */
      async function prepare(key: string): Promise<(node: LatticeNode) => Promise<unknown>> {
        if (kind === "rewind") {
          await write(entryOf(key, "new"));
          await time.sleep(12_000);
          const to = time.wallNow;
          await write(entryOf(key, "old"), 4e12);
          return (node) => node.bucket.rewind({ functionName: "book", key, time: to });
        }
        await write(entryOf(key, "old", 1_000));
        if (kind === "import") return (node) => node.writeState(entryOf(key, "new", 2_000));
        await write(entryOf(`${key}-saved`, "new", 2_000));
        const entity = leader().parts.partitions.replica(0)!.glance(`book/${key}-saved`)!;
        const saved = { ...cutEntryOf(entity, 0)!, key };
        return (node) => node.restoreKey(saved, { step: "reserve", backup: "b" });
      }

      const outcomes: string[] = [];
      for (const [at, { step, afterMs }] of cuts.entries()) {
        const key = `k${at}`;
        const replace = await prepare(key);
        const driver = leader();
        const { caller } = driver.parts;
        const change = caller.change.bind(caller);
        const victims = fault === "crash" ? [driver.identity.id] : ids;
        let [count, isCut] = [0, false];
        caller.change = (...args) => {
          const isLast = (args[2] as { load?: { isLast: boolean } }).load?.isLast === true;
          if (isLast ? step === "last" : ++count === step)
            time.timers.after(afterMs, () => {
              for (const id of victims) cluster[fault === "crash" ? "crash" : "powerOff"](id);
              isCut = true;
            });
          return change(...args);
        };
        replace(driver).catch(() => undefined);
        await bank.until(`step ${step} is cut off`, () => isCut);
        bank.begin(victims, { join: ids, createWith: ids.length });
        await bank.until("all are back", () => ids.every(bank.isReady) && isLed());
        // After a power cut, the nodes wait 15 s before they save.
        await time.sleep(fault === "crash" ? 15_000 : 30_000);

        const handle = leader().get<typeof book>("book", key);
        const age = ageOf(await time.settled(handle.ages()));
        const { id: cut } = await time.settled(leader().backups.takeCut());
        const wanted = { functions: undefined, after: "", form: "images", cut } as const;
        const lines = (await time.settled(collect(partitionLines(leader(), 0, wanted)))).join("");
        const line = lines.split("\n").find((one) => one.includes(`"key":"${key}"`))!;
        const { platform } = leader().parts.foundation;
        const read = await time.settled(readEntry(Buffer.from(line), platform, () => false));
        const { image } = unmarked(read) as ImageEntry;
        const backedUp = rowsOf(tablesOf(Entity.decode(`book/${key}`, image).contents)[0]![1]);
        assert.equal(ageOf([...backedUp].map(([, text]) => (text as string).slice(0, 3))), age);
        const past = { functionName: "book", key, time: time.wallNow };
        const { entry } = await time.settled(leader().bucket.stateAt(past));
        const saved = [...(entry!.rows!["lines"] as Iterable<readonly [number, string]>)];
        assert.equal(ageOf(saved.map(([, text]) => text.slice(0, 3))), age);
        await time.settled(handle.read());
        outcomes.push(age);
        for (const name of [key, `${key}-saved`])
          await write({ function: "book", key: name, state: {} }, 4e12);
      }
      assert.deepEqual([outcomes[0], outcomes.at(-1)], ["old", "new"]);
      bank.assertNoDefects();
    });
