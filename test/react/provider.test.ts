/** A provider that connects by itself, for a page that the server has rendered for one user. */
import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import type { Client } from "../../src/entry/client.ts";
import { LatticeError } from "../../src/entry/main.ts";
import { patienceMs } from "../../scripts/cluster/patience.ts";
import type { Functions } from "./functions.ts";
import { container, stage, window } from "./stage.ts";
import { userNamed } from "../support/user.ts";

const fire = (type: string) => window.dispatchEvent(new window.Event(type));

/** All tabs share the cookie, which is a user's id. A "guest" has a new id at each connection. */
async function browser(t: TestContext, major = 19) {
  let guestCount = 0;
  const all = await stage(t, major, ({ token }) =>
    token === undefined
      ? undefined
      : userNamed(token === "guest" ? `guest-${++guestCount}` : token),
  );
  const { kit, cluster, useWatch, useCall, useConnection } = all;
  const world = { cookie: "ann" as unknown, outageCount: 0 };
  const clients: Client<Functions>[] = [];
  for (const user of ["ann", "bob"]) await all.client.get("log", user).append(`${user}'s`);

  async function connect() {
    if (world.outageCount-- > 0) throw new LatticeError("unavailable", "no node");
    const client = await cluster.connect({ auth: () => world.cookie as string, direct: false });
    clients.push(client);
    return client;
  }

  function open(user: string | null | undefined, initial?: string) {
    const shown: string[] = [];
    let write: () => Promise<unknown>;
    function Page(props: { initial: string | undefined }) {
      const own = (client: Client<Functions>) => client.get("log", client.status().principal!);
      const { value } = useWatch((client) => own(client).watch("read"), props);
      write = useCall((client) => own(client).append("!")).call;
      const text = `${useConnection().status} ${value}`;
      if (shown.at(-1) !== text) shown.push(text);
      return text;
    }
    const onUserChange = t.mock.fn();
    const tree = (user: string | null | undefined, initial?: string) => {
      const props = { connect: () => connect(), user, onUserChange };
      const page = kit.createElement(Page, { initial });
      return kit.createElement(
        kit.StrictMode,
        {},
        kit.createElement(all.ClientProvider, props, page),
      );
    };
    const root = kit.createRoot(container());
    all.roots.push(root);
    const render = (...args: Parameters<typeof tree>) =>
      kit.flushSync(() => root.render(tree(...args)));
    render(user, initial);
    return {
      root,
      shown,
      render,
      write: () => write(),
      changeCount: () => onUserChange.mock.callCount(),
      shows: (text: string) => until(() => shown.at(-1) === text, shown),
    };
  }

  async function until(holds: () => boolean, shown: string[] = []) {
    const end = Date.now() + patienceMs;
    while (!holds()) {
      assert.ok(Date.now() < end, shown.join(" → "));
      await cluster.advance(20);
      await sleep(1);
    }
  }
  const openCount = () => clients.filter((client) => client.status().connected).length;
  return { ...all, world, clients, connect, open, until, openCount };
}

for (const major of [18, 19]) {
  test(`React ${major}: a rendered page goes live with one client, without a second loading state`, async (t) => {
    const { open, clients, openCount, until } = await browser(t, major);
    const tab = open("ann", "ann's");
    void tab.write();
    await tab.shows("online ann's!");
    assert.deepEqual(tab.shown, ["connecting ann's", "online ann's", "online ann's!"]);
    tab.render("ann", "ann's");
    tab.root.unmount();
    await until(() => openCount() === 0);
    assert.equal(clients.length, 1);
  });

  test(`React ${major}: connecting keeps the server's HTML of a part that is still loading`, async (t) => {
    const { kit, ClientProvider, useConnection, connect, roots, until, world } = await browser(
      t,
      major,
    );
    const { createElement: element } = kit;
    const Status = () => useConnection().status;
    const late = element(kit.lazy(() => new Promise<never>(() => {})));
    const part = element(kit.Suspense, { fallback: " spinner" }, late);
    const page = container("connecting<!--$--> content<!--/$-->");
    world.outageCount = 1;
    roots.push(
      kit.hydrateRoot(
        page,
        element(ClientProvider, { connect, user: "ann" }, element(Status), part),
      ),
    );
    await until(() => page.textContent.startsWith("online"));
    assert.equal(page.textContent, "online content");
  });
}

test("it retries through an outage, and keeps the server's value and an early click", async (t) => {
  const { open, world } = await browser(t);
  world.outageCount = 2;
  const tab = open("ann", "ann's");
  void tab.write();
  await tab.shows("online ann's!");
  assert.deepEqual(tab.shown.slice(0, 3), ["connecting ann's", "offline ann's", "online ann's"]);
});

test("the browser's going offline shows without any time passing", async (t) => {
  const { open, kit } = await browser(t);
  const tab = open("ann");
  await tab.shows("online ann's");
  for (const status of ["offline", "online"]) {
    kit.flushSync(() => fire(status));
    assert.equal(tab.shown.at(-1), `${status} ann's`);
  }
});

test("a page for one user neither reads nor writes as another", async (t) => {
  const { open, world } = await browser(t);
  world.cookie = "bob";
  const tab = open("ann", "ann's");
  await assert.rejects(tab.write(), { code: "unauthenticated", message: /ann.*bob/ });
  await tab.shows("signed-out undefined");
  assert.equal(tab.changeCount(), 1);
  assert.doesNotMatch(tab.shown.join(), /bob/);
  tab.render("bob");
  await tab.shows("online bob's");
});

test("a call that waits for the first client fails when its provider ends", async (t) => {
  const tab = (await browser(t)).open("ann");
  const written = tab.write();
  tab.root.unmount();
  await assert.rejects(written, { code: "cancelled" });
});

test("a sign-in and a sign-out in another tab are noticed", async (t) => {
  const { open, world, until, openCount } = await browser(t);
  const tab = open("ann");
  await tab.shows("online ann's");
  world.cookie = "bob";
  const other = open("bob");
  await tab.shows("signed-out undefined");
  assert.equal(tab.changeCount(), 1);
  assert.doesNotMatch(tab.shown.join(), /bob/);
  tab.render("bob");
  await tab.shows("online bob's");
  world.cookie = null;
  other.render(null);
  await tab.shows("signed-out undefined");
  assert.deepEqual([tab.changeCount(), other.changeCount()], [2, 0]);
  await until(() => openCount() === 0);
});

test("a change of user at a reconnection is noticed", async (t) => {
  const { open, world, cluster } = await browser(t);
  const tab = open("ann");
  await tab.shows("online ann's");
  world.cookie = "bob";
  for (const { id } of cluster.nodes) cluster.network.reset("client-2", id);
  await tab.shows("signed-out undefined");
  assert.equal(tab.changeCount(), 1);
  assert.doesNotMatch(tab.shown.join(), /bob/);
});

test("what the server rendered for the former user is not shown to the next", async (t) => {
  const { open, world } = await browser(t);
  const tab = open("ann", "ann's");
  await tab.shows("online ann's");
  world.cookie = "bob";
  tab.shown.length = 0;
  tab.render("bob", "ann's");
  await tab.shows("online bob's");
  assert.doesNotMatch(tab.shown.join(), /ann/);
});

test("without a user, an initial value belongs to the principal of the client", async (t) => {
  const { mount, useWatch, cluster } = await browser(t);
  const [ann, bob] = [
    await cluster.connect({ auth: "ann" }),
    await cluster.connect({ auth: "bob" }),
  ];
  let initial: string | undefined = "ann's";
  const view = mount(
    () => useWatch((client) => client.get("log", "a").watch("read"), { initial }),
    {
      hasClient: false,
    },
  );
  view.render(ann);
  assert.equal(view.now().value, "ann's");
  initial = undefined;
  view.render(bob);
  initial = "ann's";
  view.render(bob);
  assert.equal(view.now().value, undefined);
});

test("without a user, it follows whoever is signed in when the window gets the focus", async (t) => {
  const { open, world } = await browser(t);
  world.cookie = null;
  const tab = open(undefined);
  await tab.shows("signed-out undefined");
  await assert.rejects(tab.write(), { code: "unauthenticated" });
  for (const user of ["ann", "bob"]) {
    world.cookie = user;
    fire("focus");
    await tab.shows(`online ${user}'s`);
  }
  assert.equal(tab.changeCount(), 2);
});

for (const before of ["ann", undefined]) {
  test(`a page of the user ${before} that signs out shows and does nothing more as Ann`, async (t) => {
    const { open, world } = await browser(t);
    const tab = open(before);
    await tab.shows("online ann's");
    // The token of a known user may even outlast the sign-out.
    world.cookie = before ?? null;
    tab.shown.length = 0;
    tab.render(null);
    await assert.rejects(tab.write(), { code: "unauthenticated" });
    await tab.shows("signed-out undefined");
    assert.doesNotMatch(tab.shown.join(), /ann/);
  });
}

test("a guest with a new id for each connection keeps the first", async (t) => {
  const { open, world, until, clients, openCount } = await browser(t);
  world.cookie = "guest";
  const tab = open(null);
  await tab.shows("online ");
  fire("focus");
  await until(() => clients.length === 3 && openCount() === 1);
  assert.deepEqual([clients[0]!.status().connected, tab.changeCount()], [true, 0]);
});

test("a promise as the initial value reaches the component, which may unwrap it", async (t) => {
  const { kit, tree, useWatch } = await stage(t);
  const initial = Promise.resolve(1);
  const Page = () => String(useWatch(() => null, { initial }).value === initial);
  assert.equal(kit.renderToString(tree(undefined, Page)), "true");
});

test("a mistake in auth is logged at once", async (t) => {
  const { open, world, logged } = await browser(t);
  world.cookie = { token: "ann" };
  await open(null).shows("offline undefined");
  assert.match(String(logged.splice(0)), /must return a string/);
});
