/** Texts that are longer than the start which an index holds are searched whole. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { crdt, defineFunction } from "../../../src/entry/main.ts";
import { createTestCluster } from "../../../src/entry/testing.ts";
import { nextOf } from "../../support/next-of.ts";

let readCount = 0;
const ticket = defineFunction({
  state: { text: crdt.register<string | string[]>(""), rank: crdt.register(0) },
  index: {
    text({ text }) {
      readCount += 1;
      return text.value as string;
    },
    rank: ({ rank }) => rank.value,
  },
  handlers: {
    set({ state }, [text, rank]: [string | string[], number]) {
      state.text.set(text);
      state.rank.set(rank);
    },
  },
  queries: { rank: ({ state }) => state.rank.value },
});

const start = "x".repeat(1_023);
const texts = [
  "Refund",
  `${start}😀 refund`,
  `${start}😀`,
  start,
  ["a", `${start} a REFUND`],
  "no",
];

async function open(nodes: number, count: number) {
  const cluster = await createTestCluster({ functions: { ticket }, nodes, partitions: 8 });
  const rows = Array.from({ length: count }, (_, at) => ({
    key: `k${String(at).padStart(3, "0")}`,
    text: texts[at % texts.length]!,
    rank: (at * 7) % count,
  }));
  for (const { key, text, rank } of rows) await cluster.client.get("ticket", key).set([text, rank]);
  return Object.assign(cluster, { rows });
}

for (const nodes of [1, 3]) {
  test(`every kind of search sees the whole of a long text, on ${nodes} nodes`, async () => {
    await using cluster = await open(nodes, 30);
    const { client, rows } = cluster;
    const conditions: [object | string, (text: string) => boolean][] = [
      [{ contains: "refund" }, (text) => /refund/i.test(text)],
      [`${start}😀`, (text) => text === `${start}😀`],
      [start, (text) => text === start],
      [{ prefix: `${start}😀 ` }, (text) => text.startsWith(`${start}😀 `)],
      [{ prefix: "xx" }, (text) => text.startsWith("xx")],
      [{ gt: start }, (text) => text > start],
    ];
    for (const [text, meets] of conditions) {
      const where = { text } as never;
      const wanted = rows
        .filter((row) => [row.text].flat().some(meets))
        .sort((a, b) => b.rank - a.rank);
      const keys = wanted.map(({ key }) => key);
      const byRank = { order: "rank", descending: true } as const;
      const paged: string[] = [];
      let cursor: string | undefined;
      do {
        const page = await client
          .find("ticket", where, { ...byRank, limit: 2 })
          .page({ cursor, count: true, query: "rank" });
        assert.equal(page.count, keys.length);
        paged.push(...page.items.map(({ key }) => key));
        cursor = page.cursor;
      } while (cursor !== undefined);
      assert.deepEqual(paged, keys);
      const rest = await client.find("ticket", where, { ...byRank, offset: 3 }).toArray();
      assert.deepEqual(
        rest.map(({ key }) => key),
        keys.slice(3),
      );
      const { sum } = await client.total("ticket", { where, sum: "rank" });
      assert.equal(
        sum,
        wanted.reduce((all, { rank }) => all + rank, 0),
      );
    }
    const { groups } = await client.total("ticket", { by: "text" });
    assert.deepEqual(new Set(groups.map(({ value }) => value)), new Set(texts.flat()));
    assert.equal(
      (await client.total("ticket", { where: { text: { ne: `${start}😀` } } })).count,
      25,
    );
  });
}

test("a search reads only the long texts that it needs", async () => {
  await using cluster = await open(1, 120);
  const { client } = cluster;
  const readsOf = async (search: PromiseLike<unknown>) => {
    await client.total("ticket");
    readCount = 0;
    await search;
    return readCount;
  };
  const text = { contains: "refund" };
  assert.equal(await readsOf(client.find("ticket", { text: "no" }).page()), 0);
  assert.equal(await readsOf(client.find("ticket", { text: { prefix: "x" } }).page()), 0);
  assert.equal(await readsOf(client.find("ticket", { text, rank: 7 }).page()), 1);
  assert.ok((await readsOf(client.find("ticket", { text }, { limit: 2 }).page())) <= 4);
});

test("a live search follows a change behind the start of a long text", async () => {
  await using cluster = await open(3, 0);
  const { client } = cluster;
  await client.get("ticket", "a").set([`${start}... open`, 0]);
  const next = nextOf(client.total("ticket", { where: { text: { contains: "done" } } }).watch());
  assert.equal((await next()).count, 0);
  await client.get("ticket", "a").set([`${start}... done`, 0]);
  assert.equal((await next()).count, 1);
});
