/** Connects the search for detours to a node's components. */
import { Detours, leadsRequest } from "../../runtime/calls/detours.ts";
import { answering } from "../../runtime/operations.ts";
import type { NodeParts } from "../node-parts.ts";

export function detoursOf(parts: NodeParts): Detours {
  const { identity, platform } = parts.foundation;
  parts.hooks.operations.addAll(answering(leadsRequest, () => parts.primaries.all().entries));
  return new Detours({
    self: identity.id,
    logger: platform.logger,
    links: parts.links,
    members: () => parts.cluster.members.values(),
    probe: (node, via) => parts.requests.probe(node, via, leadsRequest),
    heard: (node, all) => {
      const entries = all.filter(({ partition }) => parts.routes.primaryOf(partition) !== node);
      parts.primaries.receive(node, { type: "primaries", entries });
    },
    changed: (node, isReached) => {
      if (!parts.isStopped) parts.hooks.tellNode({ type: isReached ? "linked" : "unlinked", node });
    },
  });
}
