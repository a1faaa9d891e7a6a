/** One node of `dev`: a process that runs the functions of a file, and loads them anew when told. */
import { startNode } from "latticework/node";
import type { LogLevel } from "../../platform/platform.ts";
import { FunctionsFile } from "../functions-file.ts";
import { outliveHandlers } from "../start/outlive-handlers.ts";
import type { Invocation, RunVerb } from "../verb.ts";
import { devLogger } from "./dev-logger.ts";
import { exampleCall } from "./example-call.ts";
import type { FromNode, ToNode } from "./messages.ts";

export const run: RunVerb = async (invocation) => {
  // Nobody is left who could end it.
  const orphaned = (): never => process.exit(1);
  process.once("disconnect", orphaned);
  try {
    await runNode(invocation);
  } finally {
    process.off("disconnect", orphaned);
    if (process.connected) process.disconnect();
  }
};

async function runNode({ words: [name = ""], options }: Invocation): Promise<void> {
  const file = new FunctionsFile(name);
  outliveHandlers();
  // Ctrl-C reaches all processes of a terminal, but `dev` decides when its nodes leave.
  process.on("SIGINT", () => undefined);
  const { functions, auth } = await file.load();
  const port = String(options["port"]);
  const log = { level: options["log"] as LogLevel };
  const node = await startNode({
    functions,
    auth,
    cluster: options["cluster"] as string,
    listen: { port: Number(port) },
    join: (options["join"] ?? []) as readonly string[],
    exposeErrors: true,
    logger: devLogger(log, [port]),
  });
  const tell = (message: FromNode): void => void process.send?.(message);
  const leave = (): void => void node.leave();
  const reload = async (): Promise<string | undefined> => {
    try {
      await node.reload((await file.load()).functions);
      return undefined;
    } catch (error) {
      return error instanceof Error ? error.message : String(error);
    }
  };
  process.on("SIGTERM", leave);
  process.on("message", ({ type }: ToNode) => {
    if (type === "leave") {
      // All nodes end together: that the data goes with them is no news.
      log.level = "error";
      leave();
    } else if (type === "status") {
      tell({ type, status: node.status() });
    } else {
      void reload().then((problem) => {
        const reloaded = { type: "reloaded", sources: file.sources } as const;
        tell({ ...reloaded, ...(problem === undefined ? {} : { problem }) });
      });
    }
  });
  tell({
    type: "ready",
    address: node.address,
    example: exampleCall(functions),
    functions: Object.keys(functions),
    sources: file.sources,
  });
  await node.stopped;
}
