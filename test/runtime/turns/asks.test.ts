/** Calls from inside turns that take no lock: what they carry, and what their failures become. */
import assert from "node:assert/strict";
import { test } from "node:test";
import * as fc from "fast-check";
import { defineFunction } from "../../../src/definition/define-function.ts";
import { crdt } from "../../../src/definition/kinds.ts";
import { isYounger } from "../../../src/runtime/turns/age.ts";
import { LatticeError, type ErrorCode } from "../../../src/model/error.ts";
import { TurnStage, type CallDetails } from "../../support/turn-stage.ts";

const store = defineFunction({
  autonomous: true,
  state: { sold: crdt.counter() },
  handlers: {
    async sell(ctx, by: number) {
      await ctx.sleep(10);
      ctx.state.sold.add(by);
      return ctx.state.sold.value;
    },
  },
  queries: { total: (ctx) => ctx.state.sold.value },
});
const shop = defineFunction({
  state: { asked: crdt.counter() },
  handlers: {
    async ask(ctx, key: string) {
      ctx.state.asked.add(1);
      return await ctx.get(store, key).sell(1);
    },
    read: (ctx, key: string) => ctx.get(store, key).total(),
    async askSoon(ctx, key: string) {
      return await ctx.get(store, key).with({ timeoutMs: 50 }).sell(1);
    },
    async catching(ctx, key: string) {
      try {
        return await ctx.get(store, key).sell(1);
      } catch (error) {
        return error instanceof LatticeError ? error.code : "other";
      }
    },
    self(ctx): Promise<unknown> {
      return ctx.get(shop, ctx.key).total();
    },
    sendAll(ctx, keys: string[]) {
      for (const key of keys) ctx.send(store, key).sell(1);
    },
    sendAndThrow(ctx) {
      ctx.send(store, "a").sell(1);
      throw new Error("no");
    },
    sendTooMany(ctx) {
      for (let i = 0; i < 2_000; i++) ctx.send(store, "a").sell(1);
    },
    sendBad(ctx) {
      ctx.send(store, "a").sell(new Set() as unknown as number);
    },
    sendNowhere(ctx) {
      ctx.send(stranger, "a").run();
    },
    who: (ctx) => ({ ...ctx.caller }),
    clock: (ctx) => [ctx.now(), ctx.random()],
  },
  queries: {
    total: (ctx) => ctx.state.asked.value,
    elsewhere: (ctx) => ctx.get(store, "a").total(),
  },
});
const stranger = defineFunction({ handlers: { run: () => 1 } });
const functions = { store, shop };

const nested = (ageTime: number, chain: string[]): CallDetails => ({ ageTime, ageId: "x", chain });

test("an ask carries its chain, age, protection and the time that is left", async () => {
  const s = new TurnStage(functions);
  const call = s.call("shop/a read", "b", {
    caller: "c",
    number: 4,
    path: "3",
    settled: 2,
    endsAt: 9,
  });
  await s.pass(20);
  assert.equal(call.end, "0");
  const [ask] = s.asks;
  assert.ok(ask !== undefined);
  assert.deepEqual(ask.metadata.chain, ["shop/a"]);
  const { caller, number, endsAt } = ask.metadata;
  assert.deepEqual([caller, number, endsAt], ["c", 4, 9]);
  assert.ok(ask.metadata.ageTime > 0);
  assert.equal(ask.metadata.ageId, "c:4");
  assert.equal(ask.timeoutMs, 30_000);
  s.call("shop/a askSoon", "b", nested(5, ["shop/z"]));
  assert.deepEqual(s.asks[1]?.metadata.chain, ["shop/z", "shop/a"]);
  assert.deepEqual([s.asks[1].metadata.ageTime, s.asks[1].timeoutMs], [5, 50]);
});

test("the entity is held until the answer, and queries go on", async () => {
  const s = new TurnStage(functions);
  s.call("shop/a ask", "b");
  s.call("shop/a ask", "c");
  assert.equal(s.call("shop/a total").end, "0");
  const elsewhere = s.call("shop/a elsewhere");
  await s.pass(30);
  assert.equal(elsewhere.end, "0");
  assert.deepEqual(s.ended.slice(-2), ["shop/a ask: 1", "shop/a ask: 1"]);
});

test("a chain that reaches an entity that it holds is refused at once, here and on arrival", async () => {
  const s = new TurnStage(functions);
  const self = s.call("shop/a self");
  await s.pass();
  assert.ok(self.outcome?.type === "failed");
  assert.match(self.outcome.error.message, /shop\/a is already held by this chain of calls/);
  const arriving = s.call("shop/a ask", "b", nested(1, ["store/x", "shop/a"]));
  assert.equal(arriving.end, "invalid_argument");
  const chain = Array.from({ length: 17 }, (_, i) => `shop/k${i}`);
  assert.equal(s.call("shop/a ask", "b", nested(1, chain)).end, "invalid_argument");
  const deep = s.call("shop/a ask", "b", nested(1, chain.slice(1)));
  await s.pass();
  assert.equal(deep.end, "handler_error");
  assert.equal(s.asks.length, 0);
});

test("ages are a total order over root calls", async () => {
  const age = fc.record({ ageTime: fc.nat(3), ageId: fc.constantFrom("a", "b", "c") });
  await fc.assert(
    fc.property(age, age, (a, b) => {
      const same = a.ageTime === b.ageTime && a.ageId === b.ageId;
      assert.equal(Number(isYounger(a, b)) + Number(isYounger(b, a)), same ? 0 : 1);
    }),
  );
});

test("a failed ask that may be tried again fails the turn alike, any other as handler_error", async () => {
  const become: [ErrorCode, string][] = [
    ["aborted", "aborted"],
    ["unavailable", "unavailable"],
    ["overloaded", "overloaded"],
    ["not_owner", "unavailable"],
    ["indeterminate", "indeterminate"],
    ["failed_precondition", "handler_error"],
    ["not_found", "handler_error"],
  ];
  for (const [code, end] of become) {
    const s = new TurnStage(functions);
    s.onAsk = () => Promise.reject(new LatticeError(code, "inner"));
    const call = s.call("shop/a ask", "b");
    const caught = s.call("shop/b catching", "b");
    await s.pass();
    assert.equal(call.end, end);
    assert.equal(caught.end, code === "aborted" ? code : `"${code}"`);
    assert.equal(s.call("shop/a total").end, "0");
  }
});

test("an ask ends with the turn that was cut off", async () => {
  const s = new TurnStage(functions);
  s.onAsk = () => new Promise(() => undefined);
  const call = s.call("shop/a ask", "b", { deadlineAt: s.node.clock.now() + 100 });
  await s.pass(150);
  assert.equal(call.end, "deadline_exceeded");
  assert.deepEqual(
    s.cancelledAsks.map(({ code }) => code),
    ["deadline_exceeded"],
  );
});

test("sends are part of the commit, in order, and a turn that throws sends nothing", () => {
  const s = new TurnStage(functions);
  s.call("shop/a sendAll", ["x", "y", "x"]);
  s.call("shop/a sendAndThrow");
  const { entries } = s.store.entity("shop/a").outbox;
  assert.deepEqual(
    entries.map(({ functionName, key, operation }) => `${functionName}/${key} ${operation}`),
    ["store/x sell", "store/y sell", "store/x sell"],
  );
  assert.equal(s.store.commits.length, 1);
});

test("sends that cannot be made fail the turn: too many, unusable, to nowhere", () => {
  const s = new TurnStage(functions);
  assert.equal(s.call("shop/a sendTooMany").end, "too_large");
  assert.equal(s.call("shop/a sendBad").end, "invalid_argument");
  assert.equal(s.call("shop/a sendNowhere").end, "handler_error");
  assert.equal(s.store.commits.length, 0);
});

test("a context knows who called", () => {
  const s = new TurnStage(functions);
  assert.equal(s.call("shop/a who").end, '{"type":"client","id":""}');
  const client = s.call("shop/a who", undefined, { caller: "c", number: 1 });
  assert.equal(client.end, '{"type":"client","id":"c"}');
  const asked = s.call("shop/a who", undefined, nested(1, ["shop/x", "store/y/z"]));
  assert.equal(asked.end, '{"type":"function","functionName":"store","key":"y/z"}');
  const sent = { caller: "@7k:store/y", number: 1, received: 1, outbox: true };
  assert.equal(
    s.call("shop/a who", undefined, sent).end,
    '{"type":"function","functionName":"store","key":"y"}',
  );
});

test("a context's time and chance are those of the platform", () => {
  const [first, second] = [new TurnStage(functions), new TurnStage(functions)];
  const run = first.call("shop/a clock").end;
  assert.equal(run, second.call("shop/a clock").end);
  const [now] = JSON.parse(run) as [number];
  assert.equal(now, first.node.clock.wallNow());
});
