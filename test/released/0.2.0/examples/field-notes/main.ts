/** `npx tsx examples/field-notes/main.ts`: serves a page that goes on when this has stopped. */
import { startNode } from "latticework/node";
import { servePage } from "../serve-page.ts";
import { functions } from "./functions.ts";

const dataDir = process.env["DATA_DIR"] ?? ".cache/field-notes";
const node = await startNode({ functions, listen: { port: 0 }, logger: "warn", dataDir });
await servePage(node, import.meta.url, ["page.ts", "service-worker.js"]);
