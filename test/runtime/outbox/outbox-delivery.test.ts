/** Sent calls arrive in order, are tried until answered, and leave the outbox once. */
import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";
import * as fc from "fast-check";
import { outboxCaller, outboxSender } from "../../../src/runtime/outbox/outbox-caller.ts";
import {
  deliveriesMax,
  OutboxDelivery,
  unqueuedMax,
  type OutboxOptions,
} from "../../../src/runtime/outbox/outbox-delivery.ts";
import type { Delivery } from "../../../src/runtime/outbox/delivery.ts";
import { EntityAddress } from "../../../src/runtime/turns/entity-address.ts";
import { lingeringMax } from "../../../src/runtime/outbox/confirmations.ts";
import { DeliveryDispatcher } from "../../../src/runtime/outbox/delivery-dispatcher.ts";
import type { EndedCalls } from "../../../src/runtime/outbox/end-operation.ts";
import type { Sender } from "../../../src/runtime/outbox/sender.ts";
import { SettledSends } from "../../../src/runtime/outbox/settled-sends.ts";
import type { Hooks } from "../../../src/runtime/hooks.ts";
import { Housekeeping, periodMs } from "../../../src/runtime/scheduler/housekeeping.ts";
import { SendSet } from "../../../src/state/envelope/send-set.ts";
import { LatticeError } from "../../../src/model/error.ts";
import { VirtualTime } from "../../../src/platform/virtual/virtual-time.ts";
import type { OutboxEntry } from "../../../src/state/envelope/outbox.ts";
import type { SendId } from "../../../src/state/envelope/send.ts";

const sender = "cart/alice";
const partition = 3;

function entry(number: number, key = "main"): OutboxEntry {
  const input = new Uint8Array(0);
  return { writer: 7, number, functionName: "shop", key, operation: "sell", input, hybridTime: 1 };
}

/** A store of failed sends that never has to drop one. */

type End = LatticeError | { retryInMs: number };

interface Attempt {
  readonly address: string;
  readonly attempt: number;
  end(end?: End): void;
}

/** A node that keeps the attempts and commits that it is asked for until the test ends them. */
class Stage {
  readonly time: VirtualTime;
  readonly delivery: OutboxDelivery;
  readonly attempts: Attempt[] = [];
  readonly refusals: string[] = [];
  readonly settledOnes: string[] = [];
  readonly confirms: {
    ids: number[];
    refused: number;
    done: (isHeld: boolean | undefined) => void;
  }[] = [];
  onAttempt: (() => void) | undefined;
  readonly #hooks: Hooks;

  /** @param lingers whether removals wait for the housekeeping */
  constructor(t: TestContext, { seed = 1, lingers = false } = {}) {
    const time = (this.time = new VirtualTime({ seed }));
    const platform = time.node("a");
    const housekeeping = new Housekeeping(platform.timers, () => time.now);
    if (!lingers) housekeeping.close();
    t.mock.restoreAll();
    t.mock.method(DeliveryDispatcher.prototype, "deliver", this.#deliver);
    t.mock.method(SettledSends.prototype, "note", (_: string, { caller, below }: EndedCalls) =>
      this.settledOnes.push(`${outboxSender(caller)!} ${below - 1}`),
    );
    const replica = { serving: "primary", writer: 7, owners: { processes: ["a", "b", "c"] } };
    const options = {
      platform,
      timers: platform.timers,
      housekeeping,
      addresses: {
        of: (name: string, key: string) => new EntityAddress(name, key, 0),
        ofName: () => undefined,
      },
      partitions: { replica: () => replica },
      turns: { runInternal: this.#commit },
      events: {
        tell: ({ call, code }: { call: string; code: string }) =>
          this.refusals.push(`${call.at(-1)!} ${code}`),
      },
    };
    this.delivery = new OutboxDelivery(options as unknown as OutboxOptions);
    this.#hooks = this.delivery.hooks(options as never, () => false);
  }

  readonly #deliver = ({ name: from }: Sender, { calls, attempt, end: done }: Delivery): void => {
    const address = `${from} ${calls[0]!.key} ${calls[0]!.number}`;
    const end = (how?: End): void =>
      done(how !== undefined && "retryInMs" in how ? how : { ends: [how], runCount: 0 });
    this.attempts.push({ address, attempt, end });
    this.onAttempt?.();
  };

  readonly #commit = (_: unknown, change: (draft: object) => void, end: (how: object) => void) => {
    const ids: number[] = [];
    let refused = 0;
    change({
      outbox: { pending: { has: () => true } },
      envelope: {
        confirm: (sent: readonly SendId[]) => ids.push(...sent.map(({ number }) => number)),
        park: ({ number }: SendId) => (refused += Number(ids.push(number) > 0)),
      },
    });
    const done = (isHeld: boolean | undefined): void =>
      end(isHeld === undefined ? { type: "failed" } : { type: "ok", copies: isHeld ? 2 : 1 });
    this.confirms.push({ ids: ids.sort((a, b) => a - b), refused, done });
  };

  /** Returns the calls that the commit of a sending handler would remove. */
  carry(writer = 7): number[] {
    const ids: SendId[] = [];
    const confirm = (more: readonly SendId[]) => void ids.push(...more);
    const draft = { hasOutput: true, writer, envelope: { confirm } };
    this.#hooks.beforeCommit!(
      {
        draft,
        request: { address: { partition, name: sender } },
      } as never,
      undefined as never,
    );
    return ids.map(({ number }) => number);
  }

  update(at: number, name: string, entries: readonly OutboxEntry[]): void {
    const pending = entries.reduce((set, sent) => set.with(sent), SendSet.empty);
    const outbox = { pending, count: pending.count, bytes: 0 };
    this.#hooks.onCommit!(at, { name, digest: 0, outbox } as never, "commit");
  }

  /** Ends this node's leadership of the sender's partition. */
  drop(): void {
    this.#hooks.onPartition!(partition, false);
  }

  get open(): string[] {
    return this.attempts.map(({ address }) => address);
  }

  /** Ends the oldest attempt that is under way. */
  end(end?: End): void {
    this.attempts.shift()?.end(end);
  }
}

const unavailable = new LatticeError("unavailable", "later");

test("calls to one target go one at a time in order, to several at once", (t) => {
  const s = new Stage(t);
  s.update(partition, sender, [entry(1), entry(2), entry(3, "other")]);
  assert.deepEqual(s.open, ["cart/alice main 1", "cart/alice other 3"]);
  s.end();
  assert.deepEqual(s.open, ["cart/alice other 3", "cart/alice main 2"]);
  assert.equal(s.delivery.depth, 3);
});

test("what ends together leaves the outbox in one commit", async (t) => {
  const s = new Stage(t);
  s.update(partition, sender, [entry(1, "a"), entry(2, "b"), entry(3, "c")]);
  s.end();
  s.end();
  await s.time.run();
  assert.deepEqual(
    s.confirms.map(({ ids }) => ids),
    [[1, 2]],
  );
  s.end();
  await s.time.run();
  assert.equal(s.confirms.length, 1);
  s.update(partition, sender, [entry(3, "c")]);
  s.confirms[0]?.done(true);
  await s.time.run();
  assert.deepEqual(s.confirms[1]?.ids, [3]);
  s.update(partition, sender, []);
  s.confirms[1].done(true);
  assert.equal(s.delivery.depth, 0);
  assert.equal(s.delivery.deliveredCount, 3);
});

/** A node on which the first of `entries` has ended, and lingers in its outbox. */
async function lingering(t: TestContext, entries: readonly OutboxEntry[]): Promise<Stage> {
  const s = new Stage(t, { lingers: true });
  s.update(partition, sender, entries);
  s.end();
  await s.time.sleep(1);
  return s;
}

const confirmedIds = ({ confirms }: Stage): number[][] => confirms.map(({ ids }) => ids);

test("a node goes on delivering, and removes a period's calls in one commit", async (t) => {
  const s = await lingering(t, [entry(1), entry(2)]);
  s.end();
  await s.time.sleep(1);
  assert.deepEqual(confirmedIds(s), []);
  await s.time.sleep(periodMs);
  assert.deepEqual(confirmedIds(s), [[1, 2]]);
});

test("a node removes nothing from a sender that it no longer leads", async (t) => {
  const s = await lingering(t, [entry(1)]);
  s.drop();
  await s.time.sleep(periodMs);
  assert.deepEqual(confirmedIds(s), []);
});

test("handlers that keep sending remove the calls without a commit of their own", async (t) => {
  const s = await lingering(t, [entry(1)]);
  for (let number = 1; number < 20; number++) {
    assert.deepEqual([s.carry(), s.carry()], [[number], []]);
    assert.equal(s.settledOnes.length, number - 1);
    s.update(partition, sender, [entry(number + 1)]);
    assert.equal(s.settledOnes.at(-1), `cart/alice ${number}`);
    s.end();
    await s.time.sleep(periodMs / 2);
  }
  assert.deepEqual(confirmedIds(s), []);
  await s.time.sleep(2 * periodMs);
  assert.deepEqual(confirmedIds(s), [[20]]);
});

test("a call is removed all the same if the handler that took it along has failed", async (t) => {
  const s = await lingering(t, [entry(1)]);
  assert.deepEqual(s.carry(), [1]);
  await s.time.sleep(periodMs);
  assert.deepEqual([confirmedIds(s), s.settledOnes], [[[1]], []]);
});

test("a handler removes no call of another term, and none that was refused", async (t) => {
  const s = await lingering(t, [entry(1), entry(2)]);
  assert.deepEqual(s.carry(8), []);
  s.end(new LatticeError("handler_error", "no"));
  assert.deepEqual(s.carry(), []);
});

const urgencies: Record<string, { more: OutboxEntry[]; end?: End }> = {
  "a refusal": { more: [entry(2)], end: new LatticeError("handler_error", "no") },
  "a call that may not linger": { more: [{ ...entry(2), wasParked: true }] },
  "a filling outbox": {
    more: Array.from({ length: lingeringMax.count }, (_, at) => entry(at + 2)),
  },
};

for (const [what, { more, end }] of Object.entries(urgencies)) {
  test(`${what} ends the wait of the calls before it`, async (t) => {
    const s = await lingering(t, [entry(1)]);
    s.update(partition, sender, [entry(1), ...more]);
    s.end(end);
    await s.time.sleep(1);
    assert.deepEqual(confirmedIds(s), [[1, 2]]);
    await s.time.sleep(periodMs);
    assert.equal(s.confirms.length, 1);
  });
}

test("a call without an answer is made again after a back-off, before what comes after it", async (t) => {
  const s = new Stage(t);
  s.update(partition, sender, [entry(1), entry(2)]);
  s.end(unavailable);
  assert.deepEqual(s.open, []);
  await s.time.run();
  s.end(new LatticeError("indeterminate", "who knows"));
  await s.time.run();
  assert.deepEqual(
    s.attempts.map(({ address, attempt }) => [address, attempt]),
    [["cart/alice main 1", 3]],
  );
  assert.equal(s.delivery.redeliveredCount, 2);
  s.end();
  assert.equal(s.attempts.at(0)?.attempt, 1);
});

test("a final refusal is reported, and the next call goes on once it is committed", async (t) => {
  const s = new Stage(t);
  s.update(partition, sender, [entry(1), entry(2)]);
  s.end(new LatticeError("handler_error", "no"));
  assert.deepEqual([s.open, s.refusals], [[], ["1 handler_error"]]);
  await s.time.run();
  assert.deepEqual([s.confirms[0]?.ids, s.confirms[0]?.refused], [[1], 1]);
  s.update(partition, sender, [entry(2)]);
  assert.deepEqual(s.open, ["cart/alice main 2"]);
});

test("a confirmation that is not known to be committed is made again with what came since", async (t) => {
  const s = new Stage(t);
  s.update(partition, sender, [entry(1), entry(2)]);
  s.end();
  await s.time.run();
  s.end(new LatticeError("not_found", "gone"));
  s.confirms[0]?.done(undefined);
  await s.time.run();
  assert.deepEqual([s.confirms[1]?.ids, s.confirms[1]?.refused], [[1, 2], 1]);
});

test("telling the same outbox again delivers nothing twice", (t) => {
  const s = new Stage(t);
  const entries = [entry(1), entry(2)];
  s.update(partition, sender, entries);
  s.update(partition, sender, entries);
  s.end();
  s.update(partition, sender, entries);
  assert.deepEqual(s.open, ["cart/alice main 2"]);
});

test("what somebody else took out of the outbox is not delivered", async (t) => {
  const s = new Stage(t);
  s.update(partition, sender, [entry(1), entry(2), entry(3)]);
  s.update(partition, sender, [entry(1), entry(3)]);
  s.end();
  assert.deepEqual(s.open, ["cart/alice main 3"]);
  s.update(partition, sender, []);
  s.end();
  await s.time.run();
  assert.equal(s.delivery.depth, 0);
});

test("an entity that is led by another node now is let go of, whatever still comes", async (t) => {
  const s = new Stage(t);
  s.update(partition, sender, [entry(1), entry(2)]);
  s.update(partition + 1, "cart/bob", [entry(1, "bob")]);
  s.end(unavailable);
  s.drop();
  assert.equal(s.delivery.depth, 1);
  s.end();
  await s.time.run();
  assert.deepEqual(s.open, []);
  assert.deepEqual(
    s.confirms.map(({ ids }) => ids),
    [[1]],
  );
  s.delivery.stop();
  s.confirms[0]?.done(undefined);
  await s.time.run();
  assert.deepEqual([s.delivery.depth, s.confirms.length], [0, 1]);
});

test("no more than so many calls are under way at once", (t) => {
  const mostCount = unqueuedMax + deliveriesMax;
  const s = new Stage(t);
  const entries = Array.from({ length: mostCount + 50 }, (_, i) => entry(i, `k${i}`));
  s.update(partition, sender, entries);
  assert.equal(s.attempts.length, mostCount);
  s.attempts.pop()!.end();
  s.attempts.pop()!.end(unavailable);
  assert.equal(s.attempts.length, mostCount);
});

test("whatever fails, every call takes effect in order per target and leaves the outbox", async (t) => {
  const keys = fc.array(fc.constantFrom("a", "b", "c"), { minLength: 1, maxLength: 20 });
  await fc.assert(
    fc.property(keys, fc.array(fc.nat(3), { minLength: 1 }), fc.nat(), async (sent, luck, seed) => {
      const s = new Stage(t, { seed });
      let outbox = sent.map((key, number) => entry(number, key));
      const arrived = new Map<string, number>();
      s.update(partition, sender, outbox);
      for (let step = 0; s.delivery.depth > 0; step++) {
        assert.ok(step < 2_000, "it goes on for ever");
        const [attempt] = s.attempts;
        // Luck turns in the end, or it would go on for ever.
        const chance = luck[step] ?? 3;
        if (attempt !== undefined) {
          const [, key = "", number = ""] = attempt.address.split(" ");
          // Arrives and is answered, arrives and the answer is lost, or does not arrive.
          if (chance > 0) {
            assert.ok((arrived.get(key) ?? -1) <= Number(number));
            arrived.set(key, Number(number));
          }
          s.end(chance > 1 ? undefined : unavailable);
        }
        await s.time.run();
        const confirm = s.confirms.shift();
        if (confirm === undefined) continue;
        if (chance > 0) outbox = outbox.filter(({ number }) => !confirm.ids.includes(number));
        s.update(partition, sender, outbox);
        confirm.done(chance > 0 ? true : undefined);
        await s.time.run();
      }
      for (const key of new Set(sent)) assert.equal(arrived.get(key), sent.lastIndexOf(key));
      assert.equal(s.delivery.deliveredCount, sent.length);
    }),
    { numRuns: 50 },
  );
});

test("the sender of a call stands in its caller", () => {
  const caller = outboxCaller("cart/a:b/c", 123_456_789);
  assert.equal(outboxSender(caller), "cart/a:b/c");
  assert.equal(outboxSender("V1StGXR8_Z5jdHi6B-myT"), undefined);
});

test("a late end of what somebody else took out does not touch what is sent since", async (t) => {
  const s = new Stage(t);
  s.update(partition, sender, [entry(1)]);
  const late = s.attempts.shift();
  s.update(partition, sender, []);
  s.update(partition, sender, [entry(2)]);
  late?.end();
  await s.time.run();
  for (const { done } of s.confirms.splice(0)) done(true);
  s.end();
  await s.time.run();
  assert.deepEqual(
    s.confirms.map(({ ids }) => ids),
    [[2]],
  );
  s.update(partition, sender, []);
  s.confirms[0]?.done(true);
  assert.equal(s.delivery.depth, 0);
});

test("an outbox told anew while its calls go out sends each of them once, in order", (t) => {
  const s = new Stage(t);
  const entries = [entry(1), entry(2), entry(3, "other")];
  s.onAttempt = () => {
    // A turn of the sender itself, run here at once, has sent one more.
    if (entries.length === 5) return;
    entries.push(entry(entries.length + 1));
    s.update(partition, sender, [...entries]);
  };
  s.update(partition, sender, [...entries]);
  const order: string[] = [];
  while (s.attempts.length > 0) {
    order.push(s.open[0]!);
    s.end();
  }
  assert.deepEqual(
    order.filter((address) => address.includes(" main ")),
    ["cart/alice main 1", "cart/alice main 2", "cart/alice main 4", "cart/alice main 5"],
  );
  assert.deepEqual(
    order.filter((address) => address.includes(" other ")),
    ["cart/alice other 3"],
  );
});

test("an outbox told again is known by its calls, whichever objects they stand in", (t) => {
  const s = new Stage(t);
  const entries = Array.from({ length: 1_000 }, (_, index) => entry(index, `k${index % 9}`));
  s.update(partition, sender, entries);
  assert.equal(s.delivery.depth, 1_000);
  s.update(partition, sender, entries.slice(3));
  assert.equal(s.delivery.depth, 997);
  // A copy that came in an image holds the same calls in other objects.
  s.update(
    partition,
    sender,
    entries.slice(5).map((sent) => ({ ...sent })),
  );
  assert.equal(s.delivery.depth, 995);
  assert.equal(s.attempts.length, 9, "one to each target, whichever object it stands in");
});

test("what is over is settled once copies hold that, unless it may be on its way once more", async (t) => {
  const s = new Stage(t);
  s.update(partition, sender, [entry(1), entry(2)]);
  s.end();
  await s.time.run();
  s.confirms[0]?.done(true);
  assert.deepEqual(s.settledOnes, ["cart/alice 1"]);
  s.end();
  await s.time.run();
  s.drop();
  // This node leads it again, and the second call is made anew before it is known to be over.
  s.update(partition, sender, [entry(2)]);
  assert.deepEqual(s.open, ["cart/alice main 2"]);
  s.confirms[1]?.done(true);
  assert.equal(s.settledOnes.length, 1);
  s.end();
  await s.time.run();
  s.confirms[2]?.done(undefined);
  assert.equal(s.settledOnes.length, 1);
  await s.time.run();
  s.confirms[3]?.done(true);
  assert.deepEqual(s.settledOnes.slice(1), ["cart/alice 2"]);
});
