/** `npx tsx examples/chat/main.ts`: serves a chat from three nodes, any one of which you may kill. */
import { fork } from "node:child_process";
import { servePage } from "../serve-page.ts";
import { startStandIn } from "./stand-in.ts";

if (!process.env["MODEL_URL"]) {
  process.env["MODEL_URL"] = (await startStandIn()).url;
  console.log("MODEL_URL is not set, so a local stand-in answers instead of a model.");
}

/** Resolves with its address. */
function forkNode(...join: string[]): Promise<string> {
  return new Promise((resolve, reject) => {
    fork(new URL("node.ts", import.meta.url), join)
      .once("message", resolve)
      .once("exit", () => reject(new Error("a node could not start")));
  });
}

const first = await forkNode();
const others = await Promise.all([forkNode(first), forkNode(first)]);
await servePage([first, ...others], import.meta.url);
