/** A new watch begins with what a call would return now, whoever else is watching. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { crdt, defineFunction } from "latticework";
import { createTestCluster } from "latticework/testing";
import { nextOf } from "../../support/next-of.ts";

const link = defineFunction({
  state: { isRevoked: crdt.flag() },
  handlers: { revoke: (ctx) => ctx.state.isRevoked.enable() },
  queries: { isRevoked: (ctx) => ctx.state.isRevoked.value },
});
/** It follows neither the link nor the time. */
const page = defineFunction({
  state: { views: crdt.counter() },
  handlers: { view: (ctx) => ctx.state.views.add(1) },
  queries: {
    text: async (ctx) => ((await ctx.get(link, ctx.key).isRevoked()) ? "gone" : "secret"),
    hour: (ctx) => new Date(ctx.now()).getUTCHours(),
    views: (ctx) => ctx.state.views.value,
  },
});

async function started() {
  const cluster = await createTestCluster({ functions: { link, page } });
  const other = cluster.nodes.find(({ id }) => id !== cluster.primaryOf("page", "p"))!;
  const viaClient = (options: object) => async (query: string, maxUpdatesPerSecond?: number) => {
    const client = await cluster.connect(options);
    const watch = client
      .get("page", "p")
      .with({ maxUpdatesPerSecond })
      .watch(query as "text");
    return nextOf(watch) as () => Promise<unknown>;
  };
  const viaHttp = async (query: string, rate?: number) => {
    const url = `http://node/fn/page/p/${query}${rate ? `?maxUpdatesPerSecond=${rate}` : ""}`;
    const { body } = await other.fetch(
      new Request(url, { headers: { accept: "text/event-stream" } }),
    );
    const events = body!.pipeThrough(new TextDecoderStream()).getReader();
    return async (): Promise<unknown> => {
      for (;;) {
        const data = /^data: (.*)$/m.exec((await cluster.time.settled(events.read())).value!)?.[1];
        if (data !== undefined) return JSON.parse(data);
      }
    };
  };
  const ways = {
    "at the primary": viaClient({}),
    "through another node": viaClient({ direct: false, nodes: [other.address] }),
    "over HTTP": viaHttp,
  };
  return { cluster, ways };
}

for (const way of ["at the primary", "through another node", "over HTTP"] as const) {
  test(`a new watch ${way} runs its query, and those before it get the result too`, async () => {
    const { cluster, ways } = await started();
    await using _ = cluster;
    const [text, hour] = [await ways[way]("text"), await ways[way]("hour")];
    assert.deepEqual([await text(), await hour()], ["secret", 0]);
    await cluster.client.get("link", "p").revoke();
    await cluster.skip(3_600_000);
    assert.equal(await (await ways[way]("text"))(), "gone");
    assert.equal(await (await ways[way]("hour"))(), 1);
    assert.deepEqual([await text(), await hour()], ["gone", 1]);
  });

  test(`a new watch ${way} gets the current result, although a rate limit has held it back from older watches`, async () => {
    const { cluster, ways } = await started();
    await using _ = cluster;
    const first = await ways[way]("views", 1);
    assert.equal(await first(), 0);
    await cluster.client.get("page", "p").view();
    const second = await ways[way]("views", 1);
    assert.deepEqual([await second(), await first()], [1, 1]);
    await cluster.advance(2_000);
    assert.equal(
      cluster.node(cluster.primaryOf("page", "p")).status().watches,
      way === "at the primary" ? 2 : 1,
    );
  });
}

test("sync runs a query again that reads keys which it does not follow", async () => {
  await using cluster = await createTestCluster({ functions: { link, page } });
  const watch = cluster.client.get("page", "p").watch("text");
  const seen: string[] = [];
  void (async () => {
    for await (const text of watch) seen.push(text);
  })();
  await cluster.advance(1_000);
  await cluster.client.get("link", "p").revoke();
  assert.equal(await watch.sync(), true);
  assert.deepEqual(seen, ["secret", "gone"]);
});
