/** Exports a node and connectors. */
import { defineSink, defineSource, redisStream, webhook } from "latticework/connectors";
import { startNode } from "latticework/node";
import { functions, till } from "./functions.ts";

const from = redisStream({ url: "redis://127.0.0.1", stream: "orders" });
export const source = defineSource({
  from,
  to: till,
  handler: "take",
  route: () => ({ key: "", input: 1 }),
});
export const sink = defineSink({ to: webhook({ url: "http://127.0.0.1", secret: "" }) });
export const node = { ...(await startNode({ functions: { ...functions, source, sink } })) };
export const large = node.find("order", { cents: { gt: 100 } });
