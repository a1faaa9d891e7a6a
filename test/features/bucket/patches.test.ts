/** The row log and its patches, under random histories of several writers. */
import assert from "node:assert/strict";
import { before, test } from "node:test";
import * as fc from "fast-check";
import { applyPatch, patchesOf } from "../../../src/features/bucket/format/patch.ts";
import { RowLog } from "../../../src/features/bucket/saving/row-log.ts";
import { Copy } from "../../../src/replication/copy/copy.ts";
import { recentLimits } from "../../../src/replication/copy/recent-commits.ts";
import { Entity } from "../../../src/state/entity.ts";
import { loadYjs } from "../../../src/state/yjs.ts";
import { name, onTheWire, play, shuffled, steps, turn } from "../../state/histories.ts";
import { useTinyPages } from "../../state/tiny-pages.ts";
import { lowerLimits } from "./lower-limits.ts";

before(loadYjs);
useTinyPages();

const newCopy = () => new Copy<Entity>(Entity, "genesis", { number: 1, process: "a" }, "a");

test("patches lead from any earlier state of an entity to any later one", async (t) => {
  lowerLimits(t, recentLimits, { tableBytesMin: 1 });
  let patchedCount = 0;
  const withTables = steps.filter((script) => script[0]!.changes.some(({ what }) => what >= 26));
  await fc.assert(
    fc.property(withTables, fc.nat(), (script, order) => {
      const copy = newCopy();
      const log = RowLog.of(copy.history);
      const { commits } = play(script);
      const states = (order % 2 === 0 ? commits : shuffled(commits, order)).map((commit) => {
        copy.appendCommitted(onTheWire(commit));
        return { at: copy.at, entity: copy.loadEntity(name)!.clone() };
      });
      if (order % 3 === 0 && states[2]) log.keepAfter(states[2].at);
      for (const [index, from] of states.entries()) {
        const rows = log.after(name, from.at);
        for (const { entity } of rows ? states.slice(index) : []) {
          const patches = [...patchesOf(entity.clone(), rows!)];
          const patched = patches.reduce(applyPatch, from.entity.clone());
          assert.equal(Entity.decode(name, patched.encode()).stateHash(), entity.stateHash());
          if (patches.length > 1) patchedCount += 1;
        }
      }
    }),
    { numRuns: 100 },
  );
  assert.ok(patchedCount > 100, `${patchedCount} series had rows`);
});

test("a log that outgrows its memory is given up, and patches that lack a row are refused", (t) => {
  lowerLimits(t, recentLimits, { tableBytesMin: 1 });
  const copy = newCopy();
  const log = RowLog.of(copy.history);
  const entity = Entity.create(name);
  const set = (key: number): void =>
    copy.appendCommitted(turn(entity, 2, 1, ({ live }) => live.table.set(key, copy.position))!);
  set(0);
  const [since, saved] = [copy.at, entity.clone()];
  for (const isSameRow of [true, false]) {
    for (let count = 0; count < 100; count++) set(isSameRow ? 0 : count);
    RowLog.maintain([[0, { history: copy.history }]], 100_000);
    assert.equal(log.after(name, since) !== undefined, isSameRow);
  }
  assert.throws(() => [...patchesOf(entity, new Map())].reduce(applyPatch, saved), /do not fit/);
});
