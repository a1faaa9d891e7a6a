/** A cluster for developing: its functions are called, watched, changed, and lose a node. */
import assert from "node:assert/strict";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import path from "node:path";
import { after, test } from "node:test";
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

test("functions are called, watched and reloaded, and outlive a node", async () => {
  writeFileSync(file, functionsFile);
  const dev = new CliProcess(["dev", "functions.ts", "--port", "0"], { cwd: folder });
  const [, address = ""] = await dev.said(/(ws:\S+) {2}pid \d+\n.*\n.*pid \d+\n/);
  const call = async (...words: readonly string[]): Promise<unknown> => {
    const ended = await runCli(["call", "cart/alice", ...words, "--json", "--node", address]);
    assert.equal(ended.how, 0, ended.stderr);
    return (JSON.parse(ended.stdout) as { value: unknown }).value;
  };
  assert.equal(await call("add"), 1);
  assert.equal(await call("add", "tea"), 2);
  const watch = new CliProcess(["watch", "cart/alice", "--node", address]);
  await watch.said(/\{"items":\{"tea":2\}\}/);

  change("add(1)", `add(10);\n      ctx.log.info("added", { item })`);
  await dev.said(/functions\.ts reloaded; the state is kept/);
  assert.equal(await call("add"), 12);
  await dev.said(/cart\/alice add {2}info {2}added {2}item="tea"/);
  await watch.said(/\{"items":\{"tea":12\}\}/);

  change("crdt.map(crdt.counter())", "crdt.map()");
  await dev.said(/cart\.state\.items has become .*\n.*go on with the functions from before/);
  assert.equal(await call("add"), 22);

  const [, pid = ""] = await dev.said(/pid \d+\n.*pid (\d+)\n/);
  process.kill(Number(pid), "SIGKILL");
  await dev.said(/has ended \(SIGKILL\)/);
  assert.equal(await call("add"), 32);
  await watch.said(/\{"items":\{"tea":32\}\}/);

  watch.signal("SIGINT");
  assert.equal((await watch.ended).how, 0);
  dev.signal("SIGINT");
  assert.match((await dev.ended).stderr, /Ending the nodes/);
});

test("the nodes are named only when one of them may be killed", async () => {
  writeFileSync(file, functionsFile);
  const dev = new CliProcess(["dev", "functions.ts", "--port", "0"], { cwd: folder });
  const [, pid = "", address = ""] = await dev.said(/pid (\d+)\n {2}(ws:\S+)/);
  process.kill(Number(pid), "SIGKILL");
  try {
    const calls = Array.from({ length: 200 }, async (_, key) => {
      const url = `${address.replace(/^ws/, "http")}/fn/cart/${String(key)}/add`;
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
