/** What hooks and stores do when their client gets another user. */
import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";
import { callStore, watchStore } from "../../src/entry/stores.ts";
import { stage } from "./stage.ts";
import { userNamed } from "../support/user.ts";

async function signedIn(t: TestContext) {
  const all = await stage(t, 19, ({ token = "" }) => userNamed(token));
  const { cluster } = all;
  let user = "ann";
  const client = await cluster.connect({ auth: () => user, direct: false });
  const becomeBob = (): void => {
    user = "bob";
    for (const { id } of cluster.nodes) cluster.network.reset("client-2", id);
  };
  return { ...all, client, becomeBob };
}

test("a watch ends at a change of user, and its value is not kept for the next", async (t) => {
  const { mount, useWatch, useConnection, cluster, client, becomeBob } = await signedIn(t);
  await client.get("log", "ann").append("Ann's");
  const view = mount(() => {
    const { principal } = useConnection();
    const own = useWatch((client) => principal && client.get("log", principal).watch("read"), {
      keepPrevious: true,
    });
    return { principal, own, fixed: useWatch((client) => client.get("log", "a").watch("read")) };
  });
  view.render(client);
  await cluster.advance(100);
  assert.equal(view.now().own.value, "Ann's");
  // React renders the error and the new user at once.
  becomeBob();
  await cluster.advance(2_000);
  const asBob = view.renders.filter(({ principal }) => principal === "bob");
  assert.deepEqual(new Set(asBob.map(({ own }) => own.value)), new Set([undefined, ""]));
  assert.equal(view.now().fixed.error?.code, "unauthenticated");
  view.now().fixed.retry();
  await cluster.advance(100);
  assert.equal(view.now().fixed.status, "live");
});

test("a call that a store holds back is not sent as the next user", async (t) => {
  const { cluster, client, becomeBob } = await signedIn(t);
  const log = watchStore(client, (client) => client.get("log", "a").watch("read"));
  t.after(log.subscribe(() => {}));
  await cluster.advance(100);
  const write = (text: string, lingerMs = 0) =>
    callStore(client).call(
      (client) => client.get("writer", "a").write({ text, lingerMs }),
      (guess) => guess.updateAll("log", "read", (before) => before + text),
    );
  // The watch cannot tell whether it includes the first call, so it pauses the next.
  void write("slow", 20_000);
  await cluster.advance(400);
  const held = write("held");
  await cluster.advance(100);
  becomeBob();
  await cluster.advance(3_000);
  await assert.rejects(held, { code: "unauthenticated", indeterminate: false });
  assert.equal(await client.get("log", "a").read(), "slow");
});

test("what <Activity> has hidden is not shown to the next user", async (t) => {
  const { mount, useWatch, cluster, client, becomeBob } = await signedIn(t);
  await client.get("log", "a").append("Ann's");
  const view = mount(() => useWatch((client) => client.get("log", "a").watch("read")));
  view.render(client);
  await cluster.advance(100);
  view.render(client, "hidden");
  becomeBob();
  await cluster.advance(2_000);
  view.render(client, "visible");
  assert.deepEqual([view.now().status, view.now().value], ["loading", undefined]);
});

test("a call's error is not shown to the next user", async (t) => {
  const { mount, useCall, cluster, client, becomeBob } = await signedIn(t);
  const view = mount(() =>
    useCall((client) => client.get("writer", "a").write({ text: "", fails: true })),
  );
  view.render(client);
  void view.now().call();
  await cluster.advance(100);
  assert.equal(view.now().error?.code, "invalid_argument");
  becomeBob();
  await cluster.advance(2_000);
  assert.equal(view.now().error, undefined);
});

test("the connection tells a refused login from an outage, until the login works again", async (t) => {
  const all = await stage(t, 19, ({ token = "" }) => (token ? userNamed(token) : undefined));
  const { cluster } = all;
  let token = "ann";
  const client = await cluster.connect({ auth: () => token, direct: false });
  const view = all.mount(all.useConnection);
  view.render(client);
  token = "";
  for (const { id } of cluster.nodes) cluster.network.reset("client-2", id);
  await cluster.advance(5_000);
  assert.equal(view.now().connected, false);
  assert.ok(view.now().refusal);
  assert.equal(view.now().status, "signed-out");
  token = "ann";
  await cluster.advance(60_000);
  assert.deepEqual(view.now(), { connected: true, principal: "ann", status: "online" });
});
