/** A bank on three nodes, in both ways of moving money. */
import { setTimeout as pause } from "node:timers/promises";
import { connect } from "../../src/entry/client.ts";
import { crdt, defineFunction, LatticeError } from "../../src/entry/main.ts";
import type { NodeStatus } from "../../src/entry/node.ts";
import { startNode } from "../lib/start-node.ts";
import type { Subject } from "../lib/subject.ts";
import { openingBalance, transferring } from "../lib/transfers.ts";
import { settled } from "./latticework.ts";

const nodeCount = 3;
const lookMs = 20;

const account = defineFunction({
  whenSplit: "refuse", // for `--against`, since older releases have another default
  state: { gain: crdt.counter() },
  handlers: {
    transact(ctx, to: string): void {
      if (openingBalance + ctx.state.gain.value < 1) ctx.fail("failed_precondition", "too little");
      ctx.state.gain.add(-1);
      ctx.transact(account, to).state.gain.add(1);
    },
    send(ctx, to: string): void {
      if (openingBalance + ctx.state.gain.value < 1) ctx.fail("failed_precondition", "too little");
      ctx.state.gain.add(-1);
      ctx.send(account, to).deposit();
    },
    deposit: (ctx) => ctx.state.gain.add(1),
  },
  queries: { gain: (ctx) => ctx.state.gain.value },
});
const functions = { account };

export function bank(way: "transact" | "send"): Subject {
  // Any two accounts can share a transaction only if all have one tag.
  const tag = way === "transact" ? "{bank}" : "";
  return {
    async serve(join) {
      const node = await startNode({ functions, listen: { port: 0 }, join, logger: "silent" });
      if (join.length === nodeCount - 1) await settled(node, nodeCount);
      return node.address;
    },
    async connect(nodes) {
      const client = await connect<typeof functions>({ nodes });
      return transferring({
        transfer: (from, to) => patiently(() => client.get("account", tag + from)[way](tag + to)),
        gainOf: (key) => client.get("account", tag + key).gain(),
        async landed() {
          for (const address of nodes)
            while ((await outboxDepthOf(address)) > 0) await pause(lookMs);
        },
      });
    },
  };
}

/** A hot account sends faster than its deposits land, and refuses calls while its outbox is full. */
async function patiently(call: () => Promise<void>): Promise<void> {
  for (;;) {
    try {
      await call();
      return;
    } catch (error) {
      const isRefused =
        error instanceof LatticeError && error.code === "overloaded" && !error.indeterminate;
      if (!isRefused) throw error;
      await pause(error.retryAfterMs ?? lookMs);
    }
  }
}

async function outboxDepthOf(address: string): Promise<number> {
  const answer = await fetch(`${address.replace("ws", "http")}/admin/status`);
  return ((await answer.json()) as NodeStatus).outboxDepth;
}
