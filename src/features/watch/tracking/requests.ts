/** What nodes exchange to track the reads of watched queries. A repeated request does no harm. */
import type { NodeId } from "../../../model/ids.ts";
import type { RequestName } from "../../../runtime/operations.ts";
import type { ReadTag } from "./read-tags.ts";

/**
 * Why a node no longer tracks a run: what it read has changed, or is too much, or a query that it
 * called has not ended in time.
 */
export type Cause = "changed" | "too_large" | "stuck";

/** What a node that has served reads owes their host. */
export interface Report {
  readonly from: NodeId;
  readonly stale: readonly (readonly [ReadTag, Cause])[];
  /** The tags that the node has begun to hold, so that the host can release them. */
  readonly held: readonly ReadTag[];
  /** Unless this is 0, any run that has read from the node may be stale. */
  readonly doubtCount: number;
}

/** Earlier results that a query has been given instead of calling for them. */
export type Reused = readonly [caller: ReadTag, results: readonly ReadTag[]];

/** Sends a report to a host, which answers with the held runs that are over. */
export const reportOperation: RequestName<Report, readonly ReadTag[]> = "(reads-report)";
/** Asks a node for the report that it owes the given host, and whether it serves any key degraded. */
export const owedOperation: RequestName<NodeId, Report & { readonly isDegraded: boolean }> =
  "(reads-owed)";
/** Like `owedOperation`, but a run with an untracked read still waits its second. */
export const changedOperation: typeof owedOperation = "(reads-changed)";
/** Asks a host which of the results that a node keeps a run may reuse. */
export const reuseOperation: RequestName<
  readonly [from: NodeId, run: ReadTag, results: readonly ReadTag[]],
  readonly boolean[]
> = "(reads-reuse)";
/**
 * Asks a node what a run has reused there, and ends that run's reuse. The answer is `null` if the
 * node does not know, also when it is asked again.
 */
export const reusedOperation: RequestName<ReadTag, readonly Reused[] | null> = "(reads-reused)";
/** Asks a node for its report to the given host as it stands. */
export const heldOperation: RequestName<NodeId, Report> = "(reads-held)";
/** Tells a node that runs are over. */
export const releaseOperation: RequestName<readonly ReadTag[], null> = "(reads-release)";

export const requestOptions = { timeoutMs: 10_000 };
/** The most tags in one list of a request. */
export const tagsAtOnce = 4_096;
/** How long requests wait that are not urgent, or have failed. */
export const gatherMs = 250;
/** How long a run waits for an answer about reuse, before it does without earlier results. */
export const reuseWaitMs = 250;

/** Whether a report holds all that its node has to tell. */
export function isWhole({ held, stale }: Report): boolean {
  return held.length < tagsAtOnce && stale.length < tagsAtOnce;
}
