// node.ts
import { startNode } from "latticework/node";
import { functions } from "./functions.ts";

const ending = new AbortController();
for (const name of ["SIGINT", "SIGTERM"]) process.once(name, () => ending.abort());

export const node = await startNode({ functions, listen: { port: 7400 }, signal: ending.signal });
// Exit with an error if the node stops unexpectedly, so that it gets restarted.
void node.stopped.then(() => (process.exitCode = node.failure === undefined ? 0 : 1));

// A stray promise in one handler must not crash the whole node.
process.on("unhandledRejection", (reason) => {
  console.error("a handler left a rejected promise behind:", reason);
});
