/** State out of one cluster and into another, by the command line, with interruptions. */
import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { existsSync, readdirSync, statSync } from "node:fs";
import { chmod, mkdtemp, readFile, rm, truncate, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import path from "node:path";
import { after, before, test, type TestContext } from "node:test";
import { crdt, defineFunction, LatticeError, type Functions, type Handle } from "latticework";
import type { StateEntry } from "latticework/node";
import { repositoryRoot } from "../../scripts/checks/source-files.ts";
import { launchInspectable } from "../../scripts/cluster/launch-inspectable.ts";
import { until } from "../../scripts/cluster/until.ts";
import { patienceMs } from "../../scripts/cluster/patience.ts";
import type { LatticeNode } from "../../src/node/lattice-node.ts";
import { whyBusy } from "../../src/testing/why-busy.ts";
import { Shell } from "../support/shell.ts";
import { functions as kept } from "./backups/functions.ts";
import { functions as inOrder } from "./backups/in-order.ts";
import { functions as underWay } from "./backups/under-way.ts";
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
    const keys = Array.from({ length: 500 }, (_, at) => `key-${from + at}`);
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
  const flags = existsSync(part) ? ["--resume"] : [];
  const again = await run(first, "export", "killed.ndjson", ...flags);
  assert.equal(again.how, flags.length, again.stderr);
  const { at, ...result } = (await resultOf(first, "export", all)) as { at: string };
  assert.deepEqual(result, { file: all, keys: keyCount, bytes: sizeOf(all) });
  assert.ok(Date.parse(at) > 0);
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
  await writeFile(path.join(folder, "latin.ndjson"), lines[0]!.replace("ann", "zoë"), "latin1");
  assert.match((await run(target, "import", "latin.ndjson")).stderr, /line 1 .*--encoding/);
  assert.equal((await run(target, "import", "latin.ndjson", "--encoding", "latin1")).how, 0);
  assert.deepEqual(await cartOf(target, "zoë").items(), { tea: 1 });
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

test("a cluster that is filled by a backup or an export refuses its source", async (t) => {
  for (const [out, back] of [
    ["backup", "restore"],
    ["export", "import"],
  ] as const) {
    const { from, to } = await withSends(t);
    const file = `fenced-${out}`;
    await resultOf(from, out, file);
    await resultOf(to, back, file);
    // A founder would give way to an older cluster that counts it as a member.
    assert.equal(to.parts.fence.features.includes("founder"), false, file);
    const refused = to.parts.fence.refuse(from.identity, from.parts.fence.features);
    assert.equal(refused?.code, "other_cluster", file);
  }
});

/** A node whose three sends wait, and an empty one on which they would go through. */
async function withSends(t: TestContext) {
  const functionsWith = (opened: Promise<void>) => {
    const gate = defineFunction({
      state: { passed: crdt.counter() },
      handlers: { pass: (ctx) => opened.then(() => ctx.state.passed.add(1)) },
      queries: { passed: (ctx) => ctx.state.passed.value },
    });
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
    return { gate, sender };
  };
  type Own = ReturnType<typeof functionsWith>;
  const from = await start([], functionsWith(new Promise(() => undefined)));
  const to = await start([], functionsWith(Promise.resolve()));
  t.after(() => Promise.all([from.stop(), to.stop()]));
  for (const key of ["a", "a", "b"]) await from.get<Own["sender"]>("sender", key).send();
  const sent = () => to.get<Own["sender"]>("sender", "a").sent();
  const passed = () => to.get<Own["gate"]>("gate", "g").passed();
  return { from, to, sent, passed };
}

test("a backup to standard output is restored with its sends, once, also if that is interrupted", async (t) => {
  const { from, to, sent, passed } = await withSends(t);
  const { how, stdout, stderr } = await run(from, "backup", "-");
  assert.deepEqual([how, stderr], [0, ""]);
  assert.match(stdout, /"format":14,.*"pendingSends":3,.*"sha256":"\w+"\}\n$/);
  await writeFile(path.join(folder, "piped"), stdout);
  const { caller } = to.parts;
  const change = caller.change.bind(caller);
  const failing = t.mock.method(caller, "change", (...call: Parameters<typeof change>) =>
    (call[2] as { step?: string }).step === "fill"
      ? Promise.reject(new LatticeError("too_large", "no room"))
      : change(...call),
  );
  const halfway = await run(to, "restore", "piped");
  assert.equal(halfway.how, 1);
  assert.match(halfway.stderr, /not finished[^]*state restore piped --resume/);
  failing.mock.restore();
  for (const written of [1, 0]) {
    const counts = (await resultOf(to, "restore", "piped", "--resume")) as Counts;
    assert.deepEqual([counts.written, counts.same, counts.later], [written, 2 - written, 0]);
    assert.equal(await to.bucket.resume(), written === 1);
    await until("all are delivered", patienceMs, () => whyBusy([to]) === undefined);
    assert.deepEqual([await sent(), await passed()], [2, 3]);
  }
});

test("bad lines in a backup are reported once, and keep out no other key", async (t) => {
  const { from, to, sent, passed } = await withSends(t);
  const good = (await run(from, "backup", "-")).stdout.trimEnd().split("\n");
  const manifest = JSON.parse(good.pop()!) as object;
  const bad = [
    '{"function":"sender","key":"x","image":{"$bytes":"AAAA"},"active":true}',
    '{"function":"sender","key":"y","active":true,"receipts":[],"sends":[',
    "{",
  ];
  const lines = `${[...bad, ...good].join("\n")}\n`;
  const sha256 = createHash("sha256").update(lines).digest("hex");
  const last = JSON.stringify({ ...manifest, keys: 5, bytes: lines.length, sha256 });
  await writeFile(path.join(folder, "flawed"), `${lines}${last}\n`);
  for (const flags of [[], ["--resume"]]) {
    const { how, stdout } = await run(to, "restore", "flawed", "--json", ...flags);
    const { written, same, failed } = JSON.parse(stdout) as Counts & { failed: number };
    assert.deepEqual([how, written + same, failed], [1, 2, 3], stdout);
    await to.bucket.resume();
    await until("all are delivered", patienceMs, () => whyBusy([to]) === undefined);
    assert.deepEqual([await sent(), await passed()], [2, 3]);
  }
});

for (const command of ["backup", "export"])
  test(`state ${command} begins again if a node dies while it reads, or fails if it cannot take back what it wrote`, async (t) => {
    const first = await start();
    const nodes = [first];
    t.after(() => Promise.all(nodes.map((node) => node.stop())));
    for (let i = 0; i < 3; i++) nodes.push(await start([first.identity.address]));
    await until("all have joined", patienceMs, () => whyBusy(nodes) === undefined);
    // While they are empty, partitions go to their first owners at once.
    const { routes } = first.parts;
    const isHome = (_: unknown, at: number) => routes.primaryOf(at) === routes.ownersOf(at)[0];
    await until("each leads its share", patienceMs, () => Array.from({ length: 16 }).every(isHome));
    await resultOf(first, "import", all);
    const whileOneDies = async (to: string): Promise<Ended> => {
      await until("all is copied", patienceMs, () => whyBusy(nodes) === undefined);
      const node = nodes.findLast((each) => each.status().primaries.length > 0) ?? assert.fail();
      const read = node.readPartition.bind(node);
      t.mock.method(node, "readPartition", async function* (...what: Parameters<typeof read>) {
        for await (const entries of read(...what)) {
          yield entries;
          await node.stop();
          await new Promise(() => undefined);
        }
      });
      nodes.splice(nodes.indexOf(node), 1);
      return run(first, command, to);
    };
    const repeated = await whileOneDies(`repeated-${command}`);
    assert.equal(repeated.how, 0, repeated.stderr);
    assert.match(repeated.stderr, /was lost: .*; beginning again[^]*no answer from/);
    assert.match(repeated.stdout, /^3,000 keys in repeated-\w+, as of /);
    const piped = await whileOneDies("-");
    assert.equal(piped.how, command === "backup" ? 3 : 1);
    assert.match(piped.stderr, /the snapshot was lost/);
    if (command === "export") assert.equal(keysIn(piped.stdout).length, keyCount);
    assert.doesNotMatch(piped.stdout, /sha256/);
  });

test("backups of every released format can be restored", async (t) => {
  const backups = path.join(import.meta.dirname, "backups");
  const formats = readdirSync(backups).filter((name) => name.startsWith("format-"));
  assert.deepEqual(formats, ["format-1", "format-2"]);
  for (const format of formats) {
    const target = await start([], { ...kept, ...underWay });
    t.after(() => target.stop());
    await resultOf(target, "restore", path.join(backups, format));
    assert.equal(await target.bucket.resume(), true);
    await until("all is delivered", patienceMs, () => whyBusy([target]) === undefined);
    const expected = await readFile(path.join(backups, format, "exported.ndjson"), "utf8");
    assert.deepEqual(lasting((await run(target, "export")).stdout), lasting(expected));
    assert.equal(target.failedSends({}).length, format === "format-1" ? 0 : 1);
  }
});

test("sends and events under way in a backup of 0.2.0 arrive once, in order, and before later ones", async (t) => {
  const target = await start([], inOrder);
  t.after(() => target.stop());
  await resultOf(target, "restore", path.join(import.meta.dirname, "backups/busy-pairs"));
  await target.bucket.resume();
  for (const key of ["a", "b", "c"]) {
    const writer = target.get<typeof inOrder.writer>("writer", key);
    await writer.write(5);
    await until("all is delivered", patienceMs, () => whyBusy([target]) === undefined);
    const written = Array.from({ length: await writer.count() }, (_, at) => at + 1);
    const taken = written.filter((number) => number % 3 !== 0);
    assert.equal(written.length, 35);
    for (const way of ["sends", "events"]) {
      const reader = target.get<typeof inOrder.reader>("reader", `${key} ${way}`);
      assert.deepEqual(await reader.log(), taken);
    }
    assert.equal(target.failedSends({ key }).length, 2 * (written.length - taken.length));
  }
});

test("the commands of docs/backup.md and docs/export.md run as they stand there", async (t) => {
  const [first = assert.fail()] = source;
  const [other, restored] = [await start(), await start()];
  t.after(() => Promise.all([other.stop(), restored.stop()]));
  const npx = path.join(folder, "npx");
  await writeFile(npx, `#!/bin/sh\nshift\nexec "${process.execPath}" "${program}" "$@"\n`);
  await chmod(npx, 0o755);
  const read = (page: string) => readFile(path.join(repositoryRoot, "docs", page), "utf8");
  const pages = (await read("backup.md")) + (await read("export.md"));
  const commands = [...pages.matchAll(/^npx latticework state .*$/gm)].map(([line]) => line);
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

test("--prune deletes what a whole export lacks, asks first, and refuses any other file", async (t) => {
  const [from, to] = [await start(), await start()];
  t.after(() => Promise.all([from.stop(), to.stop()]));
  for (const key of ["ann", "cy"]) await cartOf(from, key).add("tea");
  await cartOf(to, "bob").add("tea");
  const keys = async () => [...keysIn((await run(to, "export")).stdout)].sort();
  const refusal = async (...flags: string[]) => {
    const { how, stderr } = await run(to, "import", "move.ndjson", "--prune", ...flags);
    assert.deepEqual([how, await keys()], [2, ["bob"]]);
    return stderr;
  };
  const file = path.join(folder, "move.ndjson");
  await resultOf(from, "export", file);
  assert.match(await refusal(), /deletes 1 key .* such as cart\/bob.* add --yes/);
  await truncate(file, (await readFile(file, "utf8")).indexOf("\n") + 1);
  assert.match(await refusal("--yes"), /was truncated or changed/);
  await resultOf(from, "export", file, "--functions", "cart");
  assert.match(await refusal("--yes"), /needs a whole export/);

  await resultOf(from, "export", file);
  const dry = await run(to, "import", file, "--prune", "--dry-run");
  assert.match(dry.stdout, /2 keys would be written, .* 1 would be deleted/);
  assert.deepEqual(await keys(), ["bob"]);
  assert.match((await run(to, "import", file, "--prune", "--yes")).stdout, /1 deleted/);
  assert.deepEqual(await keys(), ["ann", "cy"]);
});

test("an export is newer than the file beside it, even where times have steps of two seconds", async (t) => {
  const node = await start();
  t.after(() => node.stop());
  const file = path.join(folder, "newest.ndjson");
  await resultOf(node, "export", file);
  const stepOf = (name: string) => Math.floor(statSync(name).mtimeMs / 2_000);
  assert.ok(stepOf(`${file}.whole`) < stepOf(file));
  // A script that deletes old files must not take it long before its export.
  assert.ok(stepOf(`${file}.whole`) > stepOf(file) - 5);
});
