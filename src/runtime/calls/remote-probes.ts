/** Carries a probe for deadlocks (`turns/deadlock-detector.ts`) to the node that has an open call. */
import type { NodeId } from "../../model/ids.ts";
import { answering, type InternalOperation, type RequestName } from "../operations.ts";
import type { Finding, Probe } from "../turns/ports.ts";
import type { NodeRequests } from "./node-requests.ts";

/** Has a node follow one of the sender's calls, which the id of its attempt names. */
const followRequest: RequestName<readonly [sender: NodeId, id: number, Probe], Finding> =
  "(follow-call)";

/** A node that has not answered after this time counts as unable to. */
export const probeTimeoutMs = 2_000;

export interface ProbeSender {
  readonly self: NodeId;
  readonly requests: Pick<NodeRequests, "ask">;
}

export async function sendProbe(
  { self, requests }: ProbeSender,
  { node, id }: { readonly node: NodeId; readonly id: number },
  probe: Probe,
): Promise<Finding> {
  const asked = requests.ask(node, followRequest, [self, id, probe], { timeoutMs: probeTimeoutMs });
  return asked.catch(() => "unknown");
}

export function serveProbes(
  follow: (sender: NodeId, id: number, probe: Probe) => Finding | Promise<Finding>,
): Record<string, InternalOperation> {
  return answering(followRequest, ({ input }) => follow(...input));
}
