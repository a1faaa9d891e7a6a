/** Turns on entities whose time is over: nobody sees them, and `onExpire` comes before all calls. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { defineFunction } from "../../../src/definition/define-function.ts";
import { expireOperation } from "../../../src/definition/expiry.ts";
import { crdt } from "../../../src/definition/kinds.ts";
import { timerDelayMsMax } from "../../../src/definition/timers.ts";
import { TurnStage } from "../../support/turn-stage.ts";

/** What `onExpire` does. */
let farewell: "send" | "throw" | "sleep" | "again" | "write" = "send";

const note = defineFunction({
  state: { text: crdt.register(""), length: crdt.counter() },
  ttlMs: 1_000,
  handlers: {
    write(ctx, text: string) {
      ctx.state.text.set(text);
      ctx.state.length.add(text.length);
      return ctx.state.length.value;
    },
    read: (ctx) => ctx.state.text.value,
    expireIn(ctx, ms: number) {
      ctx.expireIn(ms);
    },
    expireNever(ctx) {
      ctx.expireIn(Infinity);
    },
    expireWrongly(ctx, ms: string) {
      ctx.expireIn(ms as unknown as number);
    },
    async writeSlowly(ctx, text: string) {
      await ctx.sleep(3_000);
      ctx.state.text.set(text);
    },
    erase(ctx) {
      ctx.delete();
    },
    scheduleEnd(ctx) {
      ctx.schedule(expireOperation, { inMs: 0 });
    },
  },
  queries: { text: ({ state }) => state.text.value },
});

const lease = defineFunction({
  whenSplit: "serve",
  state: { holder: crdt.register(""), ended: crdt.set<string>() },
  handlers: {
    take(ctx, holder: string) {
      const before = ctx.state.holder.value;
      ctx.state.holder.set(holder);
      ctx.expireIn(1_000);
      return before;
    },
    look: (ctx) => ctx.state.holder.value,
  },
  queries: { holder: ({ state }) => state.holder.value },
  async onExpire(ctx) {
    const { holder, ended } = ctx.state;
    if (farewell === "throw") throw new Error("no farewell");
    if (farewell === "sleep") await ctx.sleep(500);
    if (farewell === "again") ctx.expireIn(0);
    if (farewell === "write") ended.add(holder.value);
    ctx.send(note, "ends").write(holder.value);
  },
});

function stage(): TurnStage {
  farewell = "send";
  return new TurnStage({ note, lease });
}

function sent(s: TurnStage): string[] {
  return s.store.entity("lease/a").outbox.entries.map(({ input }) => Buffer.from(input).toString());
}

test("what has expired reads as if it had never been, and is there until somebody writes", async () => {
  const s = stage();
  s.call("note/a write", "hello");
  await s.pass(999);
  assert.equal(s.call("note/a text").end, '"hello"');
  await s.pass(1);
  assert.deepEqual([s.call("note/a text").end, s.call("note/a read").end], ['""', '""']);
  // With the clock set right it is back.
  s.node.jumpWallClock(-500);
  assert.equal(s.call("note/a text").end, '"hello"');
  s.node.jumpWallClock(500);
  assert.equal(s.call("note/a write", "hi").end, "2");
  s.node.jumpWallClock(-500);
  assert.equal(s.call("note/a text").end, '"hi"');
});

test("only changes of the state give an entity more time, and none takes any away", async () => {
  const s = stage();
  s.call("note/a write", "one");
  await s.pass(600);
  s.call("note/a read");
  assert.equal(s.store.entity("note/a").expireAt, s.node.clock.wallNow() + 400);
  s.call("note/a write", "two");
  assert.equal(s.store.entity("note/a").expireAt, s.node.clock.wallNow() + 1_000);
  s.call("note/a expireIn", 5_000);
  s.call("note/a write", "three");
  assert.equal(s.store.entity("note/a").expireAt, s.node.clock.wallNow() + 5_000);
  s.call("note/a expireIn", 10);
  s.call("note/a write", "four");
  assert.equal(s.store.entity("note/a").expireAt, s.node.clock.wallNow() + 1_000);
  s.call("note/a expireNever");
  s.call("note/a write", "five");
  assert.equal(s.store.entity("note/a").expireAt, Infinity);
  s.call("note/a expireIn", 10);
  s.call("note/a erase");
  assert.equal(s.store.entity("note/a").expireAt, undefined);
});

test("the time of a slow handler counts from its end", async () => {
  const s = stage();
  const slow = s.call("note/a writeSlowly", "late");
  await s.pass(3_000);
  assert.equal(slow.end, "done");
  assert.equal(s.store.entity("note/a").expireAt, s.node.clock.wallNow() + 1_000);
});

test("a call that was answered before the expiry gets the same answer after it", async () => {
  const s = stage();
  const metadata = { caller: "ann", number: 1, endsAt: s.node.clock.wallNow() + 60_000 };
  assert.equal(s.call("note/a write", "hello", metadata).end, "5");
  await s.pass(2_000);
  assert.equal(s.call("note/a write", "hello", { ...metadata, retry: true }).end, "5");
  assert.equal(s.call("note/a text").end, '""');
  assert.equal(s.call("note/a write", "hi", { ...metadata, number: 2 }).end, "2");
  assert.equal(s.call("note/a write", "hello", { ...metadata, retry: true }).end, "5");
});

test("a time that is none is refused, and only the node runs onExpire", () => {
  const s = stage();
  for (const ms of [-1, timerDelayMsMax + 1, "5"]) {
    assert.equal(s.call("note/a expireWrongly", ms).end, "invalid_argument");
  }
  assert.equal(s.call("note/a scheduleEnd").end, "handler_error");
});

test("a call to an expired entity runs after its onExpire, which sees the state", async () => {
  const s = stage();
  assert.equal(s.call("lease/a take", "ann").end, '""');
  assert.equal(s.call("lease/a take", "bob").end, '"ann"');
  await s.pass(1_000);
  assert.equal(s.call("lease/a holder").end, '""');
  const calls = ["cem", "dan"].map((name) => s.call("lease/a take", name));
  await s.pass();
  assert.deepEqual(
    calls.map(({ end }) => end),
    ['""', '"cem"'],
  );
  assert.equal(sent(s).length, 1);
  assert.match(sent(s)[0]!, /bob/);
});

test("calls wait in order while onExpire runs", async () => {
  const s = stage();
  s.call("lease/a take", "ann");
  await s.pass(1_000);
  farewell = "sleep";
  const calls = ["bob", "cem", "dan"].map((name) => s.call("lease/a take", name));
  await s.pass(400);
  assert.deepEqual(
    calls.map(({ end }) => end),
    ["open", "open", "open"],
  );
  await s.pass(200);
  assert.deepEqual(
    calls.map(({ end }) => end),
    ['""', '"bob"', '"cem"'],
  );
  assert.equal(sent(s).length, 1);
});

test("while onExpire fails nobody begins the entity anew", async () => {
  const s = stage();
  s.call("lease/a take", "ann");
  await s.pass(1_000);
  farewell = "throw";
  const calls = ["bob", "cem"].map((name) => s.call("lease/a take", name));
  await s.pass();
  assert.deepEqual(
    calls.map(({ end }) => end),
    ["unavailable", "unavailable"],
  );
  farewell = "send";
  const later = s.call("lease/a take", "dan");
  await s.pass();
  assert.equal(later.end, '""');
  assert.match(sent(s)[0]!, /ann/);
});

test("what onExpire writes keeps nothing, and one that ends at once again ends", async () => {
  for (const what of ["write", "again"] as const) {
    const s = stage();
    s.call("lease/a take", "ann");
    await s.pass(1_000);
    farewell = what;
    const call = s.call("lease/a take", "bob");
    await s.pass();
    assert.equal(call.end, '""');
    assert.equal(s.call("lease/a holder").end, '"bob"');
    assert.deepEqual([...s.store.entity("lease/a").contents.entries(true)].length, 2);
  }
});

test("without a majority an expired entity begins anew only once its onExpire has run", async () => {
  const s = stage();
  s.call("lease/a take", "ann");
  await s.pass(1_000);
  s.store.degraded = true;
  assert.equal(s.call("lease/a take", "bob", { degradedAllowed: true }).end, "unavailable");
  assert.equal(s.call("lease/a holder").end, '""');
  assert.deepEqual(sent(s), []);
});

test("without a majority an onExpire that is not confirmed does not count as run", async () => {
  const s = stage();
  s.call("lease/a take", "ann");
  await s.pass(1_000);
  const confirmed = s.store.entity("lease/a").clone();
  s.call("lease/a look");
  await s.pass(0);
  assert.equal(sent(s).length, 1);
  s.store.degraded = true;
  s.store.confirmed = confirmed;
  assert.equal(s.call("lease/a take", "bob", { degradedAllowed: true }).end, "unavailable");
  s.store.confirmed = undefined;
  assert.equal(s.call("lease/a take", "bob", { degradedAllowed: true }).end, '""');
});
