import assert from "node:assert/strict";
import { test } from "node:test";
import { crdt, defineFunction } from "latticework";
import { endInput, endOperation } from "../../../src/runtime/outbox/end-operation.ts";
import { outboxCaller } from "../../../src/runtime/outbox/outbox-caller.ts";
import type { TurnOutcome } from "../../../src/runtime/turns/ports.ts";
import { Registry } from "../../../src/runtime/registry/registry.ts";
import { LatticeError } from "../../../src/model/error.ts";
import type { Attempt } from "../../../src/runtime/calls/attempts.ts";
import { emptyReply } from "../../../src/runtime/calls/newest-read.ts";
import { failureOf, lateFailure } from "../../../src/runtime/calls/served-call.ts";
import type { CallMessage } from "../../../src/wire/messages.ts";
import { AddressCache } from "../../../src/runtime/calls/address-cache.ts";
import type { NodeCallEnd, NodeCallRequest } from "../../../src/runtime/calls/node-call-request.ts";
import { OutboxDelivery, type OutboxOptions } from "../../../src/runtime/outbox/outbox-delivery.ts";
import { Defects } from "../../../src/runtime/diagnostics/defects.ts";
import { silentLogger } from "../../../src/platform/silent-logger.ts";
import { VirtualTime } from "../../../src/platform/virtual/virtual-time.ts";
import type { TurnServices } from "../../../src/runtime/turns/turn-services.ts";
import { Draft } from "../../../src/state/draft.ts";
import { Entity } from "../../../src/state/entity.ts";

type Change = (draft: Draft) => void;

const shop = defineFunction({
  whenSplit: "serve",
  state: { sold: crdt.counter() },
  handlers: { sell: () => undefined },
});
const reply = emptyReply(0, "b");
const released = { value: reply.value, degraded: false, fromDedupe: false, seen: [] };

/** A cart to which each of these writers has sent a call of a shop of its own. */
function sent(writers: readonly number[], name = "cart/alice"): Entity {
  const entity = Entity.create(name);
  for (const writer of writers) {
    const hybridTime = entity.hybridTime + 1;
    const draft = new Draft({ entity, shape: {}, writer, hybridTime });
    const input = new Uint8Array(0);
    draft.envelope.send({ functionName: "shop", key: `of-${writer}`, operation: "sell", input });
    entity.apply(draft.finish()!);
  }
  return entity;
}

/** The outbox delivery of one entity, whose changes are committed by `commit`. */
function stage(entity: Entity) {
  const time = new VirtualTime({ seed: 1 });
  /** What has gone straight to the targets' primary, and what `NodeCaller` was asked to retry. */
  const calls: { request: CallMessage; attempt: Attempt }[] = [];
  const retries: { request: NodeCallRequest; done: (end: NodeCallEnd) => void }[] = [];
  const changes: Change[] = [];
  const ends: ((outcome: TurnOutcome) => void)[] = [];
  const told: unknown[] = [];
  const cancelled: number[] = [];
  const replica = {
    writer: 2,
    serving: "primary",
    isKept: () => true,
    owners: { processes: ["a", "b", "c"] },
    committedEntity: () => entity,
    tip: () => entity,
    summary: () => undefined,
    deliveryDeadline: 0,
    committedDeliveryDeadline: 0,
    extendDeliveryDeadline: (deliveryDeadline: number) => {
      replica.deliveryDeadline = deliveryDeadline;
      return [];
    },
  };
  /** The cluster's. */
  const clock = { now: 0 };
  const platform = time.node("a");
  const parts = {
    self: "a",
    routes: { primaryOf: () => "b", tableId: 0 },
    links: { link: () => ({}) },
    attempts: {
      send: (_: string, request: CallMessage, attempt: Attempt) => calls.push({ request, attempt }),
      cancel: (id: number) => cancelled.push(id),
    },
    platform,
    timers: platform.timers,
    defects: new Defects(time.clock, silentLogger),
    turns: {
      runInternal: (_: unknown, change: Change, done: (outcome: TurnOutcome) => void) => {
        changes.push(change);
        ends.push(done);
      },
    },
    registry: new Registry({ shop }, true),
    format: { current: 9 },
    addresses: new AddressCache(64),
    caller: {
      call: (request: NodeCallRequest, done: (end: NodeCallEnd) => void) =>
        retries.push({ request, done }),
      change: (...change: unknown[]) => {
        told.push(change.slice(0, 3));
        return Promise.resolve();
      },
    },
    clusterNow: () => clock.now,
    partitions: {
      perform: () => undefined,
      replica: () => replica,
      isPrimary: () => false,
    },
    events: { tell: () => undefined },
    housekeeping: { putOff: () => false },
    buggify: { settledMin: 1 },
  };
  const outbox = new OutboxDelivery(parts as unknown as OutboxOptions);
  const { onCommit } = outbox.hooks(parts as unknown as TurnServices, () => false);
  const committed = (changed: Entity) => onCommit!(1, changed, "commit");
  const seen = { calls, retries, cancelled };
  return { time, outbox, committed, parts, ...seen, changes, ends, told, replica, clock };
}

test("a delivered call is confirmed also beside a refused one of another writer with its number", async () => {
  const entity = sent([2, 4]);
  const [first, second] = entity.outbox.entries;
  assert.equal(first?.number, second?.number);
  const { time, committed, calls, changes } = stage(entity);
  committed(entity);
  assert.equal(calls.length, 2);
  const refusal = failureOf(0, new LatticeError("not_found", "no such shop"), "b");
  for (const { request, attempt } of calls)
    attempt.answered(request.key === "of-2" ? refusal : reply);
  await time.run();
  assert.equal(changes.length, 1);
  const draft = new Draft({ entity, shape: {}, writer: 2, hybridTime: entity.hybridTime + 1 });
  changes[0]!(draft);
  entity.apply(draft.finish()!);
  assert.deepEqual(entity.outbox.entries, []);
  assert.deepEqual(
    entity.outbox.failed.map(({ key }) => key),
    ["of-2"],
  );
});

test("without a majority, nothing is delivered", async () => {
  const entity = sent([2, 4]);
  const { time, committed, calls, retries, replica } = stage(entity);
  replica.serving = "degraded";
  committed(entity);
  await time.sleep(60_000);
  assert.deepEqual([calls, retries], [[], []]);
  replica.serving = "primary";
  await time.sleep(60_000);
  assert.deepEqual(retries.map(({ request }) => request.key).sort(), ["of-2", "of-4"]);
});

test("a call that gets no answer in time is cancelled, and then looks for another owner", async () => {
  const entity = sent([2]);
  const { time, committed, calls, retries, cancelled } = stage(entity);
  committed(entity);
  await time.sleep(calls[0]!.request.timeoutMs - 1);
  assert.deepEqual([cancelled, retries], [[], []]);
  await time.sleep(1_000);
  assert.deepEqual([cancelled, retries.map(({ request }) => request.isRetry)], [[1], [true]]);
});

test("what was delivered before is not made again while the word of it waits to be committed", async () => {
  const entity = sent([2, 4]);
  const { time, committed, calls, retries, replica } = stage(entity);
  const newest = entity.clone();
  const draft = new Draft({ entity: newest, shape: {}, writer: 4, hybridTime: 9 });
  draft.envelope.confirm(entity.outbox.entries.filter(({ writer }) => writer === 4));
  newest.apply(draft.finish()!);
  replica.tip = () => newest;
  committed(entity);
  await time.run({ untilAt: time.clock.now() + 60_000 });
  const keys = [...calls, ...retries].map(({ request }) => request.key);
  assert.deepEqual(new Set(keys), new Set(["of-2"]));
});

test("what a delivery makes another entity send is known to be out once it is", () => {
  const [alice, bob] = [sent([2]), sent([2], "cart/bob")];
  const { outbox, committed, calls, parts } = stage(alice);
  parts.attempts.send = (_node, request, attempt) => {
    calls.push({ request, attempt });
    if (calls.length === 1) committed(bob);
    return calls.length;
  };
  committed(alice);
  assert.deepEqual([calls.length, outbox.depth], [2, 2]);
  committed(Entity.create("cart/bob"));
  committed(Entity.create("cart/alice"));
  assert.equal(outbox.depth, 0);
});

test("a target is told that a send is over when a majority holds that, with the end of all attempts", async () => {
  for (const [copies, isTold] of [
    [2, true],
    [1, false],
  ] as const) {
    for (const writer of [2, 4]) {
      const entity = sent([writer]);
      const { time, committed, calls, ends, told } = stage(entity);
      committed(entity);
      const { endsAt } = calls[0]!.request.metadata;
      calls[0]!.attempt.answered(reply);
      await time.run({ untilAt: time.clock.now() + 10 });
      assert.deepEqual(told, []);
      ends[0]!({ type: "ok", ...released, synced: false, copies });
      const below = entity.outbox.entries[0]!.number + 1;
      const over = endInput([{ caller: outboxCaller("cart/alice", writer), below, until: endsAt }]);
      assert.deepEqual(told, isTold ? [[`shop/of-${writer}`, endOperation, over]] : []);
    }
  }
});

test("no attempt ends later than a majority knows", async () => {
  const entity = sent([2]);
  const { time, committed, calls, retries, replica, clock } = stage(entity);
  clock.now = 70_000;
  committed(entity);
  assert.deepEqual([calls.length, replica.deliveryDeadline], [0, 140_000]);
  await time.run({ untilAt: time.clock.now() + 60_000 });
  assert.equal(calls.length, 0);
  replica.committedDeliveryDeadline = replica.deliveryDeadline;
  await time.run({ untilAt: time.clock.now() + 100 });
  assert.equal(calls[0]!.request.metadata.endsAt, 140_000);
  // The target's clock is ahead.
  calls[0]!.attempt.answered(lateFailure(0, 500_000, "b"));
  const error = new LatticeError("unavailable", "it had ended");
  retries[0]!.done({ type: "failed", error, lateAt: 500_000 });
  assert.equal(replica.deliveryDeadline, 560_000);
});

test("a sent call leaves it to the function of its target whether a minority may serve it", () => {
  const entity = sent([2]);
  const { committed, calls } = stage(entity);
  committed(entity);
  assert.deepEqual(
    calls.map(({ request }) => request.metadata.whenSplit),
    [undefined],
  );
});
