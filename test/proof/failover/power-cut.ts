/**
 * `power-cut`: real nodes with disks lose their power all at once, again and again, while durable calls are
 * made by the clock. Each is killed in the midst of answers, and its files are cut behind what `fdatasync`
 * has confirmed; files whose folder was not synced are gone (`scripts/cluster/faults/cut-power.ts`).
 *
 *   filled ─▶ calls by the clock ─▶ SIGKILL of all, files cut ─▶ all started again ─▶ every partition
 *   answers ─▶ … ─▶ calls end ─▶ at rest ─▶ judge
 *
 * In the end every durable call that was answered has taken effect once, and so has what it awaited, sent
 * or set a timer for. Of calls that were answered from memory some may be lost, and the proof says how many.
 *
 * Control: the nodes do without `fdatasync`, and what they write gets to the disk a second later.
 */
import { writeFile } from "node:fs/promises";
import path from "node:path";
import { setTimeout as wait } from "node:timers/promises";
import type { PowerCut } from "../../../scripts/cluster/faults/cut-power.ts";
import type { NodeProcess } from "../../../scripts/cluster/node-process.ts";
import { patienceMs } from "../../../scripts/cluster/patience.ts";
import { until } from "../../../scripts/cluster/until.ts";
import { randomBelow } from "../../../src/model/random.ts";
import { seededRandom } from "../../../src/platform/seeded-random.ts";
import { ForkedGenerator } from "../../support/forked-generator.ts";
import { smokeCluster } from "../../support/real-cluster.ts";
import { runJudge } from "../../support/run-judge.ts";
import type { DeedOrder, DeedPlan, DeedReport } from "./power-cut/messages.ts";
import type { DeedJudgement, DeedStory } from "./power-cut/story.ts";
import { PoweredCluster, type RestartRecovery } from "./power-cut/powered-cluster.ts";
import { atLeast, atMost, none, type Proof, type ProofOptions, type Verdict } from "../proof.ts";
import { missing, rounded } from "../support/tallies/verdict.ts";
import { targets } from "../targets.ts";

const functionsFile = "test/proof/failover/power-cut/functions.ts";

interface Scale extends Pick<DeedPlan, "entities" | "durableCallsPerS" | "memoryCallsPerS"> {
  readonly nodes: number;
  readonly partitions?: number;
  readonly flags?: readonly string[];
  readonly cuts: number;
  /** Calls that are made at once before a cut. */
  readonly burst: number;
}

const { nodes, cutsMin, entities, callsPerS, servedMsMax } = targets.powerCut;
const full: Scale = {
  nodes,
  entities,
  cuts: cutsMin,
  burst: 512,
  durableCallsPerS: callsPerS,
  memoryCallsPerS: callsPerS / 5,
};
const smoke: Scale = {
  nodes: 3,
  ...smokeCluster,
  entities: 300,
  cuts: 3,
  burst: 64,
  durableCallsPerS: 20,
  memoryCallsPerS: 5,
};

type Round = RestartRecovery & {
  readonly says: string;
  /** The next cut comes when this share of the partitions answers again. @default all */
  readonly servedShare?: number;
  /** Its cut waits until the node that has lost its disk holds all its copies again. */
  readonly isFromWhole?: boolean;
};

/** One after the other, and again from the first. */
const rounds: readonly Round[] = [
  {
    says: "all at once, each at another's address, and gone again at the first answers",
    elsewhere: true,
    servedShare: 0.05,
  },
  { says: "one by one, one without its disk", oneByOne: true, disk: "lost" },
  { says: "all at once, one with a damaged disk", disk: "damaged", isFromWhole: true },
  { says: "one by one, each at another's address", oneByOne: true, elsewhere: true },
  { says: "all at once", isFromWhole: true },
];

/** Between two cuts there are at most so many calls by the clock alone. */
const calmMsMax = 3_000;
const lateSyncMs = 1_000;
/** Longer than the cluster is away. */
const callTimeoutMs = 240_000;
/** For people who look for the cause when something does not serve. */
const outputShown = 2_000;
const statusTimeoutMs = 10_000;

type Load = ForkedGenerator<DeedOrder, DeedReport>;

interface Cut {
  /** Calls. */
  readonly inFlight: number;
  readonly lost: PowerCut;
  /** From the start of the last node until every partition answered; absent if nobody waited for that. */
  readonly servedMs?: number;
  /** Partitions that did not answer in time. */
  readonly silent: number;
}

async function run({ control, smoke: isSmoke, say }: ProofOptions): Promise<Verdict> {
  const size = isSmoke ? smoke : full;
  const scale = control ? { ...size, cuts: 1 } : size;
  // In the control nothing stays that was not synced.
  const random = control ? () => 0 : seededRandom(1, "power");
  const { partitions, flags } = scale;
  const powered = await PoweredCluster.start({
    nodes: scale.nodes,
    partitions,
    flags,
    functionsFile,
    random,
    lateSyncMs: control ? lateSyncMs : undefined,
  });
  const { cluster } = powered;
  let load: Load | undefined;
  try {
    await cluster.balanced();
    const { addresses } = cluster;
    const place = { addresses, partitions: cluster.partitions, timeoutMs: callTimeoutMs };
    load = await ForkedGenerator.start("test/proof/failover/power-cut/load.ts", {
      ...scale,
      ...place,
    });
    const { record } = await load.reported("connected");
    await load.order({ type: "fill" }, "filled");
    say(`${scale.entities} entities are filled`);
    await load.order({ type: "start" }, "started");
    const cuts: Cut[] = [];
    while (cuts.length < scale.cuts && cuts.every(({ silent }) => silent === 0)) {
      await wait(random() * calmMsMax);
      const round = rounds[cuts.length % rounds.length]!;
      const answers = control ? scale.burst : 1 + randomBelow(random, scale.burst);
      cuts.push(await cutOnce({ powered, load, round, calls: scale.burst, answers, say }));
    }
    await load.order({ type: "stop" }, "stopped");
    const isAtRest = await atRest(powered, say);
    const storyFile = path.join(path.dirname(record), "story.json");
    const story: DeedStory = { addresses, entities: scale.entities };
    await writeFile(storyFile, JSON.stringify(story));
    say("judging in another process");
    const judgement = await runJudge<DeedJudgement>("failover/power-cut", [storyFile, record]);
    for (const [what, names] of Object.entries(judgement.examples)) {
      say(`${what}: ${names.join(", ")}`);
    }
    const records = [record, storyFile];
    return verdictOf({ judgement, cuts, wanted: scale.cuts, isAtRest, isSmoke, records });
  } finally {
    load?.kill();
    await powered.close();
  }
}

interface CutOptions {
  readonly powered: PoweredCluster;
  readonly load: Load;
  readonly round: Round;
  /** Made at once, and so many are answered when the power goes. */
  readonly calls: number;
  readonly answers: number;
  readonly say: ProofOptions["say"];
}

async function cutOnce(options: CutOptions): Promise<Cut> {
  const { powered, load, round, calls, answers, say } = options;
  if (round.isFromWhole === true)
    await until("it is whole", patienceMs, () => powered.cluster.isWhole());
  // A node that has ended by itself would be missed: this tells what it said.
  await powered.cluster.statuses();
  const { pids } = powered;
  const { inFlight } = await load.order({ type: "kill", pids, calls, answers }, "killed");
  const lost = await powered.cutPower();
  const startedAt = await powered.comeBack(round);
  const { servedShare: share = 1 } = round;
  const { at, failed: silent } = await load.order({ type: "visit", share }, "visited");
  const servedMs = at - startedAt;
  say(
    `${round.says}: answers after ${servedMs.toFixed(0)} ms; ${inFlight} calls in flight, ` +
      `${lost.bytes} bytes and ${lost.names} names lost`,
  );
  if (silent > 0) for (const node of powered.cluster.nodes) say(await standingOf(node));
  return { inFlight, lost, silent, ...(share === 1 ? { servedMs } : {}) };
}

/** For people who look for the cause. */
async function standingOf(node: NodeProcess): Promise<string> {
  const printed = node.output.slice(-outputShown);
  const status = await Promise.race([node.status(), wait(statusTimeoutMs)]);
  if (status === undefined) return `${node.id} does not answer:\n${printed}`;
  const { members, primaries, copies, degraded, awaited } = status;
  const seen = members.map(({ id, status: how, linked }) => `${id} ${how} ${linked ? "+" : "-"}`);
  return (
    `${node.id}: leads ${primaries.length}, holds ${copies}, degraded ` +
    `${degraded.length}, awaits ${JSON.stringify(awaited)}, sees ${seen.join(", ")}\n${printed}`
  );
}

/** Everything that was sent has arrived, every timer has fired, and all owners hold the same. */
async function atRest({ cluster }: PoweredCluster, say: ProofOptions["say"]): Promise<boolean> {
  try {
    await until("nothing is under way", patienceMs, async () => {
      const all = await cluster.statuses();
      return all.every(({ timers, outboxDepth }) => timers === 0 && outboxDepth === 0);
    });
    await cluster.atRest(patienceMs);
    return true;
  } catch (error) {
    say(String(error));
    return false;
  }
}

interface Ran {
  readonly judgement: DeedJudgement;
  readonly cuts: readonly Cut[];
  readonly wanted: number;
  readonly isAtRest: boolean;
  readonly isSmoke: boolean;
  readonly records: readonly string[];
}

function verdictOf({ judgement, cuts, wanted, isAtRest, isSmoke, records }: Ran): Verdict {
  const { counts, faults } = judgement;
  const served = cuts.flatMap(({ servedMs }) => servedMs ?? []);
  const sum = (of: (cut: Cut) => number): number => cuts.reduce((all, cut) => all + of(cut), 0);
  return {
    counts: {
      ...counts,
      "calls in flight at cuts": sum(({ inFlight }) => inFlight),
      "bytes that were written, not synced, and lost": sum(({ lost }) => lost.bytes),
      "names of files, the same": sum(({ lost }) => lost.names),
      "served again after (ms)": served.map(rounded).join(", "),
    },
    figures: [
      atLeast("power cuts", cuts.length, wanted),
      ...Object.entries(faults).map(([name, value]) => none(name, value)),
      none(
        "partitions that did not serve again",
        sum(({ silent }) => silent),
      ),
      none("clusters that did not come to rest", isAtRest ? 0 : 1),
      // Smokes run beside other tests, and the only cut of the control waits for no more than first answers.
      ...(isSmoke || served.length === 0
        ? []
        : [atMost("served again, worst", Math.max(...served), servedMsMax, "ms")]),
    ],
    provedNothing: missing([
      ["no call was in flight at a cut", isSmoke || sum(({ inFlight }) => inFlight) > 0],
      // Smokes may be lucky.
      ["no cut took anything that was written", isSmoke || sum(({ lost }) => lost.bytes) > 0],
      ["no durable call was answered", (counts["of them answered"] ?? 0) > 0],
      ["nothing followed from any call", (counts["consequences"] ?? 0) > 0],
    ]),
    records,
  };
}

export const proof: Proof = {
  control: "nothing is synced: what was written gets to the disk a second later",
  run,
};
