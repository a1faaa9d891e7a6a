/**
 * `find`, `total` and `queryMany` as members of `ctx`, and of a task's `step`. They need no grant,
 * and functions pass their results on to users. So these name no key but the matches themselves.
 */
import type { HandleCall, HandleCallee } from "../../definition/calling/handle.ts";
import { searcherOf } from "../../client/searcher.ts";
import { invalid } from "../../definition/checks/options.ts";
import { isFunctionDefinition } from "../../definition/function-definition.ts";
import { LatticeError } from "../../model/error.ts";
import type { FunctionSearcher, LeftOut, SearchInput } from "../../definition/search.ts";
import { limits } from "../../model/limits.ts";
import { passOnFailure, tooDeep } from "../../runtime/context/ask.ts";
import { chainFrom, readable } from "../../runtime/context/call-chain.ts";
import type { ContextMember } from "../../runtime/context/turn-context.ts";
import { promiseOfRead } from "../../runtime/context/turn-promise.ts";
import type { Runtime } from "../../runtime/feature.ts";
import type { Requester } from "../../runtime/operations.ts";
import type { Turn } from "../../runtime/turns/turn.ts";
import { locksKeys, pageLocked, queryManyLocked } from "./in-transactions.ts";
import type { OwnSearches, Searching } from "./own-searches.ts";
import { CursorError } from "./pages/cursor.ts";
import { noteSearched } from "./sessions.ts";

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
    promiseOfRead({ turn, services: runtime, what: `ctx.${verb}` }, run, (error) =>
      failureIn(turn, error),
    );
  const callOf =
    (turn: Turn): HandleCallee["call"] =>
    (call) => {
      turn.checkActive();
      const chain = chainFrom(turn).map(readable);
      if (chain.length > limits.callDepthMax) throw tooDeep(turn.label);
      const { request, trace, deadlineAt, signal } = turn;
      const { principal, readTag, inSession } = request.metadata;
      const noteDegraded = readTag === "" ? undefined : () => turn.noteDegradedRead();
      const outside = { principal, chain, trace: trace.traceparent, readTag, noteDegraded };
      const requester: Requester = inSession
        ? { ...outside, inSession, noteSeen: (seen) => noteSearched(turn, seen) }
        : outside;
      const search = (some: HandleCall) =>
        searchDiscreetly(own, some, { requester, deadlineAt, signal });
      if (turn.part === undefined) return search(call);
      if (locksKeys(call, runtime)) return pageLocked(turn, runtime, call, search);
      if ((call.input as SearchInput).type !== "queryMany")
        turn.part.calls.searched(call.functionName);
      return search(call);
    };
  const lazy = (verb: Verb) => (turn: Turn) =>
    methodOf(runtime, verb, (call) => promised(turn, verb, () => callOf(turn)(call)));
  return {
    find: lazy("find"),
    total: lazy("total"),
    queryMany:
      (turn): Method =>
      (...given) =>
        promised(turn, "queryMany", () => {
          const read = methodOf(runtime, "queryMany", callOf(turn));
          return turn.part === undefined
            ? read(...given)
            : queryManyLocked(turn, runtime, read, given);
        }),
  };
}

/** Runs a search, and takes out of its outcome the keys that the function's caller must not learn. */
function searchDiscreetly(own: OwnSearches, call: HandleCall, by: Searching): Promise<unknown> {
  return own.call(call, by).then(
    (answer) => {
      const found = answer as { readonly leftOut?: LeftOut } | undefined;
      if (found?.leftOut === undefined) return answer;
      return { ...found, leftOut: { count: found.leftOut.count, examples: [] } };
    },
    (cause: unknown) => {
      const { code, key, retryable, retryAfterMs } = cause as LatticeError;
      // Only retryable errors reach the function's caller by themselves.
      if (key === undefined || !retryable) throw cause;
      const message = `the search of ${call.functionName}: one of its keys cannot be read now`;
      throw new LatticeError(code, message, { function: call.functionName, retryAfterMs, cause });
    },
  );
}

function failureIn(turn: Turn, error: LatticeError): LatticeError {
  return error instanceof CursorError ? turn.letPass(error) : passOnFailure(turn, error);
}

export function stepSearcher(
  runtime: Runtime,
  own: OwnSearches,
  { entity, principal, abort }: SearchingStep,
): FunctionSearcher {
  const call: HandleCallee["call"] = (search) => {
    const requester = { principal, chain: [readable(entity)], trace: "", readTag: "" };
    return searchDiscreetly(own, search, { requester, deadlineAt: Infinity, signal: abort.signal });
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
