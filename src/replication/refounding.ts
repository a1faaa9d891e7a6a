/** How a partition that has lost all its owners begins a new epoch, and what becomes of older copies (rules 34 and 35). */
import { assert } from "../model/assert.ts";
import type { ProcessId } from "../model/ids.ts";
import { epochOf } from "../model/term.ts";
import type { PartitionMessage } from "../wire/replication-messages.ts";
import type { Copy } from "./copy/copy.ts";
import type { PartitionState } from "./partition-state.ts";
import { beginLeadership, endLeadership, lead, moveOwners } from "./primary/leading.ts";

/** Whether this process leads the partition, or could be elected with its copy. */
export function mayLead(s: PartitionState): boolean {
  return s.copy !== undefined && !s.excluded && s.speaksForOne(s.copy.owners.processes);
}

/**
 * Makes this process the only owner of `copy`, which begins a new epoch.
 * @param others the processes that may hold a leftover of the earlier epoch
 */
export function refound(
  s: PartitionState,
  copy: Copy,
  others: readonly ProcessId[],
  now: number,
): void {
  assert(s.copy === undefined, "rule 35: an earlier copy has been set aside");
  assert(epochOf(copy.synced) > epochOf(s.promised), "rule 34: a refounding begins an epoch");
  s.genesis = copy.genesis;
  s.promise(copy.synced);
  s.excluded = false;
  s.remembered = undefined;
  s.dropAt = Infinity;
  beginLeadership(s, s.adopt(copy), now);
  s.effects.emit({ type: "replaced" });
  s.effects.emit({ type: "owners-changed", owners: copy.owners });
  for (const process of others) s.hello(process);
  lead(s, now);
  moveOwners(s, now);
}

/** Whether a message shows that the cluster has begun the partition anew since this copy was made. */
export function isOfLaterEpoch({ copy }: PartitionState, message: PartitionMessage) {
  if (copy === undefined) return false;
  const own = epochOf(copy.synced);
  switch (message.type) {
    case "hello":
    case "stale":
    case "refuse":
      return epochOf(message.standing.promised) > own;
    case "snapshot":
    case "prepare":
    case "removed":
      return epochOf(message.term) > own;
    default:
      // None of the other messages replaces a copy.
      return false;
  }
}

/** Takes the copy and its fork out of service, unchanged, until the driver has set them aside. */
export function supersede(s: PartitionState, by: ProcessId, now: number): void {
  endLeadership(s, now);
  s.endDegraded(now);
  s.supersededBy = by;
  s.excluded = true;
  s.infers = false;
  s.primary = "";
  s.election = undefined;
  s.comparison = undefined;
  s.attemptAt = s.forkAt = s.dropAt = Infinity;
  s.effects.emit({ type: "replaced" });
}

/** Drops a superseded copy and its fork, and asks for a copy of the new epoch. */
export function discard(s: PartitionState): void {
  const by = s.supersededBy;
  assert(by !== undefined, "rule 35: only a superseded copy is discarded");
  s.supersededBy = undefined;
  s.fork?.clear();
  s.fork = undefined;
  s.needsLeap = false;
  s.drop();
  s.effects.emit({ type: "replaced" });
  s.hello(by);
}
