/** Reads a request for failed work, and translates it for each of the three places that keep some. */
import { checkKnownNames } from "../../definition/checks/known-names.ts";
import { LatticeError } from "../../model/error.ts";
import type { LatticeNode } from "../../node/lattice-node.ts";
import { failedKinds } from "../../views/failed-work.ts";
import type { AdmittedRequest } from "../authorization.ts";
import { taskQueryOf } from "./task-query.ts";

/** The places that keep failed work, in the order of the list. */
export const stores = ["calls", "tasks", "messages"] as const;
const callKinds = ["send", "event", "timer"];
const narrowing = ["name", "olderThanMs", "newerThanMs"];

export type FailedQuery = ReturnType<typeof failedQueryOf>;

/**
 * @param others the parameters that the route takes besides the filter
 * @throws LatticeError as `taskQueryOf` does
 */
export function failedQueryOf(
  node: LatticeNode,
  request: AdmittedRequest,
  others: readonly string[],
) {
  const given = new URLSearchParams(request.query);
  const kinds = checkedKinds(given, others);
  const after = cursorOf(given.get("after") ?? "");
  given.set("after", after.tasks ?? "");
  const { started: failed, ...common } = taskQueryOf(node, { ...request, query: String(given) });
  const { principal, target, name = "", limit } = common;
  const hasCalls = callKinds.some((kind) => kinds.includes(kind));
  const isNarrow = narrowing.some((each) => given.has(each));
  const isFiltered = isNarrow || (hasCalls && !callKinds.every((kind) => kinds.includes(kind)));
  const filter = isFiltered ? { kinds, name, failed } : undefined;
  const started = [0, node.parts.clusterNow()] as const;
  return {
    principal,
    target,
    name,
    limit,
    after,
    isNarrow,
    calls: hasCalls ? { sender: target, after: after.calls, filter } : undefined,
    tasks: kinds.includes("task")
      ? { ...common, statuses: ["failed"], started, failed }
      : undefined,
    hasMessages: kinds.includes("message"),
  };
}

/** Returns the kinds that are asked for. A misspelt or empty filter must not widen an action. */
function checkedKinds(given: URLSearchParams, others: readonly string[]): readonly string[] {
  checkKnownNames("failed", "parameter", [...given.keys()], ["kind", ...narrowing, ...others]);
  if (given.getAll("name").includes(""))
    throw new LatticeError("invalid_argument", "name must not be empty");
  const kinds = given.has("kind") ? given.getAll("kind").join().split(",") : failedKinds;
  checkKnownNames("failed", "kind", kinds, failedKinds);
  return kinds;
}

/** Parses a cursor, which names a store and a place in it, such as `tasks=17-abc`. */
function cursorOf(text: string): Partial<Record<(typeof stores)[number], string>> {
  if (text === "" || stores.some((store) => text.startsWith(`${store}=`)))
    return Object.fromEntries(new URLSearchParams(text));
  throw new LatticeError(
    "invalid_argument",
    "'after' must be the value of 'next' from an earlier page",
  );
}
