/** What the stores do on a slow link, under load, and when things go wrong. */
import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";
import type { LatticeError } from "../../src/entry/client.ts";
import { pagesStore, watchStore } from "../../src/entry/stores.ts";
import { pause } from "../../src/platform/pause.ts";
import { added, all, chat, newest, roomOf, type Chat } from "./chat.ts";

/** A chat in which Ann watches all lines. `shown` has her distinct renders. */
async function watched(t: TestContext, options?: Parameters<typeof chat>[1]) {
  const opened = await chat(t, options);
  const shown: string[] = [];
  watchStore(opened.client, all).subscribe(({ value = [] }) => {
    if (value.join() !== shown.at(-1)) shown.push(value.join());
  });
  await opened.cluster.advance(500);
  return { ...opened, shown };
}

const numbered = (count: number, from = 0): string[] =>
  Array.from({ length: count }, (_, n) => `n${from + n}`);

test("a plain call never overtakes a stream of optimistic calls", async (t) => {
  const { cluster, ann, call, truth } = await watched(t);
  const lines: string[] = [];
  for (let count = 1; count <= 16; count++) {
    for (const line of numbered(count, lines.length)) {
      lines.push(line);
      await cluster.advance(40);
      void call((c) => roomOf(c).say([line]), added(line));
    }
    const input = [`end${count}`];
    lines.push(...input);
    void roomOf(ann).say(input);
    input[0] = "changed after the call";
    await cluster.advance(3_000);
  }
  assert.deepEqual(await truth(), lines);
});

/** Leaves Ann's calls paused for most of a second. */
async function paused(t: TestContext) {
  const opened = await watched(t);
  const { cluster, call } = opened;
  void call((c) => c.get("relay", "a").post({ line: "slow", lingerMs: 20_000 }), added("slow"));
  await cluster.advance(450);
  const held = call((c) => roomOf(c).sayLater("held"), added("held"));
  await cluster.advance(200);
  assert.deepEqual(await opened.truth(), ["slow"]);
  return { ...opened, held };
}

test("close() completes the calls that are held back", async (t) => {
  const { client, ann, held, truth } = await paused(t);
  const behind = roomOf(ann).sayLater("behind");
  await client.close();
  await Promise.all([held, behind]);
  assert.deepEqual(await truth(), ["slow", "held", "behind"]);
});

test("a call does not overtake those that a pause has queued", async (t) => {
  const { cluster, ann, held, truth } = await paused(t);
  for (const line of "abcd") void roomOf(ann).say([line]);
  void roomOf(ann).say(["during"]);
  await cluster.time.settled(held);
  void roomOf(ann).say(["after"]);
  await cluster.advance(2_000);
  assert.equal((await truth()).join(), "slow,held,a,b,c,d,during,after");
});

test("a call that a pause holds back can be cancelled, and the pause does not use up its timeout", async (t) => {
  const { cluster, ann, client, truth } = await paused(t);
  const end = new AbortController();
  const cancelled = roomOf(ann).with({ signal: end.signal }).say(["cancelled"]);
  end.abort();
  await assert.rejects(cancelled, { code: "cancelled", indeterminate: false });
  await roomOf(client).with({ timeoutMs: 300 }).say(["brief"]);
  await cluster.advance(500);
  assert.deepEqual(await truth(), ["slow", "held", "brief"]);
});

for (const direct of [true, false]) {
  for (const name of ["draft", "relay"] as const) {
    test(`the guess of a slow call of ${name} stays on top of others' changes, with direct: ${direct}`, async (t) => {
      const { cluster, bob, call, shown } = await watched(t, { direct });
      // The keys are on all nodes.
      const lines = numbered(6);
      for (const line of lines)
        void call((c) => c.get(name, line).post({ line, delayMs: 8_000 }), added(line));
      void bob.say(["hello"]);
      await cluster.advance(5_000);
      assert.equal(shown.at(-1), ["hello", ...lines.map((line) => `${line}?`)].join());
    });
  }
}

test("a slow call that cannot be inspected loses its guess to others' changes, and holds up no call", async (t) => {
  const { cluster, client, bob, call, shown } = await watched(t);
  const upload = async (c: Chat): Promise<void> => {
    await pause(cluster.time.timers, 8_000);
    await roomOf(c).say(["photo"]);
  };
  void call(upload, added("photo"));
  void bob.say(["hello"]);
  await cluster.advance(500);
  const begunAt = cluster.time.now;
  await roomOf(client).all();
  assert.ok(cluster.time.now - begunAt < 150);
  await cluster.advance(10_000);
  assert.deepEqual(shown, ["", "photo?", "hello", "hello,photo"]);
});

test("a stream of calls that each begin with an await neither flickers nor stands still", async (t) => {
  const { cluster, call, shown } = await watched(t);
  for (const line of numbered(100)) {
    void call((c) => Promise.resolve().then(() => roomOf(c).say([line])), added(line));
    await cluster.advance(40);
  }
  const counts = shown.map((lines) => lines.split(",").length);
  assert.deepEqual(
    counts,
    counts.toSorted((a, b) => a - b),
  );
  assert.equal(counts.at(-1), 100);
  assert.match(shown.at(-1)!, /n75,/);
});

for (const perSecond of [100, 1_000]) {
  test(`live pages follow ${perSecond} rows a second on a slow link, without a gap`, async (t) => {
    const { cluster, client, bob } = await chat(t, { delayMs: () => 150 });
    let count = 60;
    void bob.say(numbered(count));
    const list = pagesStore(client, newest);
    const lists: string[][] = [];
    list.subscribe(({ value }) => value && lists.push(value.items.map(({ key }) => key)));
    await cluster.advance(1_000);
    list.loadMore();
    await cluster.advance(1_000);
    for (let step = 0; step < 100; step++) {
      void bob.say(numbered(perSecond / 10, count));
      count += perSecond / 10;
      await cluster.advance(100);
      assert.ok(Number(lists.at(-1)![0]!.slice(1)) > count - 5 * perSecond, "it is 5 s behind");
    }
    for (const keys of lists)
      assert.deepEqual(keys, numbered(keys.length, Number(keys.at(-1)!.slice(1))).reverse());
  });
}

test("a row that moves to the top of a busy list never goes missing", async (t) => {
  const { cluster, client, bob } = await chat(t, { delayMs: () => 150 });
  void bob.say(numbered(20));
  const lists: string[][] = [];
  pagesStore(client, newest).subscribe(
    ({ value }) => value && lists.push(value.items.map(({ key }) => key)),
  );
  await cluster.advance(1_000);
  for (let step = 0; step < 20; step++) {
    void bob.say([`n${step}`, ...numbered(40, 20 + 40 * step)]);
    await cluster.advance(200);
  }
  await cluster.advance(3_000);
  assert.equal(lists.at(-1)!.length, 820);
  for (const keys of lists)
    assert.deepEqual(
      numbered(20).filter((key) => !keys.includes(key)),
      [],
    );
});

test("awaitWatches waits for live pages, also when they split or lose a row", async (t) => {
  const { cluster, client } = await chat(t);
  const room = roomOf(client).with({ awaitWatches: true });
  await room.say(numbered(30));
  const list = pagesStore(client, newest);
  list.subscribe(() => {});
  await cluster.advance(500);
  list.loadMore();
  await cluster.advance(500);
  const keys = () =>
    list
      .get()
      .value!.items.map(({ key }) => key)
      .reverse();
  await room.say(numbered(100, 30));
  assert.deepEqual(keys(), numbered(130));
  await room.remove("n0");
  assert.deepEqual(keys(), numbered(129, 1));
});

test("a signal ends only the stores that were given it", async (t) => {
  const { cluster, client, call } = await chat(t);
  const ends = [new AbortController(), new AbortController()];
  const stores = [ends[0]!.signal, ends[1]!.signal, undefined].flatMap((signal) => [
    watchStore(client, (c) => roomOf(c).with({ signal }).watch("all")),
    pagesStore(client, (c, cursor) => roomOf(c).with({ signal }).watch("newest", cursor)),
  ]);
  for (const store of stores) store.subscribe(() => {});
  await cluster.advance(500);
  ends[0]!.abort();
  await call((c) => roomOf(c).say(["hi"]), added("hi"));
  assert.deepEqual(
    stores.map(
      (store) => store.get().error?.code ?? JSON.stringify(store.get().value).includes("hi?"),
    ),
    ["cancelled", "cancelled", true, true, true, true],
  );
  assert.equal(stores[0]!.id, stores[2]!.id);
});

for (const [fault, reason] of [
  ["no node", /no node could be reached/],
  ["silent nodes", /room\/a watch: no value in 30 s \(.+\)/],
] as const) {
  test(`a store that has ${fault} for 30 s says so, and recovers by itself`, async (t) => {
    const { cluster, client } = await chat(t);
    const ids = cluster.nodes.map(({ id }) => id);
    if (fault === "no node") cluster.network.split(["client-2"], ids);
    else for (const id of ids) cluster.pause(id);
    if (fault === "no node") for (const id of ids) cluster.network.reset("client-2", id);
    const states: (string | LatticeError)[][] = [[], []];
    for (const [index, store] of [watchStore(client, all), pagesStore(client, newest)].entries())
      store.subscribe(({ status, error }) => {
        if (states[index]!.at(-1) !== (error ?? status)) states[index]!.push(error ?? status);
      });
    await cluster.advance(31_000);
    cluster.heal();
    for (const id of ids) cluster.resume(id);
    await cluster.advance(60_000);
    for (const [first, error, ...rest] of states) {
      assert.deepEqual(
        [first, (error as LatticeError).code, ...rest],
        ["loading", "unavailable", "live"],
      );
      assert.match((error as LatticeError).message, reason);
    }
  });
}
