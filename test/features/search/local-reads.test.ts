/** Searches that read mirrors, and queries that read the copies of followers. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { crdt, defineFunction, words } from "../../../src/entry/main.ts";
import { searchFeature } from "../../../src/features/search/feature.ts";
import { scarceShare } from "../../../src/runtime/partitions/memory-watch.ts";
import { collect } from "../../support/collect.ts";
import { openBank, type Bank } from "../bucket/bank.ts";
import { code, openSeats, seat } from "../transactions/seats.ts";
import { stall } from "../transactions/stall.ts";

let indexCount = 0;
let onIndex: (() => void) | undefined;
let wait = (): unknown => undefined;
const noteOf = (suffix: string, more: object = {}) =>
  defineFunction({
    state: { text: crdt.register(""), likes: crdt.counter() },
    index: {
      likes: ({ likes }) => {
        indexCount += 1;
        onIndex?.();
        return likes.value;
      },
      text: words(({ text }) => text.value + suffix),
    },
    handlers: {
      write: (ctx, text: string) => ctx.state.text.set(text),
      like: (ctx) => ctx.state.likes.add(1),
      expire: (ctx, ms: number) => ctx.expireIn(ms),
      remove: (ctx) => ctx.delete(),
    },
    queries: {
      text: (ctx) => ctx.state.text.value + suffix,
      likes: (ctx) => ctx.state.likes.value,
      likesLater(ctx) {
        const waiting = wait();
        return waiting instanceof Promise ? waiting.then(() => ctx.state.likes.value) : 0;
      },
    },
    ...more,
  });
const note = noteOf("");
const keys = Array.from({ length: 30 }, (_, at) => `n${String(at).padStart(2, "0")}`);

/** How many searches, and how many queries, a node has answered for other nodes. */
function localCounts({ node }: Pick<Bank, "node">, id = "a"): number[] {
  return node(id)
    .parts.feature(searchFeature)!
    .metrics()
    .map(({ value }) => value);
}

async function openNotes(
  nodeCount: number,
  options: Parameters<typeof openBank>[0] = {},
  definition = note,
) {
  const bank = await openBank({ partitionCount: 32, ...options }, { note: definition });
  const ids = ["a", "b", "c", "d", "e", "f"].slice(0, nodeCount);
  await bank.start(ids);
  await bank.time.sleep(10_000);
  const run = <T>(work: PromiseLike<T>): Promise<T> => bank.time.settled(Promise.resolve(work));
  const get = (key: string, id = "a") => bank.node(id).get<typeof note>("note", key);
  const searcher = (id = "a") => bank.searcher<{ note: typeof note }>(id);
  const keysOn = (id: string) => {
    const { partitions } = bank.node(id).parts;
    return keys.filter((key) => partitions.isPrimary(partitions.partitionOf(`note/${key}`)));
  };
  /** Returns what a read gives, and how much of it `a` has answered for other nodes. */
  async function counted<T>(read: () => PromiseLike<T>) {
    const before = localCounts(bank);
    const result = await run(read());
    const [searches, queries] = localCounts(bank).map((count, at) => count - before[at]!);
    return { result, searches, queries };
  }
  const page = (id = "a") => searcher(id).find("note", {}).page({ query: "likes", count: true });
  const many = (some = keys) => searcher().queryMany("note", some, "likes");
  await run(Promise.all(keys.map((key) => get(key).write(`about ${key}`))));
  for (let count = 0; count < 3; count++) await run(page());
  return { ...bank, run, get, searcher, keysOn, counted, page, many };
}

for (const nodeCount of [2, 3, 4, 6]) {
  test(`on ${nodeCount} nodes a search reads a mirror, and shows each write that was answered`, async () => {
    const notes = await openNotes(nodeCount);
    const { run, get, searcher, counted, page } = notes;
    for (const [at, key] of keys.slice(0, 8).entries()) {
      await run(get(key, "b").like());
      const total = await counted(() => searcher().total("note", { sum: "likes" }));
      assert.deepEqual([total.result.sum, total.searches], [at + 1, 1]);
      const { items } = await run(page());
      assert.equal(items.filter(({ result }) => result === 1).length, at + 1);
    }
    await run(Promise.all([get("n00").remove(), get("n01").write("Grüne Äpfel")]));
    assert.equal((await run(page())).count, keys.length - 1);
    const found = await counted(() => collect(searcher().find("note", { text: { words: "apf" } })));
    assert.deepEqual(found.result, [{ key: "n01", values: { likes: 1 } }]);
    assert.equal(found.searches, 1);
    notes.assertNoDefects();
  });
}

test("an index runs only on the primary, and a query runs there first on each state", async () => {
  const { run, get, counted, page, keysOn } = await openNotes(3);
  const otherCount = keys.length - keysOn("a").length;
  assert.equal((await counted(page)).queries, otherCount);
  const before = indexCount;
  await run(get(keysOn("b")[0]!).like());
  assert.equal((await counted(page)).queries, otherCount - 1);
  assert.equal((await counted(page)).queries, otherCount);
  assert.equal(indexCount, before + 1);
});

test("a follower that lacks a write does not answer, also if the write had acks: 1", async () => {
  let isLosing = false;
  const losesBatch = (_: unknown, to: string) => isLosing && to.startsWith("a#");
  const { run, get, counted, many, keysOn } = await openNotes(3, { buggify: { losesBatch } });
  const [key] = keysOn("b") as [string];
  assert.equal((await counted(() => many([key]))).queries, 1);
  isLosing = true;
  await run(get(key, "b").with({ acks: 1 }).like());
  assert.deepEqual(await counted(() => many([key])), { result: [1], searches: 0, queries: 0 });
});

test("a follower shows nothing that its primary has not committed", async () => {
  let isLosing = false;
  const losesBatch = (_: unknown, to: string) => isLosing && to.startsWith("b#");
  const notes = await openNotes(3, { buggify: { losesBatch } });
  const { run, get, searcher, time, many, keysOn } = notes;
  const [key] = keysOn("b") as [string];
  isLosing = true;
  const liked = get(key, "b").like();
  await time.sleep(50);
  const answers: unknown[] = [];
  const read = many([key]).then((result) => answers.push(result));
  assert.equal((await run(searcher().total("note", { sum: "likes" }))).sum, 0);
  await time.sleep(200);
  assert.deepEqual(answers, []);
  isLosing = false;
  await run(Promise.all([liked, read]));
  assert.deepEqual(answers, [[1]]);
});

test("a query that awaits on a lagging copy goes to the primary at once", async (t) => {
  let isLosing = false;
  const losesBatch = (_: unknown, to: string) => isLosing && to.startsWith("a#");
  const notes = await openNotes(3, { buggify: { losesBatch } });
  const { run, get, searcher, counted, time, keysOn } = notes;
  const [key] = keysOn("b") as [string];
  const later = () => searcher().queryMany("note", [key], "likesLater");
  await run(later());
  assert.equal((await counted(later)).queries, 1);
  wait = () => new Promise<void>((resolve) => time.timers.after(500, resolve));
  t.after(() => (wait = () => undefined));
  const beganAt = time.now;
  const read = later();
  await time.sleep(50);
  isLosing = true;
  await run(get(key, "b").like());
  assert.deepEqual(await run(read), [1]);
  assert.ok(time.now - beganAt < 600);
});

test("a query that is slow or awaits is not run on copies", async (t) => {
  const { searcher, counted, time, keysOn } = await openNotes(3);
  t.after(() => (wait = () => undefined));
  const delays: (() => unknown)[] = [() => time.jump(1), () => Promise.resolve()];
  for (const delay of delays) {
    let runCount = 0;
    wait = () => {
      runCount += 1;
      return delay();
    };
    for (let count = 0; count < 3; count++) {
      const some = keysOn("b").slice(0, 1);
      assert.equal(
        (await counted(() => searcher().queryMany("note", some, "likesLater"))).queries,
        0,
      );
    }
    assert.equal(runCount, 3);
  }
});

test("a node with another initial value than the primary's reads nothing for it", async () => {
  const { run, counted, many, keysOn, node } = await openNotes(3);
  const state = { text: crdt.register("untitled"), likes: crdt.counter() };
  await run(node("b").reload({ note: noteOf("", { state }) }));
  assert.equal((await counted(() => many(keysOn("b")))).queries, 0);
});

test("new code runs first at the primary, although its old code has answered", async () => {
  const { run, counted, many, keysOn, node } = await openNotes(3);
  const anew = () => ({ note: noteOf("", { version: 2 }) });
  const read = async () => (await counted(() => many(keysOn("b")))).queries;
  await run(node("a").reload(anew()));
  assert.equal(await read(), 0);
  await run(node("b").reload(anew()));
  assert.deepEqual([await read(), await read()], [0, keysOn("b").length]);
});

test("a page does not compute the values of its followed keys again", async () => {
  const { searcher, counted, keysOn } = await openNotes(3);
  const before = indexCount;
  const { queries } = await counted(() =>
    searcher().find("note", { likes: 0 }).page({ query: "likes" }),
  );
  assert.deepEqual([queries, indexCount], [keys.length - keysOn("a").length, before]);
});

test("a query waits for an intent and for a root that prepares, and so does a search", async () => {
  const seats = await openSeats(3);
  const { get, run, keyOn, node, searcher, time } = seats;
  const [root, held] = [keyOn("b"), keyOn("c")];
  for (const key of [root, held]) await run(get(key).give("bob"));
  const reads = [
    () => searcher("a").queryMany("seat", [root], "guest"),
    () => searcher("a").queryMany("seat", [held], "guest"),
    () => searcher("a").total("seat", { where: { guest: "bob" } }),
  ];
  for (const read of [...reads, ...reads]) await run<unknown>(read());
  assert.deepEqual(localCounts(seats), [1, 2]);
  const moved = code(async (ctx) => {
    ctx.state.guest.set("cy");
    await ctx.get(seat, held).give("cy");
  });
  await run(stall([node("c")], "prepared", () => get(root, "b").atomically(moved)));
  const answered: unknown[] = [];
  for (const read of [...reads, ...reads])
    void read().then(
      (result) => answered.push(result),
      () => {},
    );
  await time.sleep(900);
  assert.deepEqual(answered, []);
});

test("a durable query reads no copy before its state is on disk", async () => {
  const notes = await openNotes(3, { hasDisks: true, acks: "durable" });
  const { run, get, counted, many, keysOn, node } = notes;
  const [key] = keysOn("b") as [string];
  assert.equal((await counted(() => many([key]))).queries, 1);
  await run(get(key, "b").with({ acks: 2 }).like());
  const replica = (id: string) => {
    const { partitions } = node(id).parts;
    return partitions.replica(partitions.partitionOf(`note/${key}`))!;
  };
  await notes.time.sleep(20);
  const mark = replica("b").reads.mark!;
  const equals = (isDurable: boolean) => replica("a").reads.equals(mark, `note/${key}`, isDurable);
  assert.deepEqual([equals(false), equals(true)], [true, false]);
  await run(many([key]));
  assert.deepEqual(await counted(() => many([key])), { result: [1], searches: 0, queries: 1 });
});

test("an expired key leaves the mirror, and its query goes to the primary", async () => {
  const { run, get, counted, many, page, keysOn, time } = await openNotes(3);
  const [key] = keysOn("b") as [string];
  await run(
    get(key)
      .like()
      .then(() => get(key).expire(1_000)),
  );
  await run(page());
  assert.deepEqual(await counted(() => many([key])), { result: [1], searches: 0, queries: 1 });
  await time.sleep(1_000);
  assert.deepEqual(await counted(() => many([key])), { result: [0], searches: 0, queries: 0 });
  const { result, searches } = await counted(page);
  assert.deepEqual([result.count, searches], [keys.length - 1, 1]);
});

for (const more of [{ cache: true }, { acks: "all" }]) {
  test(`the queries of a function with ${JSON.stringify(more)} stay at the primary`, async () => {
    const { counted, page } = await openNotes(3, {}, noteOf("", more));
    const { searches, queries } = await counted(page);
    assert.deepEqual([searches, queries], [1, 0]);
  });
}

test("a node with other code than the primary's reads nothing for it", async () => {
  const { run, searcher, counted, page, keysOn, node } = await openNotes(3);
  const texts = () => searcher().queryMany("note", keysOn("b"), "text");
  await run(texts());
  await run(node("b").reload({ note: noteOf(" anew", { version: 2 }) }));
  for (let count = 0; count < 3; count++)
    assert.ok((await run(texts())).every((text) => text.endsWith("anew")));
  const anew = await run(collect(searcher().find("note", { text: { words: "anew" } })));
  assert.equal(anew.length, keysOn("b").length);
  assert.equal((await counted(page)).searches, 0);
});

test("mirrors are given up when nobody searches, and before memory is full", async () => {
  const { run, counted, page, time, node, cluster } = await openNotes(3);
  const bytes = () =>
    node("a")
      .stats()
      .functions.find(({ index }) => index)!.index!.bytes;
  const mirrored = bytes();
  await time.sleep(62_000);
  const own = bytes();
  assert.ok(own < mirrored / 2, `${own} of ${mirrored} bytes`);
  await run(page());
  assert.equal((await counted(page)).searches, 1);
  cluster.life("a").platform.memory.used = 0.8;
  await time.sleep(2_000);
  const { result, searches, queries } = await counted(page);
  assert.deepEqual([result.count, searches, queries, bytes()], [keys.length, 0, 0, own]);
});

test("a mirror is not begun if it would make memory scarce", async () => {
  const { run, counted, page, time, cluster } = await openNotes(3);
  const { memory } = cluster.life("a").platform;
  // Only a fall looks like a garbage collection, after which the node knows what is alive.
  memory.used = 0.7;
  await time.sleep(2_000);
  memory.used = scarceShare - 1e-6;
  await time.sleep(62_000);
  await run(page());
  assert.equal((await counted(page)).searches, 0);
});

test("a paused primary delays a search no longer than its takeover", async () => {
  const { run, get, page, keysOn, cluster, time } = await openNotes(3);
  const [key] = keysOn("b") as [string];
  cluster.pause("b");
  const beganAt = time.now;
  const endOf = (work: PromiseLike<unknown>) => work.then(() => time.now - beganAt);
  const [call, search] = await run(Promise.all([endOf(get(key).like()), endOf(page())]));
  assert.ok(search < 2 * call, `a search took ${search} ms, and a call ${call}`);
});

test("a new primary takes the rows of unchanged keys from its mirror, and computes them later", async (t) => {
  const { run, get, searcher, page, keysOn, node, cluster, time } = await openNotes(3);
  for (let count = 0; count < 3; count++) await run(page("c"));
  const lost = keysOn("b");
  await run(Promise.all([get(lost[0]!).like(), get(lost[1]!).remove()]));
  await time.sleep(1_000);
  const rowCount = () =>
    ["a", "c"].reduce(
      (sum, id) =>
        sum +
        node(id)
          .stats()
          .functions.find(({ index }) => index)!.index!.keys,
      0,
    );
  const [own, rowCounts] = [rowCount(), [] as number[]];
  onIndex = () => rowCounts.push(rowCount());
  t.after(() => (onIndex = undefined));
  cluster.crash("b");
  const total = await run(searcher().total("note", { sum: "likes" }));
  assert.deepEqual([total.count, total.sum], [keys.length - 1, 1]);
  await time.sleep(1_000);
  assert.ok(rowCounts.length >= lost.length - 1);
  assert.ok(rowCounts[0]! > own, "the index ran before any row was inherited");
});
