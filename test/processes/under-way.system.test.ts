/** The work that a release had under way takes effect once, with the ids that this release would have given it. */
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import path from "node:path";
import { test } from "node:test";
import { finish, open, type Effects } from "../node/data-folders/under-way/finish.ts";
import { sentByIntents, wordsOf } from "../node/data-folders/under-way/functions.ts";

const samples = path.join(import.meta.dirname, "../node/data-folders/under-way");
const forms = ["killed", "stopped", "backup"];
const wordOf = (entry: string) => entry.split(" ")[0];

for (const [sample, its] of Object.entries({
  "0.9.0": forms,
  "0.9.0-bucket": [...forms, "killed/bucket", "stopped/bucket"],
})) {
  for (const form of its) {
    test(`all work in ${sample}/${form} takes effect once, in order, and with its ids`, async (t) => {
      const outside = readFileSync(path.join(samples, sample, "outside.json"), "utf8");
      const before = JSON.parse(outside) as { at: number; effects: Effects };
      const effects = await finish(await open(t, sample, form, before.at));
      for (const [key, words] of Object.entries(wordsOf)) {
        const nested = words.flatMap(() => ["first", "first", "deep", "drawn"]);
        const { order, account } = effects[key]!;
        assert.deepEqual([order.map(wordOf), account.map(wordOf)], [words, nested], key);
        if (!sentByIntents.includes(key)) assert.deepEqual(effects[key], before.effects[key], key);
      }
    });
  }
}
