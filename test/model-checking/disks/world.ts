/**
 * What the model of disks is made of: one partition on a few nodes that each keep a log, the links between
 * them, and callers. Plain data, so that a state can be copied and compared.
 *
 * A log is modelled by what its replay gives. Copies are never changed, only replaced: so a log may hold them.
 */
import type { Rules } from "./rules.ts";

/** A process: boot × 8 + node. A restarted node is another process. */
export type ProcessId = number;
/** (era, number, process) as one number, so that terms are ordered. */
export type Term = number;

/** An owner set that was replaced, and has a say until its replacement is settled (rule 27). */
export interface ReplacedOwners {
  readonly processes: readonly ProcessId[];
  /** Of its replacement. */
  readonly position: number;
}

export interface Owners {
  readonly processes: readonly ProcessId[];
  /** Where it became the owner set. */
  readonly position: number;
  readonly previous: readonly ReplacedOwners[];
  /**
   * With `keepsOneSet`, `previous` ends in memory. This is the oldest owner set whose disks do not know yet that it
   * was replaced; its position is that of the newest committed change.
   */
  readonly unsettled: ReplacedOwners | null;
}

/** The state of the partition up to one position of one stream. */
export interface Copy {
  /** The term whose stream this is; -1 for no copy. */
  readonly stream: Term;
  readonly position: number;
  /** Which call each commit was made by. */
  readonly commits: Readonly<Record<string, number>>;
  readonly owners: Owners;
}

/** What the replay of a log gives. */
export interface Replay extends Copy {
  readonly promised: Term;
}

/** What processes tell each other. */
export type Content =
  | { readonly type: "hello"; readonly term: Term; readonly copy: Copy; readonly isFull: boolean }
  | { readonly type: "prepare"; readonly term: Term; readonly isLeap: boolean }
  | { readonly type: "promise"; readonly term: Term; readonly copy: Copy }
  | { readonly type: "stale"; readonly term: Term }
  | ({ readonly type: "snapshot" } & Stream)
  /** The next position. What it changes is modelled by the copy that it makes. */
  | ({ readonly type: "delta" } & Stream)
  | { readonly type: "ack"; readonly term: Term; readonly held: number; readonly synced: number }
  | { readonly type: "need"; readonly term: Term }
  /** The primary wants to hear when this position is synced. */
  | { readonly type: "ask"; readonly term: Term; readonly position: number }
  /** Owner sets that were replaced up to these positions have no say any more, in memory and on disk. */
  | {
      readonly type: "sets-dropped";
      readonly term: Term;
      readonly committed: number;
      readonly synced: number;
    };

interface Stream {
  readonly term: Term;
  readonly copy: Copy;
  /** As `ask`. */
  readonly isAsking: boolean;
}

export type Message = Content & { readonly from: ProcessId; readonly to: ProcessId };

/** Rule 23: up to where a process holds the stream of this term, and up to where its disk does; -1 for nothing. */
export interface Acknowledged {
  readonly held: number;
  readonly synced: number;
}

export interface Election {
  readonly term: Term;
  readonly isLeap: boolean;
  readonly promises: Record<string, Copy>;
  readonly asked: ProcessId[];
}

/** Rule 34: what a process has learnt from the nodes that it has asked. */
export interface Founding {
  /** The first answer of each node. */
  readonly first: Record<string, string>;
  /** The nodes that have given the same answer again. */
  readonly second: number[];
  /** By node: the newest process that any answer has named. */
  readonly newest: ProcessId[];
  /** The new epoch's first term, without its process. */
  term: Term;
}

/** One attempt of a call, on its way to a node. */
export interface Request {
  /** Names it among all that are on their way. */
  readonly key: string;
  readonly call: number;
  readonly to: number;
}

/** An answer that waits for its position. */
export interface Waiting {
  readonly request: Request;
  readonly position: number;
  readonly commit: string;
  /** The call had run before. */
  readonly isRepetition: boolean;
}

/** `refused`: too few of the owners keep a log. */
export type Outcome = "ok" | "indeterminate" | "unavailable";

export interface Answer {
  readonly request: Request;
  readonly outcome: Outcome;
}

/** A node with the process that runs on it. */
export interface Node {
  readonly id: ProcessId;
  isUp: boolean;
  /** What a restart would find. */
  disk: Replay;
  /** The disk was lost since this process began, and nothing has been written since. */
  isDiskLost: boolean;
  /** Rule 30: it has found its disk full, and has written nothing, not even its id. */
  isFull: boolean;
  /** Processes that have said that their disk works. */
  readonly writers: Record<string, true>;
  /** What it would find if more had been synced: the replay of every longer beginning of the log. */
  unsynced: Replay[];
  copy: Copy;
  promised: Term;
  /** The promise that its log holds: rule 28 syncs those of a leap. */
  loggedPromise: Term;
  /** The highest term that it has heard of. */
  highest: Term;
  role: "follower" | "primary";
  /** A hint; -1 for unknown. */
  primary: ProcessId;
  acked: Record<string, Acknowledged>;
  waiting: Waiting[];
  election: Election | null;
  founding: Founding | null;
  /** An ordinary takeover found that the disks have to speak. */
  mustLeap: boolean;
  /** The stream in which it has learnt that it is no owner; -1 for none. */
  removedFrom: Term;
  /** Up to where the primary has asked to hear of its disk, and has not; -1 for nothing. */
  askedFor: number;
  /** By node: the newest process that it has heard of. */
  readonly known: ProcessId[];
  /** By node: an operator has said that this process and its disk are gone, with all before it; -1 for none. */
  readonly forgotten: ProcessId[];
  table: readonly number[];
}

export interface Call {
  /** Whether its answer waits until it is kept (rule 23). */
  readonly isDurable: boolean;
  status: "new" | "open" | "ok";
  attemptCount: number;
}

export interface World {
  readonly bounds: Bounds;
  readonly nodes: Node[];
  readonly links: boolean[][];
  /** From node to node, in order. */
  readonly queues: Message[][][];
  table: readonly number[];
  readonly calls: Call[];
  requests: Request[];
  answers: Answer[];
  /** Rule 25: the earlier processes of the disk that each process found. */
  readonly earlier: Record<string, readonly ProcessId[]>;
  /** What each position of each stream was seen to hold. */
  readonly history: Record<string, string>;
  /** Commits whose callers were told that they are durable, and the others that memory has to keep. */
  readonly durable: Record<string, true>;
  inMemory: Record<string, true>;
  /** All owners were up and equal since the last crash: memory survives the next one. */
  isWell: boolean;
  /** More than one crash since all was well: memory promises nothing. */
  hasLostMuch: boolean;
  /** All owners had everything on disk since a disk was lost. */
  mayLoseDisk: boolean;
  leapCount: number;
  /** All owners have been lost and given up, and no new epoch has begun since. */
  isLost: boolean;
  /** By node: the last process that the operator has given up; -1 for none. */
  readonly givenUp: ProcessId[];
  /** By node: the highest epoch that a founder has announced to it. */
  readonly epochs: number[];
  /** The first term of the latest epoch. */
  foundedAt: Term;
  /** The commits of all copies that were set aside. */
  readonly aside: Record<string, true>;
  /** The first thing that went wrong before the end. */
  fault: string | null;
}

export interface Bounds {
  readonly nodes: number;
  readonly replicas: number;
  /** The first node is the only owner until the table changes. */
  readonly beginsAlone: boolean;
  /** Of each call: whether its answer has to be durable. */
  readonly calls: readonly boolean[];
  /** The node that never comes back in the end; -1 for none. */
  readonly gone: number;
  /** The end begins with a power loss. */
  readonly endsInPowerLoss: boolean;
  /** Nodes that keep no log. */
  readonly withoutLog: readonly number[];
  /** All owners may be lost at once, and forgotten. */
  readonly mayLoseOwners: boolean;
  readonly rules: Rules;
}

export const nodeOf = (process: ProcessId): number => process % 8;
export const bootOf = (process: ProcessId): number => process >> 3;

const processesMax = 4_096;
const numbersMax = 2 ** 20;

export function termOf(era: number, number: number, process: ProcessId): Term {
  return (era * numbersMax + number) * processesMax + process;
}

export const eraOf = (term: Term): number => Math.floor(term / processesMax / numbersMax);
export const erasPerEpoch = 1_024;
export const epochOf = (term: Term): number => Math.floor(eraOf(term) / erasPerEpoch);
export const numberOf = (term: Term): number => Math.floor(term / processesMax) % numbersMax;
export const leaderOf = (term: Term): ProcessId => term % processesMax;

const noCopy: Copy = {
  stream: -1,
  position: -1,
  commits: {},
  owners: { processes: [], position: 0, previous: [], unsettled: null },
};

export const emptyDisk: Replay = { ...noCopy, promised: 0 };

export function newWorld(bounds: Bounds): World {
  const all = [...Array(bounds.nodes).keys()];
  const table = all.slice(0, bounds.beginsAlone ? 1 : bounds.replicas);
  const world: World = {
    bounds,
    nodes: all.map((node) => newOwner(node, table, bounds)),
    links: all.map(() => all.map(() => true)),
    queues: all.map(() => all.map(() => [])),
    table,
    calls: bounds.calls.map((isDurable) => ({ isDurable, status: "new", attemptCount: 0 })),
    requests: [],
    answers: [],
    earlier: Object.fromEntries(all.map((node) => [node, []])),
    history: {},
    durable: {},
    inMemory: {},
    isWell: table.length > 1,
    hasLostMuch: false,
    mayLoseDisk: true,
    leapCount: 0,
    isLost: false,
    givenUp: all.map(() => -1),
    epochs: all.map(() => 0),
    foundedAt: 0,
    aside: {},
    fault: null,
  };
  const [first] = world.nodes;
  first!.role = "primary";
  for (const owner of table) if (owner !== 0) first!.acked[owner] = { held: 0, synced: 0 };
  return world;
}

/** The first owners have the beginning, in memory and on disk; the others have nothing. */
function newOwner(id: number, table: readonly number[], { nodes, withoutLog }: Bounds): Node {
  const first = termOf(0, 1, 0);
  const owners = { processes: table, position: 0, previous: [], unsettled: null };
  const begun = { promised: first, stream: first, position: 0, commits: {}, owners };
  const node = newProcess(id, table.includes(id) ? begun : emptyDisk, nodes, table);
  for (let other = 0; other < nodes; other++) node.writers[other] = true;
  return { ...node, primary: 0, disk: withoutLog.includes(id) ? emptyDisk : node.disk };
}

/** Rule 24: a process begins with what its disk holds, as a warm copy. */
export function newProcess(
  id: ProcessId,
  disk: Replay,
  nodeCount: number,
  table: readonly number[],
): Node {
  const { promised, ...copy } = disk;
  return {
    id,
    isUp: true,
    disk,
    isDiskLost: false,
    isFull: false,
    writers: {},
    unsynced: [],
    copy,
    promised,
    loggedPromise: promised,
    highest: promised,
    role: "follower",
    primary: -1,
    acked: {},
    waiting: [],
    election: null,
    founding: null,
    mustLeap: false,
    removedFrom: -1,
    askedFor: -1,
    known: Array.from({ length: nodeCount }, (_, node) => node),
    forgotten: Array.from({ length: nodeCount }, () => -1),
    table,
  };
}
