/** Handlers run on changes that still wait for their decisions (rule T13), and the most wanted key decides (rule T14). */
import assert from "node:assert/strict";
import { test } from "node:test";
import type { Step } from "../../../src/wire/step-messages.ts";
import { code, openSeats, seat, type Context } from "./seats.ts";
import { coordinatorOf, intercept, keysWithIntents } from "./stall.ts";

/** Opens three nodes with a key each. The answers of the payee's node to `prepare` wait until they are let go. */
async function openHeld() {
  const seats = await openSeats(3, { hasDisks: true }, { bucket: undefined });
  const [payer, payee, other] = [seats.keyOn("a"), seats.keyOn("b"), seats.keyOn("c")];
  const held: { step: Step; send: () => void }[] = [];
  const stopHolding = intercept(seats.node("b"), (step, send) =>
    step.type === "prepared" ? void held.push({ step, send }) : send(),
  );
  const client = await seats.connect();
  const answers: unknown[] = [];
  const call = (body: (ctx: Context) => unknown, key = payer) =>
    client
      .get("seat", key)
      .plainly(code(body))
      .then((answer) => void answers.push(answer));
  const pay = async (ctx: Context) => {
    ctx.state.price.add(-1);
    await ctx.get(seat, payee).add(1);
    return ctx.state.price.value;
  };
  return { ...seats, payer, payee, other, held, stopHolding, answers, call, pay };
}

test("the next handlers run on a waiting change, but nothing of them leaves before it is decided", async () => {
  const {
    run,
    time,
    prices,
    payer,
    payee,
    other,
    held,
    stopHolding,
    answers,
    call,
    pay,
    ...seats
  } = await openHeld();
  const seen: number[] = [];
  const effects: string[] = [];
  const calls = [call(pay)];
  await time.sleep(50);
  calls.push(
    call((ctx) => {
      seen.push(ctx.state.price.value);
      ctx.send(seat, other).add(7);
      ctx.afterCommit(() => void effects.push("sent"));
      return "sent";
    }),
    call((ctx) => {
      seen.push(ctx.state.price.value);
      ctx.fail("failed_precondition", "no");
    }).catch(() => void answers.push("refused")),
    seats
      .get(payer)
      .price()
      .then((price) => void effects.push(`read ${price}`)),
  );
  await time.sleep(200);
  assert.deepEqual([seen, answers, effects, await prices([other])], [[-1, -1], [], [], [0]]);
  stopHolding();
  for (const { send } of held) send();
  await run(Promise.all(calls));
  await time.sleep(200);
  assert.deepEqual(answers, [-1, "sent", "refused"]);
  assert.deepEqual(effects.sort(), ["read -1", "sent"]);
  assert.deepEqual(await prices([payer, payee, other]), [-1, 1, 7]);
  seats.assertNoDefects();
});

test("a change that fails takes those behind it along, and all run again once, in their order", async () => {
  const {
    run,
    time,
    prices,
    payer,
    payee,
    other,
    held,
    stopHolding,
    answers,
    call,
    pay,
    ...seats
  } = await openHeld();
  let sentCount = 0;
  const send = (ctx: Context) => {
    ctx.send(seat, other).add(1);
    ctx.afterCommit(() => void (sentCount += 1));
    return `after ${ctx.state.price.value}`;
  };
  const calls = [call(pay), call(send), call(pay), call(send)];
  await time.sleep(200);
  assert.equal(held.length, 1, "the second intent waits behind the first");
  stopHolding();
  const { commitment } = coordinatorOf(seats.node("a"));
  commitment.lost("b");
  await run(Promise.all(calls));
  await time.sleep(200);
  assert.equal(commitment.shares.cutCount, 3);
  assert.deepEqual(answers, [-1, "after -1", -2, "after -2"]);
  assert.deepEqual([...(await prices([payer, payee, other])), sentCount], [-2, 2, 2, 2]);
  seats.assertNoDefects();
});

test("the payers of a hot payee store the intents, and their transactions share its syncs", async () => {
  const { run, time, prices, payee, stopHolding, call, pay, ...seats } = await openHeld();
  stopHolding();
  const payers = Array.from({ length: 40 }, (_, at) => seats.keyOn("a", `p${at}-`));
  let decideCount = 0;
  intercept(
    seats.node("a"),
    ({ type }, send) => ((decideCount += Number(type === "decide")), send()),
  );
  const msOf = async (keys: string[]): Promise<number> => {
    const startedAt = time.now;
    await run(Promise.all(keys.map((key) => call(pay, key))));
    return time.now - startedAt;
  };
  const aloneMs = await msOf(payers.slice(0, 1));
  assert.equal(decideCount, 0);
  assert.ok((await msOf(payers)) < (aloneMs * payers.length) / 3);
  assert.ok(decideCount > payers.length / 2);
  assert.deepEqual(await prices([payee, ...payers]), [41, -2, ...payers.slice(1).map(() => -1)]);
  await time.sleep(5_000);
  for (const id of seats.ids) {
    assert.deepEqual(keysWithIntents(seats.node(id)), []);
    assert.ok(coordinatorOf(seats.node(id)).commitment.isIdle);
  }
  seats.assertNoDefects();
});
