import assert from "node:assert/strict";
import { test } from "node:test";
import { transformSync } from "esbuild";
import * as fc from "fast-check";
import { isSameCode } from "../../../src/features/deploy/impact/same-code.ts";

const statements = [
  "s.cents.set(s.euros.value * 1_000) // it's in cents",
  "s.cents.set(s.euros.value * 100)",
  "s.cents.set(s.euros.value / 100)",
  "if (s.a.value === undefined) { s.a.set(.50) }",
  "s.name.set('Ü \\'😀\\' http://a')",
  "s.line1.set(`${s.a.value} €`)",
  "s.line2.set(`${s.a.value} €`)",
  "/* unique */ s.a.set([...new Set()].map(x => ({ x: x, })))",
  "{ const half = s => s / 2; s.a.set(half(0xff)) }",
  "s.a.set(s.b.value.replace(/\\s+/g, '-'))",
];

test("a function is the same after bundling, and differs if a statement does", async () => {
  const bundled = statements.map((text) => {
    const { code } = transformSync(`({ migrate(s) {\n${text}\n} })`, { keepNames: true });
    return code.slice(code.indexOf("migrate(s) {") + 12, code.lastIndexOf("} })"));
  });
  const picks = fc.array(fc.nat(statements.length - 1), { maxLength: 3 });
  const textOf = (all: string[], picked: number[]) => picked.map((at) => all[at]).join("\n");
  await fc.assert(
    fc.property(picks, picks, (one, other) => {
      assert.ok(isSameCode(textOf(statements, one), textOf(bundled, one)));
      const isSame = isSameCode(textOf(statements, one), textOf(bundled, other));
      assert.equal(isSame, one.join() === other.join());
    }),
    { seed: 1, numRuns: 500 },
  );
});

test("an imported name is the same as the property that a loader makes of it", () => {
  const written = "s.a.set(round(s.b.value * rate))";
  for (const owner of ["$imported", "import_rates2"])
    assert.ok(isSameCode(written, `s.a.set((0, ${owner}.round)(s.b.value * ${owner}.rate))`));
});
