/** Runs one node in its own process. */
import { once } from "node:events";
import path from "node:path";
import { pathToFileURL } from "node:url";
import { LatticeError, type Functions } from "latticework";
import { startNode, type Node } from "latticework/node";
import { tuneCollector } from "../../platform/node/collector.ts";
import { importProject } from "../../loader/import-project.ts";
import { takeLinkSecret } from "../child-node.ts";
import { exitCodes } from "../exit-codes.ts";
import { programOf, type NodeProgram } from "../node-program.ts";
import { UsageError } from "../usage-error.ts";
import { explainMissedSocket, nodeOptionsOf, type NodeFlags } from "./node-flags.ts";
import { outliveHandlers } from "./outlive-handlers.ts";

/**
 * How long the user's module gets to clean up after the node stops, such as to close a database
 * client.
 */
const lingerMs = 2_000;

/**
 * Runs a node, and resolves when it has left.
 * @throws LatticeError if the node could not start, or stopped because of a failure
 */
export async function runNode(
  file: string,
  flags: NodeFlags,
  signal: AbortSignal,
  onReady: (node: Node<Functions>) => void,
): Promise<void> {
  outliveHandlers();
  const ofParent = takeLinkSecret();
  try {
    // The module may wait for something that never comes.
    const program = await Promise.race([importProgram(file), once(signal, "abort")]);
    if (Array.isArray(program)) return;
    const node = await startNode({ ...nodeOptionsOf(program, flags), ...ofParent, signal });
    tuneCollector();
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

async function importProgram(file: string): Promise<NodeProgram> {
  const url = pathToFileURL(path.resolve(file)).href;
  const exported = await importProject(url).catch((error: unknown) => {
    throw new UsageError(`${file} cannot be loaded: ${(error as Error).message}`);
  });
  return programOf(file, exported);
}
