/** The flights example, unchanged: each flight is one call and two sends. */
import { setTimeout as pause } from "node:timers/promises";
import { functions, type Functions } from "../../examples/flights/functions.ts";
import { connect } from "../../src/entry/client.ts";
import type { NodeStatus } from "../../src/entry/node.ts";
import { flying } from "../lib/flights.ts";
import { startNode } from "../lib/start-node.ts";
import type { Subject } from "../lib/subject.ts";
import { settled } from "./latticework.ts";

/** A status costs about five flights, and counts as the node's time, so it is read seldom. */
const lookMs = 100;

export function flights(nodeCount: number, partitions?: 1): Subject {
  let node: { status(): NodeStatus };
  return {
    async serve(join) {
      const started = await startNode({
        functions,
        listen: { port: 0 },
        join,
        ...(partitions && { partitions }),
        logger: "silent",
      });
      if (join.length === nodeCount - 1) await settled(started, nodeCount);
      node = started;
      return started.address;
    },
    async finish() {
      while (node.status().outboxDepth > 0) await pause(lookMs);
    },
    async connect(nodes) {
      const client = await connect<Functions>({ nodes });
      const caller = await flying({
        fly: (flight) => client.get("airport", flight.origin).depart(flight),
        arrivalsAt: async (airport) => (await client.get("airport", airport).summary()).arrivals,
      });
      return { ...caller, close: () => client.close() };
    },
  };
}
