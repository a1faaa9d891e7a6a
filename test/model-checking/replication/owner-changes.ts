/** Rule 13: the owner set follows the table, one process at a time. */
import { isLinked, isReachable, type Place } from "./messages.ts";
import {
  agrees,
  committedLength,
  copyAt,
  deadTo,
  isProvenDead,
  majority,
  ownersOf,
  selfOf,
} from "./owner-sets.ts";
import { advance, commit, sendSnapshot } from "./stream.ts";
import { nodeOf, processOn, type ProcessId } from "./world.ts";

/** What the primary would do next for it. */
export type OwnerStep =
  | { readonly type: "change"; readonly owners: readonly ProcessId[] }
  | { readonly type: "invite"; readonly process: ProcessId };

export function nextOwnerStep(place: Place): OwnerStep | undefined {
  const copy = copyAt(place);
  if (copy.role !== "primary" || copy.handingTo >= 0) return undefined;
  const owners = ownersOf(copy);
  const living = owners.filter((owner) => !isProvenDead(place.world, place.node, owner));
  if (living.length < owners.length && isSafe(place, living)) {
    return { type: "change", owners: living };
  }
  const committed = committedLength(place);
  const changedAt = copy.log.findLastIndex(({ type }) => type === "owners");
  if (committed <= changedAt || copy.isDegraded) return undefined;
  return addition(place) ?? removal(place);
}

export function changeOwners(place: Place, step: OwnerStep): void {
  const copy = copyAt(place);
  if (step.type === "invite") {
    sendSnapshot(place, step.process);
    return;
  }
  const id = `owners ${copy.promised}.${copy.log.length}`;
  commit(place, { type: "owners", id, owners: step.owners });
  advance(place);
}

/** The processes of the table, as far as they can be reached. */
function wanted({ world, node, ...place }: Place): (ProcessId | undefined)[] {
  const { table } = copyAt({ world, node, ...place });
  return table.map((other) =>
    other === node || isReachable(world, node, other) ? processOn(world, other) : undefined,
  );
}

function addition(place: Place): OwnerStep | undefined {
  const { world, partition, node } = place;
  const copy = copyAt(place);
  const owners = ownersOf(copy);
  const { queues } = world.partitions[partition]!;
  for (const process of wanted(place)) {
    if (process === undefined || owners.includes(process)) continue;
    if ((copy.acked[process] ?? -1) >= copy.log.length) {
      if (isSafe(place, [...owners, process]))
        return { type: "change", owners: [...owners, process] };
      continue;
    }
    const other = nodeOf(process);
    const isAnswerDue = queues[node]![other]!.length > 0 || queues[other]![node]!.length > 0;
    if (!isAnswerDue) return { type: "invite", process };
  }
  return undefined;
}

function removal(place: Place): OwnerStep | undefined {
  const copy = copyAt(place);
  const owners = ownersOf(copy);
  const self = selfOf(place);
  const want = wanted(place);
  if (!want.every((process) => process !== undefined && owners.includes(process))) return undefined;
  const isUpToDate = want.every(
    (process) => process === self || copy.acked[process!] === copy.log.length,
  );
  for (const owner of owners) {
    if (owner === self || want.includes(owner)) continue;
    const isGone = !isReachable(place.world, place.node, nodeOf(owner));
    const rest = owners.filter((other) => other !== owner);
    if ((isGone || isUpToDate) && isSafe(place, rest)) return { type: "change", owners: rest };
  }
  return undefined;
}

/** Never a set whose majority is not connected and caught up. */
function isSafe(place: Place, next: readonly ProcessId[]): boolean {
  const { world, node } = place;
  const copy = copyAt(place);
  const committed = committedLength(place);
  const isLive = (process: ProcessId) => {
    if (process === selfOf(place)) return true;
    const other = nodeOf(process);
    const isThere = isReachable(world, node, other) && processOn(world, other) === process;
    return isThere && (copy.acked[process] ?? -1) >= Math.max(committed, 0);
  };
  return (
    next.filter(isLive).length >= majority(next) && agrees(ownersOf(copy), isLive, deadTo(place))
  );
}

export function isUpToDate(place: Place, owner: ProcessId): boolean {
  const { world, node } = place;
  const other = nodeOf(owner);
  const isThere = isLinked(world, node, other) && processOn(world, other) === owner;
  return !isThere || (copyAt(place).acked[owner] ?? -1) >= copyAt(place).log.length;
}
