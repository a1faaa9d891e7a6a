/** The file of functions is loaded anew with everything that it imports. */
import assert from "node:assert/strict";
import { mkdirSync, mkdtempSync, realpathSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import path from "node:path";
import { test, type TestContext } from "node:test";
import { FunctionsFile } from "../../src/cli/functions-file.ts";

function project(t: TestContext, type: string) {
  const folder = realpathSync(mkdtempSync(path.join(tmpdir(), "latticework-file-")));
  t.after(() => rmSync(folder, { recursive: true }));
  const write = (name: string, text: string): string => {
    const file = path.join(folder, name);
    mkdirSync(path.dirname(file), { recursive: true });
    writeFileSync(file, text);
    return file;
  };
  write("package.json", JSON.stringify({ type }));
  return write;
}

const kinds = (n: number): Readonly<Record<string, string>> => ({
  "a.ts": `export default ${n} as number;`,
  "b.js": `import c from "./deep/c.mjs"; export default await Promise.resolve(c);`,
  "deep/c.mjs": `export default ${n};`,
  "d.cjs": `module.exports = require("./deep/e.cjs").e;`,
  "deep/e.cjs": `exports.e = ${n};`,
  "f.json": `{ "n": ${n} }`,
  "g.js": `module.exports = { g: ${n} };`,
});
const main = `
import a from "./a.ts";
import b from "./b.js";
import d from "./d.cjs";
import f from "./f.json" with { type: "json" };
import all, { g } from "./g.js";
export const functions = [a, b, d, f.n, g, all.g];`;

for (const [type, name] of [
  ["module", "main.ts"],
  ["module", "main.js"],
  ["commonjs", "main.mjs"],
] as const) {
  test(`${name} in a ${type} package is reloaded with every kind of file that it imports`, async (t) => {
    const write = project(t, type);
    const own = write(name, main);
    const file = new FunctionsFile(own);
    for (const n of [1, 2]) {
      const written = Object.entries(kinds(n)).map(([each, text]) => write(each, text));
      assert.deepEqual((await file.load()).functions, [n, n, n, n, n, n]);
      assert.deepEqual(file.sources.toSorted(), [own, ...written].sort());
    }
  });
}

test("a module is loaded once for all its importers, also in a cycle, and a package only ever once", async (t) => {
  const write = project(t, "module");
  write("node_modules/pool/package.json", `{ "type": "module", "main": "main.js" }`);
  write("node_modules/pool/main.js", "export const pool = {};");
  write("a.js", `import "./b.js"; export const a = {};`);
  write("b.js", `import { a } from "./a.js"; export const b = () => a;`);
  const file = new FunctionsFile(
    write(
      "main.ts",
      `import { a } from "./a.js"; import { b } from "./b.js"; import { pool } from "pool";
       export const functions = { isSame: a === b(), pool };`,
    ),
  );
  const [first, second] = [(await file.load()).functions, (await file.load()).functions];
  assert.equal(second["isSame"], true);
  assert.equal(first["pool"], second["pool"]);
});

test("a JavaScript module may make its own require and __dirname", async (t) => {
  const write = project(t, "module");
  const own = write(
    "main.js",
    `#!/usr/bin/env node
     import { createRequire } from "node:module";
     const require = createRequire(import.meta.url);
     const __dirname = import.meta.dirname;
     export const functions = [require("./n.json"), __dirname];`,
  );
  const file = new FunctionsFile(own);
  for (const n of [1, 2]) {
    write("n.json", String(n));
    assert.deepEqual((await file.load()).functions, [n, path.dirname(own)]);
  }
});

test("a file that a handler imports later becomes a source", async (t) => {
  const write = project(t, "module");
  let toldCount = 0;
  const own = write("main.ts", `export const functions = () => import("./late.js");`);
  const file = new FunctionsFile(own, { imported: () => (toldCount += 1) });
  for (const n of [1, 2]) {
    const late = write("late.js", `export const n = ${n};`);
    const run = (await file.load()).functions as unknown as () => Promise<{ n: number }>;
    toldCount = 0;
    assert.equal((await run()).n, n);
    assert.deepEqual([toldCount, file.sources], [1, [own, late]]);
  }
});

test("an imported file that is broken or missing is named, and loads once it is mended", async (t) => {
  const write = project(t, "module");
  const file = new FunctionsFile(write("main.ts", `export { functions } from "./a.js";`));
  await assert.rejects(file.load(), /cannot be loaded: .*a\.js/);
  assert.equal(file.hasFoundMissing, false);
  const broken = write("a.js", "\nthrow new Error('no');");
  assert.equal(file.hasFoundMissing, true);
  await assert.rejects(file.load(), /no\n +at .*a\.js:2:/);
  assert.ok(file.sources.includes(broken));
  write("a.js", "export const functions = 1;");
  assert.equal((await file.load()).functions, 1);
});
