/** One of the chat's three processes. Its arguments are the addresses to join. */
import { startNode } from "latticework/node";
import { functions } from "./functions.ts";

process.once("disconnect", () => process.exit());
const join = process.argv.slice(2);
const minNodes = join.length === 0 ? 1 : 3;
const node = await startNode({ functions, listen: { port: 0 }, join, minNodes, logger: "warn" });
process.send?.(node.address);
