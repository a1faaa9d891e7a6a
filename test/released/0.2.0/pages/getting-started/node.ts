// node.ts
import { startNode } from "latticework/node";
import { functions } from "./functions.ts";

const [port = "7400", ...join] = process.argv.slice(2);
const node = await startNode({ functions, listen: { port: Number(port) }, join, logger: "warn" });
process.once("SIGINT", () => void node.leave()); // Ctrl-C: hand over, then stop
console.log(`ready at ${node.address}`);
