/** What nodes exchange to track the reads of watched queries. All requests are safe to repeat. */
import type { NodeId } from "../../../model/ids.ts";
import type { RequestName } from "../../../runtime/operations.ts";

/** Identifies one run of a watched query, and its host: the node that runs it. */
export type ReadTag = string;

/** The tag of all runs whose reads are not followed. It has no host. */
export const unfollowed: ReadTag = "@";

export function readTagOf(run: string, host: NodeId): ReadTag {
  return `${run}@${host}`;
}

export function hostOf(tag: ReadTag): NodeId {
  return tag.slice(tag.indexOf("@") + 1);
}

/**
 * Why a node no longer tracks a run: what it read has changed, or is too much, or a query that it
 * called has not ended in time.
 */
export type Cause = "changed" | "too_large" | "stuck";

/** What a node that has served reads owes their host. */
export interface Report {
  readonly from: NodeId;
  readonly stale: readonly (readonly [ReadTag, Cause])[];
  /** The runs that the node has begun to track, so that the host can release them. */
  readonly held: readonly ReadTag[];
  /** Unless this is 0, any run that has read from the node may be stale. */
  readonly doubtCount: number;
}

/** Sends a report to a host, which answers with the held runs that are over. */
export const reportOperation: RequestName<Report, readonly ReadTag[]> = "(reads-report)";
/** Asks a node for the report that it owes the given host, and whether it serves any key degraded. */
export const owedOperation: RequestName<NodeId, Report & { readonly isDegraded: boolean }> =
  "(reads-owed)";
/** Asks a node for its report to the given host as it stands. */
export const heldOperation: RequestName<NodeId, Report> = "(reads-held)";
/** Tells a node that runs are over. */
export const releaseOperation: RequestName<readonly ReadTag[], null> = "(reads-release)";

export const requestOptions = { timeoutMs: 10_000 };
/** The most tags in one list of a request. */
export const tagsAtOnce = 4_096;
/** How long requests wait that are not urgent, or have failed. */
export const gatherMs = 250;
