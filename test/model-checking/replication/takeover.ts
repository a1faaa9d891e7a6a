/** Rules 6–9, 11 and 12: how a process becomes primary. */
import { imageOf, install } from "./copies.ts";
import { flush } from "./forks.ts";
import { isReachable, tell, type Place } from "./messages.ts";
import {
  agrees,
  committedLength,
  copyAt,
  deadTo,
  majority,
  ownersOf,
  peersOf,
  previousSets,
  selfOf,
} from "./owner-sets.ts";
import { advance, hasPrimary, sendSnapshot, standingOf, stepDown } from "./stream.ts";
import {
  nodeOf,
  processOn,
  termAfter,
  type Image,
  type Message,
  type ProcessId,
  type Standing,
} from "./world.ts";

export function mayTakeOver(place: Place): boolean {
  const copy = copyAt(place);
  const isOwner = copy.synced >= 0 && !copy.isRemoved && ownersOf(copy).includes(selfOf(place));
  return isOwner && copy.role !== "primary" && copy.election === null;
}

export function beginTakeover(place: Place, isHandover: boolean): void {
  const copy = copyAt(place);
  const term = termAfter(Math.max(copy.promised, copy.highest), selfOf(place));
  copy.election = { term, isHandover, promises: {}, asked: [], ignorant: [], wasRefused: false };
  goOn(place);
}

/** Rule 7: asks whom it has not asked, and leads when enough have promised. */
export function goOn(place: Place): void {
  const { rules } = place.world;
  const copy = copyAt(place);
  const election = copy.election!;
  const self = selfOf(place);
  const best = bestCopy(imageOf(copy), Object.values(election.promises));
  const owners = ownersOf(best);
  for (const owner of new Set([
    ...owners,
    ...ownersOf(copy),
    ...previousSets(best, rules).flat(),
  ])) {
    if (owner === self || election.asked.includes(owner)) continue;
    election.asked.push(owner);
    const { term, isHandover } = election;
    tell(place, owner, { type: "prepare", term, isHandover });
  }
  if (!owners.includes(self)) {
    copy.isRemoved = true;
    copy.isDegraded = false;
    copy.election = null;
    return;
  }
  const has = (owner: ProcessId) => owner === self || owner in election.promises;
  if (election.term <= copy.promised) return;
  const isDead = deadTo(place);
  const isSure = isEnough(place, best, has, () => false);
  if (!isSure && !(isEnough(place, best, has, isDead) && areWitnessesHeard(place, best))) return;
  const living = owners.filter((owner) => owner === self || !isDead(owner));
  lead(place, best, living.length < owners.length ? living : null);
}

/**
 * Rule 8: where dead members fill the majority, nobody who promised need know that this process was removed long
 * ago. So it hears all who may know: the processes that run on the nodes of the dead ones now, and the table's.
 */
function areWitnessesHeard(place: Place, best: Image): boolean {
  const { world, node } = place;
  if (world.rules.asksNoWitnesses === true) return true;
  const { election, table } = copyAt(place);
  const { term, isHandover, promises, asked, ignorant } = election!;
  const owners = [ownersOf(best), ...previousSets(best, world.rules)].flat();
  const nodes = new Set([...owners.map(nodeOf), ...table]);
  nodes.delete(node);
  const witnesses = [...nodes]
    .filter((other) => isReachable(world, node, other))
    .map((other) => processOn(world, other));
  for (const witness of witnesses) {
    if (asked.includes(witness)) continue;
    asked.push(witness);
    tell(place, witness, { type: "prepare", term, isHandover });
  }
  return witnesses.every((witness) => witness in promises || ignorant.includes(witness));
}

/** Whoever was asked holds no copy, or none that could be better. */
export function knowsNothing(place: Place, witness: ProcessId): void {
  const { election } = copyAt(place);
  if (election === null) return;
  election.ignorant.push(witness);
  goOn(place);
}

type Test = (owner: ProcessId) => boolean;

/** The newest owner set agrees, and at least half of each replaced one, or all of it that may live. */
function isEnough({ world: { rules } }: Place, best: Image, has: Test, isDead: Test): boolean {
  const owners = ownersOf(best);
  const isNear = owners.filter(has).length >= majority(owners) - 1;
  if (!agrees(owners, has, isDead) && !(rules.smallBarrier === true && isNear)) return false;
  return previousSets(best, rules).every(
    (set) =>
      set.filter(has).length >= Math.ceil(set.length / 2) ||
      set.every((owner) => has(owner) || isDead(owner)),
  );
}

/** The highest (term, position): one copy, never a union. */
function bestCopy(own: Image, promised: readonly Image[]): Image {
  let best = own;
  for (const image of promised) {
    const isNewer = image.synced === best.synced && image.log.length > best.log.length;
    if (image.synced > best.synced || isNewer) best = image;
  }
  return best;
}

function lead(place: Place, best: Image, living: readonly ProcessId[] | null): void {
  const copy = copyAt(place);
  const { term } = copy.election!;
  if (!install(copy, best)) place.world.fault ??= "P7 a committed commit is gone";
  if (living !== null) copy.log.push({ type: "owners", id: `owners of ${term}`, owners: living });
  copy.promised = copy.synced = copy.highest = term;
  copy.role = "primary";
  copy.primary = selfOf(place);
  copy.acked = {};
  copy.waiting = [];
  copy.deliveries = {};
  copy.handingTo = -1;
  copy.election = null;
  copy.isDegraded = false;
  for (const peer of peersOf(place)) sendSnapshot(place, peer);
  flush(place);
  advance(place);
}

/** Rule 9. */
export function onPrepare(place: Place, message: Extract<Message, { type: "prepare" }>): void {
  const copy = copyAt(place);
  const { term, from, isHandover } = message;
  const standing = standingOf(place);
  if (copy.synced < 0 || term <= copy.promised) {
    tell(place, from, { type: "stale", promised: copy.promised, standing });
    return;
  }
  const isContent =
    copy.role === "primary" ? !copy.isDegraded : hasPrimary(place) && copy.primary !== from;
  if (!isHandover && isContent) {
    tell(place, from, { type: "refuse", standing });
    return;
  }
  if (place.world.rules.promisesNothing !== true) {
    stepDown(place);
    copy.promised = term;
    copy.primary = -1;
  }
  tell(place, from, { type: "promise", term, image: imageOf(copy) });
}

/** Rule 12: somebody has a later owner set, without this process. */
export function hear(place: Place, standing: Standing): void {
  const copy = copyAt(place);
  const isLater = copy.synced >= 0 && standing.synced > copy.synced;
  if (!isLater || standing.owners.includes(selfOf(place)) || copy.role === "primary") return;
  copy.election = null;
  copy.primary = standing.primary;
  copy.isDegraded = false;
  copy.isRemoved = true;
}

/** Rule 11: nothing waits, and the target has all. */
export function mayHandOver(place: Place, target: ProcessId): boolean {
  const copy = copyAt(place);
  const { length } = copy.log;
  const isQuiet = copy.waiting.length === 0 && copy.turn === null && !copy.isDegraded;
  return (
    copy.role === "primary" &&
    copy.handingTo < 0 &&
    isQuiet &&
    target !== selfOf(place) &&
    committedLength(place) === length &&
    ownersOf(copy).includes(target) &&
    copy.acked[target] === length
  );
}
