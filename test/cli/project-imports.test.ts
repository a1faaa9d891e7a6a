/** Every command finds the same files in a project that is written for a bundler. */
import assert from "node:assert/strict";
import { mkdirSync, mkdtempSync, readFileSync, realpathSync, rmSync, writeFileSync } from "node:fs";
import { createRequire } from "node:module";
import { tmpdir } from "node:os";
import path from "node:path";
import { test, type TestContext } from "node:test";
import { pathToFileURL } from "node:url";
import { compileFunction } from "node:vm";
import { bundle } from "../../scripts/programs/bundle.ts";
import { bundleOf } from "../../src/cli/deploy/bundle.ts";
import { FunctionsFile } from "../../src/cli/functions-file.ts";
import { runNode } from "../support/run-command.ts";

type Files = Readonly<Record<string, string>>;

const [importer = ""] = await bundle(["src/platform/node/import-project.ts"]);

/** Writes a project, and returns the path of its first file. */
function project(t: TestContext, files: Files): string {
  const folder = realpathSync(mkdtempSync(path.join(tmpdir(), "latticework-imports-")));
  t.after(() => rmSync(folder, { recursive: true }));
  for (const [name, text] of Object.entries(files)) {
    mkdirSync(path.join(folder, name, ".."), { recursive: true });
    writeFileSync(path.join(folder, name), text);
  }
  return path.join(folder, Object.keys(files)[0]!);
}

const commands = {
  dev: async (file: string): Promise<unknown> => (await new FunctionsFile(file).load()).functions,
  /** This needs a process without the loader of the tests. */
  async start(file: string): Promise<unknown> {
    const code = `const { importProject } = await import(process.argv[1]);
      console.log(JSON.stringify((await importProject(process.argv[2])).functions));`;
    const urls = [importer, file].map((each) => pathToFileURL(each).href);
    return JSON.parse(
      await runNode(["--input-type=module", "-e", code, ...urls], { cwd: tmpdir() }),
    );
  },
  async deploy(file: string): Promise<unknown> {
    const host = { require: createRequire(file), exports: { functions: undefined } };
    const run = compileFunction(await bundleOf(file, []), ["latticeworkHost"]);
    Reflect.apply(run, undefined, [host]);
    return host.exports.functions;
  },
};

const paths = `{ // A comment.
  "compilerOptions": { "paths": { "@/*": ["./none/*", "./lib/*"], "both": ["./lib/a"], } } }`;
const sources = {
  "main.ts": `import "server-only";
    import { a, A } from "@/a"; import b from "@/b"; import c from "@/c.js";
    import { a as d } from "./lib/a"; import e from "./lib/b"; import f from "./lib/c.js";
    export const functions = [a as A, b, c, d === a, e, f];`,
  "lib/a.ts": `export type A = string[]; export const a = ["a"];`,
  "lib/b/index.ts": `export default "b";`,
  "lib/c.ts": `export default "c";`,
  "node_modules/both/package.json": `{ "exports": "./main.mjs" }`,
  "node_modules/both/main.mjs": `export default "installed";`,
};
const all = [["a"], "b", "c", true, "b", "c"];

const projects: Readonly<Record<string, readonly [Files, unknown]>> = {
  "inherited paths": [
    {
      ...sources,
      "package.json": "{}",
      "base.json": paths,
      "tsconfig.json": `{ "extends": "./base" }`,
    },
    all,
  ],
  "the paths of a reference": [
    {
      ...sources,
      "package.json": `{ "type": "module" }`,
      "tsconfig.app.json": paths,
      "tsconfig.json": `{ "files": [], "references": [{ "path": "./tsconfig.app.json" }] }`,
    },
    all,
  ],
  "the baseUrl of jsconfig.json, with require": [
    {
      "main.js": `exports.functions = [require("lib/a").a];`,
      "src/lib/a.js": "exports.a = 1;",
      "jsconfig.json": `{ "compilerOptions": { "baseUrl": "src" } }`,
    },
    [1],
  ],
  "paths in the output of tsc": [
    {
      "dist/main.mjs": `export { functions } from "@/a";`,
      "dist/a.js": `export const functions = ["output"];`,
      "src/a.ts": `export const functions = ["source"];`,
      "tsconfig.json": `{ "compilerOptions": { "outDir": "dist", "paths": { "@/*": ["./src/*"] } } }`,
    },
    ["output"],
  ],
  "an installed server-only": [
    {
      "main.mjs": `import "server-only"; export const functions = [1];`,
      "node_modules/server-only/index.js": `throw new Error("not here");`,
    },
    [1],
  ],
};

for (const [command, load] of Object.entries(commands)) {
  for (const [name, [files, expected]] of Object.entries(projects)) {
    test(`${command} handles ${name}`, async (t) => {
      assert.deepEqual(await load(project(t, files)), expected);
    });
  }

  test(`${command} gives advice on an import that leads nowhere`, async (t) => {
    const file = project(t, { "main.ts": `import "@/typo";`, "tsconfig.json": paths });
    await assert.rejects(load(file), /@\/typo.*check its spelling/);
  });
}

test("where paths hide a package, each command loads what 0.4.0 did, and deploy warns", async (t) => {
  const file = project(t, {
    ...sources,
    "main.ts": `import both from "both"; export const functions = [both];`,
    "lib/a.ts": `export default "mapped";`,
    "tsconfig.json": paths,
  });
  const loaded = await Promise.all(Object.values(commands).map((load) => load(file)));
  assert.deepEqual(loaded.flat(), ["installed", "installed", "mapped"]);
  const warnings: string[] = [];
  await bundleOf(file, [], (text) => warnings.push(text));
  assert.match(warnings.join("\n"), /^"both" is bundled from .*a\.ts, but dev and start .*$/);
});

test("start does not run a file again for a module that is missing everywhere", async (t) => {
  const file = project(t, {
    "main.cjs": `require("fs").appendFileSync(__filename + ".log", "ran"); require("absent");`,
  });
  await assert.rejects(commands.start(file), /Cannot find module 'absent'/);
  assert.equal(readFileSync(`${file}.log`, "utf8"), "ran");
});

test("dev notices a mapped file that appears, and watches it and the configuration", async (t) => {
  const main = project(t, {
    ...sources,
    "main.ts": `export * from "@/new";`,
    "tsconfig.json": paths,
  });
  const file = new FunctionsFile(main);
  await assert.rejects(file.load());
  assert.equal(file.hasFoundMissing, false);
  const added = path.join(main, "../lib/new.ts");
  writeFileSync(added, "export const functions = [];");
  assert.equal(file.hasFoundMissing, true);
  await file.load();
  assert.deepEqual(file.sources, [main, path.join(main, "../tsconfig.json"), added]);
});
