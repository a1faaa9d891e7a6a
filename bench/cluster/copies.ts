/**
 * What copies cost: the same calls on one node and on three, as operations of one subject. Keys of
 * the lower half call keys of the upper half at random, so that no two calls wait for each other.
 */
import { setTimeout as pause } from "node:timers/promises";
import { connect, type Client } from "../../src/entry/client.ts";
import { crdt, defineFunction, event, on } from "../../src/entry/main.ts";
import type { Node } from "../../src/entry/node.ts";
import { keyCount, keyOf } from "../lib/load.ts";
import { startNode } from "../lib/start-node.ts";
import type { Caller, Subject } from "../lib/subject.ts";

const pollMs = 20;
/** Of its fair share of the partitions, which a node leads before anything is measured. */
const ledShareMin = 0.7;
/** So many keys have a large state, of so many entries of 100 bytes. */
const largeCount = 100;
const largeEntryCount = 1_000;

const state = { count: crdt.counter() };

const source = defineFunction({
  state,
  events: { counted: event<string>() },
  handlers: {
    emit(ctx, other: string): void {
      ctx.state.count.add(1);
      ctx.emit("counted", other);
    },
  },
});

const target = defineFunction({
  state,
  follows: [on(source.events.counted, (other) => other, "increment")],
  handlers: { increment: (ctx, _from?: string) => ctx.state.count.add(1) },
});

const counter = defineFunction({
  state,
  handlers: {
    increment(ctx): number {
      ctx.state.count.add(1);
      return ctx.state.count.value;
    },
    async ask(ctx, other: string): Promise<void> {
      await ctx.get(target, other).increment();
      ctx.state.count.add(1);
    },
    send(ctx, other: string): void {
      ctx.state.count.add(1);
      ctx.send(target, other).increment();
    },
  },
});

const large = defineFunction({
  state: { ...state, entries: crdt.map<string>() },
  handlers: {
    change(ctx, at: number): void {
      const first = ctx.state.count.value === 0 ? 0 : at;
      const last = ctx.state.count.value === 0 ? largeEntryCount - 1 : at;
      ctx.state.count.add(1);
      const value = String(ctx.state.count.value).padEnd(100, ".");
      for (let entry = first; entry <= last; entry++) ctx.state.entries.set(String(entry), value);
    },
  },
});

const functions = { source, target, counter, large };
type Functions = typeof functions;

const below = (count: number): number => Math.floor(Math.random() * count);
const lower = (): string => keyOf(below(keyCount / 2));
const upper = (): string => keyOf(keyCount / 2 + below(keyCount / 2));

const operations: Record<string, (client: Client<Functions>, key: string) => Promise<unknown>> = {
  increment: (client, key) => client.get("counter", key).increment(),
  ask: (client) => client.get("counter", lower()).ask(upper()),
  send: (client) => client.get("counter", lower()).send(upper()),
  emit: (client) => client.get("source", lower()).emit(upper()),
  "100 KB": (client) =>
    client.get("large", keyOf(below(largeCount))).change(below(largeEntryCount)),
};

export interface Copies {
  readonly nodeCount: 1 | 3;
  /** @default that of a node */
  readonly partitions?: number;
}

export function copies({ nodeCount, partitions }: Copies): Subject {
  let node: Node<Functions> | undefined;
  return {
    async serve(join) {
      const options = { functions, listen: { port: 0 }, join, logger: "silent" } as const;
      node = await startNode({ ...options, ...(partitions && { partitions }) });
      if (join.length === nodeCount - 1) await until(() => hasShare(node!, nodeCount));
      return node.address;
    },
    finish: () => until(() => node!.status().outboxDepth === 0),
    async connect(nodes) {
      const client = await connect<Functions>({ nodes });
      const of = (name: string): Caller => ({ call: (key) => operations[name]!(client, key) });
      return { ...of("increment"), of, close: () => client.close() };
    },
  };
}

/** Once they hold keys, partitions wait half a minute before they move to their node. */
export function hasShare(node: Pick<Node<Functions>, "status">, nodeCount: number): boolean {
  const { members, primaries, partitionCount, underReplicated } = node.status();
  if (nodeCount === 1) return true;
  const isLed = primaries.length >= (ledShareMin * partitionCount) / nodeCount;
  return members.length === nodeCount && isLed && underReplicated.length === 0;
}

export async function until(isDone: () => boolean): Promise<void> {
  while (!isDone()) await pause(pollMs);
}
