/** Handles `hello` messages, in which processes compare a partition's term, owners and primary (rule 12). */
import { compareTerms } from "../../model/term.ts";
import type { ProcessId } from "../../model/ids.ts";
import type { Standing } from "../../wire/replication-messages.ts";
import { endLeadership, welcome } from "../primary/leading.ts";
import { disksDecide, everyOwner } from "../owner-sets.ts";
import type { PartitionState } from "../partition-state.ts";

/** Handles `hello`, which a process sends when a link comes up or to ask who leads. */
export function onHello(s: PartitionState, from: ProcessId, standing: Standing, now: number): void {
  learnOwners(s, standing, now);
  if (s.leadership !== undefined && compareTerms(standing.promised, s.promised) > 0) {
    stepDown(s, standing, now);
  }
  if (s.leadership !== undefined) {
    welcome(s, from, standing, now);
    return;
  }
  learnPrimary(s, from, standing);
  const asks = standing.primary === "" && s.primary !== "" && s.primary !== from;
  // Also reply if the sender mistakes this process for the primary, as it would refuse every
  // candidate.
  if (asks || standing.primary === s.self) s.hello(from);
}

/** Ends this primary's leadership because another process has promised a higher term (rule 10). */
export function stepDown(s: PartitionState, standing: Standing, now: number): void {
  const owners = s.copy === undefined ? [] : everyOwner(s.copy.owners);
  endLeadership(s, now);
  s.promise(standing.promised);
  for (const process of owners) s.hello(process);
}

/**
 * Learns of a later owner set from another process. If a later term's set excludes this process, it
 * stops its election and degraded service (rule 12).
 */
export function learnOwners(s: PartitionState, standing: Standing, now: number): void {
  s.see(standing.promised);
  if (s.leadership !== undefined || s.copy === undefined) return;
  const order = compareTerms(standing.synced, s.copy.synced);
  if (order < 0 || (order === 0 && standing.position <= s.copy.position)) return;
  if (s.speaksForOne(standing.owners)) {
    // Rule 28: the live owners named in this process's copy were removed, and will not be
    // candidates.
    s.needsLeap ||= !s.disksDecide(s.copy.owners) && disksDecide(standing.owners, s.options.peers);
    return;
  }
  if (order === 0) return;
  s.excluded = true;
  s.election = undefined;
  s.attemptAt = Infinity;
  s.endDegraded(now);
  if (standing.primary !== "" && standing.primary !== s.self) s.primary = standing.primary;
}

/** Updates the known primary from another process's report, unless that report is outdated. */
export function learnPrimary(s: PartitionState, from: ProcessId, standing: Standing): void {
  const { primary } = standing;
  if (s.leadership !== undefined) return;
  // A process knows best whether it leads. If each takes the other for the primary, both are wrong.
  if (s.primary === from && primary !== from) s.primary = "";
  if (primary === s.self || isOlder(s, from, standing)) return;
  const isUnknown = s.primary === "" || s.options.peers.lost(s.primary);
  if (primary === from || isUnknown) s.primary = primary;
}

/**
 * Whether the sender's knowledge of the primary is older than this process's. This is so if the
 * sender has promised a lower term. It is also so if the sender is not the primary and its copy is
 * from an earlier term, because its knowledge may be as old as that copy.
 */
function isOlder(
  s: PartitionState,
  from: ProcessId,
  { primary, promised, synced }: Standing,
): boolean {
  if (compareTerms(promised, s.promised) < 0) return true;
  return primary !== from && compareTerms(synced, s.copy?.synced) < 0;
}
