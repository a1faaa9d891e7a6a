/**
 * Merges a fork, the commits made in degraded service, into the next primary's stream (rules 17 and
 * 18).
 */
import { nodeOf, type ProcessId } from "../model/ids.ts";
import type { Commit, PartitionMessage } from "../wire/replication-messages.ts";
import { commitId, type CommitId } from "./copy/fork.ts";
import { presentProcesses } from "./primary/owner-changes.ts";
import type { PartitionState } from "./partition-state.ts";
import { limits, timing } from "./timing.ts";

/**
 * Sends the next batch of commits made in degraded service (the fork) to the primary for merging,
 * or asks who the primary is.
 */
export function flushFork(s: PartitionState, now: number): void {
  s.forkAt = Infinity;
  if (s.degraded !== undefined && s.leadership === undefined) askPrimary(s, now);
  if (s.fork === undefined || s.degraded !== undefined) return;
  s.rebaseFork(!expectsSnapshot(s));
  if (s.fork.commitCount === 0) {
    s.fork = undefined;
    return;
  }
  if (s.leadership !== undefined) {
    const commits = s.fork.chunk(true);
    s.leadership.merge(s.self, commits, commits.map(commitId), now);
    return;
  }
  s.forkAt = now + timing.forkRetryMs;
  const { peers } = s.options;
  if (s.primary !== "" && peers.reachable(s.primary)) {
    // The primary's snapshot will tell what has become of the log.
    if (s.fork.dependsOnLog) s.hello(s.primary);
    else s.effects.send(s.primary, { type: "forked", commits: s.fork.chunk(false) });
    return;
  }
  for (const process of presentProcesses(s.table, s.self, peers)) s.hello(process);
}

/** Whether this process is an owner or will be one again, and so will get the primary's copy. */
function expectsSnapshot(s: PartitionState): boolean {
  return s.role !== "removed" || s.table.includes(nodeOf(s.self));
}

/**
 * Contacts the primary if it is reachable while this process serves degraded. The reply is a
 * snapshot, or says who leads.
 */
export function askPrimary(s: PartitionState, now: number): void {
  const { peers } = s.options;
  s.forkAt = now + timing.forkRetryMs;
  if (s.primary !== "" && peers.reachable(s.primary)) s.hello(s.primary);
  else s.forkAt = Infinity;
}

/**
 * Merges commits that the sender made in degraded service into this primary's stream. If the log is
 * full, or a key has to wait, they are ignored, and the sender retries.
 */
export function onForked(
  s: PartitionState,
  from: ProcessId,
  { commits }: Extract<PartitionMessage, { type: "forked" }>,
  now: number,
): void {
  const { leadership, copy } = s;
  if (leadership === undefined || copy === undefined) {
    s.hello(from); // the sender follows an old hint
    return;
  }
  if (copy.logLength >= limits.logEntries || leadership.isMerging(from)) return;
  const holdsMerge = ({ entity }: Commit): boolean => {
    const newest = copy.keys.load(entity)?.newest;
    return newest !== undefined && s.options.holdsMerge?.(newest) === true;
  };
  leadership.mergesHeldSince = Math.min(leadership.mergesHeldSince, now);
  if (now < leadership.mergesHeldSince + timing.mergeHoldMs && commits.some(holdsMerge)) return;
  leadership.mergesHeldSince = Infinity;
  leadership.merge(from, commits, commits.map(commitId), now);
}

/**
 * Drops commits made in degraded service once the primary has merged and committed them, and sends
 * the next batch.
 */
export function onMerged(s: PartitionState, commits: readonly CommitId[], now: number): void {
  if (s.fork === undefined) return;
  const count = s.fork.merged(commits);
  if (count > 0) s.effects.emit({ type: "fork-merged", commits: count });
  if (s.fork.commitCount > 0) flushFork(s, now);
  else if (s.degraded === undefined) {
    s.fork = undefined;
    s.forkAt = Infinity;
  }
}
