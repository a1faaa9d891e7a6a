/**
 * Lets a thread use the esbuild of the thread that started it. A thread may be terminated, and could
 * then not collect a lasting child process; and a process for each call would be slow.
 */
import { MessageChannel, MessagePort, parentPort, receiveMessageOnPort } from "node:worker_threads";
import type * as Esbuild from "esbuild";
import { requireFrom } from "../platform/node/require-from.ts";

export interface EsbuildCalls extends Pick<typeof Esbuild, "buildSync" | "transformSync"> {
  readonly bundle: (options: Esbuild.BuildOptions, hooks: Hooks) => Promise<Esbuild.BuildResult>;
}

/** The functions through which esbuild finds and reads every module of a bundle. */
interface Hooks {
  readonly resolve: Parameters<Esbuild.PluginBuild["onResolve"]>[1];
  readonly load: Parameters<Esbuild.PluginBuild["onLoad"]>[1];
}

/** The `workerData` of a thread whose messages are passed to `lendEsbuild`. */
export const borrowerData = "latticework: borrow esbuild";

/** The message with which a thread begins to borrow. */
interface Loan {
  /** The path of esbuild, which an application's bundle may not find by its name. */
  readonly esbuildPath: string;
  readonly port: MessagePort;
  /** Its one number becomes 1 when the answer to a synchronous call is ready. */
  readonly isAnswered: Int32Array;
}

type Call = readonly [method: "build" | "transform", ...words: unknown[]];
/** A bundle has a port of its own, on which the parent calls its hooks and then sends the answer. */
type BundleCall = readonly [method: "bundle", options: Esbuild.BuildOptions, port: MessagePort];
type HookCall = readonly [hook: keyof Hooks, request: never, reply: MessagePort];
type Answer = { readonly result: unknown } | { readonly message: string; readonly errors: unknown };

export function bundleWith(
  own: typeof Esbuild,
  options: Esbuild.BuildOptions,
  hooks: Hooks,
): Promise<Esbuild.BuildResult> {
  const setup = (build: Esbuild.PluginBuild): void => {
    build.onResolve({ filter: /./ }, hooks.resolve);
    build.onLoad({ filter: /./ }, hooks.load);
  };
  return own.build({ ...options, plugins: [{ name: "latticework", setup }] });
}

/** Answers the calls of the thread that has sent `message`, if that asks for it. */
export function lendEsbuild(message: unknown): void {
  const { esbuildPath, port, isAnswered } = Object(message) as Loan;
  if (typeof esbuildPath !== "string" || !(port instanceof MessagePort)) return;
  port.on("message", (call: Call | BundleCall) => {
    void answerTo(call, esbuildPath).then((answer) => {
      (call[0] === "bundle" ? call[2] : port).postMessage(answer);
      if (call[0] === "bundle") return;
      Atomics.store(isAnswered, 0, 1);
      Atomics.notify(isAnswered, 0);
    });
  });
  port.unref();
}

async function answerTo(call: Call | BundleCall, esbuildPath: string): Promise<Answer> {
  try {
    const own = requireFrom(esbuildPath)(esbuildPath) as typeof Esbuild;
    if (call[0] === "bundle")
      return { result: await bundleWith(own, call[1], hooksBehind(call[2])) };
    const [method, ...words] = call;
    return { result: await (own[method] as (...all: unknown[]) => unknown)(...words) };
  } catch (error) {
    const { message, errors } = error as Esbuild.BuildFailure;
    return { message, errors };
  }
}

/** Hooks that ask the thread. They fail if it has ended, so that the build ends too. */
function hooksBehind(port: MessagePort): Hooks {
  const hookOf = (hook: keyof Hooks) => (request: unknown) =>
    new Promise<never>((resolve, reject) => {
      const { port1: own, port2: reply } = new MessageChannel();
      own.once("message", resolve).once("close", () => {
        reject(new Error("the thread has ended"));
      });
      port.postMessage([hook, request, reply], [reply]);
    });
  return { resolve: hookOf("resolve"), load: hookOf("load") };
}

export function borrowedEsbuild(esbuildPath: string): EsbuildCalls {
  const { port1: own, port2: port } = new MessageChannel();
  const isAnswered = new Int32Array(new SharedArrayBuffer(Int32Array.BYTES_PER_ELEMENT));
  parentPort!.postMessage({ esbuildPath, port, isAnswered } satisfies Loan, [port]);
  const ask = (...call: Call): never => {
    Atomics.store(isAnswered, 0, 0);
    own.postMessage(call);
    // A late notice of the previous answer may end a wait early.
    // eslint-disable-next-line no-restricted-properties -- `require.resolve` is synchronous, and this thread serves no calls
    while (Atomics.load(isAnswered, 0) === 0) Atomics.wait(isAnswered, 0, 0);
    return resultOf(receiveMessageOnPort(own)!.message as Answer);
  };
  return {
    buildSync: (options) => ask("build", options),
    transformSync: (input, options) => ask("transform", input, options),
    bundle: async (options, hooks) => {
      const { port1: calls, port2: theirs } = new MessageChannel();
      own.postMessage(["bundle", options, theirs] satisfies BundleCall, [theirs]);
      const answer = await new Promise<Answer>((resolve) => {
        calls.on("message", (call: HookCall | Answer) => {
          if ("length" in call) void runHook(call, hooks);
          else resolve(call);
        });
      });
      calls.close();
      return resultOf(answer);
    },
  };
}

async function runHook([hook, request, reply]: HookCall, hooks: Hooks): Promise<void> {
  try {
    reply.postMessage(await hooks[hook](request));
  } catch (error) {
    reply.postMessage({ errors: [{ text: (error as Error).message, detail: error }] });
  }
  reply.close();
}

function resultOf(answer: Answer): never {
  if ("result" in answer) return answer.result as never;
  throw Object.assign(new Error(answer.message), { errors: answer.errors });
}
