/** `latticework start functions.js`: one node, as it runs in production. */
import path from "node:path";
import { pathToFileURL } from "node:url";
import { startNode } from "latticework/node";
import { consoleAddress } from "../console-address.ts";
import { programOf, type NodeProgram } from "../node-program.ts";
import { UsageError } from "../usage-error.ts";
import type { RunVerb } from "../verb.ts";
import { leaveOnSignals } from "./leave-on-signals.ts";
import { nodeOptionsOf, type NodeFlags } from "./node-flags.ts";
import { outliveHandlers } from "./outlive-handlers.ts";

export const run: RunVerb = async ({ words: [file = ""], options }, terminal) => {
  outliveHandlers();
  const program = await importProgram(file);
  const node = await startNode(nodeOptionsOf(program, options as NodeFlags));
  leaveOnSignals(node);
  const { id, address } = node;
  const { host } = options as NodeFlags;
  const { port } = new URL(address);
  const { cluster } = node.status();
  terminal.result({ id, address, cluster }, () => `● ${address}  cluster "${cluster}"`);
  const near = isAnywhere(host) ? `ws://127.0.0.1:${port}` : address;
  terminal.comment(`  console  ${consoleAddress(near)}`);
  terminal.next(["status", "--node", near]);
  await node.stopped;
};

/** Then it is reached from this machine without certificates. */
function isAnywhere(host: string | undefined): boolean {
  return host === "0.0.0.0" || host === "::";
}

/** Once and by Node itself: in production nothing is translated while it runs. */
async function importProgram(file: string): Promise<NodeProgram> {
  const url = pathToFileURL(path.resolve(file)).href;
  let exported: Readonly<Record<string, unknown>>;
  try {
    exported = (await import(url)) as typeof exported;
  } catch (error) {
    const { code, message } = error as NodeJS.ErrnoException;
    if (code !== "ERR_UNKNOWN_FILE_EXTENSION") {
      throw new UsageError(`${file} cannot be loaded: ${message}`);
    }
    throw new UsageError(
      `start runs JavaScript, and this version of Node cannot load ${file}: compile it (npx tsc), ` +
        "or use dev",
      ["dev", file],
    );
  }
  return programOf(file, exported);
}
