/** Several users share one offline store, in Chromium. Each call and edit stays with its user. */
import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";
import type { LatticeError } from "latticework/client";
import { startNode } from "latticework/node";
import { patienceMs } from "../../scripts/cluster/patience.ts";
import { until } from "../../scripts/cluster/until.ts";
import { openModule, reloadStored } from "../support/open-page.ts";
import { requires } from "../support/requires.ts";
import { TcpProxy } from "../support/tcp-proxy.ts";
import { functions } from "./offline-functions.ts";
import type * as OfflinePage from "./offline-page.ts";
import { userNamed } from "../support/user.ts";

declare const start: typeof OfflinePage.start;
const chromium = requires("chromium");
const soon = (holds: () => boolean | Promise<boolean>) => until(String(holds), patienceMs, holds);
const jwtOf = (sub: string) => `e30.${Buffer.from(JSON.stringify({ sub })).toString("base64url")}.`;

/** Ann has loaded the page, gone offline, made a call and edited the document. */
async function stage(t: TestContext, tokenOf = (user: string) => user) {
  const node = await startNode({
    functions,
    auth: ({ token }) => userNamed(token === tokenOf("ann") ? "ann" : "bob"),
    listen: { port: 0 },
    logger: "silent",
  });
  const proxy = await TcpProxy.to(node.address);
  const browser = await openModule("test/browser/offline-page.ts");
  t.after(async () => {
    await browser[Symbol.asyncDispose]();
    await Promise.all([proxy.close(), node.leave()]);
    const complaints = browser.complaints.filter((text) => !text.startsWith("WebSocket conn"));
    assert.deepEqual(complaints, []);
  });
  const load = async (user: string) => {
    await reloadStored(browser.page);
    const given = [proxy.address, tokenOf(user)] as const;
    return browser.page.evaluateHandle((given) => start(...given), given);
  };
  const ann = await load("ann");
  proxy.cut("up", "down");
  proxy.reset();
  const call = await ann.evaluateHandle(({ log, note }) => {
    note.state.body.insert(0, "Ann's draft");
    return [log.sign("Ann's").catch((error: unknown) => error as LatticeError)] as const;
  });
  const log = node.get("log", "a");
  const goOnline = (): void => {
    proxy.reset();
    proxy.heal();
  };
  return {
    ann,
    call,
    log,
    load,
    goOnline,
    /** Checks that all that Ann did offline arrives when she returns. */
    async returnAnn(entries: string) {
      assert.equal(await log.body(), "");
      await load("ann");
      await soon(async () => (await log.body()) !== "" && (await log.entries()).includes("Ann's"));
      assert.deepEqual([await log.body(), await log.entries()], ["Ann's draft", entries]);
    },
  };
}

test(
  "after a reload as another user, stored calls and edits wait for theirs",
  chromium,
  async (t) => {
    const s = await stage(t);
    await s.ann.evaluate(({ client }) => client.close());
    s.goOnline();
    const bob = await s.load("bob");
    await soon(() => bob.evaluate(({ client }) => client.status().connected));
    const seen = await bob.evaluate(async ({ client, log, settled }) => {
      await log.sign("Bob's");
      return [(await client.open("log", "a")).state.body.toJSON(), settled.length];
    });
    assert.deepEqual(seen, ["", 1]);
    assert.equal(await s.log.entries(), "Bob's as bob");
    await s.returnAnn("Bob's as bob,Ann's as ann");
  },
);

test(
  "a page that reconnects as another user keeps the former's calls and edits",
  chromium,
  async (t) => {
    const s = await stage(t);
    await s.ann.evaluate(({ login }) => (login.token = "bob"));
    s.goOnline();
    const failure = await s.call.evaluate(async ([call]) => {
      const { code, indeterminate, message } = (await call)!;
      return `${code} ${indeterminate} ${message}`;
    });
    assert.match(failure, /^unauthenticated true .*the call is kept/);
    const body = await s.ann.evaluate(async ({ client, log }) => {
      await log.sign("Bob's");
      return (await client.open("log", "a")).state.body.toJSON();
    });
    assert.equal(body, "");
    await s.returnAnn("Bob's as bob,Ann's as ann");
  },
);

test(
  "a call fails if it was made before a node said that the user is another",
  chromium,
  async (t) => {
    const s = await stage(t);
    const bob = await s.load("bob");
    const call = await bob.evaluateHandle(({ log }) => [
      log.sign("Bob's").catch((error: unknown) => (error as LatticeError).indeterminate),
    ]);
    s.goOnline();
    assert.equal(await call.evaluate(([call]) => call), false);
    assert.deepEqual(await bob.evaluate(({ settled }) => settled), [["Bob's", "unauthenticated"]]);
    await s.returnAnn("Ann's as ann");
  },
);

test(
  "without a node, a JWT tells whose copies to show and whose calls these are",
  chromium,
  async (t) => {
    const s = await stage(t, jwtOf);
    const ann = await s.load("ann");
    assert.equal(await ann.evaluate(({ note }) => note.state.body.toJSON()), "Ann's draft");
    const bob = await s.load("bob");
    assert.equal(await bob.evaluate(({ note }) => note.state.body.toJSON()), "");
    const call = await bob.evaluateHandle(({ log }) => [log.sign("Bob's")]);
    s.goOnline();
    await call.evaluate(([call]) => call);
    await s.returnAnn("Bob's as bob,Ann's as ann");
  },
);

/** The nodes take a user's id from a cookie, and make one up for each connection without it. */
async function stageOfGuest(t: TestContext) {
  let count = 0;
  const node = await startNode({
    functions,
    auth: ({ headers }) => userNamed(String(headers["cookie"] ?? `guest ${++count}`)),
    listen: { port: 0 },
    logger: "silent",
  });
  const proxy = await TcpProxy.to(node.address);
  const browser = await openModule("test/browser/offline-page.ts");
  t.after(async () => {
    await browser[Symbol.asyncDispose]();
    await Promise.all([proxy.close(), node.leave()]);
  });
  const load = async () => {
    await reloadStored(browser.page);
    return browser.page.evaluateHandle((address) => start(address), proxy.address);
  };
  return { log: node.get("log", "a"), proxy, load, cookies: browser.page.context() };
}

test(
  "a guest's stored call arrives after a reload, under the guest's new id",
  chromium,
  async (t) => {
    const { log, proxy, load } = await stageOfGuest(t);
    const guest = await load();
    proxy.cut("up", "down");
    proxy.reset();
    await guest.evaluate(({ log }) => void log.sign("kept").catch(() => undefined));
    await guest.evaluate(({ client }) => client.close());
    proxy.reset();
    proxy.heal();
    await (await load()).evaluate(({ log }) => log.sign("later"));
    assert.match(await log.entries(), /^kept as guest \d+,later as guest \d+$/);
  },
);

test("a cookie that comes, changes or goes is a change of user", chromium, async (t) => {
  const { proxy, load, cookies } = await stageOfGuest(t);
  const tab = await load();
  const url = proxy.address.replace("ws", "http");
  for (const value of ["ann", "bob", undefined]) {
    if (value === undefined) await cookies.clearCookies();
    else await cookies.addCookies([{ name: "user", value, url, httpOnly: true }]);
    proxy.reset();
    const principal = () => tab.evaluate(({ client }) => client.status().principal ?? "");
    await soon(async () => (await principal()).includes(value ?? "guest"));
  }
});
