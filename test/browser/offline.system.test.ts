/** `connect({ offline })` in Chromium, with real IndexedDB, reloads and tabs, behind a network that is cut. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { connect, type LatticeError } from "latticework/client";
import { startNode } from "latticework/node";
import type { Page } from "playwright-core";
import { patienceMs } from "../../scripts/cluster/patience.ts";
import { until } from "../../scripts/cluster/until.ts";
import { resendMsMax } from "../../src/client/offline/call-queue.ts";
import { idempotencyKeyMsMin } from "../../src/state/envelope/day-records.ts";
import { openModule, reloadStored } from "../support/open-page.ts";
import { requires } from "../support/requires.ts";
import { TcpProxy } from "../support/tcp-proxy.ts";
import { functions } from "./offline-functions.ts";
import type * as OfflinePage from "./offline-page.ts";

declare const start: typeof OfflinePage.start;
const chromium = requires("chromium");
const soon = (holds: () => boolean | Promise<boolean>) => until(String(holds), patienceMs, holds);

async function stage() {
  const node = await startNode({
    functions,
    cluster: "offline",
    listen: { port: 0 },
    logger: "silent",
  });
  const proxy = await TcpProxy.to(node.address);
  const browser = await openModule("test/browser/offline-page.ts");
  const load = async (page: Page = browser.page) => {
    await reloadStored(page, browser.page.url());
    const tab = await page.evaluateHandle((address) => start(address), proxy.address);
    return Object.assign(tab, { page });
  };
  return {
    node,
    proxy,
    load,
    first: await load(),
    log: node.get("log", "a"),
    newTab: async () => load(await browser.page.context().newPage()),
    goOffline: () => {
      proxy.cut("up", "down");
      proxy.reset();
    },
    goOnline: () => {
      proxy.reset();
      proxy.heal();
    },
    async [Symbol.asyncDispose]() {
      await browser[Symbol.asyncDispose]();
      await Promise.all([proxy.close(), node.leave()]);
      assert.deepEqual(
        browser.complaints.filter((text) => !text.startsWith("WebSocket connection")),
        [],
      );
    },
  };
}

test(
  "calls made offline outlast a reload, and run once and in order, whichever tab sends them",
  chromium,
  async () => {
    await using s = await stage();
    assert.equal(await s.first.evaluate(({ log }) => log.add("online")), 1);
    s.goOffline();
    await s.first.evaluate(({ log }) => ["a", "bad", "b"].forEach((entry) => void log.add(entry)));
    const tabs = [await s.load(), await s.newTab()];
    const answers = [];
    for (const tab of tabs) {
      answers.push(
        await tab.evaluateHandle(({ log }) => [
          log.add("c"),
          log.add("bad").catch((error: unknown) => (error as LatticeError).data),
        ]),
      );
      const hurried = await tab.evaluate(({ log }) =>
        log
          .with({ timeoutMs: 200 })
          .add("now")
          .catch((error: unknown) => (error as LatticeError).code),
      );
      assert.match(String(hurried), /deadline_exceeded|unavailable/);
    }
    s.goOnline();
    for (const [at, answer] of answers.entries()) {
      assert.deepEqual(await answer.evaluate((all) => Promise.all(all)), [
        4 + at,
        { entry: "bad" },
      ]);
    }
    assert.equal(await s.log.entries(), "online,a,b,c,c");
    const settled = await Promise.all(tabs.map((tab) => tab.evaluate(({ settled }) => settled)));
    assert.deepEqual(settled.flat().map(String).sort(), [
      "a,2",
      "b,3",
      ...Array<string>(3).fill("bad,invalid_argument"),
      "c,4",
      "c,5",
    ]);
  },
);

test("closing a connected client first sends its stored calls", chromium, async () => {
  await using s = await stage();
  const answers = await s.first.evaluate(async ({ log, client }) => {
    const calls = Promise.all(["a", "b", "c", "d"].map((entry) => log.add(entry)));
    await client.close();
    return calls;
  });
  assert.deepEqual(answers, [1, 2, 3, 4]);
});

test(
  "the guesses of stored calls stay on top of others' changes while the calls are sent",
  chromium,
  async () => {
    await using s = await stage();
    const shown = await s.first.evaluateHandle(({ client, stores }) => {
      const all: string[] = [];
      stores
        .watchStore(client, (c) => c.get("log", "a").watch("entries"))
        .subscribe(({ value }) => value && all.push(value));
      return all;
    });
    await s.log.add("first");
    await soon(() => shown.evaluate((all) => all.length > 0));
    s.goOffline();
    const count = 300;
    await s.first.evaluate(({ client, stores }, count) => {
      for (let at = 0; at < count; at++)
        void stores.callStore(client).call(
          (c) => c.get("log", "a").add("x"),
          (guess) => guess.updateAll("log", "entries", (entries) => `${entries},?`),
        );
    }, count);
    await s.log.add("other");
    s.goOnline();
    await soon(() => shown.evaluate((all) => !all.at(-1)!.includes("?")));
    const renders = (await shown.jsonValue()).slice(count);
    for (const entries of renders) assert.equal(entries.match(/[x?]/g)!.length, count);
    assert.ok(renders.some((entries) => /other.*\?/.test(entries)));
  },
);

for (const [laterMs, told] of [
  [0, 1],
  [resendMsMax + 1, "indeterminate"],
] as const) {
  test(
    `a call whose answer was lost ${laterMs} ms ago ends as ${told}, and the next one runs`,
    chromium,
    async () => {
      await using s = await stage();
      s.proxy.cut("down");
      await s.first.evaluate(({ log }) => ["sent", "kept"].forEach((entry) => void log.add(entry)));
      await soon(async () => (await s.log.entries()) === "sent");
      await s.first.page.addInitScript(
        `{ const { now } = Date; Date.now = () => now() + ${laterMs}; }`,
      );
      const tab = await s.load();
      s.goOnline();
      await soon(() => tab.evaluate(({ settled }) => settled.length === 2));
      assert.deepEqual(await tab.evaluate(({ settled }) => settled), [
        ["sent", told],
        ["kept", 2],
      ]);
      assert.equal(s.node.status().counters.dedupeHits, laterMs === 0 ? 1 : 0);
    },
  );
}

test(
  "edits of two tabs outlast reloads and a compaction, also where nobody opens them again",
  chromium,
  async () => {
    await using s = await stage();
    await s.first.evaluate(({ note }) => (note.state.body.insert(0, "the middle"), note.saved()));
    s.goOffline();
    await s.first.evaluate(({ note }) => note.state.body.insert(0, "left of "));
    const again = await s.load();
    assert.deepEqual(await again.evaluate(({ note }) => [note.state.body.toJSON(), note.isSaved]), [
      "left of the middle",
      false,
    ]);
    const other = await s.newTab();
    await other.evaluate(async ({ note, client }) => {
      note.state.body.insert(note.state.body.length, " and right");
      (await client.open("log", "new")).state.body.insert(0, "begun offline");
      await client.close();
    });
    await s.log.churn();
    await soon(() => s.node.stats().functions[0]!.stateBytes < 1_000);
    s.goOnline();
    await soon(() =>
      again.evaluate(({ note }) => note.isSaved && note.state.body.toJSON().includes("right")),
    );
    await soon(async () => (await s.node.get("log", "new").body()) === "begun offline");
    assert.equal(await s.log.body(), "left of the middle and right");
    s.goOffline();
    assert.match(
      await (await s.load()).evaluate(({ note }) => note.state.body.toJSON()),
      /the middle and right$/,
    );
  },
);

test(
  "ctx.whileConnected refuses a kept call, and takes one with a time limit",
  chromium,
  async () => {
    await using s = await stage();
    assert.match(await s.first.evaluate(({ log }) => log.join().catch(String)), /`offline`/);
    const id = await s.first.evaluate(({ log }) => log.with({ timeoutMs: 60_000 }).join());
    assert.match(id, /^connected:/);
  },
);

test("a call is sent again only while nodes remember it", () => {
  assert.ok(resendMsMax < idempotencyKeyMsMin);
});

test("outside of browsers, and without a name, offline is refused", async () => {
  const nodes = ["ws://127.0.0.1:7400"];
  await assert.rejects(connect({ nodes, offline: { name: "a" } }), {
    code: "failed_precondition",
    message: /needs a browser/,
  });
  await assert.rejects(connect({ nodes, offline: true as never }), {
    code: "invalid_argument",
    message: /\{ name/,
  });
});
