/**
 * Random searches of every form agree with a plain reference. Each round disturbs the cluster and
 * writes to it, then searches without waiting for partitions to settle or indexes to be built.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import type { Client } from "../../../src/entry/client.ts";
import { crdt, defineFunction } from "../../../src/entry/main.ts";
import { seededRandom } from "../../../src/platform/seeded-random.ts";
import { SimulatedCluster } from "../../../src/testing/simulated-cluster.ts";
import { whyBusy } from "../../../src/testing/why-busy.ts";
import { collect } from "../../support/collect.ts";
import { isThorough } from "../../support/is-thorough.ts";
import { drawsOf, matchesOf, totalOf, type Post, type Row, type Search } from "./reference.ts";

const seedCount = isThorough ? 12 : 2;
const expiryMs = 1_000;

/** @param sign multiplies the indexed score, so that a deploy reverses an order */
function release(sign: number) {
  const post = defineFunction({
    state: { post: crdt.register<Post | null>(null) },
    index: {
      author: (state) => state.post.value!.author,
      score: (state) => 1 + sign * state.post.value!.score,
      tags: (state) => state.post.value!.tags,
    },
    handlers: {
      write: (ctx, value: Post) => ctx.state.post.set(value),
      remove: (ctx) => ctx.delete(),
      expire: (ctx) => ctx.expireIn(expiryMs),
    },
    queries: { read: (ctx, mark: string) => [mark, ctx.state.post.value] },
  });
  const lists = defineFunction({
    handlers: {
      answers: (ctx, question: Question): Promise<unknown> =>
        answersOf(ctx as never, post as never, question),
    },
  });
  return { post, lists };
}

type Functions = ReturnType<typeof release>;
type Question = Search & { keys: string[] };

/** Asks in every form. A `ctx` takes the same arguments as a client, with a definition for a name. */
async function answersOf(searcher: Client<Functions>, target: "post", question: Question) {
  const { options, by, keys } = question;
  const where = question.where as never;
  const found = searcher.find(target, where, options);
  const results: unknown[] = [];
  const counts = new Set<unknown>();
  let cursor: string | undefined;
  do {
    const page = await found.page({ cursor, count: true, query: "read", input: "page" });
    results.push(...page.items);
    counts.add(page.count);
    cursor = page.cursor;
  } while (cursor !== undefined);
  const { count, sum, groups } = await searcher.total(target, {
    where,
    by,
    sum: "score",
    prefix: options.prefix,
  });
  return {
    matches: await collect(found),
    list: await found.toArray(),
    first: (await found.first()) ?? null,
    page: (await found.page()).items,
    results,
    counts: [...counts],
    total: { count, sum, groups },
    many: await searcher.queryMany(target, keys, "read", "many"),
  };
}

class Run {
  readonly #cluster: SimulatedCluster;
  readonly #draw: ReturnType<typeof drawsOf>;
  readonly #posts = new Map<string, Post>();
  #sign = 1;
  #client!: Client<Functions>;

  constructor(cluster: SimulatedCluster) {
    this.#cluster = cluster;
    this.#draw = drawsOf(seededRandom(cluster.time.seed, "searches"));
  }

  async play(): Promise<void> {
    const cluster = this.#cluster;
    const ids = ["a", "b", "c"];
    for (const id of ids) cluster.start(id, { join: id === "a" ? [] : ["a"] });
    await this.#rest();
    this.#client = await cluster.connect<Functions>(ids);
    const checkWatches = [this.#watch(), this.#watch()];
    const victim = this.#draw.pick(ids);
    const disturbances = {
      nothing: () => undefined,
      join: () => this.#start("d"),
      kill: () => cluster.crash(victim),
      deploy: () => this.#deploy(),
      restart: () => this.#start(victim),
      leave: () => void cluster.leave(this.#draw.pick(ids)),
      "second deploy": () => this.#deploy(),
    };
    for (const [name, disturb] of Object.entries(disturbances)) {
      await Promise.all([this.#write(), disturb()]);
      await this.#search(`during ${name}`);
      await this.#expire();
      await this.#search(`after ${name} and expiry`);
      await this.#rest();
      await this.#search(`at rest after ${name}`);
      for (const check of checkWatches) check(`watched after ${name}`);
    }
    await this.#client.close();
  }

  #start(id: string): void {
    const join = this.#cluster.running().map(({ identity }) => identity.id);
    this.#cluster.start(id, { join, functions: release(this.#sign) });
  }

  async #deploy(): Promise<void> {
    this.#sign *= -1;
    for (const node of this.#cluster.running()) await node.reload(release(this.#sign));
  }

  async #rest(): Promise<void> {
    do await this.#cluster.time.sleep(3_000);
    while (whyBusy(this.#cluster.running()) !== undefined);
  }

  #post(key: string) {
    return this.#client.get("post", key).with({ timeoutMs: 30_000 });
  }

  async #write(): Promise<void> {
    // Each key is written once, because calls that are retried may change their order.
    const keys = new Set(Array.from({ length: 40 }, this.#draw.key));
    const writes = [...keys].map((key, at) => {
      if (at % 5 === 0 && this.#posts.delete(key)) return this.#post(key).remove();
      const post = this.#draw.post();
      this.#posts.set(key, post);
      return this.#post(key).write(post);
    });
    await Promise.all(writes);
  }

  async #expire(): Promise<void> {
    const keys = this.#draw.some(12, this.#draw.key).filter((key) => this.#posts.delete(key));
    await Promise.all(keys.map((key) => this.#post(key).expire()));
    await this.#cluster.time.sleep(expiryMs + 100);
  }

  async #search(when: string): Promise<void> {
    const { search, some, key } = this.#draw;
    const asked = ["client", "ctx", "client", "ctx"].map(async (who) => {
      const question = { ...search(), keys: some(6, key) };
      const answers = await (who === "ctx"
        ? this.#client.get("lists", key()).with({ timeoutMs: 30_000 }).answers(question)
        : answersOf(this.#client, "post", question));
      agree(answers, this.#expected(question), `${who} ${when}`, question);
    });
    await Promise.all(asked);
  }

  /** Watches a page, and returns a function that checks the latest one. */
  #watch(): (when: string) => void {
    const search = this.#draw.search();
    const found = this.#client.find("post", search.where as never, search.options);
    let latest: unknown;
    const follow = async () => {
      const pages = found.page({ count: true, query: "read", input: "page" }).watch();
      for await (const { items, count } of pages) latest = { items, count };
    };
    follow().catch((error: unknown) => (latest = error));
    return (when) => {
      const { results, total } = this.#expected({ ...search, keys: [] });
      agree(
        latest,
        { items: results.slice(0, search.options.limit), count: total.count },
        when,
        search,
      );
    };
  }

  #expected(question: Question) {
    const rows = [...this.#posts].map(([key, post]): Row => ({
      key,
      values: { ...post, score: 1 + this.#sign * post.score },
    }));
    const all = matchesOf(rows, question);
    const rest = all.slice(question.options.offset);
    const matches = rest.slice(0, question.options.limit);
    return {
      matches,
      list: matches,
      first: matches[0] ?? null,
      page: matches,
      results: rest.map(({ key }) => ({ key, result: ["page", this.#posts.get(key)] })),
      counts: [all.length],
      total: totalOf(all, question.by),
      many: question.keys.map((key) => ["many", this.#posts.get(key) ?? null]),
    };
  }
}

/** Compares, and keeps the difference in the report, which a message to `deepEqual` would replace. */
function agree(actual: unknown, expected: unknown, when: string, search: Search): void {
  try {
    assert.deepEqual(actual, expected);
  } catch (error) {
    assert.fail(`${when}: ${JSON.stringify(search)}\n${String(error)}`);
  }
}

for (let seed = 1; seed <= seedCount; seed++) {
  const isCold = seed % 2 === 0;
  test(`searches of ${isCold ? "cold" : "warm"} keys agree with the reference, seed ${seed}`, async () => {
    const cluster = await SimulatedCluster.create({
      functions: release(1),
      seed,
      partitionCount: 16,
      verifyFrames: false,
      ...(isCold && { hasDisks: true, coldKeys: true, buggify: { evictAlways: true } }),
    });
    await cluster.time.settled(new Run(cluster).play());
    const coldReads = cluster
      .running()
      .map(({ parts }) => parts.foundation.disk?.coldReadCount ?? 0);
    assert.equal(
      coldReads.some((count) => count > 0),
      isCold,
    );
  });
}
