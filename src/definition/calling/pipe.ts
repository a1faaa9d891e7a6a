/**
 * `pipe(cart.checkOut, stock.reserve)`: a chain of calls, forwarded directly from one key's primary
 * node to the next. Each stage's result is the next one's input, and only the last result returns
 * to the caller.
 */
import { LatticeError } from "../../model/error.ts";
import { clientLimits } from "../../model/client-limits.ts";
import { refuseArguments, stageOf, type HandleCall, type HandleStage } from "./handle.ts";
import { losesArguments } from "./one-input.ts";

/** One stage of a `pipe`: a method of a handle, such as `cart.checkOut`. */
export type Stage = (...args: never) => Promise<unknown>;

/** The return type of the last of the stages `S`. */
export type LastOf<S extends readonly Stage[]> = S extends readonly [
  ...Stage[],
  infer L extends Stage,
]
  ? ReturnType<L>
  : ReturnType<S[number]>;

/** Constrains the stages `S` so that each accepts the result of the previous one. */
export type Fitting<In, S extends readonly Stage[]> = S extends readonly [
  infer F extends Stage,
  ...infer Rest extends readonly Stage[],
]
  ? readonly [(input: In) => ReturnType<F>, ...Fitting<Awaited<ReturnType<F>>, Rest>]
  : S;

/**
 * Combines 2 … 16 handlers into one function, which runs them when it is called. Each stage is a
 * turn of its own, committed before the next one starts, and nothing stays locked in between. If a
 * stage fails, the chain ends with its error, and earlier stages have taken effect. Each takes
 * effect once despite retries. The options of the first handle apply to all stages, except `reply`.
 *
 * @throws LatticeError `invalid_argument` for anything but a handler of a handle, for handles of
 *   several clients, options on a later stage, or `reply: "full"`; when called, whatever the first
 *   handler throws
 * @example
 * ```ts
 * import { crdt, defineFunction, pipe } from "latticework";
 * import { startNode } from "latticework/node";
 *
 * const cart = defineFunction({ state: {}, handlers: { checkOut: () => 42 } });
 * const till = defineFunction({
 *   state: { cash: crdt.counter() },
 *   handlers: { add: (ctx, amount: number) => ctx.state.cash.add(amount) },
 * });
 * const node = await startNode({ functions: { cart, till } });
 * await pipe(node.get("cart", "ann").checkOut, node.get("till", "main").add)();
 * ```
 */
export function pipe<F extends Stage, S extends readonly [Stage, ...Stage[]]>(
  first: F,
  ...rest: S & Fitting<Awaited<ReturnType<F>>, S>
): (...args: Parameters<F>) => LastOf<S> {
  const [head, ...stages] = [first, ...(rest as readonly Stage[])].map(describe);
  if (head === undefined || stages.length === 0 || stages.length >= clientLimits.callDepthMax) {
    throw invalid(`it takes 2 … ${clientLimits.callDepthMax} stages`);
  }
  const { source, functionName, key, operation, options } = head;
  if (options.reply === "full") throw invalid('it has no `reply: "full"`');
  for (const stage of stages) {
    if (Object.keys(stage.options).length > 0) throw invalid("options belong to the first stage");
  }
  const then = stages.map((stage) => [stage.functionName, stage.key, stage.operation]);
  const laterStages = stages.map((stage) => stage.functionName);
  const run = (input: unknown, ...extra: unknown[]): Promise<unknown> => {
    if (losesArguments(input, extra)) return refuseArguments(head);
    const piped = { input, then };
    return source.call({ functionName, key, operation, input: piped, options, laterStages });
  };
  // The result type follows from the types of the stages, which are not known here.
  return run as unknown as (...args: Parameters<F>) => never;
}

/**
 * Returns the time limit of a call. For a chain of calls made with `pipe`, it is the sum of their
 * limits, capped at `clientLimits.deadlineMsMax`.
 */
export function chainDeadlineMs(
  firstMs: number,
  { laterStages }: Pick<HandleCall, "laterStages">,
  deadlineMsOf: (functionName: string) => number | undefined,
): number {
  if (laterStages === undefined) return firstMs;
  const totalMs = laterStages.reduce((sum, name) => sum + (deadlineMsOf(name) ?? 0), firstMs);
  return Math.min(totalMs, clientLimits.deadlineMsMax);
}

function describe(method: Stage): HandleStage {
  const stage = typeof method === "function" ? stageOf(method) : undefined;
  if (stage !== undefined) return stage;
  const advice = "inside a handler await one after the other, or use ctx.send";
  throw invalid(`a stage must be a handler of a client's or node's handle; ${advice}`);
}

function invalid(why: string): LatticeError {
  return new LatticeError("invalid_argument", `pipe: ${why}`);
}
