/** A cluster for developing: its functions are called, watched, changed, and lose their nodes. */
import assert from "node:assert/strict";
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import path from "node:path";
import { after, test, type TestContext } from "node:test";
import { devAddressesOf } from "../../src/cli/dev/dev-record.ts";
import { functionsFile } from "../../src/cli/init/template.ts";
import { CliProcess, runCli } from "./cli-process.ts";

// Outside of every checkout: nothing is installed there.
const folder = mkdtempSync(path.join(tmpdir(), "latticework-dev-"));
const file = path.join(folder, "functions.ts");
after(() => {
  rmSync(folder, { recursive: true, force: true });
});

function change(from: string, to: string): void {
  const text = readFileSync(file, "utf8");
  assert.ok(text.includes(from));
  writeFileSync(file, text.replace(from, to));
}

function startDev(t: TestContext, ...options: readonly string[]): CliProcess {
  const dev = new CliProcess(["dev", "functions.ts", "--port", "0", ...options], { cwd: folder });
  t.after(() => (dev.signal("SIGTERM"), dev.ended));
  return dev;
}

/** The `nth` process that `dev` lists, from 0. */
async function listed(dev: CliProcess, nth: number): Promise<{ address: string; pid: number }> {
  const pattern = new RegExp(`(?: pid \\d+\\n[^]*?){${nth}}(ws:\\S+) {2}pid (\\d+)\\n`);
  const [, address = "", pid = ""] = await dev.said(pattern);
  return { address, pid: Number(pid) };
}

async function callAt(address: string, ...words: readonly string[]): Promise<unknown> {
  const ended = await runCli(["call", "cart/alice", ...words, "--json", "--node", address]);
  assert.equal(ended.how, 0, ended.stderr);
  return (JSON.parse(ended.stdout) as { value: unknown }).value;
}

function isAlive(pid: number): boolean {
  try {
    return process.kill(pid, 0);
  } catch {
    return false;
  }
}

test("functions are called, watched and reloaded, and outlive each node in turn", async (t) => {
  writeFileSync(file, functionsFile);
  const dev = startDev(t);
  const { address } = await listed(dev, 0);
  const call = (...words: readonly string[]): Promise<unknown> => callAt(address, ...words);
  assert.equal(await call("add"), 1);
  assert.equal(await call("add", "tea"), 2);
  const watch = new CliProcess(["watch", "cart/alice", "--node", address]);
  const events = new CliProcess(["events", "--node", address]);
  t.after(() => [watch, events].map((each) => each.signal("SIGKILL")));
  await watch.said(/\{"items":\{"tea":2\}\}/);
  await events.said(/Ctrl-C ends it/);

  change("add(1)", `add(10);\n      ctx.log.info("added", { item })`);
  await dev.said(/functions\.ts reloaded; the state is kept/);
  assert.equal(await call("add"), 12);
  await dev.said(/cart\/alice add {2}info {2}added {2}item="tea"/);

  // While the file is refused the node stays down, so the commands have to find the others.
  change("crdt.map(crdt.counter())", "crdt.map()");
  await dev.said(/cart\.state\.items has become .*\n.*keep running the previous version/);
  process.kill((await listed(dev, 0)).pid, "SIGKILL");
  await dev.said(/exited \(SIGKILL\); it restarts when you save a working file/);
  assert.equal(await call("add"), 22);
  for (const words of ["state get cart/alice", "state export", "status", "keys cart"]) {
    const { stdout, stderr } = await runCli([...words.split(" "), "--node", address]);
    assert.match(stdout, /"tea":22|alive|^alice$/m, `${words}: ${stderr}`);
  }
  change("crdt.map()", "crdt.map(crdt.counter())");
  assert.equal((await listed(dev, 3)).address, address);

  for (const [nth, signal, teas] of [
    [1, "SIGTERM", 32],
    [2, "SIGKILL", 42],
  ] as const) {
    const node = await listed(dev, nth);
    process.kill(node.pid, signal);
    assert.equal(await call("add"), teas);
    assert.equal((await listed(dev, 3 + nth)).address, node.address);
  }
  await watch.said(/\{"items":\{"tea":42\}\}/);
  await events.said(/member\.joined/);

  for (const command of [watch, events, dev]) {
    command.signal("SIGINT");
    assert.equal((await command.ended).how, 0, command.output);
  }
  assert.deepEqual(devAddressesOf(address), []);
});

test("with --data-dir the state outlasts all nodes, and dev itself", async (t) => {
  writeFileSync(file, functionsFile.replace("state:", `acks: "durable", state:`));
  const first = startDev(t, "--data-dir", "data");
  const nodes = [await listed(first, 0), await listed(first, 1), await listed(first, 2)];
  assert.equal(await callAt(nodes[0]!.address, "add"), 1);
  for (const { pid } of nodes) process.kill(pid, "SIGKILL");
  await listed(first, 5);
  assert.equal(await callAt(nodes[0]!.address, "add"), 2);
  first.signal("SIGTERM");
  assert.equal((await first.ended).how, 0);

  const fewer = await startDev(t, "--data-dir", "data", "--nodes", "1").ended;
  assert.match(fewer.stderr, /data holds the data of 3 nodes: add --nodes 3/);
  const { address } = await listed(startDev(t, "--data-dir", "data"), 0);
  assert.equal(await callAt(address, "add"), 3);
});

test("nodes with auth link without a secret, and auth is not removed by a reload", async (t) => {
  const auth = `export const auth = () => ({ id: "ann", grants: [{ may: "call" }] });`;
  writeFileSync(file, `${functionsFile}\n${auth}`);
  const dev = startDev(t, "--nodes", "2");
  assert.equal(await callAt((await listed(dev, 0)).address, "add"), 1);
  assert.equal(await callAt((await listed(dev, 1)).address, "add"), 2);
  change(auth, "");
  await dev.said(/auth was removed: restart dev/);
});

test("dev says once which variables .env.local decides, without their values", async (t) => {
  const [env, local] = [path.join(folder, ".env"), path.join(folder, ".env.local")];
  t.after(() => [env, local].forEach((each) => rmSync(each)));
  writeFileSync(env, "MODE=test\nSAME=1\n");
  writeFileSync(local, "MODE=hidden\nSAME=1\nKEY=hidden\nPATH=hidden\n");
  writeFileSync(file, functionsFile);
  const dev = startDev(t, "--nodes", "2");
  await listed(dev, 1);
  writeFileSync(local, "KEY=hidden\n");
  await dev.said(/reloaded/);
  assert.deepEqual(dev.output.match(/\.env\.local.*/g), [
    ".env.local overrides MODE of .env, and sets KEY",
    ".env.local sets KEY",
  ]);
});

test("a change of .env or of a file that was missing reloads, and errors are readable", async (t) => {
  const env = path.join(folder, ".env");
  t.after(() => rmSync(env));
  writeFileSync(env, "\uFEFFGREETING=hello\r\n");
  const handlers = `greet: () => greeting,\n    fail() { throw new Error("no tea"); },`;
  const source = functionsFile.replace("handlers: {", `handlers: {\n    ${handlers}`);
  writeFileSync(file, `${source}const greeting = process.env.GREETING;\n`);
  const dev = startDev(t, "--nodes", "1");
  const { address, pid } = await listed(dev, 0);
  assert.equal(await callAt(address, "greet"), "hello");
  await runCli(["call", "cart/alice", "fail", "--node", address]);
  await dev.said(/\n +Error: no tea\n +at .*functions\.ts:9:/);

  writeFileSync(env, "GREETING=hi\n");
  await dev.said(/reloaded/);
  assert.equal(await callAt(address, "greet"), "hi");

  change("const greeting = process.env.GREETING", `import { greeting } from "./new/words.js"`);
  await dev.said(/cannot be loaded: .*words\.js/);
  mkdirSync(path.join(folder, "new"));
  writeFileSync(path.join(folder, "new/words.js"), `export const greeting = "hey";`);
  await dev.said(/cannot be loaded[^]*reloaded/);
  assert.equal(await callAt(address, "greet"), "hey");

  change("state: { items:", "state: { lines:");
  await dev.said(/cart\.state\.items is hidden .*; cart\.state\.lines starts empty/);

  // The command waits for the only node.
  process.kill(pid, "SIGKILL");
  assert.equal(await callAt(address, "greet"), "hey");
  await dev.said(/the state is lost/);

  const { node } = JSON.parse(
    (await runCli(["call", "cart/a", "greet", "--json", "--node", address])).stdout,
  ) as { node: string };
  await runCli(["drain", node, "--node", address]);
  assert.equal((await dev.ended).how, 0);
  assert.match(dev.output, /was drained/);
});

for (const [phase, code, sign] of [
  ["its file never finishes loading", "say(); await new Promise(() => {});", /stuck (\d+)/],
  ["its file keeps a timer running", "", / pid (\d+)\n/],
  [
    "a node is in an endless loop",
    `process.on("SIGUSR2", () => { say(); for (;;); });`,
    / pid (\d+)\n/,
  ],
] as const) {
  test(`SIGTERM leaves no process behind when ${phase}`, async (t) => {
    const start = `setInterval(() => {}, 1000); const say = () => console.log("stuck", process.pid);`;
    writeFileSync(file, `${functionsFile}${start}${code}`);
    const dev = startDev(t, "--nodes", "1");
    const pid = Number((await dev.said(sign))[1]);
    if (code.includes("SIGUSR2")) {
      process.kill(pid, "SIGUSR2");
      await dev.said(/stuck/);
    }
    dev.signal("SIGTERM");
    assert.equal((await dev.ended).how, 0);
    assert.equal(isAlive(pid), false);
  });
}

test("a node that cannot start again is restarted when its file has changed", async (t) => {
  const marker = JSON.stringify(path.join(folder, "started"));
  const once = `import fs from "node:fs"; fs.writeFileSync(${marker}, "", { flag: "wx" });`;
  writeFileSync(file, functionsFile + once);
  const dev = startDev(t, "--nodes", "1");
  process.kill((await listed(dev, 0)).pid, "SIGKILL");
  await dev.said(/EEXIST[^]*exited \(2\); it restarts when you save a working file/);
  change(once, "");
  const { address } = await listed(dev, 1);
  assert.equal(await callAt(address, "add"), 1);
});

test("the nodes are named only when one of them may be killed", async () => {
  writeFileSync(file, functionsFile);
  const dev = new CliProcess(["dev", "functions.ts", "--port", "0"], { cwd: folder });
  const [, pid = "", address = ""] = await dev.said(/pid (\d+)\n {2}(ws:\S+)/);
  process.kill(Number(pid), "SIGKILL");
  try {
    const calls = Array.from({ length: 200 }, async (_, key) => {
      const url = `${address.replace(/^ws/, "http")}/fn/cart/${key}/add`;
      const answer = await fetch(url, {
        method: "POST",
        headers: { "Lattice-When-Split": "refuse" },
      });
      return answer.json();
    });
    assert.deepEqual(new Set(await Promise.all(calls)), new Set([1]));
  } finally {
    dev.signal("SIGINT");
    await dev.ended;
  }
});

test("a file that cannot be loaded: which line, and no node is left", async () => {
  writeFileSync(file, "export const functions = {\n  cart: 1 +\n};\n");
  const { how, stderr } = await runCli(["dev", "functions.ts", "--port", "0"], { cwd: folder });
  assert.equal(how, 2);
  assert.match(stderr, /functions\.ts cannot be loaded: .*\n? ?.*functions\.ts:3:/);
});

test("a webhook of the file is served, and reloaded with it", async (t) => {
  const webhook = `
import { defineWebhook } from "latticework";
export const hook = defineWebhook({ verify: () => true, calls: [], handle: () => new Response("first") });`;
  writeFileSync(file, webhook);
  const dev = startDev(t, "--nodes", "1");
  const url = `${(await listed(dev, 0)).address.replace(/^ws/, "http")}/webhooks/hook`;
  const answer = async (): Promise<string> => (await fetch(url, { method: "POST" })).text();
  assert.equal(await answer(), "first");
  change("first", "second");
  await dev.said(/reloaded/i);
  assert.equal(await answer(), "second");
});
