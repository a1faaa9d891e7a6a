/** `latticework start functions.js`: one node, as it runs in production. */
import { once } from "node:events";
import path from "node:path";
import { pathToFileURL } from "node:url";
import { LatticeError } from "latticework";
import { startNode } from "latticework/node";
import { consoleAddress } from "../console-address.ts";
import { exitCodes } from "../exit-codes.ts";
import { programOf, type NodeProgram } from "../node-program.ts";
import type { Terminal } from "../terminal.ts";
import { UsageError } from "../usage-error.ts";
import type { Invocation, RunVerb } from "../verb.ts";
import { abortOnSignals } from "./abort-on-signals.ts";
import { nodeOptionsOf, type NodeFlags } from "./node-flags.ts";
import { outliveHandlers } from "./outlive-handlers.ts";

/** For what the user's module does when it is told to end, such as closing a database client. */
const lingerMs = 2_000;

export const run: RunVerb = async (invocation, terminal) => {
  outliveHandlers();
  const signal = abortOnSignals();
  try {
    await serve(invocation, terminal, signal);
  } catch (error) {
    const isWanted = signal.aborted && error instanceof LatticeError && error.code === "cancelled";
    if (!isWanted) throw error;
  } finally {
    // A connection or timer of the user's module would keep a process alive that serves nothing.
    setTimeout(() => process.exit(process.exitCode ?? exitCodes.failed), lingerMs).unref();
  }
};

/** @throws LatticeError why the node could not start, or stopped against its will */
async function serve(
  { words: [file = ""], options }: Invocation,
  terminal: Terminal,
  signal: AbortSignal,
): Promise<void> {
  // The module may wait for something that never comes.
  const program = await Promise.race([importProgram(file), once(signal, "abort")]);
  if (Array.isArray(program)) return;
  const node = await startNode({ ...nodeOptionsOf(program, options as NodeFlags), signal });
  const { id, address } = node;
  const { host } = options as NodeFlags;
  const { port } = new URL(address);
  const { cluster } = node.status();
  terminal.result({ id, address, cluster }, () => `● ${address}  cluster "${cluster}"`);
  const near = isAnywhere(host) ? `ws://127.0.0.1:${port}` : address;
  terminal.comment(`  console  ${consoleAddress(near)}`);
  terminal.next(["status", "--node", near]);
  await node.stopped;
  if (node.failure !== undefined) throw node.failure;
}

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
