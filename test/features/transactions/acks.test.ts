/** How many copies the answer of a handler that calls other keys waits for. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { partitionOf } from "../../../src/ring/partition.ts";
import { box, openScripts, script } from "./scripts.ts";

test("changes in one partition follow the call's acks, and all others wait for a majority", async () => {
  await using s = await openScripts();
  const primary = s.primaryOf("box", "{t}a");
  const keysHere = Array.from({ length: 99 }, (_, at) => `k${at}`).filter(
    (key) => s.primaryOf("box", key) === primary,
  );
  const elsewhere = keysHere.find(
    (key) => partitionOf("box", key, 8) !== partitionOf("box", "{t}a", 8),
  )!;
  /** Returns whether a call is answered while the followers stand still. */
  const isAnsweredAlone = async (handler: "run" | "wrapped", other: string, acks: 1 | 2) => {
    const followers = s.ownersOf("box", "{t}a").filter((id) => id !== primary);
    const both = script((ctx) => (ctx.state.count.add(1), ctx.get(box, other).add(1)));
    for (const id of followers) s.pause(id);
    let isAnswered = false;
    const call = s.node(primary).get("box", "{t}a").with({ acks })[handler](both);
    const ended = call.then(() => (isAnswered = true));
    await s.advance(100);
    const wasAnswered = isAnswered;
    for (const id of followers) s.resume(id);
    await ended;
    await s.settled();
    return wasAnswered;
  };
  assert.equal(await isAnsweredAlone("run", "{t}b", 1), true);
  assert.equal(await isAnsweredAlone("run", "{t}b", 2), false);
  assert.equal(await isAnsweredAlone("wrapped", "{t}b", 1), false);
  assert.equal(await isAnsweredAlone("run", elsewhere, 1), false);
  assert.deepEqual(await s.counts("{t}a", "{t}b", elsewhere), [4, 3, 1]);
});
