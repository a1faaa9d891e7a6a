// billing.ts
import { defineFunction } from "latticework";
import { startNode } from "latticework/node";

const greeter = defineFunction({ handlers: { greet: () => "hello" } });
const node = await startNode({
  functions: { greeter },
  listen: { port: 0 },
  usage: {
    everyMs: 10_000,
    // If this throws or rejects, it gets the same events again: deduplicate by `source` and `id`.
    to: (events) => {
      for (const { data } of events) console.log(data.function, data.calls); // greeter 1
    },
  },
});
await node.get("greeter", "alice").greet();
await node.leave();
