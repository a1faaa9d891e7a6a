/** Rebasing a fork whose log a takeover left out, and the conflicts of merging one. */
import assert from "node:assert/strict";
import { test } from "node:test";
import * as fc from "fast-check";
import { StateCommit } from "../../src/state/commit.ts";
import { Entity } from "../../src/state/entity.ts";
import { conflictsOf } from "../../src/state/forks/conflicts.ts";
import { rebase, type RebaseStep } from "../../src/state/forks/rebase.ts";
import { plainOf } from "../../src/state/plain.ts";
import { loadYjs } from "../../src/state/yjs.ts";
import {
  changesOf,
  groups,
  name,
  onTheWire,
  perform,
  shape,
  turn,
  type Change,
  type TurnDraft,
} from "./histories.ts";
import { Stream } from "./terms.ts";

await loadYjs();

type Run = (draft: TurnDraft) => void;
type Turns = readonly (readonly [RebaseStep["fate"], Run])[];
const [earlierTerm, term, fork, rebaser] = [2 ** 40, 2 ** 41, 2 ** 42 + 1, 2 ** 43 + 1];

function baseAfter(first: Run): Entity {
  const entity = Entity.create(name);
  turn(entity, earlierTerm, 1, first);
  return entity;
}

function play(entity: Entity, turns: Turns): RebaseStep[] {
  return turns.flatMap(([fate, run], at) => {
    const commit = turn(entity, fate === "own" ? fork : term, 2 + at, run);
    return commit === undefined ? [] : { commit, fate };
  });
}

/** Asserts that the rebased commits give the state that the turns would without the dropped ones. */
function assertRebases(first: Run, turns: Turns): void {
  const steps = play(baseAfter(first), turns);
  const merged = baseAfter(first);
  for (const [at, commit] of rebase(merged, steps, rebaser).entries()) {
    const next = steps[at]!.fate === "intact" ? steps[at]!.commit : commit;
    if (next !== undefined) assert.ok(merged.apply(onTheWire(StateCommit.decode(next))));
  }
  const expected = baseAfter(first);
  play(
    expected,
    turns.filter(([fate]) => fate !== "dropped"),
  );
  assert.deepEqual(plainOf(merged, shape), plainOf(expected, shape));
  assert.equal(merged.timers.length, expected.timers.length);
  assert.equal(merged.postponed, undefined, "nothing waits for a commit that will never come");
}

function turnsOf(fate: RebaseStep["fate"], group: readonly number[]) {
  // Fractions would add up differently in another order.
  const runOf =
    (changes: readonly Change[]): Run =>
    (draft) => {
      for (const change of changes)
        perform(draft, draft.entity, { ...change, value: Math.ceil(change.value) });
    };
  return changesOf(group).map((changes) => [fate, runOf(changes)] as const);
}

async function checkRebases(group: readonly number[], dropped: readonly number[]): Promise<void> {
  const few = { maxLength: 4 };
  const kept = turnsOf("kept", group);
  const log = dropped.length === 0 ? kept : fc.oneof(kept, turnsOf("dropped", dropped));
  const intact = turnsOf("intact", group);
  const parts = fc.tuple(
    fc.array(intact, few),
    fc.array(log, few),
    fc.array(turnsOf("own", group), few),
  );
  await fc.assert(
    fc.property(intact, parts, ([, first], turns) => assertRebases(first, turns.flat())),
    { numRuns: 25 },
  );
}

test("kept commits and the fork's own give the state that the fork had", async () => {
  // An uncommitted send is never confirmed, as action 24 would do.
  for (const group of groups)
    await checkRebases(
      group.map((what) => (what === 24 ? 0 : what)),
      [],
    );
});

test("dropped commits leave no trace, and later removals take no more than is there", async () => {
  await checkRebases([0, 3, 10, 11], [0, 3, 10]);
  await checkRebases([12, 14, 15, 19, 20], [12, 19]);
  await checkRebases([7, 8, 9, 16, 17, 18], [7, 16]);
  await checkRebases([26, 27, 28], [26]);
});

const append =
  (text: string): Run =>
  ({ live }) =>
    live.text.insert(live.text.length, text);
const count: Run = ({ live }) => live.counter.add(1);
const erase: Run = (draft) => draft.delete();

test("text that was typed after dropped text stays, also in a new key", () => {
  for (const first of [append("one "), () => undefined]) {
    assertRebases(first, [
      ["kept", append("two ")],
      ["dropped", append("never ")],
      ["kept", append("three ")],
      ["own", append("four ")],
      ["own", append("five")],
    ]);
  }
});

test("a dropped deletion deletes nothing, and a kept one does", () => {
  for (const fate of ["dropped", "kept"] as const)
    assertRebases(count, [
      [fate, erase],
      ["own", count],
      ["own", append("new")],
    ]);
});

const write: Run = ({ live }) => live.register.set("same");
const set =
  (key: string): Run =>
  ({ live }) =>
    live.settings.set(key, 1);
const remove: Run = ({ live }) => live.settings.delete("old");
const row: Run = ({ live }) => live.table.set(1, 1);
const combine: Run = (draft) => {
  for (const what of [0, 1, 4, 7, 12, 21, 22])
    perform(draft, draft.entity, { what, key: 0, value: 1 });
};
const splits: Record<string, readonly [minority: Run[], majority: Run, fields: string[]]> = {
  "both write a register, one of them twice": [[write, write], write, ["register"]],
  "both write a row": [[row], row, ["table"]],
  "both write an entry": [[set("old")], set("old"), ["settings"]],
  "the minority removes an entry that the majority writes": [[remove], set("old"), ["settings"]],
  "the majority removes an entry that the minority writes": [[set("old")], remove, ["settings"]],
  "the majority deletes the key": [[count], erase, ["*"]],
  "the minority deletes the key before a write": [[erase], count, ["*"]],
  "they write different entries": [[set("old"), set("a")], set("b"), []],
  "both remove an entry": [[remove], remove, []],
  "both delete the key": [[erase], erase, []],
  "their changes combine": [[combine], combine, []],
};
for (const [what, [minority, majority, fields]] of Object.entries(splits)) {
  test(`a merge has ${fields.length > 0 ? "one" : "no"} conflict if ${what}`, () => {
    const stream = new Stream(32);
    stream.term(set("old"));
    const side = stream.fork();
    for (const run of minority) stream.turnOf(side, run);
    stream.turn(majority);
    const found = side.commits.flatMap((commit) => {
      const conflicts = conflictsOf(stream.primary, commit);
      stream.primary.apply(commit);
      return conflicts;
    });
    assert.deepEqual(found, fields);
  });
}
