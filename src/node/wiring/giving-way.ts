/** Lets a node give up the cluster that it has created, for another (rule 20 of `replication/README.md`). */
import type { GivingWay } from "../../runtime/cluster/generation.ts";
import type { NodeParts } from "../node-parts.ts";

const pollMs = 20;

export function givingWay(parts: NodeParts): GivingWay {
  const self = parts.foundation.identity.id;
  return {
    isAlone: () => {
      if (parts.cluster.unheard.size > 0 || [...parts.links.upLinks()].length > 0) return false;
      return [...parts.partitions.namedNodes()].every((node) => node === self || node === "");
    },
    isMissing: (node) => {
      const { cluster, links, partitions } = parts;
      if (node === self || links.link(node) !== undefined) return false;
      const member = cluster.members.get(node);
      if (member !== undefined) return member.status !== "gone";
      return cluster.unheard.has(node) || partitions.namedNodes().has(node);
    },
    abandon: (done) => {
      parts.bootstrap.abandon();
      parts.minCopies.abandon();
      parts.foundation.disk?.releaseRestored();
      parts.partitions.abandon();
      const finish = (): void => {
        if (!parts.partitions.reset()) return void parts.scheduler.after(pollMs, finish);
        // The terms of the other cluster may be lower, and its primaries would then be ignored.
        for (const node of parts.cluster.members.keys()) parts.routes.started(node);
        parts.clients.tableChanged();
        done();
      };
      parts.scheduler.after(pollMs, finish);
    },
  };
}
