/**
 * Takes a cut, which is a consistent snapshot of the cluster: every node freezes the partitions
 * that it leads, all at one instant. `README.md` explains why that instant exists, and
 * `held-cuts.ts` answers the requests.
 *
 *     survey ─▶ freeze: turns pause ─▶ (all have answered: the instant) ─▶ confirm: turns resume
 */
import { isFinal } from "../../membership/member.ts";
import { assert } from "../../model/assert.ts";
import { LatticeError } from "../../model/error.ts";
import type { NodeId } from "../../model/ids.ts";
import type { Runtime } from "../../runtime/feature.ts";
import { cutOperation, type CutRequest, type LedPartitions } from "./held-cuts.ts";

export interface Cut {
  readonly id: string;
  /** The instant of the snapshot, in milliseconds of cluster time. */
  readonly at: number;
  /** The node that holds each partition's frozen copy, indexed by partition. */
  readonly holders: readonly NodeId[];
  /** The members that did not take part in the snapshot. */
  readonly absent: readonly NodeId[];
}

/**
 * A node that takes longer than this to list its partitions is left out of a backup, so that it
 * cannot hold up the others.
 */
const surveyMs = 2_000;
/** The timeout for confirming a snapshot. It is longer than a primary waits for a majority. */
const confirmMs = 15_000;
/**
 * The timeout for pausing calls during a snapshot allows for this many times the slowest measured
 * round trip. The pause normally lasts one round trip.
 */
const pauseRoundTrips = 4;
const pauseMsMin = 100;
const pauseMsMax = 1_000;

/**
 * Makes one attempt at a consistent snapshot. The nodes hold it until `endCut`, or until `keepCut`
 * has not been called for a minute.
 * @throws LatticeError `unavailable` or `overloaded`; another attempt may succeed
 */
export async function takeCut(runtime: Runtime): Promise<Cut> {
  const id = runtime.platform.ids.unique();
  const { nodes, roundTripMs } = await survey(runtime);
  const pauseMs = Math.min(pauseMsMax, pauseMsMin + pauseRoundTrips * roundTripMs);
  const demand = (request: CutRequest, timeoutMs: number): Promise<LedPartitions[]> =>
    Promise.all(
      nodes.map((node) => runtime.requests.ask(node, cutOperation, request, { timeoutMs })),
    );
  try {
    const frozen = await demand({ step: "freeze", id, pauseMs }, pauseMs);
    holdersOf(runtime, frozen);
    const at = runtime.clusterNow();
    const holders = holdersOf(runtime, await demand({ step: "confirm", id }, confirmMs));
    const frozenBy = new Map(frozen.map(({ node, partitions }) => [node, new Set(partitions)]));
    assert(
      holders.every((node, partition) => frozenBy.get(node)!.has(partition)),
      "each partition of a cut was frozen before the instant, by the node that confirms it afterwards",
    );
    const members = [...runtime.cluster.members.values()].filter(({ status }) => !isFinal(status));
    const absent = members.map((member) => member.id).filter((node) => !nodes.includes(node));
    return { id, at, holders, absent };
  } catch (error) {
    endCut(runtime, id);
    throw error;
  }
}

/** Tells all nodes to keep a snapshot, because it is still being read. */
export function keepCut(runtime: Runtime, id: string): void {
  tellAll(runtime, { step: "keep", id });
}

/** Tells all nodes to free a snapshot. */
export function endCut(runtime: Runtime, id: string): void {
  tellAll(runtime, { step: "end", id });
}

/**
 * Checks that every partition has a reachable primary, before any turn is paused for a snapshot.
 */
async function survey(
  runtime: Runtime,
): Promise<{ readonly nodes: readonly NodeId[]; readonly roundTripMs: number }> {
  const { clock } = runtime.platform;
  const askedAt = clock.now();
  let roundTripMs = 0;
  const answers = await Promise.allSettled(
    [runtime.self, ...runtime.requests.peers].map(async (node) => {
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

/**
 * Returns the node that leads each partition.
 * @throws LatticeError `unavailable` if a partition has no primary, or a node has yet to merge
 *   changes that it made without a majority
 */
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

/**
 * Sends a request to all nodes and ignores failures. A node that misses it drops the snapshot after
 * a timeout.
 */
function tellAll(runtime: Runtime, request: CutRequest): void {
  void runtime.requests.askAll(cutOperation, request, { timeoutMs: surveyMs });
}
