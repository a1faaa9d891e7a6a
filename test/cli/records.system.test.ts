/** Records in exports and CSV files. */
import assert from "node:assert/strict";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import path from "node:path";
import { test } from "node:test";
import { crdt, defineFunction } from "latticework";
import { startNode, type StateEntry } from "latticework/node";
import { runCli } from "./cli-process.ts";

const user = defineFunction({
  state: {
    profile: crdt.record({ fullName: "", age: 18, zip: "", tags: [] as string[] }),
    billing: crdt.record({ zip: "" }),
  },
  queries: { profile: ({ state }) => state.profile.value },
});

test("columns fill the fields of records, and an export has those that were written", async () => {
  const options = { logger: "silent", listen: { port: 0 }, partitions: 16 } as const;
  await using node = await startNode({ ...options, functions: { user } });
  const run = (words: string, input = "") =>
    runCli(["state", ...words.split(" "), "--node", node.address], { input });
  const importCsv = (text: string, flags = "") => run(`import - --function user${flags}`, text);

  const imported = await importCsv("key;full_name;age;profile.zip;tags\nann;Ann;;007;{a,b}\n");
  assert.equal(imported.how, 0, imported.stderr);
  const written = { fullName: "Ann", zip: "007", tags: ["a", "b"] };
  const { stdout: line } = await run("export");
  assert.deepEqual((JSON.parse(line) as { state: unknown }).state, { profile: written });

  const copied = await run("import -", line.replace('"ann"', '"bob"').replace("zip", "zpi"));
  assert.match(`${copied.how} ${copied.stderr}`, /^1 .*unknown field 'zpi' \(did you mean 'zip'/s);

  assert.match((await importCsv("key,zip\na,1\n")).stderr, /profile\.zip or billing\.zip/);
  assert.match((await importCsv("key,profile,age\na,{},1\n")).stderr, /second column/);
  const partial = await importCsv("key,age,tags\nann,1,[]\n", " --replace --dry-run");
  assert.match(partial.stderr, /billing, profile\.fullName, profile\.zip\b/);
});

test("a field that is removed from a record is in no export, but survives an import and a backup", async (t) => {
  const withFields = (fields: object, version: number) => ({
    user: defineFunction({
      version,
      state: { own: crdt.record(fields), kin: crdt.map(crdt.map(crdt.record(fields))) },
    }),
  });
  const [wide, narrow] = [withFields({ name: "?", passport: "" }, 2), withFields({ name: "?" }, 1)];
  const options = { logger: "silent", listen: { port: 0 }, partitions: 16 } as const;
  await using node = await startNode({ ...options, functions: wide });
  await using restored = await startNode({ ...options, functions: narrow });
  const run = async (words: readonly string[], { address } = node, input = "") => {
    const { how, stdout, stderr } = await runCli(["state", ...words, "--node", address], { input });
    assert.equal(how, 0, stderr);
    return stdout;
  };
  const exported = async (from = node) => JSON.parse(await run(["export"], from)) as StateEntry;
  const own = { name: "Ann", passport: "X1" };
  const state = {
    own,
    kin: { sons: { bob: { name: "Bob", passport: "X2" }, cy: { passport: "X3" } } },
  };
  await node.importState({ function: "user", key: "ann", version: 2, state });

  await node.reload(narrow);
  const line = await exported();
  const sons = { bob: { name: "Bob" }, cy: { name: "?" } };
  assert.deepEqual(line.state, { own: { name: "Ann" }, kin: { sons } });
  // Version 2 must migrate this line again, since it lacks what only that version declares.
  assert.equal(line.version, undefined);

  const folder = mkdtempSync(path.join(tmpdir(), "records-"));
  t.after(() => rmSync(folder, { recursive: true }));
  await run(["backup", path.join(folder, "backup")]);
  await run(["restore", path.join(folder, "backup")], restored);
  await restored.reload({} as never);
  assert.deepEqual((await exported(restored)).state, state);

  await run(["import", "-"], node, JSON.stringify(line).replace("Ann", "Anne"));
  await node.reload(wide);
  assert.deepEqual((await exported()).state, {
    own: { ...own, name: "Anne" },
    kin: { sons: { ...state.kin.sons, cy: { name: "?", passport: "X3" } } },
  });
});
