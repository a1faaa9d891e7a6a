/** Confirming the term costs healthy calls nothing, and the timers that are due together one round trip. */
import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";
import { crdt, defineFunction } from "../../../src/entry/main.ts";
import { openStage } from "./stage.ts";

let firedCount = 0;
let expiredCount = 0;
const counter = defineFunction({
  state: { count: crdt.counter() },
  handlers: {
    add: (ctx) => ctx.state.count.add(1),
    ask: (ctx): Promise<void> => ctx.get(counter, "other").add(),
    remind: (ctx, at: number): void => void ctx.schedule("fire", { at }),
    fire: () => void (firedCount += 1),
  },
});
const offer = defineFunction({
  ttlMs: 1_000,
  state: { count: crdt.counter() },
  handlers: { add: (ctx) => ctx.state.count.add(1) },
  onExpire(ctx) {
    if (++expiredCount < 100) ctx.expireIn(0);
  },
});
const functions = { counter, offer };

async function open(t: TestContext) {
  const stage = await openStage(t, functions, { partitionCount: 1 });
  const { partitions } = stage.leaderOf("counter/x").parts;
  const position = () => partitions.replica(0)!.progress!.position;
  return { ...stage, position, confirmations: t.mock.method(partitions, "confirmTerm").mock };
}

test("a healthy call confirms no term, however long its primary has been idle", async (t) => {
  const { client, time, done, confirmations } = await open(t);
  await done(client.get("counter", "x").add());
  for (let round = 0; round < 20; round++) {
    await time.sleep(round * 333);
    await done(client.get("counter", "x").ask());
  }
  assert.equal(confirmations.callCount(), 0);
});

test("timers that are due together share their confirmation, and none runs without one", async (t) => {
  const { cluster, client, time, done, position } = await open(t);
  const remind = (at: number) =>
    done(
      Promise.all(Array.from({ length: 50 }, (_, n) => client.get("counter", `${n}`).remind(at))),
    );
  await remind(time.wallNow + 1_000);
  const before = position();
  await time.sleep(2_000);
  assert.equal(firedCount, 50);
  assert.ok(position() - before <= 50 + 3, `${position() - before} positions`);
  await remind(time.wallNow + 500);
  cluster.network.split(["a"], ["b"], ["c"]);
  await time.sleep(5_000);
  assert.equal(firedCount, 50);
});

test("timers need no confirmation of their own while the primary has a lease", async (t) => {
  const { client, time, done, confirmations } = await open(t);
  const firedBefore = firedCount;
  for (let n = 1; n <= 30; n++)
    await done(client.get("counter", `${n}`).remind(time.wallNow + 1_000 + n * 100));
  const before = confirmations.callCount();
  await time.sleep(5_000);
  assert.deepEqual([firedCount - firedBefore, confirmations.callCount() - before], [30, 1]);
});

test("an onExpire that lets its key expire at once runs once a second", async (t) => {
  const { client, time, done } = await openStage(t, functions, { ids: ["a"] });
  await done(client.get("offer", "spring").add());
  await time.sleep(10_500);
  assert.equal(expiredCount, 10);
});
