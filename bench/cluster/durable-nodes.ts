/** The servers of a bench of transactions: nodes that answer once a majority of the disks has a change. */
import { setTimeout as pause } from "node:timers/promises";
import type { Functions } from "latticework";
import { ownFolder } from "../lib/own-folder.ts";
import { startNode } from "../lib/start-node.ts";
import type { Subject } from "../lib/subject.ts";
import { settled } from "./latticework.ts";

/** Decisions are removed soon after the answer, and that belongs to the cost of a transaction. */
export const cleanUpMs = 150;

export function durableNodes(
  functions: Functions,
  nodeCount: number,
  partitions?: 1,
): Omit<Subject, "connect"> {
  return {
    async serve(join) {
      const node = await startNode({
        functions,
        join,
        partitions,
        dataDir: ownFolder(),
        acks: "durable",
        listen: { port: 0 },
        logger: "error",
      });
      if (nodeCount > 1 && join.length === nodeCount - 1) await settled(node, nodeCount);
      return node.address;
    },
    finish: () => pause(cleanUpMs),
  };
}
