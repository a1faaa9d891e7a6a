/** What the examples have acknowledged is still there after a split network has healed. */
import assert from "node:assert/strict";
import { test } from "node:test";
import type { Functions } from "latticework";
import { createTestCluster, type TestCluster } from "latticework/testing";
import { functions as carts } from "../../examples/cart/functions.ts";
import { user } from "../../examples/realworld/functions.ts";

/** Cuts off one node, and waits until it would serve alone. Returns a node of each side. */
async function split<F extends Functions>(cluster: TestCluster<F>) {
  await cluster.settled();
  cluster.split(["node-1", "node-2"], ["node-3"]);
  await cluster.advance(30_000);
  return { majority: cluster.node("node-1"), minority: cluster.node("node-3") };
}

test("RealWorld keeps a new password, although the other side edits the bio", async () => {
  await using cluster = await createTestCluster({ functions: { user } });
  const ann = cluster.client.get("user", "ann");
  await ann.save({ username: "ann", email: "old@example.org", passwordHash: "old" });
  const { majority, minority } = await split(cluster);
  await majority.get("user", "ann").save({ email: "new@example.org", passwordHash: "new" });
  const [edit] = await Promise.allSettled([minority.get("user", "ann").save({ bio: "likes tea" })]);
  cluster.heal();
  await cluster.settled();
  const { email, passwordHash, bio } = await ann.account();
  assert.deepEqual([email, passwordHash], ["new@example.org", "new"]);
  assert.equal(bio, edit.status === "fulfilled" ? "likes tea" : "");
  assert.equal(await cluster.client.holderOf("user", "email", email), "ann");
});

test("a cart keeps what one side adds while the other checks out, and sells nothing twice", async () => {
  await using cluster = await createTestCluster({ functions: carts });
  const alice = cluster.client.get("cart", "alice");
  await alice.add({ sku: "tea", quantity: 2 });
  const { majority, minority } = await split(cluster);
  await majority.get("cart", "alice").checkOut();
  await minority.get("cart", "alice").add({ sku: "tea", quantity: 1 });
  cluster.heal();
  await cluster.settled();
  assert.deepEqual(
    [await cluster.client.get("shop", "main").sold("tea"), await alice.total()],
    [2, 1],
  );
});
