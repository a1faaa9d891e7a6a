/** A function whose calls or pages take milliseconds, beside a quiet one, for the bench of overload. */
import { connect } from "../../src/entry/client.ts";
import { crdt, defineFunction } from "../../src/entry/main.ts";
import { startNode } from "../lib/start-node.ts";
import type { Caller, Subject } from "../lib/subject.ts";
import { settled } from "./latticework.ts";

const handlerMs = 1;
const queryMs = 0.2;
const pageSize = 20;
const timeoutMs = 1_000;
const clientCount = 4;
const neverSet = new Int32Array(new SharedArrayBuffer(4));
const state = { count: crdt.counter() };

const functions = {
  busy: defineFunction({
    state,
    handlers: {
      add(ctx): void {
        // Sleeping blocks a node as computing does, but needs no core for each node.
        Atomics.wait(neverSet, 0, 0, handlerMs);
        ctx.state.count.add(1);
      },
    },
  }),
  listed: defineFunction({
    state,
    index: { count: ({ count }) => count.value },
    handlers: { add: (ctx) => ctx.state.count.add(1) },
    queries: { show: () => Atomics.wait(neverSet, 0, 0, queryMs) },
  }),
  quiet: defineFunction({ state, handlers: { add: (ctx) => ctx.state.count.add(1) } }),
};

export const busyWith = (work: "calls" | "pages"): Subject => ({
  async serve(join) {
    const node = await startNode({ functions, listen: { port: 0 }, join, logger: "silent" });
    if (join.length === 2) await settled(node, 3);
    return node.address;
  },
  async connect(nodes) {
    const open = () => connect<typeof functions>({ nodes });
    const other = await open();
    const clients = await Promise.all(Array.from({ length: clientCount }, open));
    let callCount = 0;
    const call = async (key: string, options: { readonly timeoutMs?: number } = {}) => {
      const client = clients[callCount++ % clientCount]!;
      if (work === "calls") await client.get("busy", key).with(options).add();
      else await client.find("listed", {}, options).page({ query: "show" });
    };
    for (let at = 0; at < pageSize; at++) await other.get("listed", `k${at}`).add();
    const callers: Record<string, Caller> = {
      hurried: { call: (key) => call(key, { timeoutMs }) },
      quiet: { call: (key) => other.get("quiet", key).add() },
    };
    return { call: (key) => call(key), of: (operation) => callers[operation]! };
  },
});
