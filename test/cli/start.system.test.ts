/** Nodes as they run in production, and clients that have to say who they are. */
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import path from "node:path";
import { after, test } from "node:test";
import { pathToFileURL } from "node:url";
import type { KnownToken, NodeStatus } from "latticework/node";
import { patienceMs } from "../../scripts/cluster/patience.ts";
import { until } from "../../scripts/cluster/until.ts";
import { bundle } from "../../scripts/programs/bundle.ts";
import { functionsFile } from "../../src/cli/init/template.ts";
import { requires } from "../support/requires.ts";
import { CliProcess, program, runCli } from "./cli-process.ts";

const folder = mkdtempSync(path.join(tmpdir(), "latticework-start-"));
after(() => {
  rmSync(folder, { recursive: true, force: true });
});

test("a node runs compiled functions, and hands over when it is told to end", async () => {
  const [file = ""] = await bundle(["examples/cart/functions.ts"]);
  const node = new CliProcess(["start", file, "--in-memory", "--log", "silent"], {
    env: { LATTICEWORK_PORT: "0" },
  });
  const [, address = ""] = await node.said(/(ws:\S+) {2}cluster "default"/);
  const called = await runCli(["call", "cart/alice", "total", "--node", address]);
  assert.deepEqual([called.how, called.stdout], [0, "0\n"], called.stderr);
  node.signal("SIGTERM");
  assert.equal((await node.ended).how, 0);
});

/** A module of functions with these lines after them. */
async function moduleWith(name: string, lines: string): Promise<string> {
  const [functions = ""] = await bundle(["examples/cart/functions.ts"]);
  const file = path.join(folder, name);
  writeFileSync(file, `export * from ${JSON.stringify(pathToFileURL(functions).href)};\n${lines}`);
  return file;
}

const phases: readonly (readonly [string, string, readonly string[], RegExp])[] = [
  ["its module loads", 'console.log("loading"); await new Promise(() => {});', [], /loading/],
  ["it waits for others", "", ["--min-nodes", "2"], /waiting for a cluster/],
  ["it serves", "", [], /cluster "default"/],
];
for (const [index, [phase, lines, flags, sign]] of phases.entries()) {
  test(`SIGTERM ends a node while ${phase}, though its module keeps a timer`, async () => {
    const file = await moduleWith(`${index}.mjs`, `setInterval(() => {}, 1000);\n${lines}`);
    const node = new CliProcess(["start", file, "--in-memory", "--port", "0", ...flags]);
    await node.said(sign);
    node.signal("SIGTERM");
    assert.equal((await node.ended).how, 0);
  });
}

test("SIGTERM ends any command as process 1, as in a container", requires("pidns"), async () => {
  const file = await moduleWith("first.mjs", "");
  const node = new CliProcess(["start", file, "--in-memory", "--port", "0"]);
  const [, address = ""] = await node.said(/(ws:\S+) {2}cluster/);
  const words = [program, "watch", "cart/alice", "total", "--node", address];
  const box = spawn("unshare", ["--pid", "--kill-child", process.execPath, ...words]);
  await once(box.stdout, "data");
  const pid = String(box.pid);
  process.kill(parseInt(readFileSync(`/proc/${pid}/task/${pid}/children`, "utf8")), "SIGTERM");
  await once(box, "exit");
  node.signal("SIGKILL");
  await node.ended;
  assert.equal(box.exitCode, 143);
});

test("a node that its cluster has forgotten ends with an error", async () => {
  const file = await moduleWith("forgotten.mjs", "setInterval(() => {}, 1000);");
  const first = new CliProcess(["start", file, "--in-memory", "--port", "0"]);
  const [, address = ""] = await first.said(/(ws:\S+) {2}cluster/);
  const second = new CliProcess([
    "start",
    file,
    "--in-memory",
    "--port",
    "0",
    "--id",
    "b",
    "--join",
    address,
  ]);
  await second.said(/cluster "default"/);
  second.signal("SIGSTOP");
  await first.said(/members: dead/);
  const forgot = await runCli(["forget", "b", "--yes", "--node", address]);
  assert.equal(forgot.how, 0, forgot.stderr);
  assert.doesNotMatch(forgot.stderr, /transaction/);
  second.signal("SIGCONT");
  const { how, stderr } = await second.ended;
  assert.equal(how, 1, stderr);
  assert.match(stderr, /✖ failed_precondition/);
  first.signal("SIGKILL");
  await first.ended;
});

test("forget --start-empty gives up the partitions that only the lost node had", async () => {
  const flags = [
    "start",
    await moduleWith("lost.mjs", ""),
    "--in-memory",
    "--port",
    "0",
    "--replicas",
    "1",
  ];
  const first = new CliProcess([...flags, "--partitions", "16"]);
  const [, address = ""] = await first.said(/(ws:\S+) {2}cluster/);
  const second = new CliProcess([...flags, "--partitions", "16", "--id", "b", "--join", address]);
  const cli = (...words: string[]) => runCli([...words, "--node", address]);
  await second.said(/cluster "default"/);
  await until("the partitions have moved", patienceMs, async () => {
    const response = await fetch(`${address.replace("ws", "http")}/admin/status`);
    return ((await response.json()) as NodeStatus).primaries.length < 16;
  });
  await until("they are b's alone", patienceMs, async () => (await cli("status")).how === 0);
  second.signal("SIGKILL");
  await first.said(/members: dead/);
  const waiting = await cli("forget", "b", "--yes");
  const { stderr: status } = await cli("status");
  const ends = [
    waiting,
    await cli("forget", "--yes"),
    await cli("forget", "--start-empty", "--yes"),
  ];
  const again = await cli("forget", "--yes");
  first.signal("SIGKILL");
  await first.ended;
  assert.deepEqual(
    ends.map(({ how }) => how),
    [0, 1, 0],
  );
  assert.match(
    waiting.stdout,
    /continues without b\nNo running node has a copy of \d+ partitions?/,
  );
  assert.match(status, /latticework forget --start-empty/);
  assert.match(ends[2]!.stdout, /had lost all owners. The keys there are lost/);
  assert.equal(again.stdout, "every partition has an owner\n");
});

test("forget warns before it may leave a transaction half done", async () => {
  const main = pathToFileURL(path.join(import.meta.dirname, "../../dist/entry/main.js"));
  const file = await moduleWith(
    "paying.mjs",
    `import { defineFunction, transaction } from "${main.href}";
export const functions = { desk: defineFunction({ handlers: { pay: transaction(() => 1) } }) };`,
  );
  const first = new CliProcess(["start", file, "--in-memory", "--port", "0"]);
  const [, address = ""] = await first.said(/(ws:\S+) {2}cluster/);
  const second = new CliProcess([
    "start",
    file,
    "--in-memory",
    "--port",
    "0",
    "--id",
    "b",
    "--join",
    address,
  ]);
  await second.said(/cluster "default"/);
  await first.said(/partitions changed hands/);
  second.signal("SIGSTOP");
  await first.said(/members: dead/);
  const { how, stderr } = await runCli(["forget", "b", "--node", address]);
  for (const node of [first, second]) node.signal("SIGKILL");
  await Promise.all([first.ended, second.ended]);
  assert.equal(how, 2, stderr);
  assert.match(stderr, /may be left half done[^]*add --yes/);
});

test("--allowed-origins admits the pages of those sites only", async () => {
  const origins = ["--allowed-origins", "https://a.example,https://b.example"];
  await moduleWith("origins.mjs", "");
  const node = new CliProcess([
    "start",
    path.join(folder, "origins.mjs"),
    "--in-memory",
    "--port",
    "0",
    ...origins,
  ]);
  const [, address = ""] = await node.said(/ws:\/\/([\d.]+:\d+)/);
  const statusFor = async (origin: string) =>
    (await fetch(`http://${address}/openapi.json`, { headers: { origin } })).status;
  const statuses = [await statusFor("https://b.example"), await statusFor("https://c.example")];
  node.signal("SIGTERM");
  await node.ended;
  assert.deepEqual(statuses, [200, 403]);
});

test("a node runs TypeScript that Node.js cannot load", async () => {
  await moduleWith("shared.mjs", "");
  const file = path.join(folder, "functions.ts");
  writeFileSync(file, 'export * from "./shared";');
  const node = new CliProcess(["start", file, "--in-memory", "--port", "0"]);
  await node.said(/cluster "default"/);
  node.signal("SIGTERM");
  assert.equal((await node.ended).how, 0);
});

test("a minted token opens a cluster that wants to know its clients", async () => {
  const minted = await runCli(["token", "mint", "ann", "--may", "call,query", "--json"]);
  const { token, known } = JSON.parse(minted.stdout) as { token: string; known: KnownToken };
  assert.deepEqual([known.id, known.grants], ["ann", [{ may: ["call", "query"] }]]);
  const auth =
    `import { tokenAuth } from "latticework/node";\n` +
    `export const auth = tokenAuth([${JSON.stringify(known)}]);\n`;
  const file = path.join(folder, "guarded.ts");
  writeFileSync(file, functionsFile + auth);
  const dev = new CliProcess(["dev", file, "--port", "0", "--nodes", "1"]);
  const [, address = ""] = await dev.said(/(ws:\S+) {2}pid/);
  const words = ["call", "cart/alice", "add", "--node", address];
  const stranger = await runCli(words);
  assert.equal(stranger.how, 4, stranger.stderr);
  assert.match(stranger.stderr, /unauthenticated/);
  assert.match(stranger.stderr, /Set LATTICEWORK_TOKEN/);
  const mistaken = await runCli(words, { env: { LATTICEWORK_TOKEN: "wrong" } });
  assert.match(mistaken.stderr, /Set LATTICEWORK_TOKEN/);
  const tokenFile = path.join(folder, "token");
  writeFileSync(tokenFile, `${token}\n`);
  const wideFile = path.join(folder, "token-of-powershell");
  writeFileSync(wideFile, `\uFEFF${token}\r\n`, "utf16le");
  const files = [tokenFile, wideFile].map((each) => ({ LATTICEWORK_TOKEN_FILE: each }));
  for (const env of [{ LATTICEWORK_TOKEN: token }, ...files]) {
    const called = await runCli(words, { env });
    assert.equal(called.how, 0, called.stderr);
  }
  writeFileSync(tokenFile, `${token}\nand more\n`);
  const status = await runCli(["status", "--node", address], { env: files[0]! });
  assert.equal(status.how, 2);
  assert.match(status.stderr, /must hold the token and nothing else/);
  const watched = await runCli(["watch", "cart/alice", "--node", address], {
    env: { LATTICEWORK_TOKEN: token },
  });
  assert.equal(watched.how, 4, watched.stderr);
  dev.signal("SIGINT");
  await dev.ended;
});

test("a minted token can name exact keys, commas included, beside prefixes", async () => {
  const flags = "--may call --exact-key a,b --exact-key c --keys public- --json".split(" ");
  const { stdout } = await runCli(["token", "mint", "ann", ...flags]);
  assert.deepEqual((JSON.parse(stdout) as { known: KnownToken }).known.grants, [
    { may: ["call"], keys: { prefix: ["public-"] } },
    { may: ["call"], keys: { exact: ["a,b", "c"] } },
  ]);
});

test("a node that lacks the cluster's secret is told so, and not to set a token", async () => {
  const flags = ["start", await moduleWith("secret.mjs", ""), "--in-memory", "--port", "0"];
  const first = new CliProcess(flags, { env: { LATTICEWORK_SECRET: "s".repeat(43) } });
  const [, address = ""] = await first.said(/(ws:\S+) {2}cluster/);
  const { stderr } = await runCli([...flags, "--id", "b", "--join", address]);
  first.signal("SIGKILL");
  await first.ended;
  assert.match(stderr, /LATTICEWORK_SECRET/);
  assert.doesNotMatch(stderr, /LATTICEWORK_TOKEN/);
});
