/** Handlers that call other keys, and timers. The functions run on the last release too. */
import { setTimeout as pause } from "node:timers/promises";
import { connect } from "../../src/entry/client.ts";
import { crdt, defineFunction, transaction } from "../../src/entry/main.ts";
import type { Node } from "../../src/entry/node.ts";
import { startNode } from "../lib/start-node.ts";
import type { Subject } from "../lib/subject.ts";
import { cleanUpMs } from "./durable-nodes.ts";
import { settled } from "./latticework.ts";

const timerMs = 200;
const lookMs = 20;

// The option keeps the functions the same when `--against` runs them on an older release.
const define = defineFunction.with({ strict: true });
const ledger = define({
  state: { count: crdt.counter() },
  handlers: { book: (ctx) => ctx.state.count.add(1) },
});
const account = define({
  state: { count: crdt.counter(), seenAt: crdt.register(0) },
  handlers: {
    plain(ctx): void {
      ctx.state.count.add(1);
      ctx.state.seenAt.set(ctx.now());
    },
    async nested(ctx): Promise<void> {
      await ctx.get(ledger, ctx.key).book();
      ctx.state.count.add(1);
    },
    transfer: transaction(async (ctx): Promise<void> => {
      await ctx.get(ledger, ctx.key).book();
      ctx.state.count.add(-1);
    }),
    timer: (ctx): void => void ctx.schedule("plain", { inMs: timerMs }),
    callingTimer: (ctx): void => void ctx.schedule("nested", { inMs: timerMs }),
  },
});
const functions = { account, ledger };

export type Operation = keyof typeof account.handlers;

export function composing(nodeCount: 1 | 3): Subject {
  let node: Node<typeof functions>;
  return {
    async serve(join) {
      node = await startNode({ functions, listen: { port: 0 }, join, logger: "silent" });
      if (nodeCount > 1 && join.length === nodeCount - 1) await settled(node, nodeCount);
      return node.address;
    },
    async connect(nodes) {
      const client = await connect<typeof functions>({ nodes });
      const of = (operation: string) => ({
        call: (key: string) => client.get("account", key)[operation as Operation](),
      });
      return { ...of("plain"), of, close: () => client.close() };
    },
    async finish() {
      while (node.status().timers > 0) await pause(lookMs);
      await pause(cleanUpMs);
    },
  };
}
