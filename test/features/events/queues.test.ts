/** The queues of keys that are behind, compared with plain arrays, and as stored bytes. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { Queues } from "../../../src/features/events/queues.ts";
import { randomBelow } from "../../../src/model/random.ts";
import { seededRandom } from "../../../src/platform/seeded-random.ts";
import { Entity } from "../../../src/state/entity.ts";
import { Feed } from "../../../src/state/envelope/feed.ts";

const event = { type: "e", data: Uint8Array.of(1), stamp: 1, principal: "", trace: "" };

test("queues keep their order and their events, and leave nothing behind", () => {
  const random = seededRandom(1, "queues");
  const feed = new Feed(undefined);
  const queues = new Queues(feed, "f");
  const expected = new Map(["f/a", "f/b", "f/c"].map((target) => [target, [] as number[]]));
  const take = (target: string, numbers: number[]): void => {
    const number = numbers.shift()!;
    assert.deepEqual([queues.peek(target)![1], feed.event(number)], [number, event]);
    queues.shift(target);
  };
  for (let number = 1; number <= 2_000; number++) {
    feed.append(event);
    for (const [target, numbers] of expected) {
      if (random() < 0.6) {
        queues.push(target, `handler${randomBelow(random, 2)}`, number);
        numbers.push(number);
      } else if (numbers.length > 0) take(target, numbers);
      assert.equal(queues.lagOf(target), numbers.length);
    }
    feed.dropFirst();
  }
  for (const [target, numbers] of expected) while (numbers.length > 0) take(target, numbers);
  assert.deepEqual([feed.totalBytes, feed.keys(feed.id), queues.targets()], [0, [], []]);
});

test("a stored queue of format 10 opens", () => {
  const image =
    "BQABAQIBAAEDbXYvBQMxLjICATIBAQEBCZWhZcQBAQGgoAEzAQEBAQmVoWXEAQEBoKAIMS4yIHBpbnMCATIBAQEBAQEBMwEBAQEBAQsxLjIgcGFnZXMgZgEFMSBmL2EBAQEBCZGTpGhlYXICAgwxLjIgcXVldWVzIGYBA2YvYQEBAQEFlAEBAcIEaGVhZAEAAQEBAROYozEuMgQEAAEAkZOhZgSgzQFVAAAAAAAAAA==";
  const feed = new Feed(
    Entity.decode("s/k", new Uint8Array(Buffer.from(image, "base64"))).feedIfAny,
  );
  const queues = new Queues(feed, "f");
  assert.deepEqual([queues.peek("f/a"), queues.missedBy("f/a")], [["hear", 2, 2], 1]);
  assert.deepEqual(feed.event(2), event);
  queues.remove("f/a");
  assert.equal(feed.totalBytes, 0);
});
