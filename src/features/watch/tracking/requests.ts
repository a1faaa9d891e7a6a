/** What nodes exchange to track the reads of watched queries. All requests are safe to repeat. */
import type { NodeId } from "../../../model/ids.ts";
import type { RequestName } from "../../../runtime/operations.ts";

/** Identifies one run of a watched query, and its host: the node that runs it. */
export type ReadTag = string;

export function readTagOf(run: string, host: NodeId): ReadTag {
  return `${run}@${host}`;
}

export function hostOf(tag: ReadTag): NodeId {
  return tag.slice(tag.indexOf("@") + 1);
}

/** Why a node no longer tracks a run: what it read has changed, or is too much. */
export type Cause = "changed" | "too_large";

/** What a node that has served reads owes their host. */
export interface Report {
  readonly from: NodeId;
  readonly stale: readonly (readonly [ReadTag, Cause])[];
  /** The runs that the node has begun to track, so that the host can release them. */
  readonly held: readonly ReadTag[];
  /** Unless this is 0, any run may be stale. */
  readonly doubtCount: number;
}

/** Sends a report to a host, which answers with the held runs that are over. */
export const reportOperation: RequestName<Report, readonly ReadTag[]> = "(reads-report)";
/** Asks a node for the report that it owes the given host, and whether it serves any key degraded. */
export const owedOperation: RequestName<NodeId, Report & { readonly isDegraded: boolean }> =
  "(reads-owed)";
/** Tells a node that runs are over. */
export const releaseOperation: RequestName<readonly ReadTag[], null> = "(reads-release)";

export const requestOptions = { timeoutMs: 10_000 };
/** The most tags in one list of a request. */
export const tagsAtOnce = 4_096;
/** How long requests wait that are not urgent, or have failed. */
export const gatherMs = 250;
