/** The commands that the error about a field of another kind names are ways out of it. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { Project } from "../processes/project.ts";
import { pickPorts } from "../support/pick-ports.ts";

const functionsWith = (kind: string) => `
  import { crdt, defineFunction } from "latticework";
  export const account = defineFunction({
    state: { balance: ${kind} },
    handlers: { create: (ctx) => ctx.state.balance.set(500) },
    queries: { balance: (ctx) => ctx.state.balance.value },
  });`;

test("a key whose field has another kind can be shown, exported and imported anew, or deleted", async (t) => {
  const project = new Project(t, { "functions.mjs": functionsWith("crdt.register(0)") });
  const flags = ["--port", String((await pickPorts(1))[0]), "--data-dir", "data"];
  const first = await project.start(...flags);
  const run = (...words: string[]) => project.run([...words, "--node", first.address]);
  for (const key of ["ann", "bob"]) await run("call", `account/${key}`, "create");
  first.process.signal("SIGTERM");
  await first.process.ended;
  project.write("functions.mjs", functionsWith("crdt.counter()"));
  await project.start(...flags);
  const balanceOf = (key: string) => run("call", `account/${key}`, "balance");
  assert.match((await balanceOf("ann")).stderr, /has become a counter, but holds a register/);
  assert.deepEqual(JSON.parse((await run("state", "get", "account/ann")).stdout), { balance: 500 });

  await run("state", "delete", "account/bob", "--yes");
  assert.equal((await balanceOf("bob")).stdout, "0\n");
  await run("state", "export", "keys.ndjson");
  await run("state", "import", "keys.ndjson", "--replace");
  assert.equal((await balanceOf("ann")).stdout, "500\n");
});
