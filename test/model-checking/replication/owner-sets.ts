/** Majorities of the owner set and of those it has replaced, and what they have acknowledged. */
import { isLinked, type Place } from "./messages.ts";
import type { Rules } from "./rules.ts";
import {
  bootOf,
  nodeOf,
  processOn,
  type Copy,
  type Image,
  type ProcessId,
  type World,
} from "./world.ts";

export function copyAt({ world, partition, node }: Place): Copy {
  return world.partitions[partition]!.copies[node]!;
}

export function selfOf({ world, node }: Place): ProcessId {
  return processOn(world, node);
}

export function majority(owners: readonly ProcessId[]): number {
  return (owners.length >> 1) + 1;
}

type Log = Pick<Image, "log" | "committed">;
type Owners = readonly ProcessId[];

/** The newest owner set in a copy. */
export function ownersOf({ log }: Pick<Image, "log">): readonly ProcessId[] {
  const newest = log.findLast((entry) => entry.type === "owners");
  return newest?.owners ?? [];
}

/** Rule 13: the sets whose replacement is not known to be committed. They have to agree as well. */
export function previousSets({ log, committed }: Log, rules: Rules): Owners[] {
  if (rules.newestSetDecides === true) return [];
  const sets: Owners[] = [];
  let isReplaced = false;
  for (let at = log.length - 1; at >= 0 && (isReplaced || at >= committed); at--) {
    const entry = log[at]!;
    if (entry.type !== "owners") continue;
    if (isReplaced) sets.push(entry.owners);
    isReplaced = at >= committed;
  }
  return sets;
}

/** Rule 8: its node runs a newer process. */
export function isProvenDead(world: World, seenBy: number, owner: ProcessId): boolean {
  const node = nodeOf(owner);
  return isLinked(world, seenBy, node) && world.nodes[node]!.boot > bootOf(owner);
}

export function deadTo({ world, node }: Place): (owner: ProcessId) => boolean {
  return (owner) => isProvenDead(world, node, owner);
}

/** Rule 8: whether a set agrees: its majority, half with dead ones filling up, or all that may live. */
export function agrees(
  owners: Owners,
  has: (owner: ProcessId) => boolean,
  isDead: (owner: ProcessId) => boolean,
): boolean {
  const count = owners.filter(has).length;
  const dead = owners.filter((owner) => !has(owner) && isDead(owner)).length;
  return (
    count >= majority(owners) ||
    (count >= Math.ceil(owners.length / 2) && count + dead >= majority(owners)) ||
    count + dead === owners.length
  );
}

/** So many entries count as committed. A primary may hold back those that one follower lacks. */
export function committedLength(place: Place): number {
  const { heldFor, acked, committed } = copyAt(place);
  const length = agreedLength(place);
  return heldFor < 0 ? length : Math.min(length, Math.max(acked[heldFor] ?? -1, committed));
}

/** Rule 4: so many entries are held by a majority in this term; -1 if not even the snapshot is. */
function agreedLength(place: Place): number {
  const copy = copyAt(place);
  const self = selfOf(place);
  const held = (owner: ProcessId) => (owner === self ? copy.log.length : (copy.acked[owner] ?? -1));
  const owners = ownersOf(copy);
  const lengths = owners.map(held).sort((one, other) => other - one);
  let committed = lengths[majority(owners) - 1] ?? -1;
  for (const previous of previousSets(copy, place.world.rules)) {
    const candidates = [...previous.map(held), copy.log.length].sort((a, b) => b - a);
    const agreed = candidates.find(
      (length) => length >= 0 && agrees(previous, (owner) => held(owner) >= length, deadTo(place)),
    );
    committed = Math.min(committed, agreed ?? -1);
  }
  return committed;
}

/** Everybody else whom a primary feeds. */
export function peersOf(place: Place): ProcessId[] {
  const copy = copyAt(place);
  const all = new Set([...ownersOf(copy), ...previousSets(copy, place.world.rules).flat()]);
  for (const owner of Object.keys(copy.acked)) all.add(Number(owner));
  all.delete(selfOf(place));
  return [...all];
}
