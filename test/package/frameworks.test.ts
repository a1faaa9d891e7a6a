/** What frameworks do to the package, imitated with esbuild. `next/` has the slow, real thing. */
import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import esbuild from "esbuild";
import { runNode } from "../support/run-command.ts";
import { Project } from "./project.ts";

let project: Project;
let cwd: string;

before(async () => {
  project = await Project.create();
  cwd = project.write("frameworks", {
    "empty.cjs": "",
    "client.mjs": `export * from "latticework"; export { connect } from "latticework/client";`,
    "node.mjs": `export * from "latticework/node";`,
    "main.mjs": `
import { crdt, defineFunction, pipe, transaction } from "latticework";
import client from "./client.cjs";
import server from "./node.cjs";
const note = defineFunction({
  whenSplit: "refuse",
  state: { text: crdt.text() },
  handlers: {
    write(ctx, text) { ctx.state.text.insert(0, text); return ctx.state.text.toString().length; },
    copy: transaction((ctx, length) => ctx.get(note, "b").write(String(length))),
  },
});
const node = await server.startNode({ functions: { note }, listen: { port: 0 }, logger: "silent" });
const caller = await client.connect({ nodes: [node.address] });
const { write, copy } = caller.get("note", "a");
console.log(await pipe(write, copy)("x".repeat(5_000)));
await caller.close();
await node.leave();`,
  });
});

after(() => {
  project.remove();
});

function bundle(name: string) {
  return esbuild.build({
    absWorkingDir: cwd,
    entryPoints: [`${name}.mjs`],
    outfile: `${name}.cjs`,
    bundle: true,
    platform: "node",
    metafile: true,
    logLevel: "silent",
    // Under Next.js, webpack replaces missing optional peers by empty modules.
    alias: { bufferutil: "./empty.cjs", "utf-8-validate": "./empty.cjs" },
  });
}

test("a long call works with functions, a client and a node from three copies", async () => {
  await Promise.all([bundle("client"), bundle("node")]);
  assert.equal(await runNode(["main.mjs"], { cwd }), "4\n");
});

test("the client has no logger, and nothing that searches for addons", async () => {
  const files = Object.keys((await bundle("client")).metafile.inputs);
  assert.deepEqual(
    files.filter((file) => /node_modules\/pino\/|empty\.cjs/.test(file)),
    [],
  );
});

test("a node leaves out the libraries that need their own files", async () => {
  const files = Object.keys((await bundle("node")).metafile.inputs);
  assert.deepEqual(
    files.filter((file) => /node_modules\/(piscina|jiti)\//.test(file)),
    [],
  );
});
