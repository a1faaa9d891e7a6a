/** The warnings about a `range` without a limit, in a node's log and in a test cluster. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { crdt, defineFunction, type RowRange } from "../../../src/entry/main.ts";
import { createTestCluster } from "../../../src/entry/testing.ts";
import { silentLogger } from "../../../src/platform/silent-logger.ts";
import { SimulatedCluster } from "../../../src/testing/simulated-cluster.ts";

const state = { visits: crdt.table<number, number>() };
const linkOf = () =>
  defineFunction({
    state,
    handlers: {
      fill({ state }, count: number) {
        for (let hour = 0; hour < count; hour++) state.visits.set(hour, 1);
      },
      refuse: (ctx) => ctx.fail("not_found", String(ctx.state.visits.range().length)),
    },
    queries: {
      count: ({ state }, range: RowRange<number>) => state.visits.range(range).length,
      page: ({ state }) => state.visits.page().items.length,
    },
  });
const indexed = defineFunction({
  state,
  index: { count: ({ visits }) => visits.range().length },
  handlers: linkOf().handlers,
});
const functions = { link: linkOf(), other: linkOf(), indexed };
const cut = "visits.range() has no limit, so it returned only the first 100 rows";

test("a node warns once of each reader whose range the default limit has cut short", async () => {
  const warnings: string[] = [];
  const warn = (text: string): void => void warnings.push(text.split(", and")[0]!);
  const logger = () => ({ ...silentLogger, warn });
  const cluster = await SimulatedCluster.create({
    functions,
    seed: 1,
    logger,
    exposeErrors: false,
  });
  cluster.start("a", { join: [] });
  await cluster.time.sleep(1_000);
  const run = <T>(call: PromiseLike<T>) => cluster.time.settled(Promise.resolve(call));
  const get = (name: string) => cluster.running()[0]!.get<typeof functions.link>(name, "k");
  const link = get("link");
  warnings.length = 0;

  await run(link.fill(101));
  for (const range of [{ gte: 1 }, { lt: 100, descending: true }, { limit: 100 }])
    assert.equal(await run(link.count(range)), 100);
  assert.equal(await run(link.page()), 100);
  assert.deepEqual(warnings, []);

  for (const range of [{}, { gte: 0 }]) assert.equal(await run(link.count(range)), 100);
  for (const name of ["other", "indexed"]) await run(get(name).fill(101));
  await assert.rejects(run(get("other").refuse()), { code: "not_found" });
  await cluster.time.sleep(5_000);
  const readers = ["indexed", "link.count", "other.refuse"];
  assert.deepEqual(
    warnings.sort(),
    readers.map((reader) => `${reader}: ${cut}`),
  );
});

test("a test cluster warns once of a range without a limit, even on no rows", async (t) => {
  const { mock } = t.mock.method(console, "warn", () => undefined);
  await using cluster = await createTestCluster({ functions });
  await cluster.client.get("link", "a").count({ limit: 100 });
  assert.equal(mock.callCount(), 0);
  for (const key of "abcdefgh") await cluster.client.get("link", key).count({});
  await cluster.client.get("other", "a").fill(101);
  await cluster.client.get("other", "a").count({});
  assert.match(
    mock.calls.map((call) => String(call.arguments[0])).join("\n"),
    /^latticework: link\.count: visits.* once there are more.*\nlatticework: other\.count: .*left out.*$/,
  );
});
