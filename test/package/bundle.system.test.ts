/**
 * A program with a node inside, as bundlers write it, in each layout that people deploy. It runs; what it
 * cannot do, which is to start threads from files that are not there, it says at once.
 */
import assert from "node:assert/strict";
import path from "node:path";
import { after, before, test } from "node:test";
import esbuild, { type BuildOptions } from "esbuild";
import { defineFunction } from "latticework";
import { startNode } from "latticework/node";
import { runNode } from "../support/run-command.ts";
import { Project } from "./project.ts";

let project: Project;

before(async () => {
  project = await Project.create();
  project.write("bundles", {
    "main.js": `
import { crdt, defineFunction } from "latticework";
import { startNode } from "latticework/node";
const hits = defineFunction({
  state: { count: crdt.counter() },
  handlers: {
    hit(ctx) { ctx.state.count.add(1); return ctx.state.count.value; },
    double: (ctx) => ctx.compute("file:///double.js", 21),
  },
});
const told = [];
startNode({ functions: { hits }, cluster: "bundled", listen: { port: 0 }, logger: "silent" })
  .then(async (node) => {
    const home = node.get("hits", "home");
    told.push(await home.hit());
    await home.double().catch(({ code, message }) => told.push(code, message));
    told.push(await home.hit());
    told.push(await (await node.fetch(new Request("http://localhost/console"))).text());
    await node.leave();
    console.log(JSON.stringify(told));
  });
`,
  });
});

after(() => {
  project.remove();
});

/** What CommonJS packages in an ES module need; the name of its own, as they import `createRequire` too. */
const banner = {
  js: `import { createRequire as requireOf } from "node:module"; const require = requireOf(import.meta.url);`,
};
const layouts: Readonly<Record<string, BuildOptions>> = {
  "one CommonJS file": { format: "cjs", outExtension: { ".js": ".cjs" } },
  "one minified CommonJS file": { format: "cjs", outExtension: { ".js": ".cjs" }, minify: true },
  "one ES module": { format: "esm", banner },
  "minified ES modules that share chunks": { format: "esm", banner, splitting: true, minify: true },
};

for (const [index, [layout, options]] of Object.entries(layouts).entries()) {
  test(`a node runs as ${layout}, and says at once that it has no threads and no console`, async () => {
    const folder = path.join(project.folder, "bundles", `out-${index}`);
    await esbuild.build({
      absWorkingDir: path.join(project.folder, "bundles"),
      entryPoints: ["main.js"],
      outdir: folder,
      bundle: true,
      platform: "node",
      logLevel: "silent",
      ...options,
    });
    const name = `main${options.outExtension?.[".js"] ?? ".js"}`;
    const told = JSON.parse(await runNode([name], { cwd: folder })) as unknown[];
    const [first, code, message, last, page] = told;
    assert.deepEqual([first, code, last], [1, "failed_precondition", 2]);
    assert.match(String(message), /leave the package out of the bundle/);
    assert.match(String(page), /has no console.*leave the package out of the bundle/);
  });
}

test("a client runs as an ES module that has no require, and leaves none behind", async () => {
  const folder = project.write("client", {
    "main.js": `
import { connect } from "latticework/client";
const client = await connect({ nodes: [process.argv[2]] });
console.log(await client.get("shop", "a").name(), "require" in globalThis);
await client.close();
`,
  });
  const shop = defineFunction({ queries: { name: () => "tea" } });
  const options = { listen: { port: 0 }, logger: "silent", partitions: 1 } as const;
  await using node = await startNode({ functions: { shop }, ...options });
  for (const more of [{}, { splitting: true, minify: true }]) {
    await esbuild.build({
      absWorkingDir: folder,
      entryPoints: ["main.js"],
      outdir: "out",
      bundle: true,
      platform: "node",
      format: "esm",
      logLevel: "silent",
      ...more,
    });
    assert.equal(
      (await runNode(["out/main.js", node.address], { cwd: folder })).trim(),
      "tea false",
    );
  }
});

test("a node that its bundle leaves out has threads and its console", async () => {
  const folder = project.write("external", {
    "double.mjs": "export default (n) => 2 * n;",
    "main.js": `
import { defineFunction } from "latticework";
import { startNode } from "latticework/node";
const sums = defineFunction({
  handlers: { double: (ctx) => ctx.compute(new URL("double.mjs", "file://" + __dirname + "/"), 21) },
});
startNode({ functions: { sums }, cluster: "bundled", listen: { port: 0 }, logger: "silent" })
  .then(async (node) => {
    const page = await node.fetch(new Request("http://localhost/console"));
    console.log(await node.get("sums", "a").double(), page.status);
    await node.leave();
  });
`,
  });
  await esbuild.build({
    absWorkingDir: folder,
    entryPoints: ["main.js"],
    outfile: path.join(folder, "main.cjs"),
    bundle: true,
    platform: "node",
    format: "cjs",
    external: ["latticework"],
    logLevel: "silent",
  });
  assert.equal((await runNode(["--no-warnings", "main.cjs"], { cwd: folder })).trim(), "42 200");
});
