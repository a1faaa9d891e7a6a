import assert from "node:assert/strict";
import { test } from "node:test";
import { SortedList } from "../../../src/features/search/query/sorted-list.ts";

test("values and keys are in the order of UTF-8, also where `<` disagrees", () => {
  const texts = ["", "a", "aé", "a\ue000", "a😀", "\ud7ff", "\ue000", "\uffff", "😀"];
  const values = [null, false, true, -1, 0, ...texts];
  const sorted = values.flatMap((value) => texts.map((key) => ({ value, key })));
  for (const items of [sorted, sorted.toReversed()]) {
    const list = new SortedList<(typeof sorted)[number]>();
    for (const item of items) list.add(item.value, item);
    for (const [at, item] of sorted.entries()) assert.equal(list.itemAt(at), item);
    for (const item of items) {
      assert.equal(list.get(item.value, item.key), item);
      list.delete(item.value, item);
    }
  }
});
