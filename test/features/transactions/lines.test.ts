/** Handlers run on changes that still wait for their decisions (rule T13), and the most wanted key decides (rule T14). */
import assert from "node:assert/strict";
import { test } from "node:test";
import type { Step } from "../../../src/wire/step-messages.ts";
import { codeOf } from "./scripts.ts";
import { code, log, openSeats, seat, type Context, type desk } from "./seats.ts";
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

const peek = code((ctx) => ctx.state.price.value);
const note = code((ctx) => ctx.get(log, "log").add(ctx.state.price.value + 10));
const uses: Record<string, (ctx: Context, doomed: string, third: string) => Promise<unknown>> = {
  "its own key": (ctx, doomed) => ctx.get(seat, doomed).plainly(note),
  "the key of a call": async (ctx, doomed) =>
    ctx.get(log, "log").add(Number(await ctx.get(seat, doomed).plainly(peek)) + 10),
  "the key of a caller": (ctx, doomed, third) =>
    ctx.get(seat, doomed).plainly(
      code((own) => {
        const { value } = own.state.price;
        return own.get(seat, third).plainly(code((last) => last.get(log, "log").add(value + 10)));
      }),
    ),
  "a key that a sleep has released": async (ctx, doomed) => {
    const price = Number(await ctx.get(seat, doomed).plainly(peek));
    await ctx.sleep(1);
    ctx.send(log, "log").add(price + 10);
  },
};

for (const [where, use] of [...Object.entries(uses), ["its root", undefined] as const]) {
  test(`no commit follows from a change to ${where} that is undone`, async () => {
    const { run, time, node, payer, payee, other, stopHolding, call, pay, ...seats } =
      await openHeld();
    const doomed = node("a")
      .get<typeof seat>("seat", payer)
      .with({ timeoutMs: 300 })
      .plainly(code(pay));
    const failed = assert.rejects(doomed, { code: "deadline_exceeded", indeterminate: false });
    await time.sleep(50);
    stopHolding();
    const third = seats.keyOn("b", "third");
    const used = use
      ? call((ctx) => use(ctx, payer, third), other)
      : seats.get(payer).plainly(note);
    await run(Promise.all([failed, used]));
    await time.sleep(500);
    assert.deepEqual(await seats.prices([payer, payee]), [0, 0]);
    assert.equal(await run(node("a").get<typeof log>("log", "log").price()), 10);
    seats.assertNoDefects();
  });
}

test("a refusal that is undone lets no later call of its client pass", async () => {
  const { run, time, node, payer, stopHolding, answers, call, pay, ...seats } = await openHeld();
  const paid = seats.get(payer).plainly(code(pay));
  await time.sleep(50);
  const calls = [
    call((ctx) => (ctx.state.price.add(1), "first")),
    call((ctx) => ctx.fail("failed_precondition", "no")).catch((error: unknown) =>
      answers.push(codeOf(error)),
    ),
  ];
  await time.sleep(50);
  stopHolding();
  coordinatorOf(node("a")).commitment.lost("b");
  calls.push(call((ctx) => (ctx.state.price.add(1), "last")));
  await run(Promise.all([paid, ...calls]));
  assert.deepEqual(answers, ["first", "failed_precondition", "last"]);
});

test("an idempotency key is not refused for a call that is undone", async () => {
  const { run, time, payer, stopHolding, pay, ...seats } = await openHeld();
  const keyed = (timeoutMs: number) => seats.get(payer).with({ idempotencyKey: "once", timeoutMs });
  const failed = assert.rejects(keyed(300).plainly(code(pay)), { code: "deadline_exceeded" });
  await time.sleep(50);
  stopHolding();
  const [, answer] = await run(Promise.all([failed, keyed(5_000).plainly(peek)]));
  assert.equal(answer, 0);
});

test("a query waits for few of the intents that are to come for a hot key", async () => {
  const { run, time, node, payee, stopHolding, ...seats } = await openHeld();
  stopHolding();
  const pay = code((ctx) => ctx.get(seat, payee).add(1));
  const desks = Array.from({ length: 30 }, (_, at) => seats.keyOn("a", `d${at}-`, "", "desk"));
  let paidCount = 0;
  const paid = desks.map((key) =>
    node("a")
      .get<typeof desk>("desk", key)
      .atomically(pay)
      .then(() => (paidCount += 1)),
  );
  await run(Promise.race(paid));
  await time.sleep(20);
  const before = paidCount;
  assert.ok((await run(seats.get(payee).price())) <= before + 4 && before < 20);
  await run(Promise.all(paid));
});

test("no handler begins on a change whose intent goes into a ledger", async () => {
  const seats = await openSeats(3);
  const payee = seats.keyOn("b");
  let runCount = 0;
  const pay = code((ctx) => ((runCount += 1), ctx.get(seat, payee).add(1)));
  const desks = Array.from({ length: 20 }, (_, at) => seats.keyOn("a", `d${at}-`, "", "desk"));
  const at = (key: string) => seats.node("a").get<typeof desk>("desk", key);
  await seats.run(Promise.all(desks.map((key) => at(key).atomically(pay))));
  assert.deepEqual([runCount, await seats.prices([payee])], [20, [20]]);
});

test("a transaction that is stuck at a hot payee locks none of the payers behind it", async () => {
  const { run, time, node, other, stopHolding, pay, ...seats } = await openHeld();
  stopHolding();
  intercept(node("c"), ({ type }, send) => type === "apply" || send());
  coordinatorOf(node("c")).verdictOn = () => Promise.resolve("open");
  coordinatorOf(node("c")).commitment.decisions.sweep = () => undefined;
  await run(seats.get(other).plainly(code(pay)));
  const payers = Array.from({ length: 10 }, (_, at) => seats.keyOn("a", `p${at}-`));
  const paid = payers.map((key) => seats.get(key).with({ timeoutMs: 3_000 }).plainly(code(pay)));
  const ends = await run(Promise.allSettled(paid));
  assert.ok(ends.every(({ status }) => status === "rejected"));
  await time.sleep(1_000);
  assert.deepEqual(keysWithIntents(node("a")), []);
  await assert.rejects(run(seats.prices([seats.payee])), /a transaction that waits for a node/);
  assert.deepEqual(new Set(await seats.prices(payers)), new Set([0]));
});

test("a node leaves only after the answer to a root whose payee decides", async () => {
  const { run, time, node, payer, payee, stopHolding, pay, ...seats } = await openHeld();
  stopHolding();
  let delayedCount = 0;
  intercept(node("b"), ({ type }, send) =>
    type === "apply" ? ((delayedCount += 1), void time.sleep(150).then(send)) : send(),
  );
  let doneCount = 0;
  const input = code((ctx) => {
    ctx.afterCommit(() => void (doneCount += 1));
    return pay(ctx);
  });
  const payers = Array.from({ length: 10 }, (_, at) => seats.keyOn("a", `${payer}-${at}-`));
  const paid = Promise.all(payers.map((key) => seats.get(key, "c").plainly(input)));
  await time.sleep(100);
  assert.ok(delayedCount > 0);
  await run(Promise.all([paid, seats.cluster.leave("a")]));
  assert.deepEqual([doneCount, await run(seats.get(payee, "b").price())], [10, 10]);
});

test("the payers of a hot payee store the intents, and their transactions share its syncs", async () => {
  const { run, time, prices, payee, stopHolding, call, pay, ...seats } = await openHeld();
  stopHolding();
  const payers = Array.from({ length: 40 }, (_, at) => seats.keyOn("a", `p${at}-`));
  let decideCount = 0;
  intercept(seats.node("a"), ({ type }, send) => {
    if (type === "decide") decideCount += 1;
    send();
  });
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

test("a payee is asked to decide only once the intent of its payer is safe", async () => {
  const { run, time, node, stopHolding, call, pay, ...seats } = await openHeld();
  stopHolding();
  const { shares } = coordinatorOf(node("a")).commitment;
  const prepare = shares.prepare.bind(shares);
  const safe = new Set<string>();
  shares.prepare = (share, decider, onStored) =>
    prepare(share, decider, {
      isUnattended: false,
      confirmed: (end) =>
        void time.sleep(20).then(() => {
          safe.add(share.attempt);
          onStored.confirmed(end);
        }),
    });
  const wereSafe: boolean[] = [];
  intercept(node("a"), (step, send) => {
    if (step.type === "decide") wereSafe.push(safe.has(step.attempt));
    send();
  });
  await run(
    Promise.all(Array.from({ length: 10 }, (_, at) => call(pay, seats.keyOn("a", `p${at}-`)))),
  );
  assert.deepEqual(new Set(wereSafe), new Set([true]));
});
