/** Timers, expiry and tasks of lost keys, and those of surviving keys that call lost ones. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { crdt, defineFunction } from "../../../src/entry/main.ts";
import { recoveries, setUp } from "./site.ts";

const tally = defineFunction({
  state: { count: crdt.counter() },
  handlers: { add: (ctx) => ctx.state.count.add(1) },
  queries: { count: (ctx) => ctx.state.count.value },
});

interface Plan {
  readonly inMs: number;
  readonly to: string;
}

/** Each handler adds to a tally later. */
const planner = defineFunction({
  whenSplit: "serve",
  state: { to: crdt.register("") },
  tasks: {
    async wait(task, { inMs, to }: Plan): Promise<void> {
      await task.sleep("wait", inMs);
      await task.call("ring", { input: to });
    },
  },
  handlers: {
    timers: (ctx, { inMs, to }: Plan): void => void ctx.schedule("ring", { inMs }, to),
    expiry(ctx, { inMs, to }: Plan): void {
      ctx.state.to.set(to);
      ctx.expireIn(inMs);
    },
    tasks: (ctx, plan: Plan): void => void ctx.start("wait", plan),
    ring: (ctx, to: string): void => ctx.send(tally, to).add(),
  },
  onExpire: (ctx): void => ctx.send(tally, ctx.state.to.value).add(),
});

const reports = {
  timers: [/Timers and tasks that ran since then run again/, /timers, .* are lost too/],
  expiry: [/onExpire may run early or again/, /onExpire does not run/],
  tasks: [/Timers and tasks that ran since then run again/, /tasks .* are lost too/],
} as const;
const kinds = ["timers", "expiry", "tasks"] as const;

for (const { way, hasBucket } of recoveries)
  test(`timers, expiry and tasks, ${way}: each runs once, or as forget says`, async () => {
    const site = await setUp({ hasBucket, functions: { tally, planner } });
    const { time } = site;
    const keys = (name: string) => [true, false].map((isLost) => site.keysOf(name, isLost));
    const [[lostPlanners, keptPlanners], [lostTallies, keptTallies]] = [
      keys("planner"),
      keys("tally"),
    ];
    const plan = async (kind: (typeof kinds)[number], isLost: boolean, inMs: number) => {
      const key = (isLost ? lostPlanners : keptPlanners)!.pop()!;
      const to = (isLost ? keptTallies : lostTallies)!.pop()!;
      await site.node("a").get<typeof planner>("planner", key)[kind]({ inMs, to });
      return () => site.node("a").get<typeof tally>("tally", to).count();
    };
    const planAll = (isLost: boolean, inMs: number) =>
      time.settled(Promise.all(kinds.map((kind) => plan(kind, isLost, inMs))));
    const planned = {
      ranBeforeTheLoss: await planAll(true, 17_000),
      dueAfterTheLoss: await planAll(true, 24_000),
      ofSurvivors: await planAll(false, 24_000),
    };
    await site.saveForTheLastTime();
    await time.sleep(5_000);
    site.lose();
    await time.sleep(10_000);
    const said = await site.bringBack();
    await time.sleep(30_000);
    const counts = (name: keyof typeof planned) =>
      time.settled(Promise.all(planned[name].map((count) => count())));
    assert.deepEqual(await counts("ranBeforeTheLoss"), hasBucket ? [2, 2, 2] : [1, 1, 1]);
    assert.deepEqual(await counts("dueAfterTheLoss"), hasBucket ? [1, 1, 1] : [0, 0, 0]);
    assert.deepEqual(await counts("ofSurvivors"), [1, 1, 1]);
    for (const kind of kinds) assert.match(said, reports[kind][hasBucket ? 0 : 1]);
    site.assertNoDefects();
  });
