/**
 * Leases, by which a primary knows without asking that no other has been elected (rules 36 and 37).
 * Each grant is backed by a pledge of the owner that gave it, for which every election waits.
 */
import { majority } from "../model/acks.ts";
import type { ProcessId } from "../model/ids.ts";
import { sameTerm } from "../model/term.ts";
import type { Election, Offer } from "./election/election.ts";
import { everyOwner } from "./owner-sets.ts";
import type { PartitionState } from "./partition-state.ts";
import { leaseMs, pledgeMs } from "./timing.ts";

/**
 * Pledges this process to `primary`, if it follows that one and does not want to replace it.
 * @returns the number of the term for which the lease is granted
 */
export function pledge(s: PartitionState, primary: ProcessId, now: number): number | undefined {
  const { promised, copy, election } = s;
  if (promised?.process !== primary || !sameTerm(promised, copy?.synced)) return undefined;
  if (election !== undefined) return undefined;
  s.pledgedUntil = now + pledgeMs;
  return promised.number;
}

/** Records that a follower has answered the request for a lease that was sent at `askedAt`. */
export function takeGrant(
  { leadership }: PartitionState,
  from: ProcessId,
  termNumber: number,
  askedAt: number,
): void {
  const link = leadership?.term.number === termNumber ? leadership.link(from) : undefined;
  if (link !== undefined) link.grantedUntil = Math.max(link.grantedUntil, askedAt + leaseMs);
}

/**
 * The time until which no other process can be elected. A sole owner can never be replaced. The grant
 * of an unreachable owner is left out, because that owner may take a broken link for the end of this
 * process.
 */
export function leasedUntil({ leadership, copy, self, options }: PartitionState): number {
  if (leadership === undefined || copy!.owners.previous.length > 0) return -Infinity;
  const { processes } = copy!.owners;
  const ends = processes.map((owner) => {
    if (owner === self) return Infinity;
    return options.peers.reachable(owner) ? leadership.link(owner)!.grantedUntil : -Infinity;
  });
  return ends.sort((one, other) => other - one)[majority(processes.length) - 1]!;
}

/**
 * The time from which a candidate with enough promises may lead. It waits for all their pledges,
 * unless the process that may hold a lease has stepped down or ended. That is the primary of the best
 * copy. In a leap it may be any owner, because disks may not know of the last term.
 */
export function leasesEndAt(s: PartitionState, election: Election, best: Offer): number {
  const holders = election.leap ? everyOwner(best.owners) : [best.synced.process];
  const isHarmless = (holder: ProcessId): boolean =>
    election.hasPromised(holder) || s.options.peers.hasEnded(holder);
  return holders.every(isHarmless) ? -Infinity : Math.max(election.pledgedUntil, s.pledgedUntil);
}
