/** Records in exports and CSV files. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { crdt, defineFunction } from "latticework";
import { startNode } from "latticework/node";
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
  assert.match(copied.stderr, /no field 'zpi' \(did you mean 'zip'/);
  assert.deepEqual(await node.get("user", "bob").profile(), { ...written, age: 18, zip: "" });

  assert.match((await importCsv("key,zip\na,1\n")).stderr, /profile\.zip or billing\.zip/);
  assert.match((await importCsv("key,profile,age\na,{},1\n")).stderr, /second column/);
  const partial = await importCsv("key,age,tags\nann,1,[]\n", " --replace --dry-run");
  assert.match(partial.stderr, /billing, profile\.fullName, profile\.zip\b/);
});
