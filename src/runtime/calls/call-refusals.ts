/** The errors for calls that a node did not run. Nothing took effect. */
import { LatticeError } from "../../model/error.ts";
import type { EntityName, NodeId } from "../../model/ids.ts";
import { limits } from "../../model/limits.ts";
import type { CallMessage } from "../../wire/messages.ts";

/**
 * The retry delay for an `overloaded` error: roughly the time that a queue needs to make progress.
 */
const overloadRetryMs = 100;
/**
 * The retry delay while a partition's owners restart. Without it, the many waiting callers would
 * keep the nodes too busy to find each other.
 */
const restartRetryMs = 500;

export type Named = Pick<CallMessage, "functionName" | "key" | "operation">;

interface NotServed {
  readonly self: NodeId;
  /** The partition's owners according to the routing table. */
  readonly owners: readonly NodeId[];
  /** The nodes that must return with their stored data before the partition can elect a primary. */
  readonly awaited: readonly NodeId[];
  /** Whether too many calls are already waiting on this node. */
  readonly isCrowded: boolean;
}

export function notServed(
  call: Named,
  { self, owners, awaited, isCrowded }: NotServed,
): LatticeError {
  if (awaited.length > 0) {
    const nodes = awaited.join(" or ");
    return new LatticeError(
      "unavailable",
      `${nameOf(call)}: waits for the disk of ${nodes}, which may know more than the others: start ` +
        `that node, make room on its disk, or, if its disk is gone for good, run latticework forget; ` +
        "nothing took effect",
      { node: self, data: { waitingFor: [...awaited] }, retryAfterMs: restartRetryMs },
    );
  }
  const known =
    owners.length === 0 ? "no owner is known yet" : `owners by the table: ${owners.join(", ")}`;
  return new LatticeError(
    "unavailable",
    `${nameOf(call)}: ${self} cannot serve it now and knows no primary (${known}); ` +
      "nothing took effect",
    { node: self, retryAfterMs: isCrowded ? restartRetryMs : undefined },
  );
}

/**
 * The error for a call to a key of which no reachable node has a copy. The call must fail, because
 * no node may replace the missing data with empty state.
 * @param holders the nodes last known to hold the key
 */
export function noCopy(call: Named, self: NodeId, holders: readonly NodeId[]): LatticeError {
  const nodes = holders.length === 0 ? "a node that is down" : holders.join(" or ");
  return new LatticeError(
    "unavailable",
    `${nameOf(call)}: no reachable node has a copy of this key, which was on ${nodes}: restart that ` +
      "node with its data folder, or, if its data is lost, run latticework forget; " +
      "nothing took effect",
    { node: self, data: { waitingFor: [...holders] } },
  );
}

/** The error of a starting node that still waits for other nodes or for its bucket, or is loading. */
export function noCluster(call: Named, self: NodeId): LatticeError {
  return new LatticeError(
    "unavailable",
    `${nameOf(call)}: ${self} is starting and has no cluster yet: try again, or see its log for ` +
      "what it waits for; nothing took effect",
    { node: self },
  );
}

export function notOwner(call: Named, self: NodeId): LatticeError {
  return new LatticeError("not_owner", `${nameOf(call)}: ${self} does not own this key`, {
    node: self,
  });
}

export function tooManyForwarded(call: Named, self: NodeId): LatticeError {
  return new LatticeError(
    "overloaded",
    `${nameOf(call)}: ${limits.callsPerNodeMax} calls of ${self} are under way at other ` +
      "nodes; nothing took effect",
    { node: self, retryAfterMs: overloadRetryMs },
  );
}

function nameOf(call: Named): EntityName {
  return `${call.functionName}/${call.key} ${call.operation}`;
}
