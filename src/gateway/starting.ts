/** Tells an operator why a restarted node is not ready yet. */
import { LatticeError } from "../model/error.ts";
import { isGranted } from "../model/principal.ts";
import type { LatticeNode } from "../node/lattice-node.ts";
import { pause } from "../platform/pause.ts";
import type { HttpRequest } from "../transport/http.ts";
import { credentialsOf, principalOf } from "./authorization.ts";

export const startingText = "this node is starting";
/** The refusal waits this long for an `auth` function, which may itself be waiting for the cluster. */
const authMsMax = 250;

/**
 * Refuses a request to a node that waits for others. Whoever may observe the cluster learns which of
 * the nodes in its data folder it has not heard of.
 * @throws LatticeError `unavailable`
 */
export async function refuseWhileWaiting(node: LatticeNode, http: HttpRequest): Promise<never> {
  const missing = [...node.parts.cluster.unheard].sort();
  const isNamed = missing.length > 0 && (await mayObserve(node, http));
  const more = isNamed ? `, and has not heard of ${missing.join(", ")} yet` : "";
  throw new LatticeError("unavailable", startingText + more);
}

async function mayObserve({ access, parts }: LatticeNode, http: HttpRequest): Promise<boolean> {
  const asked = access.isOpen ? principalOf(access, http) : access.askLast(credentialsOf(http));
  const principal = await Promise.race([asked, pause(parts.foundation.platform.timers, authMsMax)]);
  return principal !== undefined && isGranted(principal, "observe");
}
