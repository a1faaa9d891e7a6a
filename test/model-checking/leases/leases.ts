/**
 * The leases of one partition, by rules 36 and 37 of `src/replication/README.md`. The stream is
 * taken as given: a copy is only its term and its owner set. All processes share one clock, and any
 * of them may be cut off or paused, which here means that no event picks it.
 *
 * Requests and grants stay on their way for any time. A promise arrives at once, because a slower
 * one would only make its candidate wait longer.
 */
import type { Event } from "../exploration/machine.ts";
import type { Switches } from "../exploration/model.ts";

const nodeCount = 4;
const leaseTicks = 3;

/** Boot × 4 + node. */
type ProcessId = number;
/** Number × 256 + process. */
type Term = number;

interface Copy {
  readonly synced: Term;
  readonly owners: readonly ProcessId[];
  /** How often the owner set has changed. */
  readonly version: number;
}

interface Process {
  readonly id: ProcessId;
  isUp: boolean;
  promised: Term;
  copy: Copy;
  disk: { promised: Term; copy: Copy };
  pledgedUntil: number;
  /** On a primary, when each follower's grant ends. */
  grants: Record<string, number> | null;
  election: Election | null;
}

interface Election {
  readonly term: Term;
  readonly isLeap: boolean;
  readonly promises: Record<string, Copy>;
  pledgedUntil: number;
}

export interface World {
  now: number;
  readonly processes: Process[];
  readonly requests: { from: ProcessId; askedAt: number }[];
  readonly grants: { from: ProcessId; term: Term; askedAt: number }[];
  /** The latest term in which a write was answered. */
  writtenIn: Term;
  fault: string | null;
}

const leaderOf = (term: Term): ProcessId => term % 256;
const nodeOf = (process: ProcessId): number => process % nodeCount;
const nodes = [...Array(nodeCount).keys()];

export function begin(): World {
  const copy = { synced: 256, owners: [0, 1, 2], version: 0 };
  const processes = nodes.map((id) => ({
    ...started(id, { promised: copy.synced, copy }, 0),
    grants: id === 0 ? {} : null,
  }));
  return { now: 0, processes, requests: [], grants: [], writtenIn: 0, fault: null };
}

function started(id: ProcessId, disk: Process["disk"], pledgedUntil: number): Process {
  return { id, isUp: true, ...disk, disk, pledgedUntil, grants: null, election: null };
}

export function possible({ processes, requests, grants }: World): Event[] {
  const newest = (list: readonly unknown[]) => [...list.keys()].slice(-2);
  const primaries = nodes.filter((node) => processes[node]!.grants !== null);
  const candidates = nodes.filter((node) => processes[node]!.election !== null);
  const eventsOf = (node: number): Event[] => {
    const alone = (...types: string[]) => types.map((type): Event => [type, node]);
    const about = (type: string, list: number[]) => list.map((at): Event => [type, node, at]);
    const others = (list: number[]) => list.filter((other) => other !== node);
    if (!processes[node]!.isUp) return alone("restart");
    return [
      ...alone("sync", "crash", "restart"),
      ...about("promise", others(candidates)),
      ...about("follow", others(primaries)),
      ...(primaries.includes(node)
        ? [
            ...alone("ask", "write", "read"),
            ...about("take", newest(grants)),
            ...about("replace", others(nodes)),
          ]
        : [
            ...alone(candidates.includes(node) ? "lead" : "stand"),
            ...about("grant", newest(requests)),
          ]),
    ];
  };
  return [["tick"], ...nodes.flatMap(eventsOf)];
}

type Step = (world: World, broken: Switches, self: Process, at: number) => boolean;

const steps: Readonly<Record<string, Step>> = {
  ask({ requests, now }, _, self) {
    if (self.grants === null) return false;
    requests.push({ from: self.id, askedAt: now });
    return true;
  },
  grant({ requests, grants, now }, broken, self, at) {
    const request = requests[at];
    const term = broken["grantsWithoutCopy"] ? self.promised : self.copy.synced;
    if (request === undefined || request.from === self.id || leaderOf(term) !== request.from)
      return false;
    if (term !== self.promised && !broken["grantsAfterPromise"]) return false;
    self.pledgedUntil = now + leaseTicks;
    grants.push({ from: self.id, term, askedAt: request.askedAt });
    return true;
  },
  take({ grants, now }, broken, self, at) {
    const grant = grants[at];
    if (self.grants === null || grant?.term !== self.promised) return false;
    self.grants[grant.from] = (broken["countsFromArrival"] ? now : grant.askedAt) + leaseTicks;
    return true;
  },
  read(world, broken, { id, grants, copy, promised }) {
    if (grants === null) return false;
    const voters = broken["formerOwnersCount"] ? Object.keys(grants).map(Number) : copy.owners;
    if (!voters.some((voter) => voter !== id && (grants[voter] ?? 0) > world.now)) return false;
    if (world.writtenIn > promised)
      world.fault ??= `Q1 process ${id} answered a query without the writes of its successor`;
    return true;
  },
  write(world, _, self) {
    if (self.grants === null || followersIn(world, self, self.copy.owners).length < 2) return false;
    world.writtenIn = Math.max(world.writtenIn, self.promised);
    return true;
  },
  follow({ processes }, _, self, at) {
    const primary = processes[at]!;
    if (!primary.isUp || primary.grants === null || primary.promised < self.promised) return false;
    promise(self, primary.promised);
    self.copy = primary.copy;
    return true;
  },
  /** No lease counts while a replaced set does, so the change is one step here, with its syncs. */
  replace(world, _, self, at) {
    const { owners, version } = self.copy;
    const onNode = owners.find((owner) => nodeOf(owner) === at);
    if (self.grants === null || onNode === undefined) return false;
    const free = nodes.find((node) => !owners.some((owner) => nodeOf(owner) === node))!;
    const { id } = world.processes[isDead(world, onNode) ? at : free]!;
    const next = owners.map((owner) => (owner === onNode ? id : owner));
    const holders = [owners, next].map((set) => followersIn(world, self, set));
    if (holders.some(({ length }) => length < 2)) return false;
    const copy = { synced: self.promised, owners: next, version: version + 1 };
    for (const holder of holders.flat()) {
      holder.copy = copy;
      sync(holder);
    }
    return true;
  },
  stand(world, _, self) {
    if (self.grants !== null || self.election !== null) return false;
    const isLeap = needsLeap(world, self.copy);
    const highest = Math.max(...world.processes.map((one) => one.election?.term ?? one.promised));
    const term = (Math.floor(highest / 256) + (isLeap ? 100 : 1)) * 256 + self.id;
    self.election = { term, isLeap, promises: {}, pledgedUntil: 0 };
    return true;
  },
  promise({ processes }, broken, self, at) {
    const { election, isUp } = processes[at]!;
    if (!isUp || election === null || election.term <= self.promised) return false;
    promise(self, election.term);
    if (election.isLeap) self.disk = { ...self.disk, promised: election.term };
    election.promises[self.id] = self.copy;
    if (!broken["promisesHidePledges"])
      election.pledgedUntil = Math.max(election.pledgedUntil, self.pledgedUntil);
    return true;
  },
  lead(world, broken, self) {
    const { election } = self;
    if (election === null || election.term <= self.promised) return false;
    const { term, isLeap, promises, pledgedUntil } = election;
    const best = [self.copy, ...Object.values(promises)].reduce((one, other) =>
      (other.synced - one.synced || other.version - one.version) > 0 ? other : one,
    );
    const hasPromised = (id: ProcessId): boolean => id === self.id || id in promises;
    const voiceOf = (id: ProcessId): ProcessId => (isLeap ? world.processes[nodeOf(id)]!.id : id);
    const owners = best.owners.map(voiceOf);
    const isElected = owners.includes(self.id) && owners.filter(hasPromised).length >= 2;
    if (!isElected || isLeap !== needsLeap(world, best)) return false;
    const holders = isLeap && !broken["leapTrustsItsCopy"] ? best.owners : [leaderOf(best.synced)];
    const hasEnded = (id: ProcessId): boolean =>
      hasPromised(id) || isDead(world, id) || !world.processes[nodeOf(id)]!.isUp;
    const own = broken["forgetsOwnPledge"] ? 0 : self.pledgedUntil;
    if (world.now < Math.max(own, pledgedUntil) && !holders.every(hasEnded)) return false;
    promise(self, term);
    self.copy = { ...best, synced: term, owners };
    self.grants = {};
    if (isLeap) sync(self);
    return true;
  },
  sync(_, __, self) {
    sync(self);
    return true;
  },
  crash(_, __, self) {
    self.isUp = false;
    return true;
  },
};

export function apply(world: World, [type, node, at]: Event, broken: Switches): boolean {
  if (type === "tick") {
    world.now += 1;
    return true;
  }
  const self = world.processes[Number(node)]!;
  if (type !== "restart") return self.isUp && steps[type]!(world, broken, self, Number(at));
  const pledgedUntil = broken["restartForgetsPledge"] ? 0 : world.now + leaseTicks;
  world.processes[Number(node)] = started(self.id + nodeCount, self.disk, pledgedUntil);
  return true;
}

function promise(process: Process, term: Term): void {
  process.promised = term;
  process.grants = null;
  process.election = null;
}

function sync(process: Process): void {
  process.disk = { promised: process.promised, copy: process.copy };
}

function isDead({ processes }: World, id: ProcessId): boolean {
  return processes[nodeOf(id)]!.id > id;
}

function needsLeap(world: World, { owners }: Copy): boolean {
  return owners.filter((owner) => isDead(world, owner)).length >= 2;
}

/** The members of `set` that would acknowledge a position of the primary's term, itself included. */
function followersIn({ processes }: World, primary: Process, set: readonly ProcessId[]): Process[] {
  return processes.filter(
    ({ id, isUp, promised, copy }) =>
      isUp && set.includes(id) && promised === primary.promised && copy.synced === promised,
  );
}
