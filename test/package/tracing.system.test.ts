/** Tracing with the versions of OpenTelemetry that a fresh install gets, which the lockfile hides from other tests. */
import assert from "node:assert/strict";
import path from "node:path";
import { after, before, test } from "node:test";
import { runNode, runNpm } from "../support/run-command.ts";
import { Project } from "./project.ts";

const agent = `
const { InMemorySpanExporter, NodeTracerProvider, SimpleSpanProcessor } = require("@opentelemetry/sdk-trace-node");
globalThis.exporter = new InMemorySpanExporter();
new NodeTracerProvider({ spanProcessors: [new SimpleSpanProcessor(exporter)] }).register();
globalThis.agentApi = require.resolve("@opentelemetry/api");
`;

const program = `
import { createRequire } from "node:module";
import { setTimeout as sleep } from "node:timers/promises";
import { crdt, defineFunction } from "latticework";
import { connect } from "latticework/client";
import { startNode } from "latticework/node";

const account = defineFunction({
  state: { balance: crdt.counter() },
  handlers: {
    add: (ctx) => ctx.state.balance.add(10),
    pay: (ctx) => (ctx.send(account, "bob").add(), ctx.trace.traceId),
  },
  queries: { balance: (ctx) => ctx.state.balance.value },
});
const options = { functions: { account }, dataDir: process.argv[2], partitions: 4, listen: { port: 0 }, logger: "silent" };
let node = await startNode(options);
const client = await connect({ nodes: [node.address] });
const traceId = await client.get("account", "ann").pay();
while ((await client.get("account", "bob").balance()) === 0) await sleep(10);
await client.close();
await node.leave();
node = await startNode(options);
const balance = await node.get("account", "bob").balance();
await node.leave();
const spans = exporter.getFinishedSpans().filter((span) => span.spanContext().traceId === traceId);
const ownApi = createRequire(import.meta.resolve("latticework")).resolve("@opentelemetry/api");
const names = spans.map(({ name }) => name).filter((name) => name !== "copies").sort();
console.log(JSON.stringify({ balance, names, copyCount: new Set([ownApi, agentApi]).size }));
`;

const expected = { balance: 10, names: ["account.add", "account.pay", "account.pay"] };
let project: Project;
before(async () => (project = await Project.create()));
after(() => project.remove());

/** Installs the newest SDK into a folder of the project, and runs the program with it preloaded. */
async function runWithSdkIn(folder: string, dataDir: string) {
  const cwd = project.write(folder, { "agent.cjs": agent });
  const flags = ["--ignore-scripts", "--no-audit", "--no-fund"];
  await runNpm(["install", ...flags, "@opentelemetry/sdk-trace-node"], { cwd });
  const words = ["--require", path.join(cwd, "agent.cjs"), "program.js", dataDir];
  const stdout = await runNode(words, { cwd: project.write(".", { "program.js": program }) });
  return JSON.parse(stdout) as typeof expected & { copyCount: number };
}

test("a preloaded agent with its own copy of the API records a call and its send", async () => {
  project.write("../agent", { "package.json": "{}" });
  assert.deepEqual(await runWithSdkIn("../agent", "first"), { ...expected, copyCount: 2 });
});

test("an SDK that is installed beside the package records them too", async () => {
  const { copyCount: _, ...seen } = await runWithSdkIn(".", "second");
  assert.deepEqual(seen, expected);
});
