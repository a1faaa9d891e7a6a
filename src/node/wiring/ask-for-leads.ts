/**
 * Repairs the routing table after a member has died, returned or restarted while two clusters were
 * merging. If the older cluster's primary is gone, the younger one's goes on serving, but its
 * announcement was ignored and it makes no other.
 */
import { leadsRequest } from "../../runtime/calls/detours.ts";
import type { NodeParts } from "../node-parts.ts";

const timeoutMs = 60_000;

export function askForLeads({ foundation, routes, requests, primaries }: NodeParts): void {
  if (!routes.hasSeenTwoClusters) return;
  for (const node of [foundation.identity.id, ...requests.peers]) {
    requests.ask(node, leadsRequest, null, { timeoutMs }).then(
      (entries) => {
        primaries.receive(node, { type: "primaries", entries });
      },
      // A node whose link has failed announces its partitions when the link is up again.
      () => undefined,
    );
  }
}
