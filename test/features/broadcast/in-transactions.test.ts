/** The rule `mayListen` judges a key with the changes of a transaction that has called it. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { crdt, defineFunction } from "../../../src/entry/main.ts";
import { createTestCluster } from "../../../src/entry/testing.ts";
import { userNamed } from "../../support/user.ts";

const room = defineFunction({
  state: { members: crdt.set<string>() },
  mayListen: ({ principal = "" }, { state }) => state.members.has(principal),
  handlers: {
    toggle({ state: { members }, broadcast }, name: string) {
      if (members.has(name)) members.delete(name);
      else members.add(name);
      broadcast(`toggled ${name}`);
    },
  },
});

const host = defineFunction({
  state: { count: crdt.counter() },
  handlers: {
    async toggle(ctx, [key, name]: [string, string]) {
      ctx.state.count.add(1);
      await ctx.get(room, key).toggle(name);
    },
  },
});

test("a member may listen as soon as he is admitted, and does not hear of his own dismissal", async () => {
  await using cluster = await createTestCluster({
    functions: { room, host },
    auth: ({ token = "" }) => userNamed(token),
  });
  const key = Array.from({ length: 99 }, (_, at) => `r${at}`).find(
    (one) => cluster.primaryOf("room", one) !== cluster.primaryOf("host", "h"),
  )!;
  for (const name of ["ann", "bob", "cat", "dan"]) {
    const client = await cluster.connect({ auth: name });
    const toggle = () => client.get("host", "h").toggle([key, name]);
    const heard: unknown[] = [];
    const listen = async () => {
      for await (const value of client.get("room", key).broadcasts()) heard.push(value);
    };
    await toggle();
    const dismissed = assert.rejects(listen(), { code: "permission_denied" });
    await cluster.advance(200);
    await client.get("host", "h").toggle([key, "eve"]);
    await cluster.advance(200);
    await toggle();
    await cluster.advance(200);
    await dismissed;
    assert.deepEqual(
      heard.filter((value) => value !== `toggled ${name}`),
      ["toggled eve"],
    );
    assert.equal(heard.at(-1), "toggled eve");
  }
});
