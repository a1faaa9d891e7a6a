/**
 * What the model of the replication protocol is made of: a few nodes, the links between them, one or two
 * partitions with a copy on each node, and clients. Plain data, so that a state can be copied and compared.
 *
 * Time is counted in ticks. No clock is right: each is set and stands still as the walk likes it.
 */
import type { Rules } from "./rules.ts";

/** A process: boot × 8 + node. A restarted node is another process. */
export type ProcessId = number;
/** Number × 4096 + process, so that terms are ordered. */
export type Term = number;

/** How long a call may take, from the time at which its end is fixed. */
export const callTicks = 3;
/** How far the watermark stays behind the clock of the primary that moves it. */
export const watermarkTicks = 1;
/** How far ahead of its clock a primary sets its delivery deadline. */
export const deliveryTicks = 4;

/** One position of the stream of a partition. */
export type Entry = { readonly id: string } & (
  | { readonly type: "owners"; readonly owners: readonly ProcessId[] }
  /** `changesOther`: it also holds the change of a second entity of the partition. */
  | ({ readonly type: "run"; readonly term: Term; readonly changesOther: boolean } & RanCall)
  /** That change at a position of its own, which rule 32 forbids. */
  | { readonly type: "other"; readonly of: string }
  /** A delivered call is taken out of the outbox. */
  | { readonly type: "sent"; readonly send: string }
  /** Nobody delivers the call any more after `end`: its record may go by then. */
  | { readonly type: "over"; readonly send: string; readonly end: number }
  | { readonly type: "time"; readonly watermark: number; readonly deliveryDeadline: number }
);

/** What a commit says of the call that made it. */
export interface RanCall {
  readonly name: string;
  /** The root call by its index, and which of its attempts this was; of sends -1. */
  readonly call: number;
  readonly attempt: number;
  readonly end: number;
  readonly client: number;
  readonly number: number;
  /** The client has all answers below this number. */
  readonly settledBelow: number;
  readonly sends: boolean;
}

/** A call that ran, as its entity remembers it. Without an end it stays until it is given one. */
export interface CallRecord {
  readonly commit: string;
  readonly end: number | null;
  readonly client: number;
  readonly number: number;
}

/** A client's word that it has all answers below a number, and the latest end of the calls it covers. */
export interface SettledWord {
  readonly below: number;
  readonly end: number;
}

/** What a process tells others when it hands on its copy. */
export interface Image {
  readonly synced: Term;
  readonly log: readonly Entry[];
  /** So many entries are known to be committed. */
  readonly committed: number;
  readonly records: Readonly<Record<string, CallRecord>>;
  readonly words: Readonly<Record<string, SettledWord>>;
}

/** Whom somebody follows, and how new its copy is. */
export interface Standing {
  readonly synced: Term;
  readonly owners: readonly ProcessId[];
  readonly primary: ProcessId;
}

/** What processes tell each other about one partition. */
export type Content =
  | { readonly type: "hello"; readonly promised: Term; readonly standing: Standing }
  | { readonly type: "prepare"; readonly term: Term; readonly isHandover: boolean }
  | { readonly type: "promise"; readonly term: Term; readonly image: Image }
  | { readonly type: "refuse"; readonly standing: Standing }
  | { readonly type: "stale"; readonly promised: Term; readonly standing: Standing }
  | { readonly type: "snapshot"; readonly term: Term; readonly image: Image }
  | {
      readonly type: "delta";
      readonly term: Term;
      /** Entries of the stream with this one. */
      readonly length: number;
      readonly committed: number;
      readonly entry: Entry;
    }
  | { readonly type: "ack"; readonly term: Term; readonly length: number }
  | { readonly type: "need"; readonly term: Term }
  | { readonly type: "handover"; readonly term: Term }
  | { readonly type: "forked"; readonly entries: readonly Entry[] }
  | { readonly type: "merged"; readonly commits: readonly string[] };

export type Message = Content & { readonly from: ProcessId; readonly to: ProcessId };

export interface Election {
  readonly term: Term;
  readonly isHandover: boolean;
  readonly promises: Record<string, Image>;
  readonly asked: ProcessId[];
  /** Asked, and without a copy that could be better. */
  readonly ignorant: ProcessId[];
  wasRefused: boolean;
}

/** Something that is to happen when the first `length` entries are committed. */
export type Waiting = { readonly length: number } & (
  | { readonly type: "answer"; readonly answer: Answer }
  | { readonly type: "read"; readonly commits: readonly string[] }
  | { readonly type: "merged"; readonly by: ProcessId; readonly commits: readonly string[] }
);

/** A handler that awaits the call of another entity. */
export interface Turn {
  readonly request: Request;
  askCount: number;
  notRunCount: number;
}

/** The copy of one partition in one process. */
export interface Copy {
  synced: Term;
  log: Entry[];
  committed: number;
  records: Record<string, CallRecord>;
  words: Record<string, SettledWord>;
  promised: Term;
  highest: Term;
  role: "follower" | "primary";
  /** A hint; -1 for unknown. */
  primary: ProcessId;
  acked: Record<string, number>;
  waiting: Waiting[];
  election: Election | null;
  fork: Entry[];
  /** The uncommitted entries of the log from which degraded service has answered a call. */
  kept: Extract<Entry, { type: "run" }>[];
  isDegraded: boolean;
  /** It has heard of an owner set without itself. */
  isRemoved: boolean;
  handingTo: ProcessId;
  /** The follower for which a primary holds its commits back, or -1. */
  heldFor: ProcessId;
  table: readonly number[];
  commitCount: number;
  turn: Turn | null;
  /** Calls of the outbox that this leadership has delivered: how often, and the latest end. */
  deliveries: Record<string, { count: number; end: number }>;
  /** What a target said that the time is. */
  toldTime: number;
}

export interface Node {
  boot: number;
  isUp: boolean;
  isPaused: boolean;
  clock: number;
}

export interface Partition {
  table: readonly number[];
  copies: Copy[];
  /** From node to node, in order. */
  queues: Message[][][];
}

/** One copy of one attempt of a call, on its way. */
export interface Request extends RanCall {
  /** Names it among all that are on their way. */
  readonly key: string;
  readonly type: "call" | "over";
  readonly partition: number;
  readonly to: number;
  readonly hasConsent: boolean;
  readonly isForwarded: boolean;
  /** Whoever made it, unless a client did. */
  readonly by: Maker | null;
  isAdmitted: boolean;
}

export interface Maker {
  readonly type: "ask" | "send";
  readonly process: ProcessId;
  readonly term: Term;
}

export type Outcome = "ok" | "notRun" | "late" | "offer" | "indeterminate";

export interface Answer {
  readonly request: Request;
  readonly outcome: Outcome;
  readonly isDegraded: boolean;
  /** With `late`: what the time is. */
  readonly time: number;
  readonly commit: string;
}

export type CallKind = "plain" | "ask" | "send" | "transact";

export interface Call {
  readonly client: number;
  readonly number: number;
  readonly kind: CallKind;
  status: "new" | "open" | "ok" | "failed";
  end: number;
  /** The call was late: what the time was then; -1 if it was not. */
  toldTime: number;
  hasConsent: boolean;
  /** Of each attempt: copies that are or were on their way, and those answered as not run. */
  readonly attempts: { copies: number; notRun: number }[];
}

export interface Client {
  clock: number;
  isAsleep: boolean;
  readonly isWilling: boolean;
}

export interface World {
  readonly rules: Rules;
  readonly nodes: Node[];
  readonly links: boolean[][];
  readonly suspects: boolean[][];
  readonly partitions: Partition[];
  readonly clients: Client[];
  readonly calls: Call[];
  requests: Request[];
  answers: Answer[];
  /** A crash is allowed only after the cluster was healthy once more. */
  mayCrash: boolean;
  /** Commits that callers were told of, and that readers were shown. */
  readonly acknowledged: Record<string, true>;
  readonly shown: Record<string, true>;
  /** The calls that were answered as degraded, and the process that answered. */
  readonly degraded: Record<string, ProcessId>;
  /** Attempts that are over and were answered as not run. */
  readonly notRun: Record<string, true>;
  /** The first thing that went wrong before the end. */
  fault: string | null;
}

export interface Bounds {
  readonly nodes: number;
  readonly replicas: number;
  readonly clients: number;
  /** In the order in which clients take turns to make them. */
  readonly calls: readonly CallKind[];
  readonly isWilling: boolean;
  readonly rules: Rules;
}

export const nodeOf = (process: ProcessId): number => process % 8;
export const bootOf = (process: ProcessId): number => process >> 3;
export const processOn = (world: World, node: number): ProcessId =>
  world.nodes[node]!.boot * 8 + node;

const termsPerNumber = 4_096;

/** The next term of a process above all that it knows. */
export function termAfter(highest: Term, process: ProcessId): Term {
  return (Math.floor(highest / termsPerNumber) + 1) * termsPerNumber + process;
}

export function newWorld(bounds: Bounds): World {
  const all = [...Array(bounds.nodes).keys()];
  const owners = all.slice(0, bounds.replicas);
  const partitionCount = bounds.calls.some((kind) => kind === "ask" || kind === "send") ? 2 : 1;
  return {
    rules: bounds.rules,
    nodes: all.map(() => ({ boot: 0, isUp: true, isPaused: false, clock: 0 })),
    links: all.map(() => all.map(() => true)),
    suspects: all.map(() => all.map(() => false)),
    partitions: Array.from({ length: partitionCount }, () => newPartition(all, owners)),
    clients: Array.from({ length: bounds.clients }, () => ({
      clock: 0,
      isAsleep: false,
      isWilling: bounds.isWilling,
    })),
    calls: bounds.calls.map((kind, index) =>
      newCall(kind, index % bounds.clients, Math.floor(index / bounds.clients)),
    ),
    requests: [],
    answers: [],
    mayCrash: true,
    acknowledged: {},
    shown: {},
    degraded: {},
    notRun: {},
    fault: null,
  };
}

export function newCall(kind: CallKind, client: number, number: number): Call {
  return {
    client,
    number,
    kind,
    status: "new",
    end: 0,
    toldTime: -1,
    hasConsent: false,
    attempts: [],
  };
}

function newPartition(all: readonly number[], owners: readonly number[]): Partition {
  const first = termAfter(0, 0);
  const copies = all.map((node) => {
    const copy = newCopy(owners);
    if (!owners.includes(node)) return copy;
    copy.promised = copy.synced = copy.highest = first;
    copy.primary = 0;
    copy.log = [{ type: "owners", id: "birth", owners }];
    copy.committed = 1;
    return copy;
  });
  copies[0]!.role = "primary";
  for (const owner of owners) if (owner !== 0) copies[0]!.acked[owner] = 1;
  return { table: owners, copies, queues: all.map(() => all.map(() => [])) };
}

export function newCopy(table: readonly number[]): Copy {
  return {
    synced: -1,
    log: [],
    committed: 0,
    records: {},
    words: {},
    promised: 0,
    highest: 0,
    role: "follower",
    primary: -1,
    acked: {},
    waiting: [],
    election: null,
    fork: [],
    kept: [],
    isDegraded: false,
    isRemoved: false,
    handingTo: -1,
    heldFor: -1,
    table,
    commitCount: 0,
    turn: null,
    deliveries: {},
    toldTime: 0,
  };
}
