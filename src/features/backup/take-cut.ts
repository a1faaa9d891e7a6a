/**
 * Takes a cut: has every node freeze the partitions that it leads, all at one instant. `README.md` says
 * why that instant exists. `held-cuts.ts` is the other side.
 *
 *     survey ─▶ freeze: turns pause ─▶ (all have answered: the instant) ─▶ confirm: turns go on
 */
import { isFinal } from "../../membership/member.ts";
import { LatticeError } from "../../model/error.ts";
import type { NodeId } from "../../model/ids.ts";
import type { Runtime } from "../../runtime/feature.ts";
import { cutOperation, type CutRequest, type LedPartitions } from "./held-cuts.ts";

export interface Cut {
  readonly id: string;
  /** In milliseconds of the cluster's time. */
  readonly at: number;
  /** By partition, the node that holds its part. */
  readonly holders: readonly NodeId[];
  /** Members that took no part. */
  readonly absent: readonly NodeId[];
}

/** A node that takes longer to answer the survey is left out, so that it cannot hold up the others. */
const surveyMs = 2_000;
/** Longer than a primary waits for a majority. */
const confirmMs = 15_000;
/** Turns pause for one round trip. If that fails, for so many times the slowest one of the survey. */
const pauseRoundTrips = 4;
const pauseMsMin = 100;
const pauseMsMax = 1_000;

/**
 * One attempt. The nodes hold the cut until `endCut`, or until nobody has called `keepCut` for a minute.
 * @throws LatticeError `unavailable` or `overloaded`: another attempt may succeed
 */
export async function takeCut(runtime: Runtime): Promise<Cut> {
  const id = runtime.platform.ids.unique();
  const { nodes, roundTripMs } = await survey(runtime);
  const pauseMs = Math.min(pauseMsMax, pauseMsMin + pauseRoundTrips * roundTripMs);
  const askAll = (request: CutRequest, timeoutMs: number): Promise<LedPartitions[]> =>
    Promise.all(
      nodes.map((node) => runtime.requests.ask(node, cutOperation, request, { timeoutMs })),
    );
  try {
    holdersOf(runtime, await askAll({ step: "freeze", id, pauseMs }, pauseMs));
    const at = runtime.clusterNow();
    const holders = holdersOf(runtime, await askAll({ step: "confirm", id }, confirmMs));
    const members = [...runtime.cluster.members.values()].filter(({ status }) => !isFinal(status));
    const absent = members.map((member) => member.id).filter((node) => !nodes.includes(node));
    return { id, at, holders, absent };
  } catch (error) {
    endCut(runtime, id);
    throw error;
  }
}

/** Its reader is still there. */
export function keepCut(runtime: Runtime, id: string): void {
  tellAll(runtime, { step: "keep", id });
}

/** Frees what the nodes hold of it. */
export function endCut(runtime: Runtime, id: string): void {
  tellAll(runtime, { step: "end", id });
}

/** Finds out whether an attempt can succeed, before any turn has to wait for it. */
async function survey(
  runtime: Runtime,
): Promise<{ readonly nodes: readonly NodeId[]; readonly roundTripMs: number }> {
  const { clock } = runtime.platform;
  const askedAt = clock.now();
  let roundTripMs = 0;
  const answers = await Promise.allSettled(
    allNodes(runtime).map(async (node) => {
      const led = await runtime.requests.ask(
        node,
        cutOperation,
        { step: "survey" },
        { timeoutMs: surveyMs },
      );
      roundTripMs = clock.now() - askedAt;
      return led;
    }),
  );
  const all = answers.flatMap((answer) => (answer.status === "fulfilled" ? [answer.value] : []));
  holdersOf(runtime, all);
  return { nodes: all.map(({ node }) => node), roundTripMs };
}

/** @throws LatticeError `unavailable` unless these nodes lead everything */
function holdersOf({ routes }: Runtime, all: readonly LedPartitions[]): readonly NodeId[] {
  const holders = new Array<NodeId>(routes.partitionCount).fill("");
  for (const { node, partitions, hasFork } of all) {
    if (hasFork) {
      const message = `${node} has changes that it made without a majority, and that are not merged yet`;
      throw new LatticeError("unavailable", `${message}: run latticework doctor`);
    }
    for (const partition of partitions) holders[partition] = node;
  }
  const missing = holders.indexOf("");
  if (missing < 0) return holders;
  const message = `partition ${missing} has no primary with a majority, or is moving`;
  throw new LatticeError("unavailable", `${message}: run latticework doctor`);
}

/** A node that does not hear it lets the cut go by itself. */
function tellAll(runtime: Runtime, request: CutRequest): void {
  for (const node of allNodes(runtime))
    runtime.requests
      .ask(node, cutOperation, request, { timeoutMs: surveyMs })
      .catch(() => undefined);
}

function allNodes({ self, requests }: Runtime): readonly NodeId[] {
  return [self, ...requests.peers];
}
