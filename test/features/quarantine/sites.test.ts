/** User code other than handlers is blamed by name, held back on the next node, and runs after a release. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { searcherOf } from "../../../src/client/searcher.ts";
import { crdt, defineFunction, event, on } from "../../../src/entry/main.ts";
import { quarantineFeature } from "../../../src/features/quarantine/feature.ts";
import { anybody } from "../../../src/runtime/clients/access.ts";
import { Stage } from "./stage.ts";

function functionsWith(ran: (site: string) => void, version: number) {
  const ledger = defineFunction({
    version,
    state: { total: crdt.counter() },
    events: { added: event<number>() },
    index: { total: ({ total }) => (ran("[index]"), total.value) },
    migrate: () => ran("[migrate]"),
    tasks: {
      async audit(task) {
        await task.step("count", () => ran("[task audit]"));
      },
    },
    handlers: {
      add(ctx): void {
        ctx.state.total.add(1);
        ctx.emit("added", 1);
        ctx.start("audit");
      },
    },
  });
  const mirror = defineFunction({
    state: { total: crdt.counter() },
    follows: [on(ledger.events.added, () => (ran("[route to mirror]"), "all"), "add")],
    handlers: { add: (ctx, amount: number) => ctx.state.total.add(amount) },
  });
  return { ledger, mirror };
}

for (const site of ["[index]", "[migrate]", "[task audit]", "[route to mirror]"]) {
  test(`a loop in ${site} costs one node, and its work goes on after the release`, async () => {
    const hosts = ["a", "b", "c"];
    const stage = await Stage.form(hosts, { functions: functionsWith(() => undefined, 2) });
    const { cluster } = stage;
    const handle = stage.get("b", cluster.keyLedBy("a"));
    await cluster.settled(handle.add());
    await cluster.sleep(1_000);
    let runCount = 0;
    const faulty = functionsWith((running) => {
      if (running !== site || ++runCount > 1) return;
      stage.stall("a");
      cluster.crash("a");
    }, 3);
    for (const host of hosts.toReversed()) await cluster.settled(cluster.node(host).reload(faulty));
    const added = handle.add().then(() => "done", String);
    await cluster.sleep(40_000);
    const { quarantine } = cluster.node("b").parts.feature(quarantineFeature)!;
    assert.deepEqual(
      quarantine.calls.map(({ operation }) => operation),
      [site],
    );
    assert.match(await added, site === "[migrate]" ? /\[migrate\]: quarantined/ : /^done$/);
    // One migration calls `migrate` twice.
    const firstCount = site === "[migrate]" ? 2 : 1;
    assert.equal(runCount, firstCount);
    const searcher = searcherOf<typeof faulty>(cluster.node("b").reader);
    const leftOut = async () =>
      (await cluster.settled(searcher.total("ledger", { partial: true }).then())).leftOut;
    const isIndexing = site === "[index]" || site === "[migrate]";
    assert.equal((await leftOut())?.examples[0]?.reason, isIndexing ? "quarantine" : undefined);
    await cluster.settled(quarantine.release("ledger"));
    await cluster.sleep(6_000);
    assert.ok(runCount > firstCount);
    assert.equal(await leftOut(), undefined);
    await cluster.end();
  });
}

test("a loop in auth is named and ends the process, although no other node has heard", async () => {
  const told: string[] = [];
  const stage: Stage = await Stage.form(["a"], {
    watchdog: "exit",
    onStall: ({ phase, operation }) => void told.push(`${phase} ${operation}`),
    auth: async () => {
      await Promise.resolve();
      stage.stall("a", { toMs: 5_000 });
      return { ...anybody, id: "ann" };
    },
  });
  await stage.cluster.node("a").access.admit({ token: "x", headers: {}, remoteAddress: "" });
  assert.deepEqual([told, stage.exits], [["began [auth]", "exit [auth]"], ["a"]]);
  await stage.cluster.end();
});
