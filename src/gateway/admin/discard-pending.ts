/** Frees an outbox that a stuck target has filled. */
import { discardPendingOperation } from "../../features/failed-sends/failed-send-operations.ts";
import { checkSender } from "../../features/failed-sends/failed-sends.ts";
import type { LatticeNode } from "../../node/lattice-node.ts";
import { intervene } from "../../runtime/calls/interventions.ts";

/**
 * Discards the pending sends of one key to `target`, and returns their number.
 * @param target a function, or `function/key`
 * @throws LatticeError `invalid_argument`
 */
export async function discardPendingTo(
  { parts }: LatticeNode,
  sender: string,
  target: string,
): Promise<number> {
  return (await intervene(parts, checkSender(sender), discardPendingOperation, target)) as number;
}
