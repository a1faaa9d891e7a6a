/** State out of one cluster and into another, by the command line, with interruptions. */
import assert from "node:assert/strict";
import { existsSync, readdirSync, statSync } from "node:fs";
import { chmod, mkdtemp, readFile, rm, truncate, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import path from "node:path";
import { after, before, test } from "node:test";
import { crdt, defineFunction, type Functions, type Handle } from "latticework";
import type { StateEntry } from "latticework/node";
import { repositoryRoot } from "../../scripts/checks/source-files.ts";
import { launchInspectable } from "../../scripts/cluster/launch-inspectable.ts";
import { until } from "../../scripts/cluster/until.ts";
import { patienceMs } from "../../scripts/cluster/patience.ts";
import type { LatticeNode } from "../../src/node/lattice-node.ts";
import { Shell } from "../support/shell.ts";
import { functions as kept } from "./backups/functions.ts";
import { CliProcess, program, runCli, type Ended } from "./cli-process.ts";

const cart = defineFunction({
  state: { items: crdt.map(crdt.counter()), note: crdt.register("") },
  handlers: {
    add(ctx, sku: string) {
      ctx.state.items.at(sku).add(1);
      // So that a file of them is read in many pieces.
      ctx.state.note.set("for tea ".repeat(200));
    },
    remind(ctx) {
      ctx.schedule("add", { inMs: 3_600_000, id: "late" }, "cake");
    },
  },
  queries: { items: (ctx) => Object.fromEntries(ctx.state.items.entries()) },
});
const keyCount = 3_000;

/** Of few partitions, since each is asked for by itself. */
function start(
  join: readonly string[] = [],
  functions: Functions = { cart },
): Promise<LatticeNode> {
  const options = { functions, logger: "silent", listen: { port: 0 }, join } as const;
  const inspected = { ways: new Map<string, string>(), partitionCount: 16 };
  return launchInspectable({ ...options, minNodes: 1 + join.length }, inspected);
}

function cartOf(node: LatticeNode, key: string): Handle<typeof cart> {
  return node.get<typeof cart>("cart", key);
}

let source: readonly LatticeNode[] = [];
const folder = await mkdtemp(path.join(tmpdir(), "state-"));
const all = path.join(folder, "all.ndjson");

before(async () => {
  const first = await start();
  source = [first, await start([first.identity.address])];
  for (let from = 0; from < keyCount; from += 500) {
    const keys = Array.from({ length: 500 }, (_, at) => `key-${String(from + at)}`);
    await Promise.all(keys.map((key) => cartOf(first, key).add("tea")));
  }
  await cartOf(first, "key-0").remind();
});
after(async () => {
  for (const node of source.toReversed()) await node.leave();
  await rm(folder, { recursive: true });
});

function run(node: LatticeNode, ...words: readonly string[]): Promise<Ended> {
  return runCli(["state", ...words], {
    env: { LATTICEWORK_NODE: node.identity.address },
    cwd: folder,
  });
}

async function resultOf(node: LatticeNode, ...words: readonly string[]): Promise<object> {
  const { how, stdout, stderr } = await run(node, ...words, "--json");
  assert.equal(how, 0, stderr);
  return JSON.parse(stdout) as object;
}

test("an export goes on where it was killed, and has every key once", async () => {
  const [first = assert.fail()] = source;
  const part = path.join(folder, "killed.ndjson.part");
  const killed = new CliProcess(["state", "export", "killed.ndjson"], {
    env: { LATTICEWORK_NODE: first.identity.address },
    cwd: folder,
  });
  await until("it has begun", patienceMs, () => existsSync(part) && sizeOf(part) > 100_000);
  killed.signal("SIGKILL");
  await killed.ended;
  // As a crash in the middle of a line leaves it.
  if (existsSync(part)) await truncate(part, sizeOf(part) - 7);
  const again = await run(
    first,
    "export",
    "killed.ndjson",
    ...(existsSync(part) ? ["--resume"] : []),
  );
  assert.equal(again.how, 0, again.stderr);
  assert.deepEqual(await resultOf(first, "export", all), {
    ...{ file: all, keys: keyCount, bytes: sizeOf(all) },
  });
  assert.equal(
    await readFile(path.join(folder, "killed.ndjson"), "utf8"),
    await readFile(all, "utf8"),
  );
});

test("an import that is killed and repeated changes nothing twice", async (t) => {
  const target = await start();
  t.after(() => target.stop());
  const killed = new CliProcess(["state", "import", all], {
    env: { LATTICEWORK_NODE: target.identity.address },
  });
  await until("it has begun", patienceMs, () => target.status().entities > 100);
  killed.signal("SIGKILL");
  await killed.ended;
  const [changed = assert.fail()] = keysIn((await run(target, "export")).stdout);
  await cartOf(target, changed).add("milk");
  const dry = (await resultOf(target, "import", all, "--dry-run")) as Counts;
  const rejects = path.join(folder, "rejects.ndjson");
  const { written, same, later } = (await resultOf(
    target,
    "import",
    all,
    "--rejects",
    rejects,
  )) as Counts;
  assert.deepEqual([dry.written, dry.same, dry.later], [written, same, later]);
  assert.deepEqual([written + same, later], [keyCount - 1, 1]);
  assert.deepEqual(keysIn(await readFile(rejects, "utf8")), [changed]);
  assert.deepEqual(await cartOf(target, changed).items(), { tea: 1, milk: 1 });
  const replaced = (await resultOf(target, "import", rejects, "--replace")) as Counts;
  assert.deepEqual([replaced.written, replaced.later], [1, 0]);
  const back = await run(target, "export");
  assert.deepEqual(sorted(back.stdout, changed), sorted(await readFile(all, "utf8"), changed));
});

test("wrong lines are told with their causes, and stop no others unless that is wanted", async (t) => {
  const target = await start();
  t.after(() => target.stop());
  const lines = [
    '{"function":"cart","key":"ann","state":{"items":{"tea":1}}}',
    '{"function":"cart","key":"bob","state":{"items":{"tea":"1"}}}',
    '{"function":"crt","key":"eve","state":{}}',
    '{"function":"crt","key":"dan","state":{}}',
    '{"function":"cart","key":"tim","state":{"items":{"tea":2}}},',
  ];
  await writeFile(path.join(folder, "wrong.ndjson"), `\uFEFF[\r\n${lines.join("\r\n")}\r\n]`);
  const strict = await run(target, "import", "wrong.ndjson", "--strict");
  assert.equal(strict.how, 2);
  assert.match(strict.stderr, /line 3: state\.items\.tea: a counter is a number/);
  const { how, stdout, stderr } = await run(target, "import", "wrong.ndjson");
  assert.equal(how, 1);
  assert.match(
    `${stdout}${stderr}`,
    /line 4 and 1 more: no function 'crt' on this node \(did you mean 'cart'\?\)/,
  );
  assert.deepEqual(await cartOf(target, "tim").items(), { tea: 2 });
  await writeFile(
    path.join(folder, "pretty.json"),
    JSON.stringify([{ function: "cart" }], undefined, 2),
  );
  const pretty = await run(target, "import", "pretty.json");
  assert.deepEqual(
    [pretty.how, pretty.stderr.includes("line 2: this record spans several lines")],
    [2, true],
  );
  assert.equal((await run(target, "import", "none.ndjson")).how, 2);
});

test("a backup founds a new cluster; one that is damaged changes nothing", async (t) => {
  const [first = assert.fail()] = source;
  const manifest = (await resultOf(first, "backup", "backup")) as { readonly keys: number };
  assert.equal(manifest.keys, keyCount);
  const taken = await run(first, "backup", "backup");
  assert.match(taken.stderr, /already contains a backup/);
  const used = await run(first, "restore", "backup");
  assert.match(used.stderr, /this one already has keys: start an empty cluster/);

  const target = await start();
  t.after(() => target.stop());
  const file = path.join(folder, "backup", "state.ndjson");
  const whole = await readFile(file);
  const flipped = Buffer.from(whole);
  flipped[whole.length >> 1]! ^= 1;
  for (const damaged of [whole.subarray(0, -100), flipped]) {
    await writeFile(file, damaged);
    const { how, stderr } = await run(target, "restore", "backup");
    assert.deepEqual([how, target.status().entities], [2, 0]);
    assert.match(stderr, /is damaged: .*Nothing was changed/);
  }
  await writeFile(file, whole);
  const restored = (await resultOf(target, "restore", "backup")) as Counts;
  assert.deepEqual([restored.written, restored.same, restored.later], [keyCount, 0, 0]);
  const back = await run(target, "export");
  assert.deepEqual(sorted(back.stdout), sorted(await readFile(all, "utf8")));
});

test("a backup to standard output can be restored; sends that wait are counted and left out", async (t) => {
  let open!: () => void;
  const opened = new Promise<void>((resolve) => (open = resolve));
  const gate = defineFunction({ state: { n: crdt.counter() }, handlers: { pass: () => opened } });
  const sender = defineFunction({
    state: { sent: crdt.counter() },
    handlers: {
      send(ctx) {
        ctx.state.sent.add(1);
        ctx.send(gate, "g").pass();
      },
    },
    queries: { sent: (ctx) => ctx.state.sent.value },
  });
  const [from, to] = [await start([], { gate, sender }), await start([], { gate, sender })];
  t.after(() => (open(), Promise.all([from.stop(), to.stop()])));
  for (const key of ["a", "a", "b"]) await from.get<typeof sender>("sender", key).send();
  const { how, stdout, stderr } = await run(from, "backup", "-");
  assert.equal(how, 0, stderr);
  assert.match(stdout, /"pendingSends":3,.*"sha256":"\w+"\}\n$/);
  assert.match(stderr, /3 pending sends will not be restored/);
  await writeFile(path.join(folder, "piped"), stdout);
  await resultOf(to, "restore", "piped");
  assert.equal(await to.get<typeof sender>("sender", "a").sent(), 2);
  const again = (await resultOf(to, "backup", "again")) as { readonly pendingSends: number };
  assert.equal(again.pendingSends, 0);
});

test("backups of every released format can be restored", async (t) => {
  const backups = path.join(import.meta.dirname, "backups");
  const formats = readdirSync(backups).filter((name) => name.startsWith("format-"));
  assert.ok(formats.length > 0);
  for (const format of formats) {
    const target = await start([], kept);
    t.after(() => target.stop());
    await resultOf(target, "restore", path.join(backups, format));
    const expected = await readFile(path.join(backups, format, "exported.ndjson"), "utf8");
    assert.deepEqual(lasting((await run(target, "export")).stdout), lasting(expected));
  }
});

test("the commands of docs/backup.md run as they stand there", async (t) => {
  const [first = assert.fail()] = source;
  const [other, restored] = [await start(), await start()];
  t.after(() => Promise.all([other.stop(), restored.stop()]));
  const npx = path.join(folder, "npx");
  await writeFile(npx, `#!/bin/sh\nshift\nexec "${process.execPath}" "${program}" "$@"\n`);
  await chmod(npx, 0o755);
  const page = await readFile(path.join(repositoryRoot, "docs/backup.md"), "utf8");
  const commands = [...page.matchAll(/^npx latticework state .*$/gm)].map(([line]) => line);
  assert.equal(commands.length, 6);
  for (const line of commands) {
    const here = line
      .replace("ws://10.0.0.7:7400", other.identity.address)
      .replace("/backups", folder);
    const node = line.includes("restore") ? restored : first;
    const { PATH = "" } = process.env;
    const env = { PATH: `${folder}:${PATH}`, LATTICEWORK_NODE: node.identity.address };
    const shell = new Shell(folder, env);
    const command = shell.start(here);
    assert.equal(await command.ended, 0, `${here}\n${command.output}`);
  }
  for (const node of [other, restored]) assert.equal(node.status().entities, keyCount);
});

/** What stays when timers that are long overdue have fired. */
function lasting(lines: string): unknown[] {
  const entries = sorted(lines).filter((line) => line !== "");
  return entries.map((line) => {
    const { changedAt: _changedAt, timers, ...entry } = JSON.parse(line) as StateEntry;
    return { ...entry, timers: timers?.map(({ at: _at, ...timer }) => timer) };
  });
}

interface Counts {
  readonly written: number;
  readonly same: number;
  readonly later: number;
}

function sizeOf(file: string): number {
  return statSync(file).size;
}

function keysIn(lines: string): string[] {
  return lines
    .split("\n")
    .flatMap((line) => (line === "" ? [] : (JSON.parse(line) as { key: string }).key));
}

/** Clusters read their partitions in the same order, but nobody promises that. */
function sorted(lines: string, without?: string): string[] {
  return lines
    .split("\n")
    .filter((line) => !line.includes(`"key":"${String(without)}"`))
    .sort();
}
