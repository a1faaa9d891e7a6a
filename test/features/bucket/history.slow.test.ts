/** Earlier instants: copies that start from them, rewinds, and what is kept of them. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { searcherOf } from "../../../src/client/searcher.ts";
import { crdt, defineFunction, event, internal, on } from "../../../src/entry/main.ts";
import { chainLimits } from "../../../src/features/bucket/saving/next-instant.ts";
import { isoTime } from "../../../src/platform/iso-time.ts";
import { account, money, names, openBank, prod, type Bank } from "./bank.ts";
import { lowerLimits } from "./lower-limits.ts";

const trial = "s3://simulated/trial";
const dueMs = 60_000;
const effects: string[] = [];

const order = defineFunction({
  state: { lines: crdt.map<number>(), text: crdt.text(), visits: crdt.counter() },
  index: { visits: (state) => state.visits.value },
  events: { placed: event() },
  tasks: {
    async ship(task) {
      await task.sleep("wait", dueMs);
      await task.step("ship", () => void effects.push("task"));
    },
  },
  handlers: {
    put(ctx, sku: string) {
      ctx.state.lines.set(sku, 1);
      ctx.state.text.insert(0, sku);
      ctx.state.visits.add(1);
    },
    plan(ctx) {
      ctx.start("ship");
      ctx.schedule("remind", { inMs: dueMs });
      ctx.expireIn(3 * dueMs);
    },
    place(ctx) {
      ctx.emit("placed");
      ctx.send(mailer, "main").mail("send");
    },
    remind: internal(() => void effects.push("timer")),
  },
  onExpire: () => void effects.push("expiry"),
  queries: {
    show: ({ state }) => [[...state.lines.keys()].join(), String(state.text), state.visits.value],
    taskCount: (ctx) => ctx.tasks().length,
  },
});
const mailer = defineFunction({
  state: { count: crdt.counter() },
  follows: [on(order.events.placed, () => "main", "hear")],
  handlers: {
    mail: (ctx, what: string) => ctx.state.count.add(effects.push(what)),
    hear: internal((ctx) => ctx.state.count.add(effects.push("event"))),
  },
});
const room = defineFunction({
  state: { rows: crdt.table<string, number>() },
  handlers: {
    say({ state: { rows } }, count: number) {
      for (let left = count; left > 0; left--) rows.set(rows.size, "x".repeat(500));
    },
  },
  queries: { size: (ctx) => ctx.state.rows.size },
});

async function shop(options: Parameters<typeof openBank>[0] = {}) {
  effects.length = 0;
  const bank = await openBank(options, { order, mailer, room });
  await bank.start(["a"]);
  const { time } = bank;
  return {
    ...bank,
    order: (key: string, id?: string) => bank.node(id).get<typeof order>("order", key),
    room: (key: string, id?: string) => bank.node(id).get<typeof room>("room", key),
    /** Makes a call, waits until it is saved, and returns a time at which it is the last. */
    async saved(call: Promise<unknown>): Promise<number> {
      await time.settled(call);
      await time.sleep(12_000);
      return time.wallNow;
    },
  };
}

function rewind({ time, node }: Bank, name: string, to: number, as?: string) {
  const [functionName = "", key = ""] = name.split("/");
  return time.settled(node().bucket.rewind({ functionName, key, time: to }, as));
}

for (const [kept, hasDisks, bucket] of [
  ["its bucket", false, trial],
  ["its data folders", true, undefined],
] as const) {
  test(`a copy holds all that would run by itself until it is let go, also in ${kept}`, async () => {
    const bank = await shop({ hasDisks });
    const { time } = bank;
    await time.settled(bank.order("one").put("tea"));
    const at = isoTime(await bank.saved(bank.order("one").plan()));
    await bank.saved(bank.order("one").put("milk"));
    await time.sleep(10 * dueMs);
    assert.deepEqual(effects.splice(0).sort(), ["expiry", "task", "timer"]);

    const copy = ["x", "y", "z"];
    // The copy is even told to join production.
    const options = { bucket, from: { url: prod, at }, join: [...copy, "a"] };
    await bank.start(copy, options);
    await time.settled(bank.order("one", "x").place());
    for (const end of ["none", "stop", "kill"]) {
      if (end === "stop") await bank.stop(copy);
      if (end === "kill") bank.kill(copy);
      if (!bank.cluster.running().some(({ identity }) => identity.id === "x"))
        await bank.start(copy, options);
      await time.sleep(5 * dueMs);
      const one = bank.order("one", "y");
      const seen = await time.settled(Promise.all([one.show(), one.taskCount()]));
      assert.deepEqual([seen, effects], [[["tea", "tea", 1], 1], []]);
    }
    const search = searcherOf<{ order: typeof order }>(bank.node("z").reader);
    assert.equal((await time.settled(Promise.resolve(search.total("order")))).count, 1);
    assert.equal(bank.node("a").figures().members.length, 1);

    assert.equal(await time.settled(bank.node("z").bucket.resume()), true);
    await time.sleep(dueMs);
    // The key has expired long ago, and its timer and task with it.
    assert.deepEqual(effects.splice(0).sort(), ["event", "expiry", "send"]);
    bank.kill(copy);
    await bank.start(copy, options);
    assert.equal(bank.node("x").figures().heldAt, undefined);
    bank.assertNoDefects();
  });
}

test("the timers and tasks of a copy run once it is let go", async () => {
  const bank = await shop();
  await bank.saved(bank.order("one").plan());
  bank.kill(["a"]);
  await bank.start(["x"], { bucket: trial, from: prod });
  await bank.time.sleep(1.5 * dueMs);
  assert.deepEqual(effects, []);
  await bank.time.settled(bank.node().bucket.resume());
  await bank.time.sleep(15_000);
  assert.deepEqual(effects.sort(), ["task", "timer"]);
});

test("a rewind puts the fields back and leaves timers and tasks, and a fork has none", async () => {
  const bank = await shop();
  const { time } = bank;
  const before = await bank.saved(bank.order("one").put("tea"));
  await time.settled(bank.order("one").plan());
  const planned = await bank.saved(bank.order("one").put("milk"));
  await rewind(bank, "order/one", planned, "copy");
  await rewind(bank, "order/one", before);
  const show = (key: string) => time.settled(bank.order(key).show());
  assert.deepEqual(await show("one"), ["tea", "tea", 1]);
  assert.deepEqual(await show("copy"), ["tea,milk", "milktea", 2]);
  await assert.rejects(rewind(bank, "order/one", before, "copy"), { code: "already_exists" });
  await assert.rejects(rewind(bank, "order/copy", before), /had no state at/);
  await time.sleep(4 * dueMs);
  assert.deepEqual(effects.sort(), ["expiry", "task", "timer"]);

  await rewind(bank, "order/one", planned);
  assert.deepEqual(await show("one"), ["tea,milk", "milktea", 2]);
});

test("a time that is not kept is refused with the range that is", async () => {
  const bank = await shop();
  const now = await bank.saved(bank.order("one").put("tea"));
  const refusal = { code: "not_found", message: /it keeps 2026.* to 2026/ };
  for (const to of [0, now + 3_600_000])
    await assert.rejects(rewind(bank, "order/one", to), refusal);
  const from = { url: prod, at: "2001-01-01T00:00Z" };
  assert.match(await bank.refusal("x", { bucket: trial, from }), refusal.message);
  assert.match(await bank.refusal("y", { from: "s3://simulated/typo", bucket: trial }), /no saved/);
});

test("of a large table only the new rows are uploaded, and it can be loaded and rewound", async (t) => {
  lowerLimits(t, chainLimits, { checkpointEvery: 6 });
  const bank = await shop();
  const { time } = bank;
  for (let count = 0; count < 4; count++) await bank.saved(bank.room("main").say(800));
  const uploaded = (): number => bank.node().figures().bucket!.uploadedBytes;
  const times = [];
  const sizes = [];
  for (let count = 0; count < 8; count++) {
    const before = uploaded();
    times.push(await bank.saved(bank.room("main").say(1)));
    sizes.push(uploaded() - before);
  }
  assert.ok(sizes.filter((bytes) => bytes > 5_000).length <= 1, sizes.join());
  bank.kill(["a"]);
  await bank.start(["x"]);
  assert.equal(await time.settled(bank.room("main").size()), 3_208);
  await rewind(bank, "room/main", times[4]!);
  assert.equal(await time.settled(bank.room("main").size()), 3_205);
});

test("a change uploads its key and no other, also after a failover", async () => {
  const bank = await openBank();
  const { time } = bank;
  const ids = ["a", "b", "c"];
  await bank.start(ids);
  const note = (): string => Array.from({ length: 500 }, () => time.random().toString(36)).join();
  await time.settled(Promise.all(names.map((name) => bank.get(name).write(note()))));
  await time.sleep(60_000);
  const dataBytes = (): number =>
    bank.keysIn("prod/data/").reduce((sum, key) => sum + bank.bucket.objects.get(key)!.length, 0);
  const all = dataBytes();
  bank.kill(["b"]);
  await time.sleep(5_000);
  await time.settled(bank.get("a0", "a").deposit(1));
  await time.sleep(30_000);
  const added = dataBytes() - all;
  assert.ok(added > 0 && added < (1.5 * all) / names.length, `${added} of ${all} bytes`);
});

test("old instants are removed, the objects of an instant stay few, and the newest is kept", async (t) => {
  lowerLimits(t, chainLimits, { checkpointEvery: 5, checkpointsMax: 4 });
  const bank = await openBank();
  const { time } = bank;
  await bank.start(["a"], { bucket: { url: prod, everyMs: 1_000, keepMs: 60_000 } });
  await bank.fund();
  for (let round = 0; round < 400; round++) {
    await time.settled(bank.get(names[round % names.length]!).deposit(1));
    await time.sleep(1_000);
  }
  assert.ok(bank.keysIn("prod/instants/").length < 100);
  assert.ok(bank.keysIn("prod/data/").length < 200);
  const { oldestAt } = bank.node().figures().bucket!;
  assert.ok(oldestAt! <= time.wallNow - 60_000);
  await rewind(bank, "account/a0", oldestAt!, "old");
  await time.sleep(600_000);
  assert.equal(bank.keptInstants().length, 1);
  assert.ok(bank.keysIn("prod/instants/").length <= 3);
  assert.ok(bank.keysIn("prod/data/").length <= 20);
  bank.kill(["a"]);
  await bank.start(["x"]);
  assert.equal(await bank.total(), money + 400);
});

test("a key that is rewound to before a migration is migrated again", async () => {
  const bank = await shop();
  const before = await bank.saved(bank.get("a0").deposit(5));
  const next = defineFunction({
    version: 2,
    state: { ...account.state, cents: crdt.register(0) },
    migrate: (state) => state.cents.set(100 * state.balance.value),
    handlers: { deposit: ({ state }, amount: number) => state.cents.set(100 * amount) },
    queries: { cents: (ctx) => ctx.state.cents.value },
  });
  await bank.node().reload({ account: next });
  const a0 = bank.node().get<typeof next>("account", "a0");
  await bank.time.settled(a0.deposit(1));
  await rewind(bank, "account/a0", before);
  assert.equal(await bank.time.settled(a0.cents()), 500);

  const state = { cents: next.state.cents };
  await bank
    .node()
    .reload({ account: defineFunction({ version: 2, state, handlers: { look: () => 0 } }) });
  await assert.rejects(rewind(bank, "account/a0", before), /the running code lacks: balance/);
});

test("a rewind offers an undo only if that brings back what it has replaced", async () => {
  const bank = await shop();
  const { time, get } = bank;
  const good = await bank.saved(get("a0").write("good"));
  await time.settled(get("a0").write("unsaved"));
  const { undoAt } = await rewind(bank, "account/a0", good);
  await rewind(bank, "account/a0", undoAt!);
  assert.equal(await time.settled(get("a0").note()), "unsaved");
  await time.settled(get("a0").close("a1"));
  assert.equal((await rewind(bank, "account/a0", good)).undoAt, undefined);
  bank.bucket.onRequest = ({ method }) => (method === "put" ? "fail" : undefined);
  assert.equal((await rewind(bank, "account/a0", good)).undoAt, undefined);
});
