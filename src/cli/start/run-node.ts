/** One node as a process of its own. */
import { once } from "node:events";
import path from "node:path";
import { pathToFileURL } from "node:url";
import { LatticeError, type Functions } from "latticework";
import { startNode, type Node } from "latticework/node";
import { exitCodes } from "../exit-codes.ts";
import { programOf, type NodeProgram } from "../node-program.ts";
import { UsageError } from "../usage-error.ts";
import { explainMissedSocket, nodeOptionsOf, type NodeFlags } from "./node-flags.ts";
import { outliveHandlers } from "./outlive-handlers.ts";

/** For what the user's module does when it is told to end, such as closing a database client. */
const lingerMs = 2_000;

/**
 * Resolves when the node has left.
 * @throws LatticeError why it could not start, or stopped against its will
 */
export async function runNode(
  file: string,
  flags: NodeFlags,
  signal: AbortSignal,
  onReady: (node: Node<Functions>) => void,
): Promise<void> {
  outliveHandlers();
  try {
    // The module may wait for something that never comes.
    const program = await Promise.race([importProgram(file), once(signal, "abort")]);
    if (Array.isArray(program)) return;
    const node = await startNode({ ...nodeOptionsOf(program, flags), signal });
    onReady(node);
    await node.stopped;
    if (node.failure !== undefined) throw node.failure;
  } catch (error) {
    const isWanted = signal.aborted && error instanceof LatticeError && error.code === "cancelled";
    if (!isWanted) throw explainMissedSocket(error);
  } finally {
    // A connection or timer of the user's module would keep a process alive that serves nothing.
    setTimeout(() => process.exit(process.exitCode ?? exitCodes.failed), lingerMs).unref();
  }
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
