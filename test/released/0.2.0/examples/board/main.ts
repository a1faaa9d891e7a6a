/** `npx tsx examples/board/main.ts`: serves a board whose cards several people move. */
import { startNode } from "latticework/node";
import { servePage } from "../serve-page.ts";
import { functions } from "./functions.ts";

const node = await startNode({ functions, listen: { port: 0 }, logger: "warn" });
await servePage(node, import.meta.url);
