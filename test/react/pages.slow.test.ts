import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";
import { setImmediate } from "node:timers/promises";
import type { Client } from "../../src/entry/client.ts";
import type { Watch } from "../../src/definition/calling/watch.ts";
import { seededRandom } from "../../src/platform/seeded-random.ts";
import type { Functions } from "./functions.ts";
import { stage } from "./stage.ts";

type Cards = { readonly items: readonly { readonly key: string }[]; readonly cursor?: string };
type Source = (client: Client<Functions>, cursor?: string) => Watch<Cards>;
type Placing = [id: string, rank: number | null];

const limit = 3;
const sources = {
  "a search": (client, cursor) =>
    client.find("card", { isOpen: true }, { order: "rank", limit }).page({ cursor }).watch(),
  "a table": (client, cursor) => client.get("board", "b").watch("cards", { cursor, limit }),
  "a guarded search": (client, cursor) =>
    client.get("guard", "g").watch("search", { cursor, limit }),
  "a guarded table": (client, cursor) => client.get("guard", "g").watch("table", { cursor, limit }),
} satisfies Record<string, Source>;

const keysOf = ({ items }: Cards): string[] => items.map(({ key }) => key);
const joined = (cards: Cards): string => keysOf(cards).join("");
const numbered = (count: number): Placing[] =>
  Array.from({ length: count }, (_, n) => [`n${n}`, n]);
const lettered = (ids: string): Placing[] => Array.from(ids, (id, rank) => [id, rank]);

async function list(
  t: TestContext,
  source: Source,
  cards: Placing[],
  { isTable = true, major = 19 } = {},
) {
  const all = await stage(t, major);
  const place = async (...some: Placing[]): Promise<void> => {
    if (isTable) await all.client.get("board", "b").place(some);
    else await Promise.all(some.map(([id, rank]) => all.client.get("card", id).place(rank)));
  };
  for (let at = 0; at < cards.length; at += 500) await place(...cards.slice(at, at + 500));
  const view = all.mount(() => all.usePages(source));
  const settle = () => all.cluster.advance(1_500);
  await settle();
  const loadAll = async (): Promise<void> => {
    while (view.now().hasMore) {
      view.now().loadMore();
      await all.cluster.advance(300);
    }
    view.take(joined);
  };
  return { ...all, view, place, settle, loadAll };
}

for (const [name, source] of Object.entries<Source>(sources)) {
  const isTable = name.endsWith("table");

  test(`the pages of ${name} keep their rows while more load and others arrive`, async (t) => {
    const { view, place, settle } = await list(t, source, lettered("abcde"), {
      isTable,
      major: 18,
    });
    await place(["x", -1]);
    await settle();
    view.now().loadMore();
    view.now().loadMore();
    await settle();
    assert.deepEqual(
      view.take((now) => joined(now) + (now.hasMore ? "+" : "") + (now.isLoadingMore ? "…" : "")),
      ["", "abc+", "xabc+", "xabc+…", "xabcde"],
    );
  });

  test(`no render of ${name} has a gap or a double while rows come, go and move`, async (t) => {
    const ranks = new Map(numbered(15));
    const { view, place, settle, loadAll, cluster } = await list(t, source, [...ranks], {
      isTable,
    });
    await loadAll();
    const random = seededRandom(Number(process.env["TEST_SEED"] ?? 1));
    const left = () => [...ranks].filter(([, rank]) => rank !== null);
    for (let step = 0; step < 90; step++) {
      const id = step % 3 === 0 ? `new${step}` : left()[Math.floor(random() * left().length)]![0];
      // Most rows go to the top, so that pages split there, and empty elsewhere.
      ranks.set(id, step % 6 === 1 ? null : random() * 30 - 15);
      await place([id, ranks.get(id)!]);
      if (step === 45) cluster.crash(cluster.primaryOf("board", "b"));
      await cluster.advance(random() ** 3 * 200);
    }
    await settle();
    await settle();
    const gone = new Set<string>();
    let before: string[] = [];
    for (const keys of view.renders.map(keysOf)) {
      assert.equal(new Set(keys).size, keys.length, "a row is there twice");
      assert.deepEqual(
        keys.filter((key) => gone.has(key)),
        [],
        "a row was missing for a while",
      );
      for (const key of before) if (!keys.includes(key)) gone.add(key);
      before = keys;
    }
    assert.deepEqual(
      before,
      left()
        .sort(([, a], [, b]) => a! - b!)
        .map(([id]) => id),
    );
    assert.ok(view.take(joined).length > 5, "the list stood still during the changes");
  });

  test(`guesses move, add and remove rows across the pages of ${name} without a flicker`, async (t) => {
    const { view, place, settle, loadAll, mount, useCall } = await list(
      t,
      source,
      lettered("abcdefg"),
      { isTable },
    );
    await loadAll();
    const { call } = mount(() =>
      useCall((_client, card: Placing) => place(card), {
        optimistic: (guess, [key, rank]) =>
          guess.update(source, (page) => {
            const others = page.items.filter((item) => item.key !== key);
            return { ...page, items: rank === null ? others : [...others, { key }] };
          }),
      }),
    ).now();
    for (const card of [
      ["a", 10],
      ["x", 11],
      ["e", null],
    ] satisfies Placing[]) {
      await call(card);
      await settle();
    }
    await place(["x", null]);
    await settle();
    assert.deepEqual(view.take(joined), ["abcdefg", "bcdefga", "bcdefgax", "bcdfgax", "bcdfga"]);
  });

  if (!name.includes("guarded")) continue;
  test(`all pages of ${name} go at once when its check fails`, async (t) => {
    const { view, client, settle, loadAll } = await list(t, source, lettered("abcde"), { isTable });
    await loadAll();
    await client.get("log", "door").lock(true);
    await settle();
    assert.equal(view.now().status, "error");
    await client.get("log", "door").lock(false);
    view.now().retry();
    await settle();
    assert.deepEqual(view.take(joined), ["abcde", "", "abc"]);
  });
}

const large = {
  table: (c, cursor) =>
    c.get("board", "b").watch("cards", { cursor, limit: 1_500, descending: true }),
  search: (c, cursor) =>
    c.find("card", {}, { order: "rank", limit: 1_500, descending: true }).page({ cursor }).watch(),
} satisfies Record<string, Source>;

for (const [name, count] of [
  ["table", 12_000],
  ["search", 2_200],
] as const) {
  test(`a list of ${count} rows of a ${name} stays whole when its last row becomes the first`, async (t) => {
    const cards = numbered(count);
    const { view, place, settle, loadAll } = await list(t, large[name], cards, {
      isTable: name === "table",
    });
    await loadAll();
    await place(["n0", count]);
    await settle();
    assert.deepEqual(
      view.take(({ items }) => items.length),
      [count],
    );
    assert.deepEqual(keysOf(view.now()), [
      "n0",
      ...cards
        .slice(1)
        .reverse()
        .map(([id]) => id),
    ]);
  });
}

test("a list whose loaded rows have all gone shows the next ones", async (t) => {
  const { view, place, settle } = await list(t, sources["a table"], lettered("abcdefg"));
  await place(["a", null], ["b", null], ["c", null]);
  await settle();
  assert.equal(joined(view.now()), "def");
});

test("a list starts over when its query changes the order", async (t) => {
  const turning: Source = (c, cursor) => c.get("guard", "g").watch("turning", { cursor, limit });
  const all = await list(t, turning, lettered("abcde"), { isTable: false });
  await all.loadAll();
  await all.client.get("log", "door").append("down");
  await all.settle();
  assert.equal(joined(all.view.now()), "edc");
});

test("a list does not follow a flood of new rows to its end", async (t) => {
  const { view, place, settle } = await list(t, sources["a table"], []);
  await place(...numbered(4_000));
  await settle();
  assert.deepEqual(
    keysOf(view.now()),
    numbered(65 * limit).map(([id]) => id),
  );
  assert.equal(view.now().hasMore, true);
});

test("a query that ignores the cursor, repeats a key or returns no page, is told so", async (t) => {
  const ignoring: Source = (client) => sources["a table"](client, undefined);
  const { view, mount, usePages, settle } = await list(t, ignoring, lettered("abcde"));
  // @ts-expect-error -- a text is not a page
  const other = mount(() => usePages((client) => client.get("log", "a").watch("read")));
  const twins = mount(() => usePages((client) => client.get("board", "b").watch("twins")));
  await settle();
  assert.match(twins.now().error!.message, /two items have the key "a"/);
  assert.match(view.now().error!.message, /pass the cursor unchanged/);
  assert.match(other.now().error!.message, /must return \{ items, cursor \}/);
});

test("a page that is asked for before the list is live, or has a client, is loaded", async (t) => {
  const { mount, usePages, client, cluster } = await stage(t);
  await client.get("board", "b").place(lettered("abcdefg"));
  const initial = await client.get("board", "b").cards({ limit });
  for (const hasClient of [true, false]) {
    const view = mount(() => usePages(sources["a table"], { initial }), { hasClient });
    view.now().loadMore();
    view.render(client);
    // React renders on the real clock.
    for (let turn = 0; turn < 10; turn++) await cluster.advance(50).then(() => setImmediate());
    assert.deepEqual(view.take(joined), ["abc", "abcdef"]);
    view.unmount();
    await cluster.advance(1);
  }
});

test("another page neither waits for a slow call nor shows it twice", async (t) => {
  const source: Source = sources["a table"];
  const { view, settle, mount, useCall } = await list(t, source, lettered("abcde"));
  const { call } = mount(() =>
    useCall(
      (client) =>
        client
          .get("board", "b")
          .place([["x", -1]])
          .then(() => new Promise(() => undefined)),
      {
        optimistic: (guess) =>
          guess.update(source, (page) => ({ ...page, items: [{ key: "X" }, ...page.items] })),
      },
    ),
  ).now();
  void call();
  await settle();
  view.now().loadMore();
  await settle();
  assert.deepEqual(view.take(joined), ["", "abc", "Xabc", "xabc", "xabcde"]);
});
