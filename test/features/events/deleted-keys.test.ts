/** Whoever takes the name of a deleted or expired key sees none of its earlier events. */
import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";
import type { EventsOptions } from "../../../src/definition/events.ts";
import { crdt, defineFunction, event, on } from "../../../src/entry/main.ts";
import { createTestCluster } from "../../../src/entry/testing.ts";
import { Entity } from "../../../src/state/entity.ts";
import { Feed } from "../../../src/state/envelope/feed.ts";

const room = defineFunction({
  state: { owner: crdt.register("") },
  events: { said: event<string>() },
  whenSplit: "serve",
  ttlMs: 600_000,
  tasks: { reply: (task) => task.step("say", (step) => step.emit("said", "a reply")) },
  handlers: {
    create: (ctx, owner: string) => ctx.state.owner.set(owner),
    say: (ctx, text: string) => ctx.emit("said", text),
    ask: (ctx) => ctx.start("reply", undefined, { id: "reply" }),
    remove(ctx) {
      ctx.emit("said", "closed");
      ctx.delete();
    },
    reset(ctx) {
      ctx.delete();
      ctx.state.owner.set("bob");
      ctx.emit("said", "reset");
    },
    reply: (ctx) => ctx.taskOutput("reply").map(({ data }) => data as string),
  },
});
const archive = defineFunction({
  state: { count: crdt.counter() },
  follows: [on(room.events.said, () => "all", "add")],
  handlers: { add: (ctx) => ctx.state.count.add(1) },
  queries: { count: (ctx) => ctx.state.count.value },
});

/** Starts a cluster in which Ann has said two things in her room. */
async function annsRoom(t: TestContext) {
  const cluster = await createTestCluster({ functions: { room, archive }, partitions: 2 });
  t.after(() => cluster.close());
  const plans = cluster.client.get("room", "plans");
  /** Reads what is there. A gap is shown by its type. */
  async function read(options: EventsOptions = {}) {
    const events = plans.events(options)[Symbol.asyncIterator]();
    const seen = { texts: [] as string[], cursors: [] as string[] };
    const reading = (async () => {
      for await (const event of { [Symbol.asyncIterator]: () => events }) {
        seen.texts.push(event.type === "gap" ? "gap" : event.data);
        seen.cursors.push(event.cursor);
      }
    })();
    await cluster.advance(1_000);
    await events.return?.();
    await reading;
    return seen;
  }
  await plans.create("ann");
  await plans.say("one");
  await plans.say("secret");
  return { cluster, plans, read, after: (await read()).cursors[0]! };
}

test("a reader without a cursor starts after the deletion", async (t) => {
  const { cluster, plans, read } = await annsRoom(t);
  await plans.remove();
  assert.deepEqual((await read()).texts, []);
  // A key that only emits has no state that would bring it back.
  await plans.say("hello");
  await plans.say("again");
  assert.deepEqual((await read()).texts, ["hello", "again"]);
  cluster.crash(cluster.primaryOf("room", "plans"));
  await plans.create("bob");
  assert.deepEqual((await read()).texts, ["hello", "again"]);
  assert.equal(await cluster.client.get("archive", "all").count(), 5);
});

test("a reader with a cursor can finish, but not one that guesses a cursor", async (t) => {
  const { plans, read, after } = await annsRoom(t);
  const guessed = after.split(".", 2).join(".");
  await plans.remove();
  for (const forged of ["0.0", "0.0.1", guessed])
    assert.deepEqual((await read({ after: forged })).texts, ["gap"]);
  await plans.create("bob");
  await plans.say("hello");
  assert.deepEqual((await read({ after })).texts, ["secret", "closed", "hello"]);
  for (const forged of ["0.0", guessed, `${guessed}.1`])
    assert.deepEqual((await read({ after: forged })).texts, ["gap"]);
});

test("a reader that came before the first event gets it, although the key is deleted with it", async (t) => {
  const { cluster } = await annsRoom(t);
  const short = cluster.client.get("room", "short");
  const first = short.events()[Symbol.asyncIterator]().next();
  await cluster.advance(1_000);
  await short.remove();
  assert.partialDeepStrictEqual((await first).value, { data: "closed" });
});

test("the events of a handler that deletes its key and writes it anew are the new key's", async (t) => {
  const { plans, read } = await annsRoom(t);
  await plans.reset();
  assert.deepEqual((await read()).texts, ["reset"]);
});

test("the events of an expired key are hidden too", async (t) => {
  const { cluster, plans, read } = await annsRoom(t);
  await cluster.advance(600_000);
  assert.deepEqual((await read()).texts, []);
  await plans.create("bob");
  await plans.say("hello");
  assert.deepEqual((await read()).texts, ["hello"]);
});

test("so is the output of a deleted key's task", async (t) => {
  const { cluster, plans, read, after } = await annsRoom(t);
  await plans.ask();
  await cluster.settled();
  assert.deepEqual(await plans.reply(), ["a reply"]);
  await plans.remove();
  await plans.create("bob");
  assert.deepEqual(await plans.reply(), []);
  assert.deepEqual((await read({ task: "reply" })).texts, []);
  assert.deepEqual((await read({ task: "reply", after: "0.0" })).texts, ["gap"]);
  assert.deepEqual((await read({ task: "reply", after })).texts, ["a reply"]);
});

test("so are events that were emitted and deleted during a split", async (t) => {
  const { cluster, read } = await annsRoom(t);
  const alone = cluster.primaryOf("room", "plans");
  cluster.split([alone]);
  await cluster.advance(30_000);
  const plans = cluster.node(alone).get("room", "plans");
  await plans.say("another secret");
  await plans.remove();
  await plans.say("hello");
  cluster.heal();
  await cluster.advance(60_000);
  assert.deepEqual((await read()).texts, ["hello"]);
});

/** A key that has emitted one event, was deleted, and has emitted another. Never rewrite this sample. */
test("a stored deletion is recognized", () => {
  const image = Buffer.from(
    "BQKCgOLetrubAwHwxM+fvt2YDwMAAgNyL28BAQOCgOLetrubAwSjbmV3A212LwIWaHRnb3AxdmVndy4yYzdzZ25tNjI1cwIBMQEBAYCA4t62u5sDT5Wkc2FpZMQEo29sZMtDGbdtr2IAAKDZNzAwLTI5MzdjNWE1M2Q3ODY2Yzc1ODBjODM0NTA4MjBmNDA0LTRiOWRkOWFmMTY5YzgzZWYtMDEBMgEBA4KA4t62u5sDT5Wkc2FpZMQEo25ld8tDGbdtr2IACKDZNzAwLWI1NDZmNGI4YjVlNGQxYWE1ZGRkZGYxM2I3NzdlNzM5LTEwMDhkNmVkYzdlNmI5MzEtMDEEaGVhZAIAAQEDgoDi3ra7mwMgl7ZodGdvcDF2ZWd3LjJjN3Nnbm02MjVzAQPNAQgAAJAHZGVsZXRlZAEBAoGA4t62u5sDCctDGbdtr2IABAEVbG1yc3VWT1dkRnNnR1BjdzdPcFhOAwADA9DW7ba3M8vk+e3K93UAAIKA4t62u5sDAAAAAAAA",
    "base64",
  );
  const feed = new Feed(Entity.decode("room/r", image).feedIfAny);
  assert.deepEqual([feed.first, feed.firstSince(feed.deletedAt + 1), feed.next], [1, 2, 3]);
});
