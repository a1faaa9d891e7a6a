/** `dev`, `start`, `deploy` and `ctx.compute` run a project alike, and as Node.js and `tsc` do. */
import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import {
  cpSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  realpathSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { createRequire } from "node:module";
import { tmpdir } from "node:os";
import path from "node:path";
import { after, test, type TestContext } from "node:test";
import { pathToFileURL } from "node:url";
import { compileFunction } from "node:vm";
import { repositoryRoot } from "../../scripts/checks/source-files.ts";
import { bundle } from "../../scripts/programs/bundle.ts";
import { bundleOf } from "../../src/cli/deploy/bundle.ts";
import { FunctionsFile } from "../../src/cli/functions-file.ts";
import { compileWithTsc } from "./compile-with-tsc.ts";
import {
  hooks,
  lateProjects,
  nativeProjects,
  paths,
  projects,
  sources,
  type Files,
} from "./loading-projects.ts";

type Outcome = { readonly value: unknown } | { readonly refusal: string };

const root = realpathSync(mkdtempSync(path.join(tmpdir(), "latticework-loading-")));
after(() => rmSync(root, { recursive: true }));

/** Writes a project, and returns the path of its first file. */
function project(files: Files): string {
  const folder = mkdtempSync(path.join(root, "project-"));
  const isLink = ([, text]: readonly [string, string]): boolean => text.startsWith("-> ");
  const all = Object.entries(files);
  for (const entry of [...all.filter(isLink), ...all.filter((each) => !isLink(each))]) {
    const [file, text] = [path.join(folder, entry[0]), entry[1]];
    mkdirSync(path.dirname(file), { recursive: true });
    if (isLink(entry)) {
      mkdirSync(path.join(file, "..", text.slice(3)), { recursive: true });
      symlinkSync(text.slice(3), file);
    } else writeFileSync(file, text);
  }
  return path.join(folder, Object.keys(files)[0]!);
}

const programs = await bundle(["src/cli/functions-file.ts", "src/loader/import-project.ts"]);
const [ofDev, ofStart] = programs.map((file) => JSON.stringify(pathToFileURL(file).href));

/**
 * Loads files in one process, which lacks the loader of the tests and a temporary folder.
 * @param setUp code that defines `load(file)`
 */
async function inProcess(
  setUp: string,
  files: readonly string[],
  NODE_OPTIONS = "",
): Promise<readonly Outcome[]> {
  const code = `import { pathToFileURL } from "node:url"; ${setUp}
    const outcomes = [];
    for (const file of process.argv.slice(1))
      outcomes.push(await load(file).then((value) => ({ value }), ({ message }) => ({ refusal: message })));
    process.stdout.write(JSON.stringify(outcomes), () => process.kill(process.pid, "SIGKILL"));`;
  const env = { ...process.env, TMPDIR: path.join(root, "absent"), NODE_OPTIONS };
  // The process kills itself, because process.exit() has been seen to hang on Node.js 26.
  const args = ["-e", code, ...files];
  const [printed, problems] = await new Promise<string[]>((resolve) => {
    execFile(process.execPath, args, { cwd: repositoryRoot, env }, (_, ...texts) => resolve(texts));
  });
  assert.ok(printed, problems);
  return JSON.parse(printed) as Outcome[];
}

async function deployed(file: string): Promise<Outcome> {
  const host = { require: createRequire(file), exports: { functions: undefined } };
  try {
    const body = `"use strict"; return (async () => { ${await bundleOf(file, [])}\n})();`;
    await Reflect.apply(compileFunction(body, ["latticeworkHost", "require"]), undefined, [
      host,
      host.require,
    ]);
    return { value: host.exports.functions };
  } catch (error) {
    return { refusal: (error as Error).message };
  }
}

const asStart = `import { importProject } from ${ofStart!};
  const load = async (file) => (await importProject(pathToFileURL(file).href)).functions;`;

// If a CommonJS file throws, Node.js also reports that as an unhandled rejection.
const asNode = `process.on("unhandledRejection", () => {});
const load = async (file) => {
  const all = await import(pathToFileURL(file).href);
  return all.functions ?? all.default.functions;
};`;

type Way = (files: readonly string[], nodeOptions?: string) => Promise<readonly Outcome[]>;
type Table = typeof projects;

const inNode: Way = (files, nodeOptions) =>
  inProcess(asNode, files.map(compileWithTsc), nodeOptions);
const ways = {
  dev: (files) =>
    inProcess(
      `import { FunctionsFile } from ${ofDev!};
       const load = async (file) => (await new FunctionsFile(file).load()).functions;`,
      files,
    ),
  start: (files, nodeOptions?) => inProcess(asStart, files, nodeOptions),
  deploy: (files) => Promise.all(files.map(deployed)),
  "ctx.compute": (files, nodeOptions?) =>
    inProcess(
      `import { writeFileSync } from "node:fs";
       import { defineFunction } from "latticework";
       import { connect } from "latticework/client";
       import { startNode } from "latticework/node";
       process.execArgv = [];
       const work = defineFunction({ deadlineMs: 300_000, handlers: { run: (ctx, url) => ctx.compute(url) } });
       const options = { listen: { port: 0 }, logger: "silent", exposeErrors: true, computeThreads: 1 };
       const node = await startNode({ functions: { work }, ...options });
       const client = await connect({ nodes: [node.address] });
       const load = async (file) => {
         const name = JSON.stringify("./" + file.split(/[\\\\/]/).at(-1));
         writeFileSync(file + ".mjs", \`import { functions } from \${name}; export default () => functions;\`);
         return client.get("work", "one").run(pathToFileURL(file + ".mjs").href);
       };`,
      files,
      nodeOptions,
    ),
} satisfies Record<string, Way>;

async function check(t: TestContext, table: Table, load: Way, nodeOptions?: string): Promise<void> {
  const rows = Object.entries(table);
  const outcomes = await load(
    rows.map(([, [files]]) => project(files)),
    nodeOptions,
  );
  for (const [at, [name, [, expected]]] of rows.entries()) {
    await t.test(name, () => {
      const outcome = outcomes[at]!;
      if (expected instanceof RegExp)
        assert.match("refusal" in outcome ? outcome.refusal : "", expected);
      else assert.deepEqual(outcome, { value: expected });
    });
  }
}

for (const [way, load] of Object.entries(ways))
  test(`${way} gives the same results as the others`, (t) => check(t, projects, load));

test("Node.js, after tsc where there is TypeScript, gives those results too", async (t) => {
  const rows = Object.entries(projects).filter(([, [, expected]]) => !(expected instanceof RegExp));
  const outcomes = await inNode(rows.map(([, [files]]) => project(files)));
  const refused = rows.filter((_, at) => "refusal" in outcomes[at]!).map(([name]) => name);
  // The others need what only a bundler offers, such as `paths`.
  assert.ok(refused.length < rows.length / 2, refused.join("\n"));
  for (const [at, [name, [, value]]] of rows.entries())
    if (!refused.includes(name))
      await t.test(name, () => assert.deepEqual(outcomes[at], { value }));
});

const hooked = pathToFileURL(
  project({
    "register.mjs": `import { register } from "node:module"; register("./hooks.mjs", import.meta.url);`,
    "hooks.mjs": hooks,
  }),
);
for (const way of ["start", "ctx.compute", "Node.js"] as const)
  test(`${way} runs projects that rely on Node.js itself`, (t) =>
    check(
      t,
      nativeProjects,
      way === "Node.js" ? inNode : ways[way],
      `--conditions=live --import=${hooked.href}`,
    ));

for (const way of ["dev", "start", "ctx.compute"] as const)
  test(`${way} compiles what JavaScript imports while it runs`, (t) =>
    check(t, lateProjects, ways[way]));

test("a function whose file has a renamed class can still be sent as text", async () => {
  const file = project({
    "main.ts": `class Row {} const run = () => { class Row {} const name = () => Row.name; return name(); };
      export const functions = [Row.name, new Function(\`return (\${run})()\`)()];`,
  });
  assert.deepEqual(await ways.start([file]), [{ value: ["Row", "Row"] }]);
});

test("the name of a compiled file finds its source, as the URL of a module for ctx.compute may", async () => {
  const file = project({ "price.ts": "export const functions = [1 as number];" });
  assert.deepEqual(await ways.start([file.replace(/ts$/, "js")]), [{ value: [1] }]);
});

test("a thread of ctx.compute compiles without starting processes", async () => {
  const file = project({
    "main.ts": `import { n } from "./n"; export const functions = [n, Object.keys(require.cache).some((file) => file.includes("esbuild"))];`,
    "n.ts": "export const n: number = 1;",
  });
  assert.deepEqual(await ways["ctx.compute"]([file]), [{ value: [1, false] }]);
});

test("dev and deploy warn where a build runs instead of its source", async () => {
  const file = project({
    "main.ts": `import "./old.js"; export const functions = [];`,
    "late.ts": `import "./price.js";`,
    "old.js": `import "./price.js"; import "./late.ts";`,
    "price.ts": "export {};",
    "price.js": "export {};",
  });
  const [ofLoad, ofBundle]: [string[], string[]] = [[], []];
  await new FunctionsFile(file, { warn: (text) => ofLoad.push(text) }).load();
  await bundleOf(file, [], (text) => ofBundle.push(text));
  assert.match(ofLoad.join("\n"), /^.*price\.js runs instead of .*price\.ts, .*$/);
  assert.deepEqual(ofBundle, ofLoad);
});

test("a base configuration that is not installed is named", async () => {
  const file = project({
    "main.ts": "export const functions = [];",
    "tsconfig.json": `{ "extends": "@absent/base" }`,
  });
  const warnings: string[] = [];
  await new FunctionsFile(file, { warn: (text) => warnings.push(text) }).load();
  assert.match(warnings.join("\n"), /^.*tsconfig\.json: .*"@absent\/base".* not applied$/);
});

test("decorators are refused if their options or their metadata would be missing", async () => {
  const main =
    "const note = () => {}; class Row { @note id!: number } export const functions = [];";
  const options = { experimentalDecorators: true, emitDecoratorMetadata: true };
  const cases = [
    [{ extends: "@absent/base" }, /install the configuration that it extends/],
    [{ compilerOptions: options }, /emitDecoratorMetadata needs the package typescript/],
  ] as const;
  for (const [config, message] of cases) {
    const file = project({
      "main.ts": main,
      "tsconfig.json": JSON.stringify(config),
      // Like TypeScript 7, this one has no API.
      "node_modules/typescript/index.js": "",
    });
    await assert.rejects(new FunctionsFile(file, { warn: () => undefined }).load(), message);
    await assert.rejects(bundleOf(file, []), message);
  }
});

test("start tolerates an invalid configuration, and a query makes a new instance", async () => {
  const file = project({
    "main.ts": `import a from "./a.ts"; export const functions = [a === (await import("./a.ts?2")).default];`,
    "a.ts": "export default {};",
    "tsconfig.json": "",
  });
  assert.deepEqual(await ways.start([file]), [{ value: [false] }]);
});

test("a project loads although NODE_OPTIONS preloads another copy of esbuild, as tsx may", async () => {
  const copy = path.join(root, "preloaded/node_modules");
  for (const name of ["esbuild", "@esbuild"])
    cpSync(path.join(repositoryRoot, "node_modules", name), path.join(copy, name), {
      recursive: true,
    });
  const files = [1, 2, 3].map((n) => project({ "main.ts": `export enum functions { a = ${n} }` }));
  assert.deepEqual(
    await inProcess(asStart, files, `--require=${JSON.stringify(path.join(copy, "esbuild"))}`),
    [1, 2, 3].map((n) => ({ value: { a: n, [n]: "a" } })),
  );
});

test("start leaves plain JavaScript to Node.js, and runs no file again for TypeScript", async () => {
  const plain = project({
    "plain.mjs": `import { runs } from "./runs.mjs"; import { createRequire } from "node:module";
      const loaded = Object.keys(createRequire(import.meta.url).cache);
      export const functions = [runs, loaded.some((file) => file.includes("esbuild"))];`,
    "runs.mjs": "export const runs = (globalThis.runs = (globalThis.runs ?? 0) + 1);",
    "typed.ts": `export { runs as functions } from "./runs.mjs";`,
  });
  const outcomes = await ways.start([plain, path.join(plain, "../typed.ts")]);
  assert.deepEqual(outcomes, [{ value: [1, false] }, { value: 1 }]);
});

test("start does not run a file again for a module that is missing everywhere", async () => {
  const file = project({
    "main.cjs": `require("fs").appendFileSync(__filename + ".log", "ran"); require("absent");`,
  });
  assert.match(JSON.stringify(await ways.start([file])), /Cannot find module 'absent'/);
  assert.equal(readFileSync(`${file}.log`, "utf8"), "ran");
});

test("a require of TypeScript by a fully computed name is refused with advice", async () => {
  const files = {
    "main.ts": `export const functions = require(["./a.ts"][0]);`,
    "a.ts": "export {};",
  };
  for (const way of [ways.dev, ways.start])
    assert.match(JSON.stringify(await way([project(files)])), /a\.ts.* or use await import\(\)/);
});

test("dev runs a CommonJS file once, although a plug-in with a computed name requires it", async () => {
  const file = project({
    "main.cjs": `exports.functions = [require("./shared.cjs") === require(["./plugin.cjs"][0])];`,
    "plugin.cjs": `module.exports = require("./shared.cjs");`,
    "shared.cjs": `require("latticework");`,
    "node_modules/.keep": "",
  });
  symlinkSync(repositoryRoot, path.join(file, "../node_modules/latticework"));
  assert.deepEqual(await ways.dev([file]), [{ value: [true] }]);
});

test("a compiled file knows its place, and its stack traces name its lines", async () => {
  const file = project({
    "main.ts": `import { place } from "./deep/place"; export const functions = place;`,
    "deep/place.ts": `import { sep } from "node:path";
      interface Row {
      }

      const frame = new Error(sep).stack!.split("\\n")[1]!;
      export const place = [import.meta.url, __dirname, require.resolve("./place"), /[^\\s(]+:\\d+(?=:)/.exec(frame)![0]];`,
  });
  const place = path.join(file, "../deep/place.ts");
  const value = [pathToFileURL(place).href, path.dirname(place), place, `${place}:5`];
  for (const way of [ways.dev, ways.start]) assert.deepEqual(await way([file]), [{ value }]);
});

test("deploy names the line of a fault as it is written", async () => {
  const file = project({
    "main.ts": `type A = 1;\n\n// A comment.\nimport { b } from "./b";\nb();`,
    "b.ts": "export const c = 1;",
  });
  await assert.rejects(bundleOf(file, []), /bundled:\n[^\n]*main\.ts:4: No matching export[^\n]*$/);
});

test("deploy warns of a computed import that matches no file", async () => {
  const file = project({
    "main.ts": "export const text = (name: string) => import(`./texts/${name}.js`);",
    "texts/en.ts": "export default 'hello';",
  });
  const warnings: string[] = [];
  await bundleOf(file, [], (warning) => warnings.push(warning));
  assert.match(warnings.join("\n"), /texts.*did not match any files, so it will fail on the nodes/);
});

test("an export that is plainly a misnamed auth is refused, unless auth is exported too", async () => {
  const load = (exports: string) => {
    const main = `import { tokenAuth } from "latticework/node"; export const functions = []; ${exports}`;
    return new FunctionsFile(project({ "main.ts": main })).load();
  };
  for (const misnamed of [
    "export const Auth = () => null;",
    "export const operators = tokenAuth([]);",
    "export default { auth: () => null };",
  ]) {
    await assert.rejects(load(misnamed), /only an export named auth.*rename it/);
    await load(`${misnamed} export const auth = undefined;`);
  }
  await load("export const author = () => null; export const authentication = {};");
});

test("dev notices a mapped file that appears, and watches it and the configurations", async () => {
  const configs = { "tsconfig.json": `{ "extends": "./base" }`, "base.json": paths };
  const main = project({ ...sources, "main.ts": `export * from "@/new";`, ...configs });
  const file = new FunctionsFile(main);
  await assert.rejects(file.load());
  assert.equal(file.hasFoundMissing, false);
  const added = path.join(main, "../lib/new.ts");
  writeFileSync(added, "export const functions = [];");
  assert.equal(file.hasFoundMissing, true);
  await file.load();
  assert.deepEqual(file.sources, [
    main,
    added,
    ...Object.keys(configs).map((name) => path.join(main, "..", name)),
  ]);
});
