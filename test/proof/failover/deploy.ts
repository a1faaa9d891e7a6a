/**
 * `deploy`: all nodes change to the second version of a function, one after the other, then back to the
 * first one, and to the second again, while calls are made by the clock. The application must not see
 * any of it, and both versions must find all that the other one has written.
 *
 *   version 1 ─▶ 2: a field gets its name ─▶ 1: calls go on ─▶ 2: is the name there, are the sums equal?
 *
 * Control: older code does not leave a trace of its changes, so that newer code takes them for its own.
 */
import { connect } from "latticework/client";
import { patienceMs } from "../../../scripts/cluster/patience.ts";
import { Plant } from "../../support/plant.ts";
import { smokeCluster } from "../../support/real-cluster.ts";
import type { Functions } from "./deploy/functions.ts";
import { exactly, none, type Proof, type ProofOptions, type Verdict } from "../proof.ts";
import { tallyEntity } from "../support/tallies/messages.ts";
import {
  TallyRun,
  type TallyEnd,
  type TallyRestart,
  type TallyScale,
} from "../support/tallies/run.ts";
import { exactness, missing, tallyCounts } from "../support/tallies/verdict.ts";
import { targets } from "../targets.ts";

type Version = 1 | 2;

/** A node by its index, and the version that it is started with next. */
type Change = readonly [number, Version];

interface Scale extends TallyScale {
  /** What all nodes start with. */
  readonly first: Version;
  /** Until all run version 2. */
  readonly there: readonly Change[];
  /** To version 1, and to version 2 again. */
  readonly back: readonly Change[];
}

const { underLoad } = targets;
const allTo = (version: Version): Change[] =>
  Array.from({ length: underLoad.nodes }, (_, index) => [index, version]);

const full: Scale = {
  ...underLoad,
  first: 1,
  there: allTo(2),
  back: [...allTo(1), ...allTo(2)],
  timeoutMs: 30_000,
  restTimeoutMs: 60_000,
};
/** Each of two nodes leads everything while the other one is away. */
const smoke: Scale = {
  nodes: 2,
  ...smokeCluster,
  first: 2,
  there: [],
  back: [
    [0, 1],
    [1, 2],
    [0, 2],
  ],
  entities: 300,
  callsPerS: 100,
  timeoutMs: 60_000,
  restTimeoutMs: patienceMs,
};

const files = {
  1: "test/proof/support/tallies/functions.ts",
  2: "test/proof/failover/deploy/functions.ts",
};
const concurrency = 256;

/** What the last version finds of what was written before. */
interface Found {
  readonly entities: number;
  readonly labelsLost: number;
  readonly sumsWrong: number;
  /** Written by the first version after the second had been there. */
  readonly changedBetween: number;
}

async function run({ control, smoke: isSmoke, say }: ProofOptions): Promise<Verdict> {
  const scale = isSmoke ? smoke : full;
  const plant = control ? Plant.create() : undefined;
  plant?.change(
    "src/state/drafts/version-stamp.ts",
    "code < before && operations.some(writesState)",
    "false",
  );
  const functionsFile = files[scale.first];
  const tallies = await TallyRun.start(scale, { functionsFile, root: plant?.root, say });
  const restarts: TallyRestart[] = [];
  const perform = async (changes: readonly Change[]): Promise<void> => {
    for (const [index, version] of changes) {
      say(`to version ${version}:`);
      restarts.push(await tallies.restart(index, patienceMs, files[version]));
    }
  };
  try {
    await perform(scale.there);
    const totals = await nameAll(tallies, scale.entities);
    await perform(scale.back);
    const found = await findAll(tallies, scale.entities, totals);
    return verdictOf(await tallies.finish(), restarts, found, scale);
  } finally {
    await tallies.close();
    plant?.remove();
  }
}

/** Gives every entity a name, by a handler that only the second version has, and says what they count. */
async function nameAll(tallies: TallyRun, entities: number): Promise<ReadonlyMap<number, number>> {
  const totals = new Map<number, number>();
  await forAll(tallies, entities, async (n, handle) => {
    await handle.name(labelOf(n));
    totals.set(n, await handle.read());
  });
  return totals;
}

async function findAll(
  tallies: TallyRun,
  entities: number,
  totals: ReadonlyMap<number, number>,
): Promise<Found> {
  const found = { entities: 0, labelsLost: 0, sumsWrong: 0, changedBetween: 0 };
  await forAll(tallies, entities, async (n, handle) => {
    const { total, sum, label } = await handle.all();
    found.entities += 1;
    if (label !== labelOf(n)) found.labelsLost += 1;
    if (sum !== total) found.sumsWrong += 1;
    if (total > (totals.get(n) ?? Infinity)) found.changedBetween += 1;
  });
  return found;
}

function labelOf(n: number): string {
  return `the ${n}th`;
}

async function forAll(
  { cluster }: TallyRun,
  entities: number,
  run: (n: number, handle: ReturnType<typeof handleOf>) => Promise<void>,
): Promise<void> {
  const client = await connect<Functions>({ nodes: cluster.addresses });
  let next = 0;
  const worker = async (): Promise<void> => {
    for (let n = next++; n < entities; n = next++) await run(n, handleOf(client, n));
  };
  await Promise.all(Array.from({ length: concurrency }, worker));
  await client.close();
}

function handleOf(client: Awaited<ReturnType<typeof connect<Functions>>>, n: number) {
  const { functionName, key } = tallyEntity(n);
  return client.get(functionName, key);
}

function verdictOf(
  end: TallyEnd,
  restarts: readonly TallyRestart[],
  found: Found,
  { there, back, entities }: Scale,
): Verdict {
  const { judgement, records } = end;
  return {
    counts: {
      ...tallyCounts(end),
      "all copies after (ms)": restarts.map(({ wholeMs }) => Math.round(wholeMs)).join(", "),
      "entities written by version 1 after version 2": found.changedBetween,
    },
    figures: [
      exactly("nodes started anew", restarts.length, there.length + back.length),
      none("failed calls", judgement.failedCalls),
      exactly("entities read by the last version", found.entities, entities),
      none("fields of version 2 that version 1 has lost", found.labelsLost),
      none("sums of version 2 that lack what version 1 wrote", found.sumsWrong),
      ...exactness(end),
    ],
    provedNothing: missing([
      ["version 1 wrote nothing after version 2", found.changedBetween > 0],
      ["no call was made to a node that left", judgement.disturbances.some((d) => d.calls > 0)],
    ]),
    records,
  };
}

export const proof: Proof = {
  control: "older code leaves no trace of its changes, so that newer code takes them for its own",
  run,
};
