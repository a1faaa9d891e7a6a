/**
 * A user's project can emit declarations. The package is a real copy here: through a link,
 * TypeScript would name its inner files, and hide the fault.
 */
import assert from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import path from "node:path";
import { after, before, test } from "node:test";
import { compile } from "./install.ts";
import { Project } from "./project.ts";
import { unnamedTypes } from "./unnamed-types.ts";

const library = path.join(import.meta.dirname, "library");
let project: Project;

before(async () => {
  project = await Project.create();
  project.borrow(["zod", "@types/react"]);
});

after(() => {
  project.remove();
});

test("every type that a public type needs is exported, or can be spelled out", () => {
  const installed = path.join(project.folder, "node_modules/latticework");
  assert.deepEqual(unnamedTypes(installed), []);

  const main = path.join(installed, "dist/entry/main.d.ts");
  const text = readFileSync(main, "utf8");
  writeFileSync(main, text.replace("IfUntyped, Untyped", "Untyped"));
  const found = unnamedTypes(installed);
  writeFileSync(main, text);
  assert.match(found.join("\n"), /^main\.d\.ts: \w+ needs IfUntyped$/m);
});

for (const names of [
  ["functions.ts", "client.ts", "node.ts"],
  ["hooks.ts"],
  ["stores.ts"],
  ["testing.ts"],
]) {
  test(`a library of ${names.join(", ")} emits declarations`, async () => {
    const files = names.map((name) => path.join(library, name));
    const folder = project.copy(path.basename(names[0]!, ".ts"), files);
    await compile(folder, { declaration: true, skipLibCheck: true, outDir: "../built" });
  });
}

test("the user of such a library sees the same types", async () => {
  const folder = project.write("user", {
    "use.ts": `
import { large, one, patient, total } from "../built/client.js";
import { order, timed } from "../built/functions.js";

(await one.with({}).with({}).cents()) satisfies number;
(await patient.cents()).value satisfies number;
(await large.page({ query: "cents" })).items[0]!.result satisfies number;
(await total).groups[0]!.value satisfies string | null;
// @ts-expect-error -- the input is a number
await one.pay("much");
// @ts-expect-error -- there is no such query
await large.page({ query: "unknown" });

declare const ctx: ReturnType<typeof timed>;
await ctx.get(order, "1").with({}).cents();
timed(ctx);
`,
  });
  await compile(folder, { noEmit: true });
});
