import assert from "node:assert/strict";
import { describe, test, type TestContext } from "node:test";
import { setImmediate } from "node:timers/promises";
import type { Client } from "../../src/entry/client.ts";
import type { WatchResult } from "../../src/entry/react.ts";
import { callStore, watchStore } from "../../src/entry/stores.ts";
import { scopeOf } from "../../src/stores/scope.ts";
import type { Functions, Line } from "./functions.ts";
import { container, stage } from "./stage.ts";

const logOf = (key: string) => (client: Client<Functions>) =>
  key ? client.get("log", key).watch("read") : undefined;
const shown = ({ status, value, error }: WatchResult<string>) =>
  `${status} ${value ?? error?.code ?? ""}`.trim();

/** A component that shows a log and appends to it. Guesses are in upper case. */
async function editor(t: TestContext, major?: number) {
  const all = await stage(t, major);
  const view = all.mount(() => ({
    text: all.useWatch(logOf("a")).value,
    ...all.useCall(
      (client, line: Line) => client.get("writer", "a").with({ timeoutMs: 8_000 }).write(line),
      {
        optimistic: (guess, { text }) =>
          guess.updateAll("log", "read", (before) => before + text.toUpperCase()),
      },
    ),
  }));
  await all.cluster.advance(100);
  const texts = () => view.take(({ text }) => text);
  texts();
  return { ...all, view, texts, call: view.now().call };
}

for (const major of [18, 19]) {
  describe(`React ${major}`, () => {
    test("components with equal inline inputs share a watch, until the last has left", async (t) => {
      const { mount, useWatch, cluster, client } = await stage(t, major);
      const read = (input: { a: number; b: number }) =>
        mount(() => useWatch((c) => c.get("log", "a").watch("read", { ...input })));
      const first = read({ a: 1, b: 2 });
      await cluster.advance(100);
      const second = read({ b: 2, a: 1 });
      first.unmount();
      await client.get("log", "a").append("x");
      await cluster.advance(100);
      assert.deepEqual(first.take(shown), ["loading", "live"]);
      assert.deepEqual(second.take(shown), ["live", "live x"]);
      second.unmount();
      await cluster.advance(1);
      assert.deepEqual(read({ a: 1, b: 2 }).take(shown), ["loading"]);
    });

    test("a value is kept for a new input, but not past a skip, an error or another client", async (t) => {
      const { mount, useWatch, cluster, client } = await stage(t, major);
      for (const name of "ab") await client.get("log", name).append(name);
      await client.get("log", "locked").lock(true);
      let key = "a";
      const view = mount(() => ({
        kept: useWatch(logOf(key), { keepPrevious: true, initial: "first" }),
        plain: useWatch(logOf(key), { initial: "first" }),
      }));
      const step = async (next: string, by = client, which: "kept" | "plain" = "kept") => {
        key = next;
        view.renders.length = 0;
        view.render(by);
        await cluster.advance(100);
        return view.take((both) => shown(both[which]));
      };
      assert.deepEqual(await step("a"), ["loading first", "live a"]);
      assert.deepEqual(await step("b"), ["loading a", "live b"]);
      assert.deepEqual(await step("a", client, "plain"), ["loading", "live a"]);
      assert.deepEqual(await step(""), ["skipped"]);
      assert.deepEqual(await step("a"), ["loading", "live a"]);
      assert.deepEqual(await step("locked"), ["loading a", "error permission_denied"]);
      assert.deepEqual(await step("a"), ["loading", "live a"]);
      assert.deepEqual(await step("a", await cluster.connect()), ["loading", "live a"]);
    });

    test("an initial value shows only for the input and client that it came with", async (t) => {
      const { mount, useWatch, cluster, client } = await stage(t, major);
      let [key, text] = ["a", "first"];
      const view = mount(() =>
        useWatch((c) => c.get("log", key).watch(), { initial: { text, isLocked: false } }),
      );
      const step = async (next: [string, string], by = client) => {
        [key, text] = next;
        view.renders.length = 0;
        view.render(by);
        await cluster.advance(100);
        return view.take(({ value, error }) => value?.text ?? error?.code);
      };
      assert.deepEqual(await step(["b", "second"]), ["second", ""]);
      assert.deepEqual(await step(["c", "second"]), [undefined, ""]);
      assert.deepEqual(await step(["", "second"]), ["invalid_argument"]);
      assert.deepEqual(await step(["d", "third"]), ["third", ""]);
      const other = await cluster.connect();
      view.render(undefined);
      assert.deepEqual(await step(["d", "third"], other), [undefined, ""]);
    });

    test("an initial value gets the guesses of later calls only", async (t) => {
      const { mount, useWatch, cluster, call } = await editor(t, major);
      await call({ text: "a" });
      const view = mount(() =>
        useWatch((c) => c.get("log", "a").watch("read", { a: 0, b: 0 }), { initial: "a" }),
      );
      void call({ text: "b", delayMs: 100 });
      await cluster.advance(300);
      assert.deepEqual(view.take(shown), ["loading a", "loading aB", "live aB", "live ab"]);
    });

    test("an error clears the value at once, also under a guess, and a retry starts again", async (t) => {
      const { mount, useWatch, cluster, client, call } = await editor(t, major);
      const view = mount(() => useWatch(logOf("a"), { keepPrevious: true }));
      void call({ text: "x", delayMs: 400 });
      await client.get("log", "a").lock(true);
      await cluster.advance(100);
      assert.deepEqual(view.take(shown), ["live", "live X", "error permission_denied"]);
      await client.get("log", "a").lock(false);
      view.now().retry();
      await cluster.advance(1_000);
      await client.close();
      assert.deepEqual(view.take(shown).slice(1), [
        "loading",
        "live X",
        "live x",
        "error cancelled",
      ]);
    });

    test("each request renders its own initial value, and the page hydrates from it", async (t) => {
      const { kit, tree, mount, useWatch, useConnection, cluster, client } = await stage(t, major);
      const page = (initial: string) => () =>
        [
          shown(useWatch(logOf("a"), { initial })),
          useWatch(logOf("")).status,
          useConnection().connected,
        ].join();
      assert.equal(kit.renderToString(tree(undefined, page("bob"))), "loading bob,loading,false");
      const main = container(kit.renderToString(tree(undefined, page("ann"))));
      assert.equal(main.textContent, "loading ann,loading,false");
      await client.get("log", "a").append("newer");
      mount(() => useWatch(logOf("a")));
      await cluster.advance(100);
      const root = kit.hydrateRoot(main, tree(client, page("ann")), {
        onRecoverableError: console.error,
      });
      while (main.innerHTML.startsWith("loading")) await setImmediate();
      assert.equal(main.innerHTML, "live newer,skipped,true");
      root.unmount();
    });

    test("of overlapping guesses, one that fails is undone, and the others become the truth", async (t) => {
      const { cluster, view, call, texts } = await editor(t, major);
      void call({ text: "a" });
      void call({ text: "b", delayMs: 100, fails: true });
      void call({ text: "c", delayMs: 200 });
      await cluster.advance(150);
      assert.equal(view.now().isPending, true);
      await cluster.advance(500);
      assert.deepEqual(texts(), ["", "ABC", "AC", "ac"]);
      const { isPending, error } = view.now();
      assert.deepEqual(
        [isPending, error?.code, view.now().call],
        [false, "invalid_argument", call],
      );
      view.now().reset();
      await cluster.advance(1);
      assert.equal(view.now().error, undefined);
    });

    test("calls wait for the first client, and go before those of the components' effects", async (t) => {
      const { kit, mount, useCall, useClient, cluster, client } = await stage(t, major);
      const append = (c: Client<Functions>, text: string) => c.get("log", "a").append(text);
      const view = mount(
        () => {
          const current = useClient();
          kit.useEffect(() => void (current && append(scopeOf(current).client, "d")), [current]);
          return [useCall(append), useCall(append)] as const;
        },
        { hasClient: false },
      );
      const [one, other] = view.now();
      for (const [text, { call }] of [
        ["a", one],
        ["b", other],
        ["c", one],
      ] as const)
        void call(text);
      view.render(client);
      assert.equal(view.now()[0].isPending, true);
      await cluster.advance(100);
      void one.call("e");
      await cluster.advance(100);
      assert.equal(await client.get("log", "a").read(), "abcde");
      assert.equal(view.now()[0].isPending, false);
    });

    test("another client starts without the guesses and failures of the former", async (t) => {
      const { cluster, view, call } = await editor(t, major);
      void call({ text: "a", delayMs: 500, fails: true });
      const other = await cluster.connect();
      view.renders.length = 0;
      view.render(other);
      await cluster.advance(1_000);
      assert.ok(view.renders.every(({ text, error, isPending }) => !text && !error && !isPending));
      view.render(undefined);
      await assert.rejects(view.now().call({ text: "b" }), { code: "unavailable" });
    });
  });
}

test("<Activity> gives a list its value and pages back, and then their changes", async (t) => {
  const { cluster, client, mount, usePages } = await stage(t);
  const place = (ids: string, first = 0) =>
    client.get("board", "b").place(Array.from(ids, (id, n) => [id, first + n]));
  await place("abcdefgh");
  const view = mount(() =>
    usePages((c, cursor) => c.get("board", "b").watch("cards", { cursor, limit: 2 })),
  );
  await cluster.advance(1_000);
  for (let page = 0; page < 2; page++) {
    view.now().loadMore();
    await cluster.advance(100);
  }
  const rows = () =>
    view.take(({ status, items }) => `${status} ${items.map(({ key }) => key).join("")}`);
  rows();
  view.render(client, "hidden");
  await place("vwxyz", -5);
  await cluster.advance(100);
  assert.equal(scopeOf(client).watches.size, 0);
  view.render(client, "visible");
  await cluster.advance(100);
  assert.deepEqual(rows(), ["live abcdef", "live vwxyzabcdef"]);
});

test("<Activity> brings back the guesses of open calls, but not those of failed ones", async (t) => {
  const { cluster, client, view, call, texts } = await editor(t);
  void call({ text: "a", delayMs: 300, fails: true });
  void call({ text: "b", delayMs: 3_000 });
  await cluster.advance(100);
  view.render(client, "hidden");
  await cluster.advance(1_000);
  view.renders.length = 0;
  view.render(client, "visible");
  await cluster.advance(100);
  assert.equal(view.now().text, "B");
  await cluster.advance(5_000);
  assert.deepEqual(texts().filter(Boolean), ["B", "b"]);
});

test("a watch goes on when its aborted signal is replaced", async (t) => {
  const { cluster, client, mount, useWatch } = await stage(t);
  let abort = new AbortController();
  const view = mount(() =>
    useWatch((c) => c.get("log", "a").with({ signal: abort.signal }).watch("read")),
  );
  await cluster.advance(100);
  abort.abort();
  abort = new AbortController();
  view.render(client);
  await cluster.advance(100);
  assert.equal(view.now().status, "live");
  abort.abort();
  await cluster.advance(100);
  assert.equal(view.now().error?.code, "cancelled");
});

test("inputs that JSON would confuse do not share a watch", async (t) => {
  const { cluster, client, mount, useWatch } = await stage(t);
  let a: number | null = NaN;
  const view = mount(() => useWatch((c) => c.get("log", "a").watch("read", { a: a!, b: 0 })));
  await cluster.advance(100);
  assert.equal(view.now().status, "error");
  a = null;
  view.render(client);
  await cluster.advance(100);
  assert.equal(view.now().status, "live");
});

test("a call gives up when the provider gets no client", async (t) => {
  const { mount, useCall, client } = await stage(t);
  const view = mount(() => useCall((c) => c.get("log", "a").append("x")), { hasClient: false });
  const timers = t.mock.method(globalThis, "setTimeout");
  const early = view.now().call();
  const timer = timers.mock.calls.find(({ arguments: [, delayMs] }) => delayMs === 30_000)!;
  clearTimeout(timer.result);
  timer.arguments[0]();
  await assert.rejects(early, { code: "unavailable", message: /no client for 30 s/ });
  view.render(client);
  assert.equal(view.now().error?.code, "unavailable");
  assert.equal(await client.get("log", "a").read(), "");
});

test("a watch that mounts during a call shows its effect once", async (t) => {
  const { cluster, call, mount, useWatch } = await editor(t);
  void call({ text: "a" });
  void call({ text: "b", delayMs: 5_000 });
  const late = mount(() => useWatch((c) => c.get("log", "a").watch("read", { a: 0, b: 0 })));
  await cluster.advance(6_000);
  assert.deepEqual(late.take(shown), ["loading", "live aB", "live ab"]);
});

test("others' changes show under the guess of a slow call, which is undone when it times out", async (t) => {
  const { cluster, client, call, texts } = await editor(t);
  const slow = call({ text: "a", delayMs: 20_000 });
  await client.get("log", "a").append("x");
  await assert.rejects(slow, { code: "deadline_exceeded" });
  await cluster.advance(100);
  assert.deepEqual(texts(), ["", "A", "xA", "x"]);
});

test("a call that is answered long after its effect is never shown twice", async (t) => {
  const { cluster, call, texts, mount, useWatch } = await editor(t);
  void call({ text: "a", lingerMs: 5_000 });
  const late = mount(() => useWatch((c) => c.get("log", "a").watch("read", { a: 0, b: 0 })));
  await cluster.advance(1_000);
  assert.equal(late.now().value, "a");
  await cluster.advance(5_000);
  assert.deepEqual(texts(), ["", "A", "a"]);
  assert.deepEqual(late.take(shown), ["loading", "live a"]);
});

test("typing faster than calls return shows each letter once, and does not starve the watch", async (t) => {
  const { cluster, call, texts, view } = await editor(t);
  for (let count = 1; count <= 100; count++) {
    void call({ text: "a", delayMs: 100 });
    await cluster.advance(30);
    for (const text of texts().slice(1)) assert.equal(text?.length, count);
    assert.doesNotMatch(view.now().text!, /A{20}/);
  }
  await cluster.advance(1_000);
  assert.equal(view.now().text, "a".repeat(100));
});

for (const fault of ["crash", "pause"] as const) {
  test(`a guess outlasts a ${fault} of the primary right after the answer`, async (t) => {
    const { cluster, call, texts } = await editor(t);
    await call({ text: "a" });
    cluster[fault](cluster.primaryOf("log", "a"));
    await cluster.advance(30_000);
    assert.deepEqual(texts(), ["", "A", "a"]);
  });
}

test("any number of components see the connection go and return", async (t) => {
  const { cluster, mount, useConnection } = await stage(t);
  const views = Array.from({ length: 70 }, () => mount(useConnection));
  const ids = cluster.nodes.map(({ id }) => id);
  for (const id of ids) cluster.crash(id);
  await cluster.advance(2_000);
  await Promise.all(ids.map((id) => cluster.restart(id)));
  await cluster.advance(30_000);
  for (const view of views)
    assert.deepEqual(
      view.take(({ connected }) => connected),
      [true, false, true],
    );
});

test("a guess that throws or changes its value is logged, and its call is made", async (t) => {
  const { cluster, client, logged } = await stage(t);
  const source = (c: Client<Functions>) => c.get("log", "a").watch();
  const texts = new Set<unknown>();
  const stop = watchStore(client, source).subscribe(({ value }) => texts.add(value?.text));
  await cluster.advance(100);
  const { call } = callStore(client);
  const append = (c: Client<Functions>) => c.get("log", "a").append("x");
  await call(append, (guess) => guess.update(source, (log) => Object.assign(log, { text: "!" })));
  await cluster.advance(100);
  await call(append, () => assert.fail());
  await cluster.advance(100);
  assert.deepEqual([...texts], [undefined, "", "x", "xx"]);
  assert.equal(logged.splice(0).length, 2);
  stop();
  await cluster.advance(1);
  assert.deepEqual([scopeOf(client).watches.size, scopeOf(client).calls.open.length], [0, 0]);
});

test("a guess goes although its call changed nothing", async (t) => {
  const { cluster, client } = await stage(t);
  const source = (c: Client<Functions>) => c.total("card").watch();
  const store = watchStore(client, source);
  store.subscribe(() => undefined);
  await cluster.advance(500);
  await callStore(client).call(
    (c) => c.get("log", "a").append("x"),
    (guess) => guess.update(source, (total) => ({ ...total, count: 7 })),
  );
  assert.equal(store.get().value?.count, 7);
  await cluster.advance(500);
  assert.equal(store.get().value?.count, 0);
});
