/** `find`, `total` and `queryMany` as members of `ctx`, and of a task's `step`. */
import type { HandleCallee } from "../../definition/calling/handle.ts";
import { searcherOf } from "../../client/searcher.ts";
import { invalid } from "../../definition/checks/options.ts";
import { isFunctionDefinition } from "../../definition/function-definition.ts";
import type { FunctionSearcher } from "../../definition/function-searcher.ts";
import type { LatticeError } from "../../model/error.ts";
import { limits } from "../../model/limits.ts";
import { passOnFailure, tooDeep } from "../../runtime/context/ask.ts";
import { chainFrom, readable } from "../../runtime/context/call-chain.ts";
import type { ContextMember } from "../../runtime/context/turn-context.ts";
import { TurnPromise } from "../../runtime/context/turn-promise.ts";
import type { Runtime } from "../../runtime/feature.ts";
import type { Turn } from "../../runtime/turns/turn.ts";
import type { OwnSearches } from "./own-searches.ts";
import { isBadCursor } from "./pages/cursor.ts";

type Verb = keyof FunctionSearcher;
type Method = (target: unknown, ...rest: unknown[]) => unknown;

/** The step of a task that searches. */
export interface SearchingStep {
  readonly entity: string;
  readonly principal: string;
  readonly abort: AbortController;
}

export function searchContext(runtime: Runtime, own: OwnSearches): Record<Verb, ContextMember> {
  const promised = (turn: Turn, verb: Verb, run: () => unknown): Promise<unknown> =>
    new TurnPromise(
      { turn, platform: runtime.platform, what: `ctx.${verb}` },
      (resolve, reject) => {
        Promise.resolve(run()).then(
          (value) => turn.resume(() => resolve(value)),
          (error: unknown) => reject(failureIn(turn, error as LatticeError)),
        );
      },
    );
  const callOf =
    (turn: Turn): HandleCallee["call"] =>
    (call) => {
      turn.checkActive();
      const chain = chainFrom(turn).map(readable);
      if (chain.length > limits.callDepthMax) throw tooDeep(turn.label);
      const { request, trace, deadlineAt, signal } = turn;
      const { principal, readTag } = request.metadata;
      const requester = { principal, chain, trace: trace.traceparent, readTag };
      return own.call(call, { requester, deadlineAt, signal });
    };
  const lazy = (verb: Verb) => (turn: Turn) =>
    methodOf(runtime, verb, (call) => promised(turn, verb, () => callOf(turn)(call)));
  return {
    find: lazy("find"),
    total: lazy("total"),
    queryMany:
      (turn): Method =>
      (...given) =>
        promised(turn, "queryMany", () => methodOf(runtime, "queryMany", callOf(turn))(...given)),
  };
}

function failureIn(turn: Turn, error: LatticeError): LatticeError {
  return isBadCursor(error) ? turn.letPass(error) : passOnFailure(turn, error);
}

export function stepSearcher(
  runtime: Runtime,
  own: OwnSearches,
  { entity, principal, abort }: SearchingStep,
): FunctionSearcher {
  const call: HandleCallee["call"] = (search) => {
    const requester = { principal, chain: [readable(entity)], trace: "", readTag: "" };
    return own.call(search, { requester, deadlineAt: Infinity, signal: abort.signal });
  };
  return {
    find: methodOf(runtime, "find", call),
    total: methodOf(runtime, "total", call),
    queryMany: methodOf(runtime, "queryMany", call),
  } as FunctionSearcher;
}

/** Returns a client's method, changed to take a function's definition in place of its name. */
function methodOf({ registry }: Runtime, verb: Verb, call: HandleCallee["call"]): Method {
  return (target, ...rest) => {
    if (!isFunctionDefinition(target))
      throw invalid(verb, "inside a function it takes a definition, not a name");
    const searcher = searcherOf({ call, watch }) as unknown as Record<Verb, Method>;
    return searcher[verb](registry.nameOf(target), ...rest);
  };
}

function watch(): never {
  throw invalid("watch", "a function cannot watch a search: await it, or watch it from a client");
}
