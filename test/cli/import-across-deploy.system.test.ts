/** An import that is still reading its file while new code is deployed. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { crdt, defineFunction } from "latticework";
import { startNode, type Principal } from "latticework/node";
import { runCli } from "./cli-process.ts";

const euros = crdt.register(0);
const first = defineFunction({ state: { euros }, handlers: {} });
const second = defineFunction({
  version: 2,
  state: { euros, cents: crdt.register(0) },
  migrate: (state) => state.cents.set(100 * state.euros.value),
  handlers: {},
  queries: { cents: (ctx) => ctx.state.cents.value },
});

test("rows keep the version for which they were converted, so that migrate sees them", async () => {
  const options = { logger: "silent", listen: { port: 0 }, partitions: 16 } as const;
  let deployedAtCount = Infinity;
  await using node = await startNode({
    ...options,
    functions: { order: first as typeof second },
    // Deploys ahead of the first request that follows a written row.
    async auth(): Promise<Principal> {
      const { entities } = node.status();
      if (entities > 0 && deployedAtCount === Infinity) {
        deployedAtCount = entities;
        await node.reload({ order: second });
      }
      return { id: "ops", grants: [{ may: ["observe", "operate"] }] };
    },
  });
  const keys = Array.from({ length: 12_000 }, (_, at) => `k${at}`);
  const input = `key,euros\n${keys.map((key) => `${key},5\n`).join("")}`;
  const words = ["state", "import", "-", "--function", "order", "--node", node.address];
  assert.equal((await runCli(words, { input })).how, 0);
  assert.ok(deployedAtCount < keys.length);
  const cents = await Promise.all(keys.map((key) => node.get("order", key).cents()));
  assert.deepEqual(new Set(cents), new Set([500]));
});
