/**
 * Lets a thread use the esbuild of the thread that started it. A thread may be terminated, and could
 * then not collect a lasting child process; and a process for each call would be slow.
 */
import { MessageChannel, MessagePort, parentPort, receiveMessageOnPort } from "node:worker_threads";
import type * as Esbuild from "esbuild";
import { requireFrom } from "../platform/node/require-from.ts";

export type SyncEsbuild = Pick<typeof Esbuild, "buildSync" | "transformSync">;

/** The `workerData` of a thread whose messages are passed to `lendEsbuild`. */
export const borrowerData = "latticework: borrow esbuild";

/** The message with which a thread begins to borrow. */
interface Loan {
  /** The path of esbuild, which an application's bundle may not find by its name. */
  readonly esbuildPath: string;
  readonly port: MessagePort;
  /** Its one number becomes 1 when an answer is ready. */
  readonly isAnswered: Int32Array;
}

type Call = readonly [method: "build" | "transform", ...words: unknown[]];
type Answer = { readonly result: unknown } | { readonly message: string; readonly errors: unknown };

/** Answers the calls of the thread that has sent `message`, if that asks for it. */
export function lendEsbuild(message: unknown): void {
  const { esbuildPath, port, isAnswered } = Object(message) as Loan;
  if (typeof esbuildPath !== "string" || !(port instanceof MessagePort)) return;
  port.on("message", (call: Call) => {
    void answerTo(call, esbuildPath).then((answer) => {
      port.postMessage(answer);
      Atomics.store(isAnswered, 0, 1);
      Atomics.notify(isAnswered, 0);
    });
  });
  port.unref();
}

async function answerTo([method, ...words]: Call, esbuildPath: string): Promise<Answer> {
  try {
    const own = requireFrom(esbuildPath)(esbuildPath) as typeof Esbuild;
    return { result: await (own[method] as (...all: unknown[]) => unknown)(...words) };
  } catch (error) {
    const { message, errors } = error as Esbuild.BuildFailure;
    return { message, errors };
  }
}

export function borrowedEsbuild(esbuildPath: string): SyncEsbuild {
  const { port1: own, port2: port } = new MessageChannel();
  const isAnswered = new Int32Array(new SharedArrayBuffer(Int32Array.BYTES_PER_ELEMENT));
  parentPort!.postMessage({ esbuildPath, port, isAnswered } satisfies Loan, [port]);
  const ask = (...call: Call): never => {
    Atomics.store(isAnswered, 0, 0);
    own.postMessage(call);
    // A late notice of the previous answer may end a wait early.
    // eslint-disable-next-line no-restricted-properties -- `require` is synchronous, and this thread serves no calls
    while (Atomics.load(isAnswered, 0) === 0) Atomics.wait(isAnswered, 0, 0);
    const answer = receiveMessageOnPort(own)!.message as Answer;
    if ("result" in answer) return answer.result as never;
    throw Object.assign(new Error(answer.message), { errors: answer.errors });
  };
  return {
    buildSync: (options) => ask("build", options),
    transformSync: (input, options) => ask("transform", input, options),
  };
}
