// tables.test.ts
import assert from "node:assert/strict";
import { test } from "node:test";
import { crdt, defineFunction } from "latticework";
import { createTestCluster } from "latticework/testing";
import { club } from "./club.ts";
import { history } from "./history.ts";
import { leaderboard } from "./leaderboard.ts";
import { room } from "./room.ts";

test("paging yields each message once while more arrive", async () => {
  await using cluster = await createTestCluster({ functions: { room } });
  const lobby = cluster.client.get("room", "lobby");
  const texts = Array.from({ length: 120 }, (_, index) => `message ${index}`);
  await Promise.all(texts.map((text) => lobby.say({ from: "ann", text })));
  await cluster.advance(2_000);
  const since = cluster.time.wallNow - 1_000;
  const read: string[] = [];
  let cursor: string | undefined;
  do {
    const page = await lobby.newest(cursor);
    read.push(...page.items.map(({ value }) => value.text));
    await lobby.say({ from: "bob", text: "later" });
    cursor = page.cursor;
  } while (cursor !== undefined);
  assert.deepEqual(read.sort(), texts.sort());
  assert.equal(await lobby.countSince(since), 2);
});

test("old rows are deleted in batches, and none by a cutoff of the wrong type", async () => {
  await using cluster = await createTestCluster({ functions: { history }, nodes: 1 });
  const key = cluster.client.get("history", "ann");
  for (let count = 0; count < 1_001; count++) await key.add("old");
  await cluster.advance(2_000);
  await key.add("new");
  await assert.rejects(key.prune("2026-01-01" as never), { code: "invalid_argument" });
  await key.prune(cluster.time.wallNow - 1_000);
  await cluster.advance(1_000);
  assert.equal(await key.size(), 1);
});

test("a player is ranked once, and equal scores share a rank", async () => {
  await using cluster = await createTestCluster({ functions: { leaderboard } });
  const board = cluster.client.get("leaderboard", "pinball");
  await board.setScore({ player: "cid", score: 20 });
  for (const [player, score] of Object.entries({ bob: 9, ann: 9, cid: 0 }))
    await board.setScore({ player, score });
  assert.equal((await board.top()).map(({ player }) => player).join(), "ann,bob,cid");
  const ranks = await Promise.all(["bob", "cid", "dee"].map((player) => board.rank(player)));
  assert.deepEqual(ranks, [1, 3, null]);
});

test("a map and a list move into tables, also after a rollback", async () => {
  const first = defineFunction({
    state: { roles: crdt.map<string>(), posts: crdt.list<string>() },
    handlers: {
      post(ctx, text: string) {
        ctx.state.roles.set(text, "guest");
        ctx.state.posts.push(text);
      },
    },
  });
  await using cluster = await createTestCluster({ functions: { club } });
  const chess = cluster.client.get("club", "chess");
  const postUnder = async (version: typeof first | typeof club, text: string) => {
    for (const { id } of [...cluster.nodes]) {
      await cluster.leave(id);
      await cluster.restart(id, { functions: { club: version } });
      await cluster.settled();
    }
    await chess.post(text);
  };
  for (const [text, version] of Object.entries({ a: first, b: club, c: first, d: club }))
    await postUnder(version, text);
  assert.deepEqual(await chess.newest(), ["d", "b", "c", "a"]);
  assert.equal(await chess.role("c"), "guest");

  await chess.clear();
  await postUnder(first, "e");
  await postUnder(club, "f");
  assert.deepEqual([await chess.newest(), await chess.role("c")], [["f", "e"], undefined]);
});
