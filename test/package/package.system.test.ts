/**
 * The package as users get it: built, packed by npm, installed by npm into an empty project. What
 * works here cannot depend on anything in this repository but what was packed. That it imports,
 * bundles and serves a page is told by the proof `package`, and that the code of the pages compiles
 * by the proof `surface`, in the same run; what publint and attw make of
 * it by `npm run check`.
 */
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import path from "node:path";
import { after, before, test } from "node:test";
import { repositoryRoot } from "../../scripts/checks/source-files.ts";
import { isBroken, linksIn } from "../docs/links.ts";
import { runNode } from "../support/run-command.ts";
import { compile, compileAs } from "./install.ts";
import { Project } from "./project.ts";
import { guideFiles } from "./read-guide.ts";
import { runTests } from "./run-tests.ts";
import { writePage, writePages } from "./write-pages.ts";

let project: Project;

before(async () => {
  project = await Project.create();
});

after(() => {
  project.remove();
});

test("the tarball holds what was built, its documentation and its licence, and nothing else", () => {
  const { files } = project.packed;
  const others = files
    .filter((file) => !/^(docs|examples)\//.test(file))
    .filter((file) => !/^dist\/[\w/-]+\.(js|js\.map|d\.ts)$/.test(file));
  assert.deepEqual(others.sort(), [
    "CHANGELOG.md",
    "LICENSE",
    "README.md",
    "dist/console/latticework-console.css",
    "dist/console/licenses.md",
    "llms.txt",
    "package.json",
  ]);
  assert.ok(files.length > others.length);
});

test("every link and anchor in the installed documentation resolves", () => {
  const root = path.join(project.folder, "node_modules/latticework");
  const pages = project.packed.files.filter((file) => /\.(md|txt)$/.test(file));
  const links = pages.flatMap((page) => linksIn(root, page));
  assert.ok(
    links.some(({ page, target }) => page === "llms.txt" && target === "docs/api/README.md"),
  );
  assert.deepEqual(
    links.filter((link) => isBroken(root, link)),
    [],
  );
});

test("nothing but the entry points can be reached", async () => {
  const text = `await import("latticework/dist/model/error.js")`;
  await assert.rejects(
    runNode(["--input-type=module", "--eval", text], { cwd: project.folder }),
    /ERR_PACKAGE_PATH_NOT_EXPORTED/,
  );
});

test("the tests of README and docs pass", async (t) => {
  const { files, passedCount } = await runTests(await writePages(project));
  t.diagnostic(`${passedCount} tests in ${files.length} files`);
  for (const page of [
    "guide/poll",
    "functions/functions",
    "calls/calls",
    "context/context",
    "search/search",
    "tasks/desk",
    "operations/operations",
    "testing/faults",
    "identity/recipes",
  ]) {
    assert.ok(files.includes(`${page}.test.ts`), page);
  }
  assert.ok(passedCount >= files.length);
});

test("the tsconfig.json that a newcomer is given is enough for the pages", async () => {
  const text = readFileSync(path.join(repositoryRoot, "docs/functions.md"), "utf8");
  const [, json = ""] = /^```json\n([\s\S]*?)^```$/m.exec(text) ?? [];
  const { compilerOptions } = JSON.parse(json) as { compilerOptions: object };
  // Without `exactOptionalPropertyTypes`, with which the proof `surface` compiles the same files.
  await compileAs(path.join(project.folder, "pages"), compilerOptions);
});

test("the page on Better Auth compiles", async () => {
  const folder = writePage(project, "docs/better-auth.md", (code) => code);
  await compile(folder, { skipLibCheck: true, noEmit: true });
});

test("the types of a browser project as Vite makes it are enough for the client", async () => {
  await compile(project.write("browser-types", guideFiles(2)), {
    module: "ESNext",
    moduleResolution: "Bundler",
    customConditions: ["browser"],
    target: "ES2022",
    lib: ["ES2022", "DOM", "DOM.Iterable"],
    types: [],
    noEmit: true,
  });
});

test("a node runs where OpenSSL refuses MD5", async () => {
  const folder = project.write("fips", {
    "refuse-md5.js": `
import crypto from "node:crypto";
import { syncBuiltinESMExports } from "node:module";
const { createHash } = crypto;
crypto.createHash = (name, ...rest) => {
  if (/md5/i.test(name)) throw new Error("error:0308010C:digital envelope routines::unsupported");
  return createHash(name, ...rest);
};
syncBuiltinESMExports();
`,
    "node.js": `
import { createHash } from "node:crypto";
import { defineFunction } from "latticework";
import { startNode } from "latticework/node";
const functions = { echo: defineFunction({ handlers: { say: (_ctx, text) => text } }) };
const node = await startNode({ functions, cluster: "fips", listen: { port: 0 }, logger: "silent" });
let md5 = "there";
try { createHash("md5"); } catch { md5 = "refused"; }
console.log(md5, await node.get("echo", "a").say("served"));
await node.leave();
`,
  });
  const said = await runNode(["--import", "./refuse-md5.js", "node.js"], { cwd: folder });
  assert.equal(said, "refused served\n");
});
