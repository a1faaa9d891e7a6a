/** Whatever an import accepts is replicated, and comes back from an export. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { entryOf, lineOf } from "../../../src/features/backup/lines/state-lines.ts";
import type { StateEntry } from "../../../src/features/backup/state-entry.ts";
import type { LatticeError } from "../../../src/model/error.ts";
import { timersField } from "../../../src/state/crdt/field-tag.ts";
import { wholeStateOf } from "../../../src/state/whole-state.ts";
import { openBank } from "../../features/bucket/bank.ts";
import { collect } from "../../support/collect.ts";
import { assertEach, edges, isValue, numbers, texts } from "./edge-values.ts";
import { functions } from "./uses.ts";

const timer = { id: "t", handler: "note", at: Date.UTC(2030, 0) };
const uses: Record<string, [some: object, entryWith: (value: never) => Partial<StateEntry>]> = {
  changedAt: [numbers, (changedAt) => ({ changedAt })],
  expiresAt: [numbers, (expiresAt) => ({ expiresAt })],
  version: [numbers, (version) => ({ version })],
  at: [numbers, (at) => ({ timers: [{ ...timer, at }] })],
  every: [numbers, (every) => ({ timers: [{ ...timer, every }] })],
  id: [texts, (id) => ({ timers: [{ ...timer, id }] })],
  principal: [edges, (principal) => ({ timers: [{ ...timer, principal }] })],
};
const keys = Object.entries(uses).flatMap(([name, [some]]) =>
  Object.keys(some).map((edge) => `${name} ${edge}`),
);

async function open() {
  const bank = await openBank({ partitionCount: 1 }, functions);
  await bank.start(["a", "b"], { bucket: undefined });
  const node = bank.cluster.running().find(({ parts }) => parts.partitions.isPrimary(0))!;
  return {
    bank,
    write: (entry: Omit<StateEntry, "function">) =>
      bank.time.settled(node.writeState({ function: "keeper", ...entry })),
    exported: async (key: string): Promise<StateEntry | undefined> => {
      const slices = node.readPartition(0, { functions: undefined, after: "", form: "values" });
      const entry = (await bank.time.settled(collect(slices)))
        .flat()
        .find((one) => one.key === key);
      return entry && (entryOf(lineOf(entry)) as StateEntry);
    },
    assertReadableByLastRelease: (key: string): void => {
      const { fields } = wholeStateOf(
        node.parts.partitions.replica(0)!.glance(`keeper/${key}`)!,
        [],
      );
      assert.ok(Object.values(fields[timersField] ?? {}).every(isValue));
    },
  };
}

test("an entry is refused at once, or can be exported and imported again", async () => {
  const { bank, write, exported, assertReadableByLastRelease } = await open();
  await assertEach(keys, async (key) => {
    const [name = "", edge = ""] = key.split(" ");
    const value = edges[edge];
    const refusal = await write({
      key,
      state: { noted: "yes" },
      ...uses[name]![1](value as never),
    }).then(
      () => undefined,
      (error: unknown) => error as LatticeError,
    );
    const again = await exported(key);
    if (refusal !== undefined) {
      assert.deepEqual([refusal.code, again], ["invalid_argument", undefined]);
      return;
    }
    // The key has expired.
    if (name === "expiresAt" && (value as number) < Date.UTC(2026, 0)) return;
    assertReadableByLastRelease(key);
    if (name === "id") assert.equal(again!.timers?.[0]?.id, value);
    assert.equal(await write({ ...again!, key: `again ${key}` }), "written");
  });
  bank.assertNoDefects();
});

test("a document is imported with a long key and a long array, as editors may make them", async () => {
  const { write, exported } = await open();
  const state = { document: { [texts["long"]!]: 1, list: new Array<boolean>(200_000).fill(true) } };
  await write({ key: "a", state });
  assert.deepEqual((await exported("a"))?.state, state);
});
