/** Following the output of one task. */
import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { crdt, defineFunction, event, internal, type TaskEnd } from "../../../src/entry/main.ts";
import { createTestCluster } from "../../../src/entry/testing.ts";

const chat = defineFunction({
  eventsKept: 2,
  state: { saved: crdt.register<string[]>([]) },
  events: { part: event<string>() },
  tasks: {
    async answer(task, parts: string[]) {
      for (const part of parts) {
        if (part.endsWith("?")) await task.waitFor(part);
        else await task.step(part, (step) => step.emit("part", part));
      }
    },
  },
  handlers: {
    ask: (ctx, [id, ...parts]: string[]) => ctx.start("answer", parts, { id, onEnd: "save" }),
    go: (ctx, name: string) => ctx.notify("one", name),
    say: (ctx) => ctx.emit("part", "noise"),
    retry: (ctx) => ctx.retryTask("one"),
    stop: (ctx) => ctx.cancelTask("one"),
    save: internal((ctx, { id }: TaskEnd) => {
      ctx.state.saved.set(ctx.taskOutput(id).map((e) => (e.type === "part" ? e.data : e.type)));
    }),
  },
  queries: { saved: (ctx) => ctx.state.saved.value },
});
const functions = { chat };

/** Collects a reader's events in the background, and adds "end" when its loop ends. */
function follow(events: AsyncIterable<{ type: string; data: unknown }>): unknown[] {
  const seen: unknown[] = [];
  void (async () => {
    for await (const { type, data } of events) seen.push(type === "gap" ? type : data);
    seen.push("end");
  })();
  return seen;
}

describe("the output of one task", () => {
  it("arrives without other events, through a failover, and ends with the task", async () => {
    await using cluster = await createTestCluster({ functions });
    const key = cluster.client.get("chat", "c");
    await key.say();
    await key.ask(["one", "begin?", "a", "more?", "b", "end?"]);
    const early = follow(key.events({ task: "one" }));
    await key.go("begin?");
    await key.ask(["two", "x", "y"]);
    await cluster.skip(120_000);
    cluster.crash(cluster.primaryOf("chat", "c"));
    await key.go("more?");
    const late = follow(key.events({ task: "one" }));
    await cluster.skip(10_000);
    assert.deepEqual(early, ["a", "b"]);
    await key.go("end?");
    await cluster.skip(5_000);
    assert.deepEqual(early, ["a", "b", "end"]);
    assert.deepEqual(late, early);
  });

  it("is read after the end, for the latest use of the id, with a gap once it is cut", async () => {
    await using cluster = await createTestCluster({ functions });
    const key = cluster.client.get("chat", "c");
    const read = async (task: string) => {
      const seen = follow(key.events({ task }));
      await cluster.skip(1_000);
      return seen;
    };
    await key.ask(["one", "old"]);
    assert.deepEqual(await read("one"), ["old", "end"]);
    await key.ask(["one", "a", "b", "c"]);
    await cluster.skip(1_000);
    assert.deepEqual(await read("one"), ["a", "b", "c", "end"]);
    assert.deepEqual(await read("unknown"), ["end"]);
    await cluster.skip(120_000);
    await key.say();
    assert.deepEqual(await read("one"), ["gap", "c", "end"]);
  });

  it("reaches the onEnd of a cancelled task, without that of the id's earlier use", async () => {
    await using cluster = await createTestCluster({ functions });
    const key = cluster.client.get("chat", "c");
    for (const parts of [["a", "b", "c"], []]) {
      await key.ask(["one", ...parts, "never?"]);
      await cluster.skip(120_000);
      await key.stop();
      await cluster.skip(1_000);
      assert.deepEqual(await key.saved(), parts);
    }
  });

  it("goes on when a failed task is retried", async () => {
    await using cluster = await createTestCluster({ functions });
    const key = cluster.client.get("chat", "c");
    cluster.replaceStep("chat", "b", () => Promise.reject(new Error("busy")));
    await key.ask(["one", "a", "b"]);
    const before = follow(key.events({ task: "one" }));
    await cluster.skip(30_000);
    cluster.replaceStep("chat", "b", (_, original) => original());
    await key.retry();
    const after = follow(key.events({ task: "one" }));
    await cluster.skip(1_000);
    assert.deepEqual(before, ["a", "end"]);
    assert.deepEqual(after, ["a", "b", "end"]);
  });

  it("is served over HTTP, as a page and as a stream that resumes and ends", async () => {
    await using cluster = await createTestCluster({ functions });
    const key = cluster.client.get("chat", "c");
    const get = (init?: RequestInit) =>
      cluster
        .node(cluster.primaryOf("chat", "c"))
        .fetch(new Request("http://127.0.0.1/fn/chat/c/events?task=one", init));
    const stream = (id: string) =>
      get({ headers: { accept: "text/event-stream", "last-event-id": id } });
    await key.ask(["one", "a", "more?", "b", "end?"]);
    await cluster.skip(1_000);
    const page = (await (await get()).json()) as { next: string; hasEnded: boolean };
    assert.equal(page.hasEnded, false);
    const body = (await stream(page.next)).text();
    for (const name of ["more?", "end?"]) {
      await key.say();
      await key.go(name);
      await cluster.skip(1_000);
    }
    const text = await body;
    assert.deepEqual(text.match(/"data":"\w+"/g), ['"data":"b"']);
    assert.equal((await stream(/event: end\nid: (.+)/.exec(text)![1]!)).status, 204);
  });
});
