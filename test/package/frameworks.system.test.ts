/** What hosts and frameworks do to the package. Next.js is imitated with esbuild: `next/` has the slow, real thing. */
import assert from "node:assert/strict";
import path from "node:path";
import { after, before, test } from "node:test";
import esbuild from "esbuild";
import { defineFunction } from "latticework";
import { startNode } from "latticework/node";
import { requires } from "../support/requires.ts";
import { runNode } from "../support/run-command.ts";
import { runProgram } from "../support/run-program.ts";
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
import "./no-masking.mjs";
import { crdt, defineFunction, pipe, transaction } from "latticework";
import client from "./client.cjs";
import server from "./node.cjs";
const note = defineFunction({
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
    "late.mjs": `export { WebSocket } from "ws"; export * from "./client.mjs"; export * from "./node.mjs";`,
    // ws needs its addon only where Node.js does not mask frames itself.
    "no-masking.mjs": `import http from "node:http"; delete http.websocketMask; delete http.websocketUnmask;`,
    "late-main.mjs": `
import "./no-masking.mjs";
import late from "./late.cjs";
import server from "./node.cjs";
const functions = { echo: late.defineFunction({ handlers: { say: (_ctx, text) => text } }) };
const options = { functions, listen: { port: 0 }, logger: "silent" };
const node = await server.startNode(options);
const client = await late.connect({ nodes: [node.address] });
console.log((await client.get("echo", "a").say("x".repeat(5_000))).length);
await late.startNode(options).then((other) => other.leave(), (error) => console.log(error.message));
await client.close();
await node.leave();`,
    "host.mjs": `
import { SourceTextModule } from "node:vm";
const { env } = process;
const source = "export const answer = 42;";
const cachedData = new SourceTextModule(source).createCachedData();
const { startNode } = (await import("./node.cjs")).default;
await (await startNode({ functions: {}, listen: { port: 0 }, logger: "silent" })).leave();
new SourceTextModule(source, { cachedData });
console.log(env === process.env, env.WS_NO_BUFFER_UTIL);`,
    "deno.mjs": `
import { connect } from "latticework/client";
const client = await connect({ nodes: Deno.args });
console.log((await client.get("echo", "a").say("x".repeat(5_000))).length);
await client.close();`,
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

test("the client has no logger, and the ws that the project has installed", async () => {
  const files = Object.keys((await bundle("client")).metafile.inputs);
  assert.ok(!files.some((file) => file.includes("node_modules/pino/")));
  assert.ok(files.includes("../node_modules/ws/lib/websocket.js"));
});

test("if the application has loaded ws first, a client works, and a node names the cure", async () => {
  await Promise.all([bundle("late"), bundle("node")]);
  const [length, refusal] = (await runNode(["late-main.mjs"], { cwd })).split("\n");
  assert.equal(length, "5000");
  assert.match(refusal!, /leave ws out of the bundle/);
});

test("a program keeps its environment, and its compiled code stays valid", async () => {
  const flags = ["--experimental-vm-modules", "--no-warnings"];
  await bundle("node");
  assert.equal(await runNode([...flags, "host.mjs"], { cwd }), "true undefined\n");
});

test("under Deno, the client needs only the network", requires("deno"), async () => {
  const functions = { echo: defineFunction({ handlers: { say: (_ctx, text: string) => text } }) };
  await using node = await startNode({ functions, listen: { port: 0 }, logger: "silent" });
  const words = ["run", "--allow-net=127.0.0.1", "--no-prompt", "deno.mjs", node.address];
  const env = { DENO_NO_UPDATE_CHECK: "1", DENO_DIR: path.join(cwd, "deno"), NO_COLOR: "1" };
  const { code, output } = await runProgram("deno", words, { cwd, env });
  assert.deepEqual([code, output], [0, "5000\n"]);
});

test("a node leaves out the libraries that need their own files", async () => {
  const files = Object.keys((await bundle("node")).metafile.inputs);
  assert.deepEqual(
    files.filter((file) => /node_modules\/(piscina|esbuild)\//.test(file)),
    [],
  );
});
