/** The shop with real tokens and grants, on three simulated nodes in this process. */
import assert from "node:assert/strict";
import { randomUUID } from "node:crypto";
import { test, type TestContext } from "node:test";
import { createTestCluster } from "latticework/testing";
import { sign } from "@/lib/tokens";

// The secrets must be set before the functions are loaded.
Object.assign(process.env, { TOKEN_SECRET: randomUUID(), OPERATOR_TOKEN: randomUUID() });
const { functions, auth } = await import("@/functions");

const minuteMs = 60_000;
const denied = { code: "permission_denied" };

/** Ann and Bob have $100 each, and a seat at their show costs $32. */
async function openShop(t: TestContext) {
  const cluster = await createTestCluster({ functions, auth });
  t.after(() => cluster[Symbol.asyncDispose]());
  await cluster.client.get("catalog", "all").addSamples();
  async function signIn(user: string) {
    const client = await cluster.connect({ auth: await sign(user, "1d") });
    const wallet = client.get("wallet", user);
    const balance = async () => (await wallet.contents()).balance;
    return { client, wallet, balance, show: client.get("show", "jazz") };
  }
  return { cluster, ann: await signIn("ann"), bob: await signIn("bob") };
}

test("a seat goes to one buyer, who pays once although a node crashes", async (t) => {
  const { cluster, ann, bob } = await openShop(t);
  await ann.show.hold("A1");
  await assert.rejects(bob.show.hold("A1"), { reason: "Seat A1 is taken." });
  await ann.show.buy(["A1"]);
  cluster.crash(cluster.primaryOf("show", "jazz"));
  await assert.rejects(ann.show.buy(["A1"]), /not held for you/);
  await cluster.skip(6 * minuteMs);
  const { balance, tickets } = await ann.wallet.contents();
  assert.deepEqual([balance, tickets.map(({ seats }) => seats)], [68, [["A1"]]]);
  assert.deepEqual(await bob.show.seats(), { A1: { status: "taken" } });
});

test("holds are limited, outlast a refused payment, and expire", async (t) => {
  const { cluster, ann } = await openShop(t);
  const seats = ["A1", "A2", "A3", "A4"];
  for (const seat of seats) await ann.show.hold(seat);
  await assert.rejects(ann.show.hold("A5"), /4 seats at a time/);
  await assert.rejects(ann.show.buy(seats), { reason: "You have only $100." });
  assert.equal((await ann.show.seats())["A1"]?.status, "held");
  await cluster.skip(6 * minuteMs);
  assert.deepEqual(await ann.show.seats(), {});
});

test("a checkout that fails returns the money and the seat", async (t) => {
  const { cluster, ann } = await openShop(t);
  cluster.replaceStep("show", "get entry code", () => assert.fail("the venue is down"));
  await ann.show.hold("A1");
  await ann.show.buy(["A1"]);
  assert.equal(await ann.balance(), 68);
  await cluster.skip(minuteMs);
  assert.deepEqual([await ann.balance(), await ann.show.seats()], [100, {}]);
});

test("a gift changes both wallets or neither", async (t) => {
  const { ann, bob } = await openShop(t);
  await ann.wallet.give({ to: "bob", amount: 30 });
  await assert.rejects(ann.wallet.give({ to: "bob", amount: 71 }), /only \$70/);
  await assert.rejects(ann.wallet.give({ to: "bob", amount: -5 }), { code: "invalid_argument" });
  assert.deepEqual([await ann.balance(), await bob.balance()], [70, 130]);
});

test("users cannot touch another's wallet or holds, and guests only browse", async (t) => {
  const { cluster, ann, bob } = await openShop(t);
  await ann.show.hold("A1");
  await assert.rejects(bob.show.release("A1"), /not held for you/);
  await assert.rejects(bob.show.buy(["A1"]), /not held for you/);
  await assert.rejects(bob.show.watch()[Symbol.asyncIterator]().next(), denied);
  await assert.rejects(bob.client.get("wallet", "ann").contents(), denied);
  await assert.rejects(bob.client.get("wallet", "ann").give({ to: "bob", amount: 1 }), denied);
  await assert.rejects(bob.client.get("catalog", "all").addSamples(), denied);

  const guest = await cluster.connect();
  const { items } = await guest.get("catalog", "all").shows({ search: "cellar mid" });
  assert.deepEqual(
    items.map(({ key, result }) => [key, result.freeCount]),
    [["jazz", 39]],
  );
  await assert.rejects(guest.get("show", "jazz").hold("A2"));
});
