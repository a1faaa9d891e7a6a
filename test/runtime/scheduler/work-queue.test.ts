/** Work that hangs takes a bounded part of a queue, and leaves room for other keys. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { VirtualTime } from "../../../src/platform/virtual/virtual-time.ts";
import { WorkQueue } from "../../../src/runtime/scheduler/work-queue.ts";

/** A queue with a window of 4 and a capacity of 128, whose items hang until the test ends them. */
function stage() {
  const time = new VirtualTime({ seed: 1 });
  const ends: (() => void)[] = [];
  const started: string[] = [];
  const queue = new WorkQueue<string>(time.timers, 4, (name, ended) => {
    started.push(name);
    ends.push(ended);
  });
  const add = (count: number, nameOf: (n: number) => string, isRetry = false): void => {
    for (let n = 0; n < count; n += 1) queue.add(nameOf(n), nameOf(n), isRetry);
    queue.run();
  };
  return { time, ends, started, add };
}

test("a burst fills only the window, and another function does not wait behind it", () => {
  const { ends, started, add } = stage();
  add(1_000, (n) => `mail/${n}`);
  add(1, () => "account/ann");
  assert.equal(started.length, 4);
  for (const end of ends.splice(0, 2)) end();
  assert.deepEqual(started.slice(4), ["mail/4", "account/ann"]);
});

test("a queue whose work has ended leaves no timer behind", async () => {
  const { time, ends, add } = stage();
  const { now } = time;
  add(2, (n) => `mail/${n}`);
  for (const end of ends) end();
  await time.run();
  assert.equal(time.now, now);
});

for (const [what, nameOf, isRetry, count, other] of [
  ["one key", () => "mail/all", false, 4, "mail/ann"],
  ["retries", (n: number) => `mail/${n}`, true, 64, "mail/ann"],
  ["one function", (n: number) => `mail/${n}`, false, 96, "account/ann"],
] as const) {
  test(`hanging work of ${what} leaves room for ${other}, and all of it starts in the end`, async () => {
    const { time, ends, started, add } = stage();
    add(1_000, nameOf, isRetry);
    await time.run();
    assert.equal(started.length, count);
    add(1, () => other);
    assert.equal(started.at(-1), other);
    for (const end of ends) end();
    assert.equal(started.length, 1_001);
  });
}
