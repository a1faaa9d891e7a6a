/** Plain calls wait for transactions, background work keeps its age, and deadlocks of the mix end. */
import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";
import {
  crdt,
  defineFunction,
  transaction,
  type StatelessContext,
} from "../../../src/entry/main.ts";
import { seededRandom } from "../../../src/platform/seeded-random.ts";
import { caseCount } from "../../support/is-thorough.ts";
import { openStage } from "./stage.ts";

/** A step is a rest in milliseconds, or a call with the steps of its handler. */
type Step = number | readonly [Way, key: string] | readonly [Way, key: string, Steps];
type Way = "plain" | "atomic" | "read";
type Steps = readonly Step[];

/** The keys whose plain handlers have begun. */
const runs: string[] = [];

async function walk(ctx: StatelessContext, steps: Steps): Promise<void> {
  for (const step of steps) {
    if (typeof step === "number") await ctx.sleep(step);
    else if (step[0] === "read") await ctx.get(room, step[1]).visits();
    else await ctx.get(room, step[1])[step[0]](step[2] ?? []);
  }
}

const room = defineFunction({
  state: { visits: crdt.counter() },
  handlers: {
    async plain(ctx, steps: Steps): Promise<void> {
      runs.push(ctx.key);
      await walk(ctx, steps);
      ctx.state.visits.add(1);
    },
    atomic: transaction(async (ctx, steps: Steps): Promise<void> => {
      await walk(ctx, steps);
      ctx.state.visits.add(1);
    }),
    joint(ctx, key: string): void {
      ctx.transact(room, key).state.visits.add(1);
    },
    async viaJoint(ctx, [own, other]: readonly [string, string]): Promise<void> {
      runs.push(ctx.key);
      await ctx.get(room, own).joint(other);
    },
    byTimer: (ctx, steps: Steps): void => void ctx.schedule("plain", { inMs: 10 }, steps),
    bySend: (ctx, steps: Steps): void => ctx.send(room, ctx.key).plain(steps),
    byTask: (ctx, steps: Steps): void => void ctx.start("visit", steps),
  },
  tasks: { visit: (task, steps: Steps): Promise<unknown> => task.call("plain", { input: steps }) },
  queries: { visits: (ctx) => ctx.state.visits.value },
});
const functions = { room };

async function open(t: TestContext, ids = ["a", "b", "c"]) {
  const stage = await openStage(t, functions, { ids });
  runs.length = 0;
  const at = (key: string) => stage.client.get("room", key);
  const keys: string[] = [];
  for (let n = 0; n < 6; n++) keys.push(stage.keyOn(ids[n % ids.length]!, "room", keys));
  return {
    ...stage,
    at,
    keys: keys as [string, string, string, string, string, string],
  };
}

const meetings: Record<string, (root: string, locked: string, other: string) => Step> = {
  "a plain call waits for the lock of a transaction": (_, locked) => ["plain", locked],
  "a plain call waits for the root of a transaction": (root) => ["plain", root],
  "a transaction that a plain handler calls waits for an older one": (_, locked, other) => [
    "atomic",
    other,
    [["plain", locked]],
  ],
};
for (const [name, stepOf] of Object.entries(meetings)) {
  test(name, async (t) => {
    const { at, keys, time, done } = await open(t);
    const [root, locked, slow, caller, other] = keys;
    const holding = at(root).atomic([
      ["plain", locked],
      ["plain", slow, [500]],
    ]);
    await time.sleep(50);
    await done(Promise.all([holding, at(caller).plain([stepOf(root, locked, other)])]));
    assert.equal(runs.filter((key) => key === caller).length, 1);
  });
}

test("a nested call whose ctx.transact meets an older transaction waits for it", async (t) => {
  const { at, time, done } = await open(t, ["a"]);
  const holding = at("root").atomic([["plain", "{t}2"], 500]);
  await time.sleep(50);
  await done(Promise.all([holding, at("caller").viaJoint(["{t}1", "{t}2"])]));
  assert.deepEqual(runs, ["{t}2", "caller"]);
});

/** In each, an older transaction holds `locked` and wants `held`, whose plain handler makes the step. */
for (const [name, stepOf] of Object.entries(meetings)) {
  test(`${name}, until that needs the caller's key`, async (t) => {
    const { at, keys, time, done } = await open(t);
    const [root, locked, held, other] = keys;
    const startedAt = time.now;
    const older = at(root).atomic([["plain", locked], 100, ["plain", held]]);
    await time.sleep(30);
    await done(Promise.all([older, at(held).plain([stepOf(root, locked, other)])]));
    assert.ok(time.now - startedAt < 1_000, `it took ${time.now - startedAt} ms`);
    assert.equal(await done(at(held).visits()), 2);
  });
}

test("a cycle ends that leads through the lock of a handler which waits for ctx.transact", async (t) => {
  const { at, time, done } = await open(t, ["a"]);
  const startedAt = time.now;
  const calls = [at("{t}held").plain([400, ["plain", "young"]])];
  await time.sleep(10);
  calls.push(at("{t}own").joint("{t}held"));
  await time.sleep(300);
  calls.push(at("young").plain([["plain", "{t}own"]]));
  await done(Promise.all(calls));
  assert.ok(time.now - startedAt < 1_500, `it took ${time.now - startedAt} ms`);
});

test("random mixes of plain calls, transactions and reads on a few keys all succeed", async (t) => {
  const { at, keys, time, done } = await open(t);
  for (let seed = 1; seed <= caseCount(80); seed++) {
    const random = seededRandom(seed);
    const below = (count: number): number => Math.floor(random() * count);
    const stepsOf = (free: readonly string[], depth: number): Steps =>
      Array.from({ length: below(depth + 1) }).flatMap((): Steps => {
        const key = free[below(free.length)]!;
        const rest = free.filter((other) => other !== key);
        return [
          below(20),
          [(["plain", "atomic", "read"] as const)[below(3)]!, key, stepsOf(rest, depth - 1)],
        ];
      });
    const calls = [];
    for (let n = 0; n < 8; n++) {
      const key = keys[below(keys.length)]!;
      const steps = stepsOf(
        keys.filter((other) => other !== key),
        2,
      );
      calls.push(at(key).with({ timeoutMs: 8_000 })[below(2) === 0 ? "plain" : "atomic"](steps));
      await time.sleep(below(10));
    }
    await assert.doesNotReject(done(Promise.all(calls)), `seed ${seed}`);
  }
});

for (const way of ["byTimer", "bySend", "byTask"] as const) {
  test(`work that is begun ${way} keeps its age, and so wins a cycle that forms at every attempt`, async (t) => {
    const { at, time, done } = await open(t, ["a"]);
    // The rivals take the shop before the work's handler makes its call, and then need its key.
    let isOver = false as boolean;
    const rival = async (): Promise<void> => {
      while (!isOver) await at("shop").plain([["read", "any"], 200, ["plain", "work"]]);
    };
    const rivals = [rival(), rival()];
    await time.sleep(50);
    await done(at("work")[way]([300, ["plain", "shop"], ["plain", "proof"]]));
    await time.sleep(20_000);
    const isDone = runs.includes("proof");
    isOver = true;
    await done(Promise.all(rivals));
    assert.ok(isDone, "the work has starved");
  });
}
