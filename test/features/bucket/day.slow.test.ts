/**
 * A day of a small busy cluster that keeps one hour. The costs in docs/bucket.md come from it. The
 * quick tier shrinks the hours, and the limits with them.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { crdt, defineFunction } from "../../../src/entry/main.ts";
import { chainLimits } from "../../../src/features/bucket/saving/next-instant.ts";
import { rewriteLimits } from "../../../src/features/bucket/sweeping/retention.ts";
import { isThorough } from "../../support/is-thorough.ts";
import { openBank, prod } from "./bank.ts";
import { lowerLimits } from "./lower-limits.ts";

const everyMs = 10_000;
const [hourMs, hourCount] = isThorough ? [3_600_000, 24] : [60_000, 12];
const rowCount = isThorough ? 5_000 : 500;

const chat = defineFunction({
  state: { lines: crdt.table<string, number>(), count: crdt.counter() },
  handlers: {
    say({ state: { lines, count } }, texts: string[]) {
      for (const text of texts) {
        lines.delete(count.value - rowCount);
        lines.set(count.value, text);
        count.add(1);
      }
    },
  },
  queries: { size: (ctx) => ctx.state.lines.size },
});

test("the size of a bucket and the requests of a start level off", async (t) => {
  if (!isThorough) {
    lowerLimits(t, chainLimits, { checkpointEvery: 2 });
    lowerLimits(t, rewriteLimits, { ageMsMin: hourMs });
  }
  const bank = await openBank({}, { chat });
  const { time, bucket } = bank;
  await bank.start(["a", "b", "c"], { bucket: { url: prod, keepMs: hourMs } });
  const text = (): string => Array.from({ length: 15 }, () => time.random().toString(36)).join();
  const lobby = (id: string) => bank.node(id).get<typeof chat>("chat", "lobby");
  const say = (length: number) => lobby("a").say(Array.from({ length }, text));
  for (let count = 0; count < rowCount; count += 500) await time.settled(say(500));

  const requests = { put: 0, swap: 0, list: 0, get: 0, delete: 0, start: 0 };
  const written = { data: 0, instants: 0 };
  bucket.onRequest = ({ node, method }) => {
    requests[node === "copy" ? "start" : method]++;
  };
  bucket.onChange = (key) => {
    for (const folder of ["data", "instants"] as const)
      if (key.startsWith(`prod/${folder}/`))
        written[folder] += bucket.objects.get(key)?.length ?? 0;
  };
  const startedAt = time.now;
  const hours: { bytes: number; startRequests: number }[] = [];
  let count = 0;
  while (hours.length < hourCount) {
    let bytes = 0;
    for (let ms = 0; ms < hourMs; ms += everyMs) {
      const deposits = Array.from({ length: 10 }, () => bank.get(`k${count++ % 100}`).deposit(1));
      await time.settled(Promise.all([say(10), ...deposits]));
      await time.sleep(everyMs);
      bytes = Math.max(
        bytes,
        [...bucket.objects.values()].reduce((sum, { length }) => sum + length, 0),
      );
    }
    requests.start = 0;
    await bank.start(["copy"], { bucket: undefined, from: prod });
    assert.equal(await time.settled(lobby("copy").size()), rowCount);
    bank.kill(["copy"]);
    hours.push({ bytes, startRequests: requests.start });
  }
  const report = JSON.stringify({ hours, requests, written });
  t.diagnostic(report);

  const most = (what: keyof (typeof hours)[0], third: number): number =>
    Math.max(
      ...hours
        .slice((third * hourCount) / 3, ((third + 1) * hourCount) / 3)
        .map((hour) => hour[what]),
    );
  assert.ok(most("bytes", 2) < 1.2 * most("bytes", 1), report);
  // Each node has at most one object for every instant since the checkpoint, and a few older ones.
  assert.ok(
    most("startRequests", 2) <= 3 * chainLimits.checkpointEvery + (isThorough ? 40 : 18),
    report,
  );
  // An instant takes five writes, and each of an hour's two sweeps takes two.
  const writesMax = (5 * (time.now - startedAt)) / everyMs + 4 * hourCount;
  assert.ok(requests.put + requests.swap < 1.1 * writesMax, report);
  bank.assertNoDefects();
});
