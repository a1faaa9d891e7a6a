/** What 1.234 means depends on all the rows of its own column. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { Spool } from "../../../src/cli/state/tabular/spool.ts";
import { collect } from "../../support/collect.ts";
import { readerOf } from "./read-rows.ts";

const fields = { a: "number", b: "number" } as const;

/** Returns what becomes of the first cell of column `a`. */
async function firstOf(delimiter: string, a: readonly string[], b: readonly string[] = []) {
  const rows = a.map((cell, at) => [`k${at}`, `"${cell}"`, `"${b[at] ?? ""}"`]);
  const file = [["key", "a", "b"], ...rows].map((row) => row.join(delimiter)).join("\n");
  const entries = await readerOf({ fields })(file);
  const first = entries[0] as string | { state: { a: number } };
  assert.equal(entries.length, a.length);
  if (typeof first !== "string") return [first.state.a];
  assert.match(first, /--decimal/);
  return ["refused"];
}

const many = (cell: string): string[] => Array.from({ length: 2_500 }, () => cell);

test("a decimal mark is neither guessed, nor taken from another column, a minority or the first rows", async () => {
  const files: Parameters<typeof firstOf>[] = [
    [",", ["1.234", "7"]],
    [",", ["12.500", "3.250"], ["48.137154", "47.5"]],
    [";", ["12.500", "3.250"], ["48.137154", "47.5"]],
    [";", ["1,200", "3"], ["2,5", "3,5"]],
    [",", ["12.500", "3"], ["2,5", "3,5"]],
    [",", ["1,200", "12,50"]],
    [";", ["1.200", "3.400", "12.50"]],
    [",", ["1,200", "12,50", "13,50", "7", "8"]],
    [",", ["1.234", "1.234.567"]],
    [",", ["1.234", ...many("7"), "2,5"]],
    ["\t", ["1.234", "2.5", ...many("7")]],
    [";", ["1.234", ...many("2,5"), "2.5"]],
  ];
  for (const file of files) assert.deepEqual(await firstOf(...file), ["refused"], file[1][0]);
});

test("most numbers of a column settle its mark, and one is enough for a point between commas", async () => {
  assert.deepEqual(await firstOf(",", ["1.250", "1.25", "3", "4"]), [1.25]);
  assert.equal((await firstOf(",", ["1,200", "1,200.50", "3.5"]))[0], 1_200);
  assert.deepEqual(await firstOf(";", ["1.234", "1.25"], ["2,5"]), [1.234]);
  const late = ["1.234", ...many("7"), ...many("2,5"), ...many("3,5")];
  assert.deepEqual(await firstOf(";", late), [1_234]);
});

test("rows that outgrow memory come back from a file, in order", async () => {
  const spool = new Spool<string>(100);
  const items = Array.from({ length: 200 }, (_, at) => "é".repeat((at * 37) % 500));
  for (const item of items) await spool.add(item);
  assert.deepEqual(await collect(spool.items()), items);
  await spool.close();
});
