/** `npx tsx examples/trace/main.ts`: two customers check out, and the log tells their calls apart. */
import { connect } from "latticework/client";
import { startNode, type Logger } from "latticework/node";
import { functions, type Functions } from "./functions.ts";

type Line = Readonly<Record<string, unknown>>;

const lines: Line[] = [];
const settings = { functions, cluster: "trace", listen: { port: 0 }, logger: loggerTo(lines) };
await using node = await startNode(settings);
await using client = await connect<Functions>({ nodes: [node.address] });

// As the header `traceparent` of two web requests would bring them.
const traces = {
  alice: "4bf92f3577b34da6a3ce929d0e0e4736",
  bob: "0af7651916cd43dd8448eb211c80319c",
};
for (const [customer, traceId] of Object.entries(traces)) {
  const traceparent = `00-${traceId}-00f067aa0ba902b7-01`;
  await client.get("cart", customer).with({ traceparent }).checkOut(2);
}
// What is sent arrives after the answer.
for await (const { income } of client.get("shop", "main").watch()) if (income === 12) break;

for (const [customer, traceId] of Object.entries(traces)) {
  console.log(`${customer}, trace ${traceId}`);
  for (const line of lines.filter((one) => one["traceId"] === traceId)) {
    const { function: name, key, operation, message } = line;
    console.log("  %s/%s %s: %s", name, key, operation, message);
  }
}

/** A logger of your own: it keeps every line in `kept`. */
function loggerTo(kept: Line[], bound: Line = {}): Logger {
  const write = (message: string, fields: Line = {}): void => {
    kept.push({ message, ...bound, ...fields });
  };
  const child = (fields: Line): Logger => loggerTo(kept, { ...bound, ...fields });
  return { level: "info", debug: () => undefined, info: write, warn: write, error: write, child };
}
