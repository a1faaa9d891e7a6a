/**
 * `pause`: a node that leads partitions stops (SIGSTOP), as a process does whose machine is moved or
 * swaps, while calls are made by the clock. It says nothing and loses no connection.
 *
 *   1 s: nobody minds.
 *   30 s: others take over what it led. When it goes on (SIGCONT) it still believes that it leads:
 *   what it ran and nobody has is `indeterminate`, and it follows again.
 *
 * Unprotected calls are under way at the long stop: of a protected one the client would send the
 * same again, and only a careless caller learns that the outcome is unknown.
 *
 * Control: nodes that suspect, and give up, whoever is silent for a fraction of a second. They do so only
 * around the short stops: on a busy machine such a cluster would never come to rest.
 */
import { setTimeout as wait } from "node:timers/promises";
import { patienceMs } from "../../../scripts/cluster/patience.ts";
import { until } from "../../../scripts/cluster/until.ts";
import type { NodeProcess } from "../../../scripts/cluster/node-process.ts";
import { placementOf } from "../../../src/ring/placement.ts";
import { Plant } from "../../support/plant.ts";
import { monotonicMs } from "../../support/monotonic.ts";
import { othersLead } from "../../support/others-lead.ts";
import { smokeCluster, type RealCluster } from "../../support/real-cluster.ts";
import { atLeast, atMost, none, type Proof, type ProofOptions, type Verdict } from "../proof.ts";
import { TallyRun, type TallyEnd, type TallyScale } from "../support/tallies/run.ts";
import { exactness, missing, rounded, tallyCounts } from "../support/tallies/verdict.ts";
import { targets } from "../targets.ts";

interface Scale extends TallyScale {
  readonly longMs: number;
  /** Pauses of 1 s, of one node after another. */
  readonly shortPauses: number;
}

const full: Scale = {
  ...targets.underLoad,
  shortPauses: 5,
  longMs: targets.pause.longMs,
  timeoutMs: 90_000,
  restTimeoutMs: 60_000,
};
const smoke: Scale = {
  nodes: 3,
  ...smokeCluster,
  entities: 600,
  callsPerS: 200,
  shortPauses: 1,
  longMs: 5_000,
  timeoutMs: 30_000,
  restTimeoutMs: patienceMs,
};
/** Others may come to a verdict only after the node has gone on. */
const watchAfterMs = 1_500;
const lookMs = 50;
/** Longer than the pause between two probes, which began at the usual pace. */
const hurryAfterMs = 1_200;
/** Many enough that some have run and none of their acknowledgements was read. */
const burst = { calls: 256, isProtected: false };

interface Stop {
  readonly lengthMs: number;
  /** It lasts until others have taken over, if that is later. */
  readonly awaitsTakeover?: boolean;
  /** See `hastyPlant`. */
  readonly areOthersHasty?: boolean;
}

/** What was seen of a stopped node. */
interface Pause {
  readonly lengthMs: number;
  /** Looks at the others' members that found it dead. */
  readonly seenDead: number;
  /** Partitions that it led and that another node leads now, or itself under another term. */
  readonly moved: number;
  /** The incarnation that the others know, before and after: boot, then refutations. */
  readonly before: Incarnation;
  readonly after: Incarnation;
}

type Incarnation = readonly [boot: number, refutations: number];

async function run({ control, smoke: isSmoke, say }: ProofOptions): Promise<Verdict> {
  const scale = isSmoke ? smoke : full;
  const plant = control ? hastyPlant() : undefined;
  const tallies = await TallyRun.start(scale, { root: plant?.root, say });
  try {
    const short: Pause[] = [];
    const shortStop = { lengthMs: targets.pause.shortMs, areOthersHasty: control };
    // On a busy machine even hasty nodes may sleep through a stop.
    for (let n = 0; n < (control ? full : scale).shortPauses; n++) {
      const pause = await stopOne(tallies, n % scale.nodes, shortStop, say);
      short.push(pause);
      if (control && pause.seenDead > 0) break;
    }
    // Smokes run beside other tests, and nodes that are short of time are slow to suspect others.
    const long = await stopOne(
      tallies,
      1,
      { lengthMs: scale.longMs, awaitsTakeover: isSmoke },
      say,
    );
    return verdictOf(await tallies.finish(), short, long, isSmoke);
  } finally {
    await tallies.close();
    plant?.remove();
  }
}

/**
 * From one SIGUSR2 to the next, a silence of half a second is enough for a verdict, and nobody minds its
 * own health.
 */
function hastyPlant(): Plant {
  const plant = Plant.create();
  const settings = [
    ["src/membership/detection/probe-timing.ts", "probeIntervalMs", "1000", "100"],
    ["src/membership/detection/probe-timing.ts", "timeoutMsMin", "500", "50"],
    ["src/membership/detection/probe-timing.ts", "timeoutMsMax", "2000", "50"],
    ["src/membership/detection/probe-timing.ts", "healthMax", "8", "1"],
    ["src/membership/detection/suspicions.ts", "longestFactor", "6", "1"],
    ["src/runtime/partitions/peer-status-table.ts", "silentSuspectMs", "2_000", "100"],
  ] as const;
  for (const [file, name, usual, hasty] of settings) {
    const toggle = `process.on("SIGUSR2", () => (${name} = ${name} === ${usual} ? ${hasty} : ${usual}));`;
    plant.change(file, `const ${name} = ${usual};`, `let ${name} = ${usual}; ${toggle}`);
  }
  return plant;
}

function toggleHaste(nodes: readonly NodeProcess[]): void {
  for (const node of nodes) node.signal("SIGUSR2");
}

/** Stops the node for so long, and looks at the others until it is known to be back. */
async function stopOne(
  tallies: TallyRun,
  index: number,
  { lengthMs, awaitsTakeover = false, areOthersHasty = false }: Stop,
  say: ProofOptions["say"],
): Promise<Pause> {
  const { cluster } = tallies;
  const node = cluster.nodes[index]!;
  const others = cluster.nodes.filter((other) => other !== node);
  const before = await leadersOf(cluster.nodes);
  const incarnation = await incarnationOf(node.id, others[0]!);
  const isLong = lengthMs > targets.pause.shortMs;
  if (areOthersHasty) {
    toggleHaste(others);
    await wait(hurryAfterMs);
  }
  const stop = await tallies.disturb(node, "SIGSTOP", isLong ? burst : undefined);
  let seenDead = await countDead(node.id, others, stop.at + lengthMs);
  if (awaitsTakeover) await othersLead(cluster, index);
  node.signal("SIGCONT");
  const stoppedMs = monotonicMs() - stop.at;
  tallies.isBack(stop);
  seenDead += await countDead(node.id, others, stop.at + stoppedMs + watchAfterMs);
  if (areOthersHasty) toggleHaste(others);
  await until("the node is a member again and everything has its copies", patienceMs, () =>
    cluster.isWhole(),
  );
  const after = await leadersOf(cluster.nodes);
  const moved = movedFrom(node.id, cluster, before, after);
  const now = await incarnationOf(node.id, others[0]!);
  say(
    `SIGSTOP of ${stop.node} (pid ${stop.pid}, led ${stop.led.length}) for ${stoppedMs.toFixed(0)} ms: ` +
      `seen dead ${seenDead} times, ${moved} primaries moved, refutations ${incarnation[1]} → ${now[1]}`,
  );
  return { lengthMs: stoppedMs, seenDead, moved, before: incarnation, after: now };
}

/**
 * What another node leads that this one led before. Not those given back in time to the node that is
 * to lead them by the table: that happens 30 s after the bootstrap of the cluster, whoever stops.
 */
function movedFrom(
  id: string,
  { nodes, partitions }: RealCluster,
  before: ReadonlyMap<number, string>,
  after: ReadonlyMap<number, string>,
): number {
  const members = nodes.map((node) => ({ id: node.id, weight: 1, zone: "" }));
  const table = placementOf(members, { partitionCount: partitions, replicas: 3 });
  const moved = [...before].filter(([partition, leader]) => {
    if (!leader.startsWith(`${id} `) || after.get(partition) === leader) return false;
    const home = table.ownersOf(partition)[0] ?? "";
    return home === id || after.get(partition)?.startsWith(`${home} `) !== true;
  });
  return moved.length;
}

/** Partition → who leads it, in which term. */
async function leadersOf(nodes: readonly NodeProcess[]): Promise<Map<number, string>> {
  const all = await Promise.all(nodes.map((node) => node.status()));
  return new Map(
    all.flatMap(({ node, primaries }) =>
      primaries.map(({ partition, term }) => [partition, `${node} ${term}`] as const),
    ),
  );
}

async function incarnationOf(id: string, by: NodeProcess): Promise<Incarnation> {
  const member = (await by.members()).find((one) => one.id === id);
  return [member?.boot ?? 0, member?.refutations ?? 0];
}

/** Looks at what the others know, again and again until then. */
async function countDead(
  id: string,
  others: readonly NodeProcess[],
  endAt: number,
): Promise<number> {
  let count = 0;
  do {
    const known = await Promise.all(others.map((other) => other.members()));
    count += known.flat().filter((one) => one.id === id && one.status === "dead").length;
    await wait(lookMs);
  } while (monotonicMs() < endAt);
  return count;
}

function verdictOf(end: TallyEnd, short: readonly Pause[], long: Pause, isSmoke: boolean): Verdict {
  const { judgement, disturbances, records } = end;
  const stopped = judgement.disturbances.at(-1)!;
  const sum = (of: (pause: Pause) => number): number =>
    short.reduce((total, one) => total + of(one), 0);
  const { servedMsMax } = targets.pause;
  const firstMs = stopped.firstSuccessMs ?? Infinity;
  return {
    counts: {
      ...tallyCounts(end),
      "pauses (ms)": [...short, long].map(({ lengthMs }) => Math.round(lengthMs)).join(", "),
      "primaries moved by the long pause": long.moved,
      "times that the long stopped node was seen dead": long.seenDead,
      "its incarnation before": long.before.join("."),
      "its incarnation after": long.after.join("."),
      "unprotected calls under way at the long stop": stopped.careless,
      "calls that it answered after it went on": stopped.lateAnswers,
      "first success of others (ms)": rounded(firstMs),
      "longest wait of a call by the clock (ms)": rounded(stopped.longestWaitMs),
    },
    figures: [
      none(
        "times that a node stopped for 1 s was seen dead",
        sum(({ seenDead }) => seenDead),
      ),
      none(
        "primaries that a stop of 1 s moved",
        sum(({ moved }) => moved),
      ),
      ...(isSmoke
        ? []
        : [
            atMost("first success of others", firstMs, servedMsMax, "ms"),
            atMost(
              "longest wait of a call to what it led",
              stopped.longestWaitMs,
              servedMsMax,
              "ms",
            ),
          ]),
      atLeast("higher incarnations after the long stop", isHigher(long) ? 1 : 0, 1),
      atLeast("unacknowledged calls told indeterminate", stopped.carelessIndeterminate, 1),
      none("failed calls by the clock", judgement.failedCalls),
      ...exactness(end),
    ],
    provedNothing: missing([
      ["no unprotected call was under way at the long stop", stopped.careless > 0],
      ["a stopped node led nothing", disturbances.every(({ led }) => led.length > 0)],
      ["nobody took over from the long stopped node", long.moved > 0],
    ]),
    records,
  };
}

function isHigher({ before, after }: Pause): boolean {
  return after[0] > before[0] || (after[0] === before[0] && after[1] > before[1]);
}

export const proof: Proof = {
  control: "nodes suspect and give up whoever is silent for a fraction of a second",
  run,
};
