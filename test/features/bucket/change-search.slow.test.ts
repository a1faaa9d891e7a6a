/** Stepping back through the changes of a key. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { crdt, defineFunction } from "../../../src/entry/main.ts";
import { openBank, prod } from "./bank.ts";

const page = defineFunction({
  state: { title: crdt.register(""), rows: crdt.table<string>() },
  handlers: {
    name: (ctx, title: string) => ctx.state.title.set(title),
    edit: (ctx, text: string) => ctx.state.rows.set("only", text),
    erase: (ctx) => ctx.delete(),
    fade: (ctx) => ctx.expireIn(5_000),
  },
});
const home = { functionName: "page", key: "home" };
const bucket = { url: prod, everyMs: 1_000 };

async function site() {
  const bank = await openBank({ buggify: { tombstoneMs: 3_000, watermarkLagMs: 1_000 } }, { page });
  const { time, node } = bank;
  await bank.start(["a"], { bucket });
  const pass = async (instantCount: number): Promise<void> => {
    for (let left = instantCount; left > 0; left--) {
      await time.settled(bank.get(`a${left % 24}`).deposit(1));
      await time.sleep(1_000);
    }
  };
  await pass(3);
  return {
    ...bank,
    pass,
    handle: () => node().get<typeof page>("page", "home"),
    search: (at?: number, isBefore?: boolean) =>
      time.settled(node().bucket.lastChange(at ? { ...home, time: at } : home, isBefore)),
    textAt: async (at: number): Promise<string> => {
      const { entry } = await time.settled(node().bucket.stateAt({ ...home, time: at }));
      const rows = [...(entry?.rows?.["rows"] ?? [])].map(([, text]) => text as string);
      return entry === undefined ? "none" : [entry.state["title"] as string, ...rows].join();
    },
  };
}

test("each change is found once, at the instant that saved it", async () => {
  const { time, cluster, handle, pass, search, textAt, stop, start } = await site();
  for (const step of [
    ...["A", "B", "A", "A"].map((title) => () => handle().name(title)),
    ...["x", "y"].map((text) => () => handle().edit(text)),
    () => handle().erase(),
  ]) {
    await time.settled<unknown>(step());
    await pass(3);
  }
  while (cluster.life("a").node!.parts.counts.reaped === 0) await pass(10);
  await pass(3);
  await time.settled(handle().name("C"));
  await stop(["a"]);
  await start(["b"], { bucket });
  cluster.life("b").platform.jumpWallClock(3_600_000);
  await time.settled(handle().fade());
  await pass(20);

  const changes = [];
  for (let step = await search(); step.found !== "oldest";) {
    const { at, found } = step;
    if (found === "change") changes.unshift(`${await textAt(at - 1)}>${await textAt(at)}`);
    step = await search(at, found === "change");
  }
  assert.equal(changes.join(" "), "none>A A>B B>A A>A,x A,x>A,y A,y>none none>C C>none");
});

test("the instants since a change are skipped, not read", async () => {
  const { time, node, handle, pass, search, textAt } = await site();
  await time.settled(handle().name("A"));
  await pass(500);
  const { requests } = node().figures().bucket!;
  const { at } = await search();
  const count = node().figures().bucket!.requests - requests;
  assert.deepEqual([await textAt(at - 1), await textAt(at)], ["none", "A"]);
  assert.ok(count < 70, `${count} requests`);
});

test("a search through writes that change nothing pauses, and goes on", async () => {
  const { time, handle, search, textAt } = await site();
  for (let count = 0; count < 70; count++) {
    await time.settled(handle().name("A"));
    await time.sleep(1_000);
  }
  let step = await search();
  assert.equal(step.found, "nothing");
  while (step.found === "nothing") step = await search(step.at);
  assert.deepEqual([await textAt(step.at - 1), await textAt(step.at)], ["none", "A"]);
});
