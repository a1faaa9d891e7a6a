/** What readers of server-sent events get when they are slow, late or alone. */
import assert from "node:assert/strict";
import { on, EventEmitter } from "node:events";
import { test } from "node:test";
import { setImmediate as turn } from "node:timers/promises";
import { eventOf, EventStream, keepAliveMs } from "../../src/gateway/event-stream.ts";
import { LatticeError } from "../../src/model/error.ts";
import { SharedWatches } from "../../src/features/watch/shared-watches.ts";
import type { Timers } from "../../src/platform/platform.ts";

/** Timers that run when the test says so. */
class HeldTimers implements Pick<Timers, "after"> {
  readonly held = new Map<() => void, number>();

  after(delayMs: number, run: () => void) {
    this.held.set(run, delayMs);
    return { cancel: () => this.held.delete(run) };
  }
}

function makeWatches() {
  const timers = new HeldTimers();
  const source = new EventEmitter();
  let watchCount = 0;
  let current: unknown;
  function watch() {
    watchCount += 1;
    const changes = on(source, "value", { close: ["end"] });
    const listener = source.listeners("value").at(-1) as (value: unknown) => void;
    if (current !== undefined) listener(current);
    const next = async () => {
      const step = await changes.next();
      return { done: step.done ?? false, value: (step.value as unknown[] | undefined)?.[0] };
    };
    const values = { next, return: () => changes.return!() };
    return {
      [Symbol.asyncIterator]: () => values,
      sync: () => Promise.resolve(true),
      request: {} as never,
    };
  }
  const watches = new SharedWatches(eventOf);
  return {
    timers,
    source,
    follow: () => {
      const stream = new EventStream(timers as unknown as Timers, "");
      const subscription = watches.follow("it", watch, stream);
      stream.onEnd = () => subscription.leave();
      return stream;
    },
    show: async (value: unknown) => {
      source.emit("value", (current = value));
      await turn();
    },
    watches: () => [watchCount, source.listenerCount("value")],
  };
}

const dataOf = ({ value }: IteratorResult<string>) => /^data: (.*)$/m.exec(String(value))?.[1];

test("a slow reader gets the newest state only, and nothing that he has", async () => {
  const { follow, show } = makeWatches();
  const reader = follow();
  const first = reader.next();
  await show(1);
  assert.equal(dataOf(await first), "1");
  await show(2);
  await show(3);
  assert.equal(dataOf(await reader.next()), "3");
  await show(4);
  await show(3);
  const next = reader.next();
  await show(5);
  assert.equal(dataOf(await next), "5");
});

test("a reader who waits for long gets a comment, which keeps proxies from hanging up", async () => {
  const { follow, timers } = makeWatches();
  const next = follow().next();
  const [[run, delayMs]] = [...timers.held] as [[() => void, number]];
  assert.equal(delayMs, keepAliveMs);
  run();
  assert.deepEqual(await next, { value: ":\n\n", done: false });
});

test("what is followed is watched once, and until the last reader leaves", async () => {
  const { follow, show, watches } = makeWatches();
  const readers = [follow(), follow(), follow()] as const;
  await show(1);
  const late = follow();
  assert.equal(dataOf(await late.next()), "1");
  assert.deepEqual(watches(), [3, 1]);
  for (const reader of [...readers, late]) await reader.return();
  await show(2);
  assert.deepEqual(watches(), [3, 0]);
  await follow().return();
  assert.deepEqual(watches()[0], 4);
});

test("a stream that its node ends is cleaned up, so that no timer keeps the process alive", async () => {
  const { follow, source } = makeWatches();
  const reader = follow();
  let endCount = 0;
  reader.onEnd = () => (endCount += 1);
  source.emit("end");
  assert.deepEqual(await reader.next(), { value: undefined, done: true });
  await reader.return();
  assert.equal(endCount, 1);
});

test("readers learn why there is no more", async () => {
  const { follow, source, show } = makeWatches();
  const reader = follow();
  await show({ $bytes: 1 });
  await reader.next();
  source.emit("error", new LatticeError("permission_denied", "not any more"));
  const last = await reader.next();
  assert.match(String(last.value), /^event: problem\ndata: .*"code":"permission_denied"/);
  assert.deepEqual(await reader.next(), { value: undefined, done: true });
});
