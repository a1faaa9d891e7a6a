// node.ts
import { startNode } from "latticework/node";
import { account } from "./functions.ts";

const node = await startNode({ functions: { account }, dataDir: "./data", listen: { port: 0 } });
const { value, synced } = await node.get("account", "alice").with({ reply: "full" }).deposit(500);
console.log(value, synced); // 500 true
await node.leave();
