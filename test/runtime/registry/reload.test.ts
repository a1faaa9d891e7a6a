/** New definitions for a node that runs. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { crdt, defineFunction, type Functions } from "latticework";
import { connect } from "latticework/client";
import { startNode } from "latticework/node";
import { patienceMs } from "../../../scripts/cluster/patience.ts";
import { until } from "../../../scripts/cluster/until.ts";
import { refuses } from "../../support/refuses.ts";
import { Registry } from "../../../src/runtime/registry/registry.ts";

/** Counts, and says by which definition. */
const hits = (label: string, wait = (): Promise<void> => Promise.resolve()) =>
  defineFunction({
    state: { count: crdt.counter() },
    handlers: {
      async hit(ctx) {
        await wait();
        ctx.state.count.add(1);
        return `${label} ${ctx.state.count.value}`;
      },
    },
  });

async function started(functions: Functions) {
  const node = await startNode({ functions, listen: { port: 0 }, logger: "silent" });
  const client = await connect<Functions>({ nodes: [node.address] });
  /** Names that the compiler does not know come and go here. */
  const call = (name: string, operation: string, input?: unknown): Promise<unknown> => {
    const handle = client.get(name, "a") as unknown as Record<string, (input: unknown) => unknown>;
    return Promise.resolve(handle[operation]?.(input));
  };
  const end = async (): Promise<void> => {
    await client.close();
    await node.leave();
  };
  return { node, client, call, [Symbol.asyncDispose]: end };
}

test("calls run the new code on the state that was there; one that runs ends in the old code", async () => {
  let goOn!: () => void;
  let begin!: () => void;
  const begun = new Promise<void>((resolve) => (begin = resolve));
  const waiting = (): Promise<void> => {
    begin();
    return new Promise((resolve) => (goOn = resolve));
  };
  await using cluster = await started({ hits: hits("old", waiting) });
  const running = cluster.call("hits", "hit");
  await begun;
  const later = defineFunction({ handlers: { greet: () => "hello" } });
  await cluster.node.reload({ hits: hits("new"), later });
  goOn();
  assert.equal(await running, "old 1");
  assert.equal(await cluster.call("hits", "hit"), "new 2");
});

test("clients learn of functions that come and go", async () => {
  await using cluster = await started({ hits: hits("old") });
  const greeter = defineFunction({ handlers: { greet: () => "hello" } });
  await assert.rejects(cluster.call("greeter", "greet"), { code: "not_found" });
  await cluster.node.reload({ greeter });
  await until("the client knows the new table", patienceMs, async () => {
    const answer = await cluster.call("greeter", "greet").catch(() => undefined);
    return answer === "hello";
  });
  await assert.rejects(cluster.call("hits", "hit"), { code: "not_found" });
});

test("a field that has become another kind is refused, and everything stays as it was", async () => {
  await using cluster = await started({ hits: hits("old") });
  const other = defineFunction({
    state: { count: crdt.map(crdt.counter()) },
    handlers: { hit: () => "new" },
  });
  await assert.rejects(cluster.node.reload({ hits: other, more: hits("more") }), {
    code: "failed_precondition",
    message: /hits\.state\.count has become a map of counter, but holds a counter: .*another name/,
  });
  await assert.rejects(cluster.node.reload(7 as unknown as Functions), {
    code: "invalid_argument",
    message: /^reload: .*by name/,
  });
  assert.equal(await cluster.call("hits", "hit"), "old 1");
  await assert.rejects(cluster.call("more", "hit"), { code: "not_found" });
});

test("a text may be added later", async () => {
  await using cluster = await started({ hits: hits("old") });
  const note = defineFunction({
    state: { text: crdt.text() },
    handlers: {
      write(ctx, text: string) {
        ctx.state.text.insert(0, text);
        return ctx.state.text.toString();
      },
    },
  });
  await cluster.node.reload({ note });
  const own = cluster.node.get("note", "a") as unknown as { write(text: string): Promise<string> };
  assert.equal(await own.write("hello"), "hello");
});

test("turns of replaced code still find the functions that they call", () => {
  const before = hits("old");
  const registry = new Registry({ hits: before });
  const after = hits("new");
  registry.replace({ hits: after });
  assert.deepEqual([registry.nameOf(before), registry.nameOf(after)], ["hits", "hits"]);
  refuses(() => registry.nameOf(hits("never")), "invalid_argument");
});

test("whoever watches a function that goes is told so", async () => {
  await using cluster = await started({ hits: hits("old") });
  const states = cluster.client.get("hits", "a").watch()[Symbol.asyncIterator]();
  assert.deepEqual((await states.next()).value, { count: 0 });
  const next = states.next();
  await cluster.node.reload({ other: hits("new") });
  await assert.rejects(next, { code: "not_found" });
});
