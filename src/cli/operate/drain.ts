/** `latticework drain 127.0.0.1:7401`: makes a node hand over its partitions and stop. */
import { setTimeout as pause } from "node:timers/promises";
import { LatticeError } from "latticework";
import { givenNode } from "../given-node.ts";
import type { RunVerb } from "../verb.ts";
import { memberOf } from "./member-of.ts";
import { allNodes, Operator } from "./operator.ts";

const pollMs = 250;

export const run: RunVerb = async (invocation, terminal) => {
  const entry = await Operator.reach(invocation);
  const { id } = await memberOf(entry, invocation.words[0]);
  const { status, nodes } = await allNodes(entry);
  // Behind a tunnel the node's address leads nowhere or to another node, so `entry` forwards the
  // request.
  const direct = nodes.find(({ member }) => member.id === id)?.reached?.operator;
  await (direct?.post("drain") ?? entry.post(`drain/${encodeURIComponent(id)}`));
  const progress = (): Promise<string | undefined> =>
    direct === undefined ? progressSeenBy(entry, id) : progressOf(direct);
  for (let text = await progress(); text !== undefined; text = await progress()) {
    terminal.progress(`${id} is handing over${text}`);
    await pause(pollMs);
  }
  terminal.result({ drained: id }, () => `${id} has handed over its keys and stopped`);
  terminal.next(["status", ...(status.node === id ? [] : givenNode(invocation))]);
};

/**
 * Describes how many partitions a draining node has left. Resolves with `undefined` once it has
 * stopped.
 */
async function progressOf(node: Operator): Promise<string | undefined> {
  try {
    return `; partitions left: ${(await node.status()).copies}`;
  } catch (error) {
    if (error instanceof LatticeError && error.code === "unavailable") return undefined;
    throw error;
  }
}

async function progressSeenBy(other: Operator, id: string): Promise<string | undefined> {
  const member = (await other.status()).members.find((each) => each.id === id);
  return member?.status === "alive" || member?.status === "suspect" ? "" : undefined;
}
