/** Backups between the real earlier releases and this checkout: each is read right, or refused. */
import assert from "node:assert/strict";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import path from "node:path";
import { after, before, describe, test, type TestContext } from "node:test";
import { pathToFileURL } from "node:url";
import * as main from "latticework";
import * as nodes from "latticework/node";
import { patienceMs } from "../../scripts/cluster/patience.ts";
import { storedFormats } from "../../src/model/version.ts";
import { program, runCli } from "../cli/cli-process.ts";
import { buildRelease, lastFormats, lastRelease, releases } from "../support/last-release.ts";
import { requires } from "../support/requires.ts";

type Version = typeof main & typeof nodes & { readonly cli: string };

async function load(commit: string): Promise<Version> {
  const entry = path.join(await buildRelease(commit), "dist/entry");
  const open = (name: string) =>
    import(pathToFileURL(path.join(entry, name)).href) as Promise<Version>;
  return {
    ...(await open("main.js")),
    ...(await open("node.js")),
    cli: path.join(entry, "cli.js"),
  };
}

const today: Version = { ...main, ...nodes, cli: program };
let last: Version;
let oldest: Version;
const folder = mkdtempSync(path.join(tmpdir(), "backup-formats-"));
after(() => rmSync(folder, { recursive: true }));

/** Version 2 of `item` holds cents instead of euros, so a second migration would show. */
function functionsOf({ crdt, defineFunction }: Version) {
  const item = defineFunction({
    version: 2,
    state: { price: crdt.register(0), note: crdt.register("") },
    migrate: ({ price }) => price.set(100 * price.value),
    handlers: {
      set({ state }, { price, note }: { price: number; note: string }) {
        state.price.set(price);
        state.note.set(note);
      },
    },
    queries: { price: (ctx) => ctx.state.price.value },
  });
  return { item };
}

type Node = nodes.Node<ReturnType<typeof functionsOf>>;

async function start(t: TestContext, version: Version): Promise<Node> {
  const node = await version.startNode({
    functions: functionsOf(version),
    partitions: 16,
    listen: { port: 0 },
    logger: "silent",
  });
  t.after(() => node.leave());
  return node;
}

/** Nodes write and read the line of the long key in slices. */
const notes = { short: "", long: "x".repeat(300_000) };
const itemOf = (node: Node, key: string) => node.get("item", key).with({ timeoutMs: patienceMs });

function state(command: Version, node: Node, ...words: readonly string[]) {
  return runCli(["state", ...words, "--node", node.address], { file: command.cli, cwd: folder });
}

/** Fills a cluster and saves it. Returns the backup's number. */
async function save(command: Version, node: Node, name: string): Promise<number> {
  for (const [key, note] of Object.entries(notes))
    await itemOf(node, key).set({ price: 200, note });
  const { how, stderr } = await state(command, node, "backup", name);
  assert.equal(how, 0, stderr);
  const manifest = readFileSync(path.join(folder, name, "manifest.json"), "utf8");
  return (JSON.parse(manifest) as { format: number }).format;
}

async function restores(command: Version, node: Node, name: string): Promise<void> {
  const { how, stderr } = await state(command, node, "restore", name);
  assert.equal(how, 0, stderr);
  for (const key of Object.keys(notes)) assert.equal(await itemOf(node, key).price(), 200);
}

async function refuses(command: Version, node: Node, words: readonly string[], why: RegExp) {
  const { how, stdout, stderr } = await state(command, node, ...words);
  assert.notEqual(how, 0);
  assert.match(stdout + stderr, why);
  for await (const key of node.keys("item")) assert.fail(`${key} was written`);
}

describe("with earlier releases", requires("history"), () => {
  before(async () => {
    last = await load(lastRelease);
    oldest = await load(releases["0.3.0"]);
  });

  test("this version restores a backup of the last release", async (t) => {
    await save(last, await start(t, last), "from-last");
    await restores(today, await start(t, today), "from-last");
  });

  test("earlier releases refuse a backup of today's format, unless that is also theirs", async (t) => {
    assert.equal(await save(today, await start(t, today), "today"), storedFormats.backup);
    const isRaised = storedFormats.backup > lastFormats.backup;
    if (!isRaised) await restores(last, await start(t, last), "today");
    for (const release of [oldest, isRaised ? last : await load(releases["0.8.0"])]) {
      const node = await start(t, release);
      await refuses(release, node, ["restore", "today"], /written by a later version/);
      await refuses(
        release,
        node,
        ["import", "today/state.ndjson"],
        /unknown version|does not know/,
      );
    }
    await restores(today, await start(t, today), "today");
  });
});
