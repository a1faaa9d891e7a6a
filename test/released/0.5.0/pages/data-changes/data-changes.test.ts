// data-changes.test.ts
import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { after, test } from "node:test";
import { setTimeout } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { crdt, defineFunction } from "latticework";
import { startNode } from "latticework/node";
import { issue } from "./issue.ts";
import { member, user } from "./member.ts";
import { product } from "./product.ts";
import { room } from "./room.ts";

const functions = {
  issue,
  member,
  user,
  product,
  room,
  order: defineFunction({ state: { cents: crdt.counter() }, handlers: {} }),
};
const node = await startNode({ functions, listen: { port: 0 }, logger: "silent", partitions: 16 });
after(() => node.leave());

async function run(command: string): Promise<string> {
  const program = fileURLToPath(new URL("cli.js", import.meta.resolve("latticework")));
  const words = [program, ...command.split(" "), "--node", node.address];
  return (await promisify(execFile)(process.execPath, words)).stdout;
}

test("a renamed field keeps its value without the old one", async () => {
  await node.importState({ function: "issue", key: "17", state: { prio: 3 } });
  assert.match(await run("migrate issue"), /^1 key .*All keys are up to date/s);
  const last = defineFunction({
    version: 2,
    state: { priority: crdt.register(0) },
    handlers: {},
    queries: { priority: (ctx) => ctx.state.priority.value },
  });
  await node.reload({ ...functions, issue: last as never });
  assert.equal(await node.get("issue", "17").priority(), 3);
});

test("a renamed function has the old state and the new writes", async () => {
  await node.importState({ function: "user", key: "ann", state: { name: "Ann", points: 5 } });
  await node.get("user", "ann").earn(2);
  await run("each user move");
  const ann = node.get("member", "ann");
  while ((await ann.profile()).name === "") await setTimeout(10);
  assert.deepEqual(await ann.profile(), { name: "Ann", points: 7 });
  assert.equal(await run("keys user"), "");
});

test("a table is filled in batches", async () => {
  const messages = Array.from({ length: 2_500 }, (_, id) => [id, { author: "ann" }] as const);
  await node.importState({ function: "room", key: "tea", state: {}, rows: { messages } });
  const unfilled = async () => (await node.total("room", { sum: "unfilled" })).sum;
  assert.equal(await unfilled(), 2_500);
  await run("each room backfill --rate 10");
  await node.get("room", "tea").say({ id: 2_500, author: "bob" });
  while ((await unfilled()) !== 0) await setTimeout(10);
});

test("a customer is erased, and one with a similar name stays", async () => {
  for (const key of ["acme/1", "acme/2", "acme-labs/1"])
    await node.importState({ function: "order", key, state: { cents: 1 } });
  const reviews = { acme: "good", "acme-labs": "bad" };
  await node.importState({ function: "product", key: "tea", state: { reviews } });
  assert.match(await run("state delete order --prefix acme/ --dry-run"), /^2 keys .*would be/);
  assert.match(await run("state delete order --prefix acme/ --yes"), /^2 keys/);
  await run("each product erase acme");
  assert.equal(await run("keys order"), "acme-labs/1\n");
  assert.deepEqual(await node.get("product", "tea").reviewers(), ["acme-labs"]);
});
