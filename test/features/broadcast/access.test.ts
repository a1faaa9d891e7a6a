/** With `auth`, a client hears a key's broadcasts only if its function allows that. */
import assert from "node:assert/strict";
import { after, test } from "node:test";
import { crdt, defineFunction, type Value } from "latticework";
import { createTestCluster } from "latticework/testing";
import { refuses } from "../../support/refuses.ts";
import { userNamed } from "../../support/user.ts";

const handlers = {
  say: (ctx: { broadcast(data: Value): void }, text: string) => ctx.broadcast(text),
};
const functions = {
  closed: defineFunction({ state: {}, handlers }),
  shown: defineFunction({ state: {}, handlers, watchState: true }),
  open: defineFunction({ state: {}, handlers, mayListen: true }),
  muted: defineFunction({ state: {}, handlers, watchState: true, mayListen: false }),
  broken: defineFunction({ state: {}, handlers, mayListen: () => assert.fail("a bug") }),
  room: defineFunction({
    state: { members: crdt.set<string>() },
    mayListen: ({ principal = "" }, { state }) => state.members.has(principal),
    handlers: {
      ...handlers,
      add: (ctx, member: string) => ctx.state.members.add(member),
      close(ctx) {
        ctx.broadcast("closed");
        ctx.delete();
      },
      expel: (ctx, member: string) => ctx.state.members.delete(member),
      remove(ctx, member: string) {
        ctx.state.members.delete(member);
        ctx.broadcast(`${member} is out`);
      },
    },
  }),
};
const cluster = await createTestCluster({
  functions,
  partitions: 1,
  auth: ({ token = "" }) => userNamed(token),
});
after(() => cluster.close());
const primary = cluster.node(cluster.primaryOf("room", "r"));

/** Collects broadcasts, and then the error that has ended them. */
async function listen(broadcasts: AsyncIterable<unknown>): Promise<unknown[]> {
  const heard: unknown[] = [];
  void (async () => {
    for await (const text of broadcasts) heard.push(text);
  })().catch((error: unknown) => heard.push((error as Error).message.replace(/.*: /, "")));
  await cluster.advance(2_000);
  return heard;
}

for (const isRelayed of [false, true]) {
  const key = isRelayed ? "relayed" : "direct";
  /** Connects to random nodes, until a client has chosen one that must relay, if that is wanted. */
  async function connect(auth: string) {
    for (;;) {
      const { clients } = primary.status();
      const client = await cluster.connect({ auth, direct: !isRelayed });
      if (!isRelayed || primary.status().clients === clients) return client;
    }
  }

  test(`${key} listeners need watchState or mayListen, but operators neither`, async () => {
    await using eve = await connect("eve");
    const refusal = "its rule mayListen does not admit you";
    const expected = { closed: "true", shown: "hi", open: "hi", muted: refusal, broken: refusal };
    for (const [name, outcome] of Object.entries(expected) as ["closed", string][]) {
      const heard = await listen(eve.get(name, key).broadcasts());
      const overheard = await listen(cluster.client.get(name, key).broadcasts());
      await cluster.client.get(name, key).say("hi");
      await cluster.advance(100);
      assert.deepEqual([heard, overheard], [[outcome], ["hi"]], name);
    }
  });

  test(`a ${key} listener is judged before each broadcast`, async () => {
    const room = cluster.client.get("room", key);
    await room.add("ann");
    await room.add("bob");
    const heard: unknown[][] = [];
    for (const name of ["ann", "bob", "eve"])
      heard.push(await listen((await connect(name)).get("room", key).broadcasts()));
    await room.say("hi");
    await room.remove("bob");
    await cluster.advance(100);
    const refusal = "its rule mayListen does not admit you";
    assert.deepEqual(heard, [["hi", "bob is out"], ["hi", refusal], [refusal]]);
  });
}

test("mayListen is a rule, and needs state", () => {
  refuses(
    () => defineFunction({ state: {}, mayListen: "ann" as never }),
    "invalid_argument",
    /mayListen must be/,
  );
  refuses(() => defineFunction({ mayListen: true } as never), "invalid_argument", /is about state/);
});

test("a handler that deletes its key is heard by those who were members until then", async () => {
  const room = cluster.client.get("room", "closing");
  const heard = [];
  for (const auth of ["ann", "bob"]) {
    await room.add(auth);
    heard.push(await listen((await cluster.connect({ auth })).get("room", "closing").broadcasts()));
  }
  await room.expel("bob");
  await room.close();
  await cluster.advance(100);
  assert.deepEqual(heard, [["closed"], ["its rule mayListen does not admit you"]]);
});
