// node.ts
import { startNode } from "latticework/node";
import { functions } from "./functions.ts";

export const node = await startNode({ functions, listen: { port: 0 }, logger: "silent" });
