/**
 * Pauses the background work of a cluster that is about to be filled from another, which may have
 * done that work since. The pause is part of the cluster's generation (`runtime/cluster/generation.ts`).
 */
import { LatticeError } from "../../model/error.ts";
import type { Runtime } from "../../runtime/feature.ts";
import { answering, type RequestName } from "../../runtime/operations.ts";
import type { Generation } from "../../wire/messages.ts";

/** Asks whether a node holds any key of the application. */
const hasKeysRequest: RequestName<null, boolean> = "(has-keys)";
/** Tells a node the generation. Unlike the message of that name, this is acknowledged. */
const generationRequest: RequestName<Generation, null> = "(generation)";

const timeoutMs = 5_000;

export function pauseOperations(runtime: Runtime) {
  return {
    ...answering(hasKeysRequest, () => hasKeys(runtime)),
    ...answering(generationRequest, ({ input }) => {
      runtime.fence.learn(input);
      return null;
    }),
  };
}

/**
 * Returns whether the cluster is paused or empty. The work of any other is under way, and cannot be paused.
 * @throws LatticeError `unavailable` if a node does not answer
 */
export async function mayPause({ fence, requests }: Runtime): Promise<boolean> {
  if (fence.heldAt > 0) return true;
  const answers = await requests.askAll(hasKeysRequest, null, { timeoutMs });
  if (answers.includes(true)) return false;
  if (answers.includes(undefined)) throw unanswered();
  return true;
}

/**
 * Pauses the cluster if it may, and returns whether it is paused. It is safe to repeat.
 * @param at the time at which expiry stands still
 * @throws LatticeError `unavailable` unless all nodes know of the pause
 */
export async function pauseCluster(runtime: Runtime, at: number): Promise<boolean> {
  const { fence, clusterNow } = runtime;
  if (!(await mayPause(runtime))) return false;
  if (fence.heldAt === 0) fence.hold(Math.max(1, Math.floor(Math.min(at, clusterNow()))));
  if (fence.heldAt === 0 || !(await spreadGeneration(runtime))) throw unanswered();
  return true;
}

/** Tells all linked nodes the generation, and returns whether they have answered. Others learn it when they link. */
export async function spreadGeneration({ fence, requests }: Runtime): Promise<boolean> {
  if (fence.generation === undefined) return true;
  const { genesis, restoredAt, heldAt } = fence.generation;
  const generation = { genesis, restoredAt, heldAt };
  const answers = await requests.askAll(generationRequest, generation, { timeoutMs });
  return !answers.includes(undefined);
}

/** The cluster's own keys, such as its deployed code, do not count. */
function hasKeys({ partitions }: Runtime): boolean {
  for (const [, replica] of partitions.held())
    for (const name of replica.entityNames())
      if (!name.startsWith("latticework.") && replica.stateBytes(name) > 0) return true;
  return false;
}

function unanswered(): LatticeError {
  return new LatticeError("unavailable", "the cluster cannot be paused until all its nodes answer");
}
