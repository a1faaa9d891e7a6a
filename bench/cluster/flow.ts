/** Calls that flow from key to key on three nodes. They are counted at the key that receives them. */
import { setTimeout as pause } from "node:timers/promises";
import { connect, type Client } from "../../src/entry/client.ts";
import { crdt, defineFunction, event, LatticeError, on } from "../../src/entry/main.ts";
import type { Node } from "../../src/entry/node.ts";
import { awaitArrivals, sumOverKeys } from "../lib/arrivals.ts";
import { keyCount, keyOf } from "../lib/load.ts";
import { ownFolder } from "../lib/own-folder.ts";
import { startNode } from "../lib/start-node.ts";
import type { Caller, Subject } from "../lib/subject.ts";
import { settled } from "./latticework.ts";

export type FlowOperation = "call" | "send" | "event" | "random send";

const pollMs = 50;
const hotKey = "all";
/** With as many senders, random sends touch as many keys as plain calls do. */
const receiverCount = keyCount / 2;

const state = { count: crdt.counter() };

const emitter = defineFunction({
  state,
  events: { counted: event<number>() },
  handlers: {
    emit(ctx): void {
      ctx.state.count.add(1);
      ctx.emit("counted", 1);
    },
  },
});

const receiver = defineFunction({
  state,
  follows: [on(emitter.events.counted, () => hotKey, "add")],
  handlers: { add: (ctx, amount: number) => ctx.state.count.add(amount) },
  queries: { count: (ctx) => ctx.state.count.value },
});

const sender = defineFunction({
  state,
  handlers: {
    send(ctx, to: string): void {
      ctx.state.count.add(1);
      ctx.send(receiver, to).add(1);
    },
  },
});

const functions = { emitter, receiver, sender };
type Functions = typeof functions;

export function flowing({ hasDisks }: { readonly hasDisks: boolean }): Subject {
  let node: Node<Functions>;
  return {
    async serve(join) {
      const options = { functions, listen: { port: 0 }, join, logger: "silent" } as const;
      node = await startNode({ ...options, ...(hasDisks && { dataDir: ownFolder() }) });
      if (join.length === 2) await settled(node, 3);
      return node.address;
    },
    async finish() {
      while (node.status().outboxDepth > 0) await pause(pollMs);
    },
    async connect(nodes) {
      const callers = callersOf(await connect<Functions>({ nodes }));
      return { ...callers.call, of: (operation) => callers[operation as FlowOperation] };
    },
  };
}

function callersOf(client: Client<Functions>): Record<FlowOperation, Caller> {
  const countOf = (key: string) => client.get("receiver", key).count();
  const arrived = () => countOf(hotKey);
  const toHotKey = checkedBy(arrived);
  const toAnyKey = checkedBy(() => sumOverKeys(receiverCount, countOf));
  const anyKey = () => keyOf(Math.floor(Math.random() * receiverCount));
  return {
    call: { ...toHotKey(() => client.get("receiver", hotKey).add(1)), arrived },
    send: { ...toHotKey((key) => client.get("sender", key).send(hotKey)), arrived },
    event: { ...toHotKey((key) => client.get("emitter", key).emit()), arrived },
    "random send": toAnyKey(() => client.get("sender", anyKey()).send(anyKey())),
  };
}

/** Makes callers whose accepted calls must add up to what `arrived` returns. */
function checkedBy(arrived: () => Promise<number>): (call: Caller["call"]) => Caller {
  let accepted = 0;
  return (call) => ({
    async call(key) {
      try {
        await call(key);
        accepted++;
      } catch (error) {
        // A key whose outbox is full refuses the call, and sends nothing.
        if (!(error instanceof LatticeError && error.code === "overloaded")) throw error;
      }
    },
    check: () => awaitArrivals(accepted, arrived),
  });
}
