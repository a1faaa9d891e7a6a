/** Outboxes that fill up, and sends that fail in bulk. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { defineFunction } from "../../../src/definition/define-function.ts";
import { crdt } from "../../../src/definition/kinds.ts";
import { doctorOf } from "../../../src/gateway/views/doctor.ts";
import { overviewOf } from "../../../src/gateway/views/overview.ts";
import { LatticeError } from "../../../src/model/error.ts";
import { anybody } from "../../../src/runtime/clients/access.ts";
import type { TurnOutcome } from "../../../src/runtime/turns/ports.ts";
import { VirtualCluster } from "../../node/support/virtual-cluster.ts";

async function open() {
  const runs = { count: 0 };
  const walker = defineFunction({
    state: { visits: crdt.counter() },
    handlers: {
      walk(ctx, [depth, to]: [number, string]): void {
        if (depth > 0) for (let n = 0; n < 2; n++) ctx.send(walker, to).walk([depth - 1, ctx.key]);
        ctx.state.visits.add(1);
        runs.count += 1;
      },
      fill(ctx, [count, handler]: [number, "hang" | "crash" | "visit"]): void {
        for (let n = 0; n < count; n++) ctx.send(walker, "b")[handler]();
      },
      visit: (ctx): void => ctx.state.visits.add(++runs.count),
      hang: (): Promise<void> => new Promise(() => undefined),
      crash(): void {
        runs.count += 1;
        throw new TypeError("a bug");
      },
    },
  });
  const cluster = new VirtualCluster();
  await cluster.form(["a"], { functions: { walker }, partitionCount: 16 });
  const node = cluster.node("a");
  return { cluster, node, runs, a: node.get<typeof walker>("walker", "a") };
}

for (const [to, whom] of [
  ["a", "itself"],
  ["b", "a key that answers"],
] as const) {
  test(`a key that sends to ${whom} gets past a full outbox`, async () => {
    const { cluster, runs, a } = await open();
    await cluster.settled(a.walk([11, to]));
    await cluster.until("the walk ends", () => runs.count === 4_095);
  });
}

test("an outbox that stays full holds back new work, and is reported", async () => {
  const { cluster, node, a } = await open();
  const troubles = async () => (await cluster.settled(overviewOf(node, anybody))).troubles;
  await cluster.settled(a.fill([1_024, "hang"]));
  assert.deepEqual(await troubles(), []);
  await assert.rejects(cluster.settled(a.fill([1, "hang"])), /limit of 1024 calls/);
  await cluster.sleep(6_000);
  const { findings } = await cluster.settled(doctorOf(node, anybody));
  for (const remarks of [await troubles(), findings]) {
    assert.ok(remarks.some(({ what }) => /walker\/a stays full.*walker\/b/.test(what)));
  }
});

test("a single send that has run is recognized after its code is gone", async (t) => {
  const { cluster, node, runs, a } = await open();
  const submit = t.mock.method(node.parts.turns, "submit");
  await cluster.settled(a.fill([1, "visit"]));
  await cluster.until("it has run", () => runs.count === 1);
  const sent = submit.mock.calls
    .map((call) => call.arguments[0])
    .find(({ operation }) => operation === "visit")!;
  t.mock.method(node.registry, "operation", () => {
    throw new LatticeError("not_found", "no such handler");
  });
  const retried = new Promise<TurnOutcome>((settle) =>
    node.parts.turns.submit({ ...sent, retry: true, settle }),
  );
  assert.equal((await cluster.settled(retried)).type, "ok");
});

test("an overlapping attempt does not run a send again that has failed", async (t) => {
  const { cluster, node, runs, a } = await open();
  const submit = t.mock.method(node.parts.turns, "submit");
  await cluster.settled(a.fill([1, "crash"]));
  await cluster.until("it has run", () => runs.count === 1);
  const sent = submit.mock.calls
    .map((call) => call.arguments[0])
    .find(({ operation }) => operation === "crash")!;
  const repeated = new Promise<TurnOutcome>((settle) =>
    node.parts.turns.submit({ ...sent, retry: true, settle }),
  );
  assert.deepEqual([(await cluster.settled(repeated)).type, runs.count], ["failed", 1]);
});

test("repeated failures are counted instead of logged", async () => {
  const { cluster, a } = await open();
  await cluster.settled(a.fill([100, "crash"]));
  await cluster.sleep(11_000);
  const lines = cluster.lines("warn");
  assert.equal(lines.filter(({ message }) => message.endsWith("failed")).length, 40);
  assert.deepEqual(
    lines.flatMap(({ fields }) => fields["notLogged"] ?? []),
    [80, 80],
  );
});
