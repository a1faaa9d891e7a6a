import assert from "node:assert/strict";
import { test } from "node:test";
import { sortInSteps } from "../../src/model/sort-in-steps.ts";
import { withPauses } from "../../src/platform/pause.ts";

for (const length of [0, 4_096, 4_097, 30_001]) {
  test(`${length} texts are sorted as at once, a few thousand in each step`, async () => {
    const texts = Array.from({ length }, (_, at) => String((at * 7_919) % 20_011));
    const isWanted = (text: string): boolean => !text.endsWith("3");
    let count = 0;
    const steps = sortInSteps(texts, (text) => {
      assert.ok(++count <= 4_096);
      return isWanted(text);
    });
    assert.deepEqual(await withPauses(steps, () => (count = 0)), texts.filter(isWanted).sort());
  });
}
