/**
 * `keys`, `find`, `total` and `queryMany` as members of `ctx`, and of a task's `step`. They need no
 * grant, and functions pass their results on to users. So these name no key but the matches themselves.
 */
import { searches } from "../../client/searcher.ts";
import { mergeAskOptions, type AskOptions } from "../../definition/calling/call-options.ts";
import type { HandleCall, HandleCallee } from "../../definition/calling/handle.ts";
import { invalid, isRecord } from "../../definition/checks/options.ts";
import { isFunctionDefinition } from "../../definition/function-definition.ts";
import type { FunctionSearcher, LeftOut, SearchInput } from "../../definition/search.ts";
import { LatticeError } from "../../model/error.ts";
import { limits } from "../../model/limits.ts";
import { passOnFailure } from "../../runtime/context/ask.ts";
import { locksRead } from "../../runtime/context/locking.ts";
import { reaching } from "../../runtime/context/member-checks.ts";
import type { ContextMember } from "../../runtime/context/turn-context.ts";
import { promiseOfRead } from "../../runtime/context/turn-promise.ts";
import type { Runtime } from "../../runtime/feature.ts";
import type { Requester } from "../../runtime/operations.ts";
import type { RegisteredFunction } from "../../runtime/registry/registry.ts";
import { chainFrom, readable, tooDeep } from "../../runtime/turns/call-chain.ts";
import type { Turn } from "../../runtime/turns/turn.ts";
import { queryManyLocked, searchLocked } from "./in-transactions.ts";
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
    (turn: Turn, readFrom: AskOptions["readFrom"]): HandleCallee["call"] =>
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
      const target = runtime.registry.find(call.functionName);
      const isOfKeys = (call.input as SearchInput).type === "queryMany";
      if (isOfKeys || !locksRead(turn, target, readFrom)) return search(call);
      return searchLocked(turn, runtime, call, search);
    };
  const lazy = (verb: Verb) => (turn: Turn) =>
    methodOf(runtime, verb, (readFrom) => {
      const search = callOf(reaching(turn, verb), readFrom);
      return (call) => promised(turn, verb, () => search(call));
    });
  return {
    keys: lazy("keys"),
    find: lazy("find"),
    total: lazy("total"),
    queryMany:
      (turn): Method =>
      (target, ...rest) =>
        promised(reaching(turn, "queryMany"), "queryMany", () => {
          const read = methodOf(runtime, "queryMany", () => callOf(turn, "primary"));
          const of = definitionOf(runtime, "queryMany", target);
          turn.checkActive();
          return locksRead(turn, of, splitOptions("queryMany", rest).readFrom)
            ? queryManyLocked(turn, runtime, read, [target, ...rest])
            : read(target, ...rest);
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
    keys: methodOf(runtime, "keys", () => call),
    find: methodOf(runtime, "find", () => call),
    total: methodOf(runtime, "total", () => call),
    queryMany: methodOf(runtime, "queryMany", () => call),
  } as FunctionSearcher;
}

/** Returns a client's method, changed to take a function's definition in place of its name, and `readFrom`. */
function methodOf(
  runtime: Runtime,
  verb: Verb,
  callWith: (readFrom: AskOptions["readFrom"]) => HandleCallee["call"],
): Method {
  return (target, ...given) => {
    const { name } = definitionOf(runtime, verb, target);
    const { readFrom, rest } = splitOptions(verb, given);
    const search = searches[verb] as (...given: unknown[]) => unknown;
    return search({ call: callWith(readFrom), watch }, name, ...rest);
  };
}

function definitionOf({ registry }: Runtime, verb: Verb, target: unknown): RegisteredFunction {
  if (isFunctionDefinition(target)) return registry.find(registry.nameOf(target));
  throw invalid(verb, "inside a function it takes a definition, not a name");
}

/** Where the options of each verb are, among the arguments after the function. */
const optionsAt = { keys: 0, find: 1, total: 0, queryMany: 3 };

/** Takes `readFrom` out of a verb's options. A search always reads the primaries, so it only decides about locks. */
function splitOptions(
  verb: Verb,
  given: readonly unknown[],
): Pick<AskOptions, "readFrom"> & { readonly rest: readonly unknown[] } {
  const options = given[optionsAt[verb]];
  if (!isRecord(options) || !("readFrom" in options)) return { rest: given };
  const { readFrom, ...others } = options as AskOptions;
  return { ...mergeAskOptions({}, { readFrom }), rest: given.with(optionsAt[verb], others) };
}

function watch(): never {
  throw invalid("watch", "a function cannot watch a search: await it, or watch it from a client");
}
