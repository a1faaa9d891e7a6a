/**
 * What a seed stands for: the size of the cluster, the mix of calls, which faults may happen and how
 * often. A *swarm* (Groce et al., ISSTA 2012): every run has only some of the features, because runs
 * with all of them hide what a few of them show.
 */
import type { DampingRules } from "../../src/membership/flap-damping.ts";
import { restartsMax } from "../../src/membership/member.ts";
import { randomBelow, type Random } from "../../src/model/random.ts";
import type { Buggify } from "../../src/runtime/buggify.ts";
import { seededRandom } from "../../src/platform/seeded-random.ts";

/** Of nodes that write down what they hold. */
const diskFaults = ["power-cut", "lost-disk", "failed-sync", "full-disks"] as const;
const commonFaults = [
  "delay",
  "reset",
  "cut",
  "one-way",
  "split",
  "bridge",
  "flap",
  "isolate",
  "crash",
  "pause",
  "stalls",
  "slow",
  "clock-jump",
  "join",
  "leave",
  "ambush",
  "storm",
  "wipe",
] as const;
/** Of nodes that are only busy. */
const busyFaults = ["stalled-majority", "throttle"] as const;
/** Of links and of disks that half work. */
const halfLinkFaults = ["large-frames", "silent-client", "silent-link", "slow-link"] as const;
const halfDiskFaults = ["hanging-disk", "slow-disk"] as const;
const halfFaults = [...halfLinkFaults, ...halfDiskFaults] as const;
export type HalfFaultKind = (typeof halfFaults)[number];
export const faultKinds = [
  ...commonFaults,
  ...diskFaults,
  ...busyFaults,
  ...halfFaults,
  "wedge",
] as const;
export type FaultKind = (typeof faultKinds)[number];

export const operations = ["put", "tag", "send", "ask", "linger", "decline", "seen"] as const;
export type OperationName = (typeof operations)[number];

export const slateOperations = ["mark", "post", "wipe", "renew"] as const;
export type SlateOperationName = (typeof slateOperations)[number];

const endings = [
  "stop",
  "stop and kill",
  "hand over",
  "crash",
  "freeze",
  "freeze",
  "freeze",
  "cut off",
] as const;

export interface LossScenario {
  /** When the lost owners come back, if they have disks, as seen from the new beginning. */
  readonly returns: "before" | "meanwhile" | "after";
  /** Whether a node with a disk loses power while it begins the partitions anew. */
  readonly founderCrashes: boolean;
}

export interface BucketScenario {
  readonly options: { readonly url: string; readonly everyMs: number; readonly keepMs: number };
  /** The share of the requests to the store that fail. */
  readonly faultShare: number;
  readonly hasOutage: boolean;
  /** What happens to all nodes at the end of the run, before the successors take over. */
  readonly ending: (typeof endings)[number];
  readonly successors: readonly string[];
}

export interface Scenario {
  readonly seed: number;
  readonly nodeCount: number;
  readonly replicas: number;
  readonly partitionCount: number;
  readonly entityCount: number;
  /** Entities of functions that serve a split; the others refuse. */
  readonly serveShare: number;
  readonly hasText: boolean;
  readonly clientCount: number;
  readonly watcherCount: number;
  readonly callCount: number;
  /** Calls to entities that are deleted repeatedly. */
  readonly slateCallCount: number;
  /** Calls of sessions, and linearizable reads. */
  readonly sessionCallCount: number;
  /** Reads that compare the copies of several owners. */
  readonly newestCallCount: number;
  /** Chains of calls. */
  readonly chainCount: number;
  /** Calls that set and cancel timers. */
  readonly timerCallCount: number;
  /** Calls of a function without state. */
  readonly relayCallCount: number;
  /** Calls of entities that expire. */
  readonly leaseCallCount: number;
  /** Calls of functions with events, an index or presence. */
  readonly motionCallCount: number;
  /** Edits of documents, by their editors and by handlers. */
  readonly editCount: number;
  /** Backups that are taken while payments are under way, and restored in the end. */
  readonly backupCount: number;
  /** Tasks that are started. */
  readonly taskCount: number;
  /** How often some transactions are made at nearly the same time. */
  readonly transactionBurstCount: number;
  /** Bursts of transactions between any keys. If there are any, ambushes and backups add more. */
  readonly transferBurstCount: number;
  /** Bursts of sends and events between a few keys. If there are any, ambushes and backups add more. */
  readonly flowBurstCount: number;
  /** Calls that leave sends, events and tasks to keys that then expire or are deleted. */
  readonly parcelCount: number;
  /** How often all nodes change one table at the same time. */
  readonly tableBurstCount: number;
  /** Bursts of calls that compete for unique values. */
  readonly claimBurstCount: number;
  /** Calls that change what watched queries over several keys show. */
  readonly watchedCallCount: number;
  /** The `deadlineMs` of those queries. A stall often outlasts it. */
  readonly watchedDeadlineMs: number;
  /** How often the nodes change to another version of a function with a migration. */
  readonly deployCount: number;
  /** Searches that are compared with the keys' state. If there are any, the nodes accept deploys. */
  readonly searchCount: number;
  /** How often a client falls asleep with calls under way. */
  readonly napCount: number;
  /** Calls that ask each other, once everybody is well again. */
  readonly crossingAskCount: number;
  /** Bursts of subscriptions whose timers, expiries, tasks and sends await calls of other keys. */
  readonly renewalBurstCount: number;
  /** If set, the run ends with the loss of all owners of a partition. */
  readonly loss: LossScenario | undefined;
  readonly durationMs: number;
  readonly callTimeoutMs: number;
  readonly hotShare: number;
  readonly unprotectedShare: number;
  readonly acksOneShare: number;
  readonly acksAllShare: number;
  readonly weights: Readonly<Record<OperationName, number>>;
  readonly faults: readonly FaultKind[];
  readonly faultEveryMs: number;
  /** Faults are few and last long, to find errors that need time without changes. */
  readonly isPatient: boolean;
  /**
   * Parts only half work, one at a time and for long, in a cluster that has recovered. Nothing else
   * excuses a failure then, so the cluster is judged while the fault lasts.
   */
  readonly hasLoneFaults: boolean;
  /** Median one-way delay of the usual network. */
  readonly latencyMs: number;
  /**
   * Small limits, so that small clusters reach them: pieces of images, snapshots in flight, ended
   * terms, and what is remembered about senders and deleted entities. Mostly no node is ever damped,
   * because damped nodes hold no data that a crash could lose; otherwise soon and briefly, so that
   * damping starts and ends within the run.
   */
  readonly buggify: Pick<
    Buggify,
    | "damping"
    | "evictAlways"
    | "excerptLingerMs"
    | "fetchAlways"
    | "keyBudgetBytes"
    | "imagePieceBytes"
    | "sliceKeys"
    | "tailBytesMin"
    | "outboxEvery"
    | "snapshotsUnderWayMax"
    | "tombstoneMs"
    | "lapsedKeptMs"
    | "eventWindow"
    | "taskIdleMs"
    | "retireAt"
    | "historyBytes"
    | "settledMin"
    | "housekeepingMs"
    | "watermarkLagMs"
    | "deliveryWindowMs"
  >;
  /**
   * Nodes write down what they hold, and calls wait for that: they outlast the crash of all nodes,
   * which happens more often then.
   */
  readonly hasDisks: boolean;
  /** Keys leave memory for the disk: mostly after every commit, else when they exceed a tiny budget. */
  readonly coldKeys: boolean;
  /** If set, the log's segments are this small, so that the log is cleaned many times in a run. */
  readonly segmentBytes: number | undefined;
  /** Share of what replicas say that is lost without a link breaking. */
  readonly lostShare: number;
  readonly bucket?: BucketScenario;
}

/** Faults that may lose acknowledged calls: rare, and judged by fewer promises. */
const lossyFaults: ReadonlySet<FaultKind> = new Set(["storm", "wipe"]);
/** Of the runs that are not aimed. */
const lossyShare = 0.2;
/** The same: the network is sound, so that every verdict about a member can be judged. */
const calmShare = 0.15;
/** The same: faults are few and last long. */
const patientShare = 0.2;
/** Calm runs of which stalls are most of the faults. */
const stallingShare = 0.6;
const hostFaults: ReadonlySet<FaultKind> = new Set([
  "crash",
  "pause",
  "stalls",
  "clock-jump",
  "join",
  "leave",
]);
/** Runs on few nodes and partitions whose faults are mostly ambushes, one close to the other. */
const aimedShare = 0.5;
/** Of all runs. */
const standingShare = 0.05;
const movingShare = 0.04;
const busyShare = 0.08;
const wedgeShare = 0.025;
const loneShare = 0.07;
/** The share of the runs in which parts half work amid all other faults. */
const halfWorkingShare = 0.05;
const diskShare = 0.35;
const bucketShare = 0.2;
const transferShare = 0.4;
const claimShare = 0.2;
const lossShare = 0.25;
const renewalShare = 0.35;
const watchedShare = 0.15;
const deployShare = 0.15;
/** The share of the runs that could accept deploys. */
const searchShare = 0.45;
const onePartitionShare = 0.045;
/** The share of the runs with disks in which keys go cold. */
const coldShare = 0.6;
/** The share of the other runs in which keys are packed after every commit. */
const packingShare = 0.25;

/** As in a deploy: nodes come and go in order, and nothing fails. */
const onlyMoves: Partial<Scenario> = {
  nodeCount: 4,
  replicas: 3,
  faults: ["join", "leave", "leave", "leave"],
  faultEveryMs: 4_000,
  lostShare: 0,
  taskCount: 60,
};

/** A busy day: nodes are slow or stall, nothing crashes or splits, and functions have default options. */
const onlyBusy: Partial<Scenario> = {
  nodeCount: 3,
  replicas: 3,
  faults: [...busyFaults, "stalled-majority", "slow"],
  faultEveryMs: 5_000,
  lostShare: 0,
  serveShare: 1,
};

/** Splits that come just as a primary replaces an owner, each in a cluster that has recovered. */
const onlyWedges: Partial<Scenario> = {
  nodeCount: 5,
  replicas: 3,
  faults: ["wedge"],
  faultEveryMs: 15_000,
};

export function scenarioOf(seed: number): Scenario {
  const random = seededRandom(seed, "bucket scenario");
  const scenario = withHalfFaults(withStalledWatches(drawCluster(seed)));
  return random() < bucketShare ? withBucket(scenario, random) : withSearches(scenario);
}

/** Nodes that accept deploys refuse `reload`, with which two other workloads change their code. */
function withSearches(scenario: Scenario): Scenario {
  const { seed, watchedCallCount, deployCount } = scenario;
  const isDrawn = seededRandom(seed, "search count")() < searchShare;
  return isDrawn && watchedCallCount + deployCount === 0
    ? { ...scenario, searchCount: 60 }
    : scenario;
}

function withStalledWatches(scenario: Scenario): Scenario {
  const { watchedCallCount, nodeCount, faults } = scenario;
  if (watchedCallCount === 0 || !isPossible("pause", nodeCount)) return scenario;
  return { ...scenario, faults: [...faults, "pause"] };
}

function withHalfFaults(scenario: Scenario): Scenario {
  const { seed, faults, hasDisks } = scenario;
  const random = seededRandom(seed, "judged trouble");
  if (random() < loneShare) return withLoneFaults(scenario, random);
  if (seededRandom(seed, "mixed share")() >= halfWorkingShare) return scenario;
  return { ...scenario, faults: [...faults, ...(hasDisks ? halfFaults : halfLinkFaults)] };
}

function withLoneFaults(drawn: Scenario, random: Random): Scenario {
  const scenario = random() < 0.4 ? withDisks(drawn) : drawn;
  return {
    ...scenario,
    hasLoneFaults: true,
    nodeCount: random() < 0.6 ? 3 : 4 + randomBelow(random, 2),
    replicas: 3,
    partitionCount: 4,
    faults: scenario.hasDisks
      ? [...halfFaults, ...halfDiskFaults]
      : [...halfLinkFaults, "large-frames"],
    faultEveryMs: 1_000,
    durationMs: 130_000,
    lostShare: 0,
    taskCount: 16,
    // A send is rightly given up once its window has passed.
    buggify: { ...scenario.buggify, deliveryWindowMs: undefined },
  };
}

export function isHalfFault(kind: FaultKind): kind is HalfFaultKind {
  return halfFaults.some((half) => half === kind);
}

function withBucket(scenario: Scenario, random: Random): Scenario {
  const everyMs = 1_000 + randomBelow(random, 4_000);
  return {
    ...scenario,
    // Without disks, the death of all nodes leads to a takeover, which is left to the ending.
    faults: scenario.faults.filter((kind) => kind !== "wipe" || scenario.hasDisks),
    bucket: {
      options: { url: "s3://simulated/prod", everyMs, keepMs: 60_000 },
      faultShare: random() < 0.3 ? 0 : random() * 0.2,
      hasOutage: random() < 0.3,
      ending: endings[randomBelow(random, endings.length)]!,
      successors: random() < 0.7 ? ["s1"] : ["s1", "s2"],
    },
  };
}

function drawCluster(seed: number): Scenario {
  const hasDisks = seededRandom(seed, "disks")() < diskShare;
  const scenario = drawScenario(seed);
  if (seededRandom(seed, "moving")() < movingShare) return { ...scenario, ...onlyMoves };
  if (seededRandom(seed, "busy")() < busyShare) return { ...scenario, ...onlyBusy };
  if (seededRandom(seed, "wedges")() < wedgeShare) return { ...scenario, ...onlyWedges };
  return hasDisks ? withDisks(scenario) : scenario;
}

function withDisks(scenario: Scenario): Scenario {
  const { seed, faults, buggify } = scenario;
  const random = seededRandom(seed, "cold keys");
  const coldKeys = random() < coldShare;
  return {
    ...scenario,
    hasDisks: true,
    coldKeys,
    segmentBytes: random() < 0.2 ? undefined : 2 ** (11 + randomBelow(random, 5)),
    buggify: coldKeys ? { ...buggify, ...drawEviction(random), ...drawReading(random) } : buggify,
    faults: [...faults, "wipe", "storm", ...diskFaults],
    acksOneShare: 0,
  };
}

function drawEviction(random: Random): Scenario["buggify"] {
  return random() < 0.8 ? { evictAlways: true } : { evictAlways: false, keyBudgetBytes: 64_000 };
}

function drawReading(random: Random): Scenario["buggify"] {
  return { fetchAlways: random() < 0.5, excerptLingerMs: 200 };
}

function drawScenario(seed: number): Scenario {
  const random = seededRandom(seed, "scenario");
  const harm = drawAnyHarm(seed, random);
  const weight = (most: number): number => (random() < 0.35 ? 0 : most * (0.2 + random()));
  return {
    seed,
    ...harm,
    partitionCount:
      seededRandom(seed, "few partitions")() < onePartitionShare ? 1 : harm.partitionCount,
    replicas: drawReplicas(random, harm.nodeCount),
    entityCount: 20 + randomBelow(random, 12),
    serveShare: random() < 0.3 ? 0 : random(),
    hasText: random() < 0.15,
    clientCount: 1 + randomBelow(random, 3),
    watcherCount: random() < 0.5 ? 0 : 1 + randomBelow(random, 3),
    callCount: 190 + randomBelow(random, 50),
    slateCallCount: drawSlateCalls(seededRandom(seed, "slates")),
    sessionCallCount: drawSessionCalls(seededRandom(seed, "sessions")),
    newestCallCount: drawNewestCalls(seededRandom(seed, "newest reads")),
    chainCount: drawChains(seededRandom(seed, "chain calls")),
    timerCallCount: drawTimerCalls(seededRandom(seed, "timer calls")),
    relayCallCount: drawRelayCalls(seededRandom(seed, "relay calls")),
    leaseCallCount: drawLeaseCalls(seededRandom(seed, "lease calls")),
    motionCallCount: drawMotionCalls(seededRandom(seed, "motion calls")),
    editCount: drawEdits(seededRandom(seed, "edits")),
    backupCount: drawBackups(seededRandom(seed, "backup count")),
    taskCount: drawTasks(seededRandom(seed, "task calls")),
    transactionBurstCount: seededRandom(seed, "transaction count")() < 0.6 ? 0 : 12,
    transferBurstCount: seededRandom(seed, "transfer bursts")() < transferShare ? 8 : 0,
    flowBurstCount: drawFlowBursts(seededRandom(seed, "flow bursts")),
    parcelCount: seededRandom(seed, "parcel count")() < 0.25 ? 12 : 0,
    tableBurstCount: drawTableBursts(seededRandom(seed, "table bursts")),
    claimBurstCount: seededRandom(seed, "claim bursts")() < claimShare ? 16 : 0,
    watchedCallCount: seededRandom(seed, "watched calls")() < watchedShare ? 30 : 0,
    watchedDeadlineMs: [600, 1_500, 30_000][
      randomBelow(seededRandom(seed, "watched deadline"), 3)
    ]!,
    deployCount: seededRandom(seed, "deploy count")() < deployShare ? 10 : 0,
    searchCount: 0,
    napCount: drawNaps(seededRandom(seed, "naps")),
    crossingAskCount: drawCrossingAsks(seededRandom(seed, "crossing ask calls")),
    renewalBurstCount: seededRandom(seed, "renewal bursts")() < renewalShare ? 4 : 0,
    loss: drawLoss(seededRandom(seed, "loss")),
    durationMs: 48_000 + randomBelow(random, 12_000),
    callTimeoutMs: 2_000 + randomBelow(random, 12_000),
    hotShare: random() < 0.5 ? 0 : random() * 0.5,
    unprotectedShare: random() < 0.6 ? 0 : random() * 0.5,
    acksOneShare: random() < 0.8 ? 0 : random() * 0.5,
    acksAllShare: random() < 0.7 ? 0 : random() * 0.5,
    weights: {
      put: 1,
      tag: weight(0.5),
      send: weight(0.6),
      ask: weight(0.5),
      linger: weight(0.3),
      decline: weight(0.1),
      seen: weight(0.8),
    },
    latencyMs: random() < 0.7 ? 0.2 : 1 + random() * 20,
    buggify: {
      damping: drawDamping(seededRandom(seed, "rest")),
      evictAlways: seededRandom(seed, "packing")() < packingShare,
      imagePieceBytes: random() < 0.5 ? undefined : 2 ** (6 + random() * 6),
      sliceKeys: [1, 3, undefined, undefined][randomBelow(seededRandom(seed, "slices"), 4)],
      tailBytesMin: [1, 300, 2_000, undefined][randomBelow(seededRandom(seed, "tails"), 4)],
      outboxEvery: [2, 3, 7, undefined][randomBelow(seededRandom(seed, "notes"), 4)],
      snapshotsUnderWayMax: random() < 0.5 ? undefined : 1 + randomBelow(random, 4),
      tombstoneMs: drawTombstoneMs(seededRandom(seed, "tombstones")),
      lapsedKeptMs: drawTombstoneMs(seededRandom(seed, "lapsed")),
      eventWindow: drawEventWindow(seededRandom(seed, "event windows")),
      taskIdleMs: drawTaskIdleMs(seededRandom(seed, "idle tasks")),
      retireAt: drawRetireAt(seededRandom(seed, "retirement")),
      historyBytes: drawHistoryBytes(seededRandom(seed, "histories")),
      settledMin: drawSettledMin(seededRandom(seed, "settled sends")),
      housekeepingMs: seededRandom(seed, "confirmations")() < 0.4 ? undefined : 5,
      ...drawForgetting(seededRandom(seed, "watermarks")),
    },
    lostShare: random() < 0.85 ? 0 : random() * 0.1,
    hasLoneFaults: false,
    hasDisks: false,
    coldKeys: false,
    segmentBytes: undefined,
  };
}

/** How large the cluster is, and what happens to it. */
type Harm = Pick<
  Scenario,
  "nodeCount" | "partitionCount" | "faults" | "faultEveryMs" | "isPatient"
>;

function drawAnyHarm(seed: number, random: Random): Harm {
  const isAimed = random() < aimedShare;
  const harm = isAimed ? drawAimedHarm(random) : drawHarm(random);
  return drawStandingHarm(seededRandom(seed, "standing")) ?? harm;
}

function drawHarm(random: Random): Harm {
  const nodeCount = drawNodeCount(random);
  const isPatient = random() < patientShare;
  return {
    nodeCount,
    partitionCount: nodeCount > 7 ? 8 : 16,
    faults: drawFaults(random, nodeCount),
    faultEveryMs: isPatient ? 5_000 + random() * 4_000 : 1_500 + random() ** 2 * 7_000,
    isPatient,
  };
}

/** Any of the other faults may come between. */
function drawAimedHarm(random: Random): Harm {
  const draw = random();
  const others = commonFaults.filter((kind) => !lossyFaults.has(kind) && random() < 0.12);
  return {
    nodeCount: draw < 0.45 ? 3 : draw < 0.8 ? 4 : 5,
    partitionCount: 4,
    faults: ["ambush", "ambush", "ambush", ...others],
    faultEveryMs: 800 + random() * 2_500,
    isPatient: false,
  };
}

/**
 * A network that stays broken so that some owners of a partition know of its primary only through
 * others, while nothing else happens: those that believe it dead must be held back all the time.
 */
function drawStandingHarm(random: Random): Harm | undefined {
  if (random() >= standingShare) return undefined;
  return {
    nodeCount: 3 + randomBelow(random, 3),
    partitionCount: 4,
    faults: ["bridge", "bridge", "bridge", "one-way", "crash"],
    faultEveryMs: 12_000 + random() * 4_000,
    isPatient: true,
  };
}

function drawLoss(random: Random): LossScenario | undefined {
  if (random() >= lossShare) return undefined;
  const returns = (["before", "meanwhile", "after", "after"] as const)[randomBelow(random, 4)]!;
  return { returns, founderCrashes: random() < 0.3 };
}

function drawSessionCalls(random: Random): number {
  return random() < 0.5 ? 0 : 30 + randomBelow(random, 40);
}

function drawNewestCalls(random: Random): number {
  return random() < 0.4 ? 0 : 30 + randomBelow(random, 50);
}

function drawChains(random: Random): number {
  return random() < 0.4 ? 0 : 15 + randomBelow(random, 25);
}

function drawSlateCalls(random: Random): number {
  return random() < 0.4 ? 0 : 30 + randomBelow(random, 50);
}

function drawTimerCalls(random: Random): number {
  return random() < 0.4 ? 0 : 20 + randomBelow(random, 40);
}

function drawRelayCalls(random: Random): number {
  return random() < 0.5 ? 0 : 10 + randomBelow(random, 30);
}

function drawLeaseCalls(random: Random): number {
  return random() < 0.5 ? 0 : 20 + randomBelow(random, 40);
}

function drawMotionCalls(random: Random): number {
  return random() < 0.5 ? 0 : 15 + randomBelow(random, 30);
}

function drawEdits(random: Random): number {
  return random() < 0.6 ? 0 : 20 + randomBelow(random, 40);
}

function drawBackups(random: Random): number {
  return random() < 0.75 ? 0 : 2;
}

function drawTasks(random: Random): number {
  return random() < 0.5 ? 0 : 8 + randomBelow(random, 8);
}

/** Simulated tasks wait for seconds, so with the default they would hardly ever be suspended. */
function drawTaskIdleMs(random: Random): number | undefined {
  return [undefined, 0, 0, 300][randomBelow(random, 4)];
}

function drawFlowBursts(random: Random): number {
  return random() < 0.5 ? 0 : 4 + randomBelow(random, 6);
}

function drawTableBursts(random: Random): number {
  return random() < 0.7 ? 0 : 30 + randomBelow(random, 30);
}

/** Only the fraction lets a few keys fill their function's window, so that its cursor falls behind. */
function drawEventWindow(random: Random): number | undefined {
  return random() < 0.3 ? undefined : [1, 2, 3, 1 / 8][randomBelow(random, 4)];
}

function drawCrossingAsks(random: Random): number {
  return random() < 0.5 ? 0 : 10 + randomBelow(random, 20);
}

function drawNaps(random: Random): number {
  return random() < 0.4 ? 0 : 1 + randomBelow(random, 5);
}

function drawTombstoneMs(random: Random): number | undefined {
  return random() < 0.4 ? undefined : 200 + random() * 6_000;
}

function drawRetireAt(random: Random): number | undefined {
  return random() < 0.4 ? undefined : 1 + randomBelow(random, 3);
}

/** So little that a text begins a fresh document every few calls. */
function drawHistoryBytes(random: Random): number | undefined {
  return random() < 0.3 ? undefined : 2 ** (4 + randomBelow(random, 6));
}

function drawSettledMin(random: Random): number | undefined {
  return random() < 0.4 ? undefined : 1 + randomBelow(random, 2);
}

/** Calls are forgotten as soon as they are over, or as late as in earnest. */
function drawForgetting(
  random: Random,
): Pick<Scenario["buggify"], "watermarkLagMs" | "deliveryWindowMs"> {
  if (random() < 0.3) return {};
  return {
    watermarkLagMs: 50 + Math.floor(random() ** 2 * 3_000),
    deliveryWindowMs: 1_000 + 2 * randomBelow(random, 7_000),
  };
}

function drawDamping(random: Random): DampingRules {
  const isNever = random() < 0.7;
  return {
    restartsMin: isNever ? restartsMax + 1 : 1 + randomBelow(random, 3),
    firstMs: 1_000 + random() ** 2 * 40_000,
  };
}

function drawReplicas(random: Random, nodeCount: number): number {
  if (nodeCount >= 5 && random() < 0.12) return 5;
  return random() < 0.08 ? 2 : 3;
}

function drawNodeCount(random: Random): number {
  const draw = random();
  if (draw < 0.03) return 1;
  if (draw < 0.09) return 2;
  if (draw < 0.4) return 3;
  if (draw < 0.62) return 4;
  if (draw < 0.82) return 5;
  if (draw < 0.97) return 6 + randomBelow(random, 2);
  return 8 + randomBelow(random, 8);
}

function drawFaults(random: Random, nodeCount: number): FaultKind[] {
  const isLossy = random() < lossyShare;
  const isCalm = random() < calmShare;
  const possible = commonFaults.filter(
    (kind) =>
      !lossyFaults.has(kind) && isPossible(kind, nodeCount) && (!isCalm || hostFaults.has(kind)),
  );
  const chosen: FaultKind[] = possible.filter(() => random() < 0.35);
  while (chosen.length < 2) {
    const more = possible[randomBelow(random, possible.length)]!;
    if (!chosen.includes(more)) chosen.push(more);
  }
  if (isCalm && nodeCount >= 3 && random() < stallingShare)
    chosen.push("stalls", "stalls", "stalls");
  if (isLossy && nodeCount >= 3) chosen.push(random() < 0.5 ? "storm" : "wipe");
  return chosen;
}

function isPossible(kind: (typeof commonFaults)[number], nodeCount: number): boolean {
  switch (kind) {
    case "crash":
    case "leave":
    case "cut":
    case "one-way":
    case "split":
    case "isolate":
    case "flap":
    case "stalls":
      return nodeCount >= 2;
    case "bridge":
    case "ambush":
      return nodeCount >= 3;
    case "delay":
    case "reset":
    case "pause":
    case "slow":
    case "clock-jump":
    case "join":
    case "storm":
    case "wipe":
      return true;
  }
}
