/** `npx tsx examples/notes/main.ts`: serves a note that any number of windows edit. */
import { startNode } from "latticework/node";
import { servePage } from "../serve-page.ts";
import { functions } from "./functions.ts";

const node = await startNode({ functions, listen: { port: 0 }, logger: "warn" });
await servePage(node, import.meta.url, ["page.ts", "quill/dist/quill.snow.css"]);
