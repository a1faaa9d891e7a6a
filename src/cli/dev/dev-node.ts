/** One node of `dev`: a process that runs the functions of a file, and reloads them on request. */
import path from "node:path";
import type { Functions } from "latticework";
import { startNode } from "latticework/node";
import { tuneCollector } from "../../platform/node/collector.ts";
import type { LogLevel } from "../../platform/platform.ts";
import { takeLinkSecret } from "../child-node.ts";
import { exitCodes, type ExitCode } from "../exit-codes.ts";
import { reportFailure } from "../failure.ts";
import { FunctionsFile } from "../functions-file.ts";
import type { NodeProgram } from "../node-program.ts";
import { outliveHandlers } from "../start/outlive-handlers.ts";
import { secretFromEnvironment } from "../start/secret-from-environment.ts";
import type { Invocation, RunVerb } from "../verb.ts";
import { devLogger } from "./dev-logger.ts";
import { EnvFile } from "./env-file.ts";
import { exampleCall } from "./example-call.ts";
import type { FromNode, Reloaded, ToNode } from "./messages.ts";

/**
 * How often to check whether a missing imported file now exists. Polling is needed because the file
 * may appear in a folder that is not watched yet.
 */
const missingLookMs = 300;

export const run: RunVerb = async (invocation, terminal) => {
  // Without its parent, nothing would ever stop this process.
  const orphaned = (): never => process.exit(exitCodes.failed);
  if (!process.connected) orphaned();
  process.once("disconnect", orphaned);
  // Ctrl-C reaches all processes of a terminal, but `dev` decides when its nodes leave.
  process.on("SIGINT", () => undefined);
  outliveHandlers();
  const code = await runNode(invocation).catch((error: unknown) => reportFailure(error, terminal));
  // A timer or a database connection of the user's code would keep the process alive.
  process.exit(code);
};

async function runNode({ words: [name = ""], options }: Invocation): Promise<ExitCode> {
  const ofParent = takeLinkSecret();
  const loader = new Loader(name);
  let program = await loader.load();
  const { functions, auth } = program;
  const port = String(options["port"]);
  const log = { level: options["log"] as LogLevel };
  const node = await startNode({
    functions,
    ...ofParent,
    auth: auth && ((credentials, ctx) => program.auth!(credentials, ctx)),
    // Only nodes with `auth` need a secret, to link to those of another command.
    secret: auth && secretFromEnvironment(),
    cluster: options["cluster"] as string,
    listen: { port: Number(port) },
    routesPort: options["routesPort"] === undefined ? undefined : Number(options["routesPort"]),
    join: (options["join"] ?? []) as readonly string[],
    dataDir: options["dataDir"] as string | undefined,
    exposeErrors: true,
    logger: devLogger(log, [port], warn),
    watchdog: "always-exit",
    onStall: (stall) => void tell({ type: "stall", stall }),
  });
  tuneCollector();
  const reload = async (): Promise<Reloaded> => {
    try {
      const next = await loader.load();
      if ((auth === undefined) !== (next.auth === undefined))
        throw new Error(`auth was ${auth === undefined ? "added" : "removed"}: restart dev`);
      await node.reload(next.functions);
      const warnings = [...stateChanges(program.functions, next.functions)];
      program = next;
      return { warnings };
    } catch (error) {
      return { problem: error instanceof Error ? error.message : String(error), warnings: [] };
    }
  };
  const leaving = { isOrdered: false };
  const leave = (): void => {
    leaving.isOrdered = true;
    void node.leave();
  };
  process.once("SIGTERM", leave);
  process.on("message", (message: ToNode) => {
    if (message.type === "leave") {
      // All nodes are stopping, so warnings that the data goes with them would be noise.
      log.level = "error";
      leave();
      return;
    }
    const { type, id } = message;
    const asked = type === "status" ? Promise.resolve(node.status()) : reload();
    void asked.then((answer) => tell({ type: "answer", id, answer }));
  });
  const example = exampleCall(functions);
  await tell({ type: "ready", address: node.address, example, functions: Object.keys(functions) });
  await node.stopped;
  if (leaving.isOrdered) return exitCodes.ok;
  // The node has already logged its failure.
  if (node.failure !== undefined) return exitCodes.failed;
  await tell({ type: "drained" });
  return exitCodes.ok;
}

/** Loads `.env` and the functions, and tells `dev` which files they depend on. */
class Loader {
  readonly #environment = new EnvFile(path.resolve(".env"));
  readonly #file: FunctionsFile;
  #look: NodeJS.Timeout | undefined;
  #isLoading = false;

  constructor(name: string) {
    this.#file = new FunctionsFile(name, {
      warn,
      imported: () => {
        if (!this.#isLoading) void this.#tellSources();
      },
    });
  }

  async load(): Promise<NodeProgram> {
    clearInterval(this.#look);
    this.#isLoading = true;
    try {
      void tell({ type: "local-variables", ...this.#environment.load() });
      for (const difference of this.#environment.differencesFromNext()) warn(difference);
      return await this.#file.load();
    } catch (error) {
      this.#look = setInterval(() => {
        if (!this.#file.hasFoundMissing) return;
        clearInterval(this.#look);
        void tell({ type: "found" });
      }, missingLookMs);
      throw error;
    } finally {
      this.#isLoading = false;
      await this.#tellSources();
    }
  }

  #tellSources(): Promise<void> {
    return tell({ type: "sources", files: [...this.#environment.paths, ...this.#file.sources] });
  }
}

function warn(warning: string): void {
  void tell({ type: "warning", warning });
}

/** Sends a message to `dev`. Also resolves if `dev` has exited. */
function tell(message: FromNode): Promise<void> {
  return new Promise((resolve) => {
    process.send?.(message, undefined, undefined, () => {
      resolve();
    });
  });
}

/** Returns a warning for each function that lost state fields between `before` and `after`. */
function stateChanges(before: Functions, after: Functions): readonly string[] {
  return Object.entries(before).flatMap(([name, { state }]) => {
    const next = Object.hasOwn(after, name) ? after[name] : undefined;
    const fields = Object.keys(state);
    const nextFields = Object.keys(next?.state ?? {});
    const gone = fields.filter((field) => !nextFields.includes(field));
    if (gone.length === 0) return [];
    if (next === undefined) return `${name} is gone: its keys are hidden until you define it again`;
    const named = (some: readonly string[]): string =>
      some.map((field) => `${name}.state.${field}`).join(", ");
    const added = nextFields.filter((field) => !fields.includes(field));
    const hidden = `the data in ${named(gone)} is hidden until you define it again`;
    if (added.length === 0) return hidden;
    return `${hidden}; ${named(added)} ${added.length === 1 ? "starts" : "start"} empty`;
  });
}
