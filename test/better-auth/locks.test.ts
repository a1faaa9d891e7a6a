/** What the adapter's commits and `userOf` lock, and what they leave free. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { keyOf } from "../../src/better-auth/rows.ts";
import { lingerMs, open } from "./open.ts";

test("a session that begins while its user is deleted does not outlive the user", async (t) => {
  const { cluster, adapter, door, counts } = await open(t);
  const expiresAt = new Date(cluster.time.wallNow + 60_000);
  for (let delay = 0; delay < 16; delay++) {
    const data = { name: "ann", email: `ann${delay}@example.org` };
    const { id } = await adapter.create<typeof data, { id: string }>({ model: "user", data });
    const committing = new Promise<void>((resolve) => (door.onCommit = resolve));
    const deleted = adapter.delete({ model: "user", where: [{ field: "id", value: id }] });
    await committing;
    // Each query lets the commit of the deletion get a little further.
    for (let count = 0; count < delay; count++) await cluster.client.get("counter", "a").count();
    await adapter
      .create({ model: "session", data: { userId: id, token: id, expiresAt } })
      .catch((error: unknown) =>
        assert.equal((error as { code: string }).code, "failed_precondition"),
      );
    await deleted;
    assert.deepEqual(await counts("user", "session"), [0, 0], `after ${delay} queries`);
  }
});

test("sign-ups of different users do not take turns", async (t) => {
  const { cluster, signUp } = await open(t);
  await signUp("first");
  async function timeOf(...names: string[]): Promise<number> {
    const beganAt = cluster.time.wallNow;
    await Promise.all(names.map(signUp));
    return cluster.time.wallNow - beganAt;
  }
  const aloneMs = await timeOf("ann");
  const togetherMs = await timeOf(...Array.from({ length: 24 }, (_, at) => `user${at}`));
  assert.ok(togetherMs < 3 * aloneMs, `${togetherMs} ms for 24, and ${aloneMs} ms for one`);
});

test("two transactions that each find the row of the other do not both change their own", async (t) => {
  const { adapter, signUp } = await open(t);
  const users = await Promise.all(["ann", "bob"].map(async (name) => (await signUp(name)).user));
  const image = (value: string) => [{ field: "image", value }];
  await adapter.updateMany({ model: "user", where: [], update: { image: "on call" } });
  // The searches differ, so only the locks on the rows keep these transactions apart.
  const leave = ({ id }: { id: string }) =>
    adapter.transaction(async (inner) => {
      const others = [...image("on call"), { field: "id", operator: "ne" as const, value: id }];
      if ((await inner.findMany({ model: "user", where: others })).length === 0) return;
      await inner.update({
        model: "user",
        where: [{ field: "id", value: id }],
        update: { image: "" },
      });
    });
  await Promise.all(users.map(leave));
  assert.equal(await adapter.count({ model: "user", where: image("on call") }), 1);
});

test("a handler that has read a user holds up no change of that user", async (t) => {
  const { cluster, internalAdapter, signUp } = await open(t);
  const { id, email } = (await signUp("ann")).user;
  const lingering = [id, { email }].map((who, at) =>
    cluster.client.get("visitor", `${at}`).linger(who),
  );
  await cluster.advance(lingerMs / 10);
  const beganAt = cluster.time.wallNow;
  await internalAdapter.updateUserByEmail(email, { name: "Ann Lee" });
  assert.ok(cluster.time.wallNow - beganAt < lingerMs / 2);
  await Promise.all(lingering);
});

test("without a majority, not even a handler that serves is shown a user, who may be banned by now", async (t) => {
  const { cluster, signUp } = await open(t);
  const { id } = (await signUp("ann")).user;
  const alone = cluster.primaryOf("authRow", keyOf("user", id));
  cluster.split(
    [alone],
    cluster.nodes.map((node) => node.id).filter((other) => other !== alone),
  );
  await cluster.advance(30_000);
  const read = cluster.node(alone).get("visitor", "any").read(id);
  // Where the user's random id falls decides whether the search or the handler gives up first.
  await assert.rejects(read, ({ code, message }: { code: string; message: string }) =>
    /^(unavailable|deadline_exceeded|handler_error .* no answer in )/.test(`${code} ${message}`),
  );
});

test("userOf tells an autonomous handler why it cannot read", async (t) => {
  const { cluster } = await open(t);
  await assert.rejects(cluster.client.get("audit", "any").read("1"), /autonomous/);
});
