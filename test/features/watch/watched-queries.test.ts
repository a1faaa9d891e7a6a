/** Queries that are watched: by clients and nodes, over crashes, and at what cost. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { crdt, defineFunction, internal, type LatticeError } from "../../../src/entry/main.ts";
import { createTestCluster } from "../../../src/entry/testing.ts";

/** Runs of `count`, on all nodes. */
let runs = 0;

const names = defineFunction({
  state: { name: crdt.register("nobody") },
  handlers: {
    rename(ctx, name: string) {
      ctx.state.name.set(name);
    },
  },
  queries: { name: (ctx) => ctx.state.name.value },
});

const poll = defineFunction({
  state: { votes: crdt.map(crdt.counter()), isClosed: crdt.flag() },
  handlers: {
    vote(ctx, choice: string) {
      ctx.state.votes.at(choice).add(1);
    },
    close(ctx) {
      ctx.state.isClosed.enable();
    },
  },
  queries: {
    tally: (ctx) => Object.fromEntries(ctx.state.votes.entries()),
    count(ctx, choice: string) {
      runs += 1;
      return ctx.state.votes.get(choice) ?? 0;
    },
    leader(ctx) {
      if (ctx.state.isClosed.value) ctx.fail("failed_precondition", "the poll is closed");
      const [first] = [...ctx.state.votes.entries()].sort(([, a], [, b]) => b - a);
      return first?.[0];
    },
    async signed(ctx) {
      const name = await ctx.get(names, ctx.key).name();
      return `${ctx.state.votes.get("tea") ?? 0} for tea, says ${name}`;
    },
    ballots: internal((ctx) => [...ctx.state.votes.keys()]),
  },
});
const functions = { poll, names };

const next = async <T>(reader: AsyncIterator<T, unknown>): Promise<T> => {
  const result = await reader.next();
  return result.done === true ? assert.fail("it ended") : result.value;
};
const begin = <T>(watched: AsyncIterable<T>) => watched[Symbol.asyncIterator]();

test("a watch of a query yields its result, and again when that has changed", async () => {
  await using cluster = await createTestCluster({ functions, nodes: 3, seed: 1 });
  const { client } = cluster;
  const main = client.get("poll", "main");
  for (const source of [client, ...cluster.nodes, cluster.nodes[0]!.session()]) {
    const handle = source.get("poll", "main");
    const before = (await main.tally())["tea"] ?? 0;
    const tea = begin(handle.watch("count", "tea"));
    const leader = begin(handle.watch("leader"));
    assert.equal(await next(tea), before);
    await next(leader);
    // What the results do not show is not told.
    await main.vote("milk");
    await main.vote("tea");
    assert.equal(await next(tea), before + 1);
    await main.vote("tea");
    assert.equal(await next(tea), before + 2);
    await tea.return?.();
    await leader.return?.();
  }
});

test("the watch goes on at the next primary, and repeats nothing", async () => {
  await using cluster = await createTestCluster({ functions, nodes: 5, seed: 2 });
  const main = cluster.client.get("poll", "main");
  const seen: number[] = [];
  const watching = (async () => {
    for await (const count of main.watch("count", "tea")) {
      seen.push(count);
      if (count === 8) return;
    }
  })();
  for (let round = 0; round < 2; round++) {
    for (let i = 0; i < 3; i++) await main.vote("tea");
    cluster.crash(cluster.primaryOf("poll", "main"));
    await main.vote("milk");
    await cluster.settled();
    await main.vote("tea");
  }
  await cluster.time.settled(watching);
  assert.deepEqual(
    seen,
    [...new Set(seen)].sort((a, b) => a - b),
  );
  assert.equal(seen.at(-1), 8);
});

test("a query runs once a change and input, however many watch it", async () => {
  await using cluster = await createTestCluster({ functions, nodes: 1, seed: 3 });
  const clients = [cluster.client, await cluster.connect(), await cluster.connect()];
  const choices = ["tea", "milk"];
  const readers = clients.flatMap((client) =>
    Array.from({ length: 100 }, (_, i) =>
      begin(client.get("poll", "main").watch("count", choices[i % 2]!)),
    ),
  );
  for (const reader of readers) assert.equal(await next(reader), 0);
  runs = 0;
  await Promise.all(choices.map((choice) => cluster.client.get("poll", "main").vote(choice)));
  for (const reader of readers) assert.equal(await next(reader), 1);
  assert.ok(runs <= 4, `${runs} runs for 2 changes and 2 inputs`);
});

test("a query that refuses ends its watches with its error", async () => {
  await using cluster = await createTestCluster({ functions, nodes: 2, seed: 4 });
  const main = cluster.client.get("poll", "main");
  const [leader, tally] = [begin(main.watch("leader")), begin(main.watch("tally"))];
  assert.equal(await next(leader), undefined);
  assert.deepEqual(await next(tally), {});
  await main.close();
  await assert.rejects(leader.next(), (error: LatticeError) => {
    assert.equal(error.code, "failed_precondition");
    assert.match(error.message, /^poll\/main watch of leader: .*the poll is closed$/);
    return true;
  });
  await main.vote("tea");
  assert.deepEqual(await next(tally), { tea: 1 }, "others go on");
});

test("a query that asks others runs again when their state or its own changes", async () => {
  await using cluster = await createTestCluster({ functions, nodes: 3, seed: 5 });
  const [main, name] = [cluster.client.get("poll", "main"), cluster.client.get("names", "main")];
  const signed = begin(main.watch("signed"));
  assert.equal(await next(signed), "0 for tea, says nobody");
  await name.rename("ann");
  assert.equal(await next(signed), "0 for tea, says ann");
  await main.vote("tea");
  assert.equal(await next(signed), "1 for tea, says ann");
});

test("what cannot be watched is refused with the reason", async () => {
  await using cluster = await createTestCluster({ functions, nodes: 2, seed: 6 });
  for (const source of [cluster.client, cluster.node("node-1")]) {
    const loose = source.get("poll", "main") as unknown as {
      watch(query: unknown, input?: unknown): AsyncIterable<unknown>;
    };
    const refusal = async (query: unknown, input?: unknown): Promise<string> => {
      const refused = begin(loose.watch(query, input)).next();
      const error: unknown = await refused.then(
        () => assert.fail("it began"),
        (e: unknown) => e,
      );
      const { code, message } = error as LatticeError;
      return `${code}: ${message}`;
    };
    assert.match(await refusal("vote"), /^invalid_argument: poll: vote is a handler; only queries/);
    assert.match(await refusal("taly"), /^not_found: .*did you mean 'tally'/);
    if (source === cluster.client)
      assert.match(await refusal("ballots"), /^not_found: .*for clients/);
    assert.match(await refusal(() => 1), /^invalid_argument: .*takes a query's name/);
    assert.match(await refusal("count", new Map()), /^invalid_argument: /);
    assert.match(await refusal("count", "x".repeat(1_100_000)), /^too_large: /);
  }
});

test("a state that is kept from clients is seen through queries only", async () => {
  const hand = defineFunction({
    watchState: false,
    state: { cards: crdt.set<string>() },
    handlers: {
      draw(ctx, card: string) {
        ctx.state.cards.add(card);
      },
    },
    queries: { count: (ctx) => ctx.state.cards.size },
  });
  await using cluster = await createTestCluster({ functions: { hand }, nodes: 1, seed: 8 });
  const ann = cluster.client.get("hand", "ann");
  await ann.draw("ace");
  await assert.rejects(begin(ann.watch()).next(), {
    code: "permission_denied",
    message: /cannot watch the whole state of hand: watch a query; it has count$/,
  });
  assert.equal(await next(begin(ann.watch("count"))), 1);
  const own = cluster.node("node-1").get("hand", "ann");
  assert.deepEqual(await next(begin(own.watch())), { cards: ["ace"] }, "a node may");
});

test("without a majority the watch waits, and goes on afterwards", async () => {
  const seats = defineFunction({
    state: { taken: crdt.counter() },
    handlers: {
      take(ctx) {
        ctx.state.taken.add(1);
      },
    },
    queries: { taken: (ctx) => ctx.state.taken.value },
  });
  await using cluster = await createTestCluster({ functions: { seats }, nodes: 3, seed: 7 });
  const hall = cluster.client.get("seats", "hall");
  const taken = begin(hall.watch("taken"));
  assert.equal(await next(taken), 0);
  cluster.split(["node-1"], ["node-2"], ["node-3"]);
  await cluster.advance(20_000);
  const waiting = next(taken);
  cluster.heal();
  await cluster.settled();
  await hall.take();
  assert.equal(await waiting, 1);
});
