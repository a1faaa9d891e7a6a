/** A function whose calls take a millisecond, beside a quiet one, for the bench of overload. */
import { connect } from "../../src/entry/client.ts";
import { crdt, defineFunction } from "../../src/entry/main.ts";
import { startNode } from "../../src/entry/node.ts";
import type { Caller, Subject } from "../lib/subject.ts";
import { settled } from "./latticework.ts";

const handlerMs = 1;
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
  quiet: defineFunction({ state, handlers: { add: (ctx) => ctx.state.count.add(1) } }),
};

export const busy: Subject = {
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
    const handleOf = (key: string) => clients[callCount++ % clientCount]!.get("busy", key);
    const callers: Record<string, Caller> = {
      hurried: { call: (key) => handleOf(key).with({ timeoutMs }).add() },
      quiet: { call: (key) => other.get("quiet", key).add() },
    };
    return { call: (key) => handleOf(key).add(), of: (operation) => callers[operation]! };
  },
};
