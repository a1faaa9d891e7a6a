import * as nodes from "latticework/node";
import { tuneCollector } from "../../src/platform/node/collector.ts";

/** Starts a node, and sets the flags of V8 that `latticework start` sets. */
export const startNode: typeof nodes.startNode = async (options) => {
  const node = await nodes.startNode(options);
  tuneCollector();
  return node;
};
