/** Exports a test cluster, and loads no other entry point. */
import { createTestCluster } from "latticework/testing";

export const cluster = await createTestCluster({ functions: {} });
export const client = { ...cluster.client };
export const node = { ...cluster.nodes[0]! };
export const status = { ...node.status() };
