/** What the command line says before it does anything. */
import assert from "node:assert/strict";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import path from "node:path";
import { test } from "node:test";
import { repositoryRoot } from "../../scripts/checks/source-files.ts";
import { freePorts } from "../../scripts/cluster/free-ports.ts";
import { verbs } from "../../src/cli/verbs.ts";
import { nameOf } from "../../src/cli/command-line.ts";
import { runCli } from "./cli-process.ts";

test("without words it prints a help that fits on a screen, and names every command", async () => {
  const { how, stdout } = await runCli([]);
  assert.equal(how, 0);
  const lines = stdout.split("\n");
  assert.ok(lines.length <= 24 && lines.every(({ length }) => length <= 80), stdout);
  for (const { usage } of verbs.filter(({ isHidden }) => isHidden !== true))
    assert.match(stdout, new RegExp(` ${usage.split(" ")[0]!}(,|\n|  )`));
});

test("help describes every command, or the one that it is given", async () => {
  assert.match((await runCli(["help", "state", "get"])).stdout, /^Usage: latticework state get/);
  const { how, stdout } = await runCli(["help"]);
  assert.equal(how, 0);
  for (const verb of verbs) assert.equal(stdout.includes(verb.summary), verb.isHidden !== true);
});

test("the help of a command has its examples, and every example is of its command", async () => {
  const { how, stdout } = await runCli(["call", "--help"]);
  assert.equal(how, 0);
  assert.match(stdout, /latticework call cart\/alice add tea/);
  for (const verb of verbs.filter(({ isHidden }) => isHidden !== true)) {
    assert.ok(verb.examples.length > 0);
    for (const [command] of verb.examples) assert.ok(command.startsWith(nameOf(verb)), command);
  }
});

test("mistyped commands and options are refused with what was probably meant", async () => {
  for (const [words, advice] of [
    [["cal", "cart/alice", "add"], /Did you mean call\?/],
    [["call", "cart/alice", "add", "--tmeout", "3"], /Did you mean --timeout\?/],
    [["call", "cart/alice"], /missing required argument 'operation'/],
    [["call", "cart", "items"], /'cart' is not a key: write function\/key/],
    [["dev", "nowhere.ts"], /there is no file nowhere\.ts/],
  ] as const) {
    const { how, stdout, stderr } = await runCli(words);
    assert.deepEqual([how, stdout], [2, ""], stderr);
    assert.match(stderr, advice);
  }
});

test("an old Node is told which version is needed", async () => {
  const preload = `Object.defineProperty(process.versions, "node", { value: "18.20.4" })`;
  const NODE_OPTIONS = `--import=data:text/javascript,${encodeURIComponent(preload)}`;
  const { how, stderr } = await runCli(["--help"], { env: { NODE_OPTIONS } });
  assert.equal(how, 1);
  assert.match(stderr, /needs Node\.js 26 or newer, and this is 18\.20\.4/);
  const { engines } = JSON.parse(
    readFileSync(path.join(repositoryRoot, "package.json"), "utf8"),
  ) as { engines: { node: string } };
  assert.equal(engines.node, ">=26");
});

test("an option can be set by the environment, and a flag goes before it", async () => {
  const env = { LATTICEWORK_NODE: "ws://[set]" };
  const fromEnvironment = await runCli(["call", "cart/alice", "items"], { env });
  assert.match(fromEnvironment.stderr, /none of ws:\/\/\[set\]/);
  const fromFlag = await runCli(["call", "cart/alice", "items", "--node", "ws://[flag]"], { env });
  assert.match(fromFlag.stderr, /none of ws:\/\/\[flag\]/);
});

test("with --json, errors are JSON too", async () => {
  const { how, stdout, stderr } = await runCli(["call", "cart", "items", "--json"]);
  const { error } = JSON.parse(stderr) as { error: { code: string } };
  assert.deepEqual([how, stdout, error.code], [2, "", "usage"]);
});

test("a command whose node dies as it starts says so, also with --json", async (t) => {
  const cwd = mkdtempSync(path.join(tmpdir(), "latticework-dying-"));
  t.after(() => rmSync(cwd, { recursive: true }));
  writeFileSync(path.join(cwd, "dying.mjs"), 'await 0; process.kill(process.pid, "SIGKILL");');
  const [port] = await freePorts(1, 20_900);
  for (const command of ["dev dying.mjs --nodes 1", "start dying.mjs --scale 1..1"]) {
    const words = [...command.split(" "), "--port", String(port), "--json"];
    const { how, stderr } = await runCli(words, { cwd });
    assert.match(
      `${how} ${stderr}`,
      /^1 \{"error":\{"code":"failed","message":".*SIGKILL.*"\}\}\n$/,
    );
  }
});
