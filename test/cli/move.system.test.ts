/** What the commands of a move say about the things that they leave behind. */
import assert from "node:assert/strict";
import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import path from "node:path";
import { test, type TestContext } from "node:test";
import { crdt, defineFunction } from "latticework";
import { startNode } from "latticework/node";
import { runCli } from "./cli-process.ts";

const cart = defineFunction({
  ttlMs: 3_600_000,
  state: { items: crdt.counter() },
  tasks: { ship: (task) => task.sleep("pack", 3_600_000) },
  handlers: {
    add: (ctx) => ctx.state.items.add(1),
    order: (ctx) => void ctx.start("ship"),
    name: (ctx, name: string | null) => ctx.claim("name", name),
  },
});

async function open(t: TestContext, folder = mkdtempSync(path.join(tmpdir(), "move-"))) {
  const options = { logger: "silent", listen: { port: 0 }, partitions: 16 } as const;
  const node = await startNode({ ...options, functions: { cart } });
  t.after(async () => {
    await node[Symbol.asyncDispose]();
    rmSync(folder, { recursive: true, force: true });
  });
  return {
    node,
    folder,
    at: (name: string) => path.join(folder, name),
    run: (words: string) =>
      runCli(["state", ...words.split(" "), "--node", node.address], { cwd: folder }),
  };
}

test("a move names the tasks that it leaves behind, and fails if it skips a newer key", async (t) => {
  const from = await open(t);
  const to = await open(t, from.folder);
  for (const key of ["ann", "bob"]) await from.node.get("cart", key).add();
  await from.node.get("cart", "bob").name("bob");
  assert.doesNotMatch((await from.run("export all")).stderr, /export lacks|0\.8\.0/);
  await to.run("import all --no-timers");
  assert.equal((await runCli(["status", "--node", to.node.address])).how, 5);
  assert.match((await from.run("import all --no-timers")).stderr, /empty or paused/);

  await from.node.get("cart", "ann").order();
  await from.node.get("cart", "bob").name(null);
  assert.match((await from.run("export")).stderr, /running tasks of 1 key: cart\/ann/);
  const { omitted } = JSON.parse((await from.run("export all --json")).stdout) as {
    omitted: object;
  };
  assert.deepEqual(omitted, { tasks: { count: 1, keys: ["cart/ann"] } });
  const pruned = await to.run("import all --prune");
  assert.equal(pruned.how, 0);
  assert.match(pruned.stderr, /line 2: the key keeps its unique values/);
  const kept = (await to.run("export")).stdout.replace(`"claims":{"name":["bob"]},`, "");
  assert.equal(kept, readFileSync(from.at("all"), "utf8"));

  await to.node.get("cart", "ann").add();
  const { how, stderr } = await to.run("import all --prune");
  assert.deepEqual([how, (await to.run("import all")).how], [1, 0]);
  assert.match(stderr, /1 key skipped, because the cluster has newer changes/);
});

test("a resumed export is whole only if all its runs were, and reports what each left out", async (t) => {
  const { node, folder, at, run } = await open(t);
  for (const key of ["ann", "bob", "cy"]) await node.get("cart", key).add();
  const { stdout: lines } = await run("export");
  const [first] = lines.split("\n");
  const firstKey = (JSON.parse(first!) as { key: string }).key;
  await node.get("cart", firstKey).order();
  /** Makes a run fail at its very end, and keeps only the first of its lines. */
  const interrupt = async (flags: string) => {
    rmSync(at("all"), { force: true });
    mkdirSync(at("all"));
    assert.notEqual((await run(`export all${flags}`)).how, 0);
    rmSync(at("all"), { recursive: true });
    writeFileSync(at("all.part"), `${first}\n`);
  };
  const resume = async () => {
    const { how, stderr } = await run("export all --resume");
    assert.equal(readFileSync(at("all"), "utf8"), lines);
    assert.equal(how, 1);
    assert.match(stderr, /does not show one instant.*it was resumed/);
    return { stderr, isWhole: existsSync(at("all.whole")) };
  };

  await interrupt("");
  const whole = await resume();
  assert.deepEqual(readdirSync(folder).sort(), ["all", "all.whole"]);
  assert.match(whole.stderr, /running tasks of 1 key/);

  await interrupt(" --functions cart");
  await interrupt(" --resume");
  const partial = await resume();
  assert.equal(partial.isWhole, false);
  assert.match(partial.stderr, /earlier run of this export had --functions/);

  await interrupt("");
  const unfinished = { count: 1, keys: ["cart/half"] };
  writeFileSync(at("all.part.json"), JSON.stringify({ hasAllFunctions: true, unfinished }));
  const lacking = await resume();
  assert.equal(lacking.isWhole, false);

  // Version 0.7.0 leaves nothing but the lines.
  writeFileSync(at("all.part"), `${first}\n`);
  const old = await resume();
  assert.equal(old.isWhole, false);
});
