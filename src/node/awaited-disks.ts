/** Tells operators whose disk a node waits for: in `status`, and once in the log of a restarted node. */
import type { NodeId } from "../model/ids.ts";
import { partitionsText } from "../model/partitions-text.ts";
import type { NodeIdentity } from "../wire/messages.ts";
import type { Logger, Timers } from "../platform/platform.ts";
import type { Routes } from "../runtime/cluster/routes.ts";
import type { Partitions } from "../runtime/partitions/partitions.ts";

/** How long a restarted node gives the others to come back, before it warns or looks again. */
const patienceMs = 5_000;

interface AwaitedDisk {
  readonly node: NodeId;
  /** How many partitions wait for it. */
  readonly partitions: number;
}

interface Parts {
  readonly foundation: {
    readonly identity: NodeIdentity;
    readonly platform: { readonly logger: Logger };
  };
  readonly scheduler: Pick<Timers, "after">;
  readonly routes: Routes;
  readonly partitions: Partitions;
}

export function awaitedDisks(held: Partitions): AwaitedDisk[] {
  const counts = new Map<NodeId, number>();
  for (const [, replica] of held.held())
    for (const node of replica.awaitedNodes) counts.set(node, (counts.get(node) ?? 0) + 1);
  return [...counts].map(([node, partitions]) => ({ node, partitions }));
}

/** Describes the wait of the node `id`, and the `latticework` command that ends it. */
export function remarkOnAwaited(
  id: NodeId,
  { node, partitions }: AwaitedDisk,
): { what: string; advice: string; command: string[] } {
  return {
    what: `${id} holds ${partitionsText(partitions)} that ${partitions === 1 ? "is" : "are"} waiting for the disk of ${node}`,
    advice: `restart ${node} or, if its disk is permanently lost, run`,
    command: ["forget", node],
  };
}

/** Watches a restarted node until all partitions have a primary, or until it has warned once. */
export function warnOfAwaitedDisks(parts: Parts): void {
  const { foundation, scheduler, routes, partitions } = parts;
  const { id, address } = foundation.identity;
  scheduler.after(patienceMs, () => {
    if (routes.ledCount === routes.partitionCount) return;
    const awaited = awaitedDisks(partitions);
    if (awaited.length === 0) warnOfAwaitedDisks(parts);
    for (const disk of awaited) {
      const { what, advice, command } = remarkOnAwaited(id, disk);
      foundation.platform.logger.warn(
        `${what}, so calls to their keys fail: ${advice} \`npx latticework ${command.join(" ")} --node ${address}\`. ` +
          "For an empty cluster that keeps no data, start with --in-memory instead",
      );
    }
  });
}
