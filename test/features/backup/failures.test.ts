/** Keys with more failed tasks and sends than one commit should carry. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { encodeValue } from "../../../src/codec/value-bytes.ts";
import { defineFunction } from "../../../src/definition/define-function.ts";
import { crdt } from "../../../src/definition/kinds.ts";
import { cutEntryOf } from "../../../src/features/backup/cut-entry.ts";
import { checkValue } from "../../../src/model/value-check.ts";
import { Entity } from "../../../src/state/entity.ts";
import { wholeStateOf } from "../../../src/state/whole-state.ts";
import { SimulatedCluster } from "../../../src/testing/simulated-cluster.ts";

const fail = (_: unknown, _text: string): void => assert.fail("broken");
const mail = defineFunction({ state: { count: crdt.counter() }, handlers: { fail } });
const desk = defineFunction({
  state: { count: crdt.counter() },
  tasks: { fail },
  handlers: {
    work(ctx, text: string) {
      ctx.start("fail", text);
      ctx.send(mail, "out").fail(text);
    },
  },
});

async function started(seed: number) {
  const cluster = await SimulatedCluster.create({
    functions: { desk, mail },
    seed,
    partitionCount: 1,
  });
  const { time } = cluster;
  cluster.start("a", { join: [] });
  await time.sleep(3_000);
  const node = cluster.running()[0]!;
  const entity = () => node.parts.partitions.replica(0)!.glance("desk/a")!;
  const held = () => ({
    fields: wholeStateOf(entity(), []).fields,
    sends: [...entity().outbox.parked.sends],
  });
  return { time, node, entity, held };
}

test("failed tasks and sends are restored in small steps, once, also after an interruption", async () => {
  const [old, anew] = [await started(1), await started(2)];
  for (let at = 0; at < 30; at += 1)
    await old.time.settled(old.node.get<typeof desk>("desk", "a").work(`${at}`.padEnd(40_000)));
  await old.time.sleep(60_000);
  assert.deepEqual([old.entity().hasFailedTasks, old.held().sends.length], [true, 30]);
  const saved = cutEntryOf(old.entity(), 0)!;
  const { caller } = anew.node.parts;
  const change = caller.change.bind(caller);
  let [count, stopsAt] = [0, 8];
  caller.change = (...args) => {
    assert.ok(encodeValue(checkValue(args[2], "input")).length < 300_000);
    return ++count > stopsAt ? Promise.reject(new Error("cut off")) : change(...args);
  };
  const restore = () =>
    anew.time.settled(anew.node.restoreKey(saved, { step: "reserve", backup: "b" }));
  await assert.rejects(restore(), /cut off/);
  stopsAt = Infinity;
  assert.deepEqual([await restore(), await restore()], ["written", "same"]);
  assert.deepEqual(anew.held().fields, old.held().fields);
  assert.equal(anew.entity().isReserved, false);
  const stored = ({ entity }: typeof old) => [
    ...Entity.decode("desk/a", entity().encode()).outbox.parked.sends,
  ];
  assert.deepEqual(stored(anew), stored(old));
});
