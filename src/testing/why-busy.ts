/**
 * Finds out why a cluster is not idle. In an idle cluster, all nodes have equal member tables and
 * nothing is pending. Every partition has one primary, and its owners match the placement table and
 * are up to date. The check reads the nodes' internals, so it sends no messages and changes
 * nothing.
 */
import { nodeOf, type PartitionId, type ProcessId } from "../model/ids.ts";
import { sameTerm } from "../model/term.ts";
import { isLive } from "../membership/member.ts";
import type { LatticeNode } from "../node/lattice-node.ts";
import type { NodeParts } from "../node/node-parts.ts";
import type { Replica } from "../replication/replica.ts";
import type { Entity } from "../state/entity.ts";

/** Returns the first reason why a cluster is not idle. `nodes` must be all of its running nodes. */
export function whyBusy(nodes: readonly LatticeNode[]): string | undefined {
  return whyUnsettled(nodes) ?? callsUnderWay(nodes.map((node) => node.parts));
}

/** Like `whyBusy`, but judges only the members and the partitions, and not the calls. */
export function whyUnsettled(nodes: readonly LatticeNode[]): string | undefined {
  const parts = nodes.map((node) => node.parts);
  const first = parts[0];
  if (first === undefined) return "no node runs";
  return nodeAlone(parts) ?? viewsDiffer(parts) ?? tablesDiffer(parts) ?? partitionsAtWork(parts);
}

/**
 * Describes work that is scheduled for later, such as timers and tasks. It does not keep a cluster
 * from being idle, but will cause more changes.
 */
export function timersWaiting(nodes: readonly LatticeNode[]): string | undefined {
  for (const { parts, identity } of nodes) {
    const work = parts.hooks.workBefore("quiesce");
    if (work !== undefined) return `${identity.id} ${work}`;
  }
  return undefined;
}

/** Milliseconds until a timer or a task is due; 0 while a task runs. */
export function idleMs(nodes: readonly LatticeNode[]): number {
  const idle = nodes.map(({ parts }) =>
    parts.commits.isReplaying || parts.hooks.workBefore("leave") !== undefined
      ? 0
      : parts.scheduler.nextAt - parts.clusterNow(),
  );
  return Math.min(...idle);
}

function nodeAlone(parts: readonly NodeParts[]): string | undefined {
  const alone = parts.find(({ bootstrap }) => !bootstrap.exists);
  return alone && `${alone.self} has not found the cluster`;
}

/**
 * Describes the first node whose view of the live members differs from the processes that really
 * run.
 */
export function viewsDiffer(parts: readonly NodeParts[]): string | undefined {
  const running = new Map(parts.map(({ foundation: { identity } }) => [identity.id, identity]));
  for (const { cluster, foundation } of parts) {
    const { id: observer } = foundation.identity;
    const { members } = cluster;
    for (const [id, { boot }] of running) {
      const seen = members.get(id);
      const isRight = seen?.status === "alive" && seen.boot === boot && !seen.leaving;
      if (!isRight) return `${observer} holds ${id} ${seen?.status ?? "unknown"}`;
    }
    const wrong = [...members.values()].find((member) => !running.has(member.id) && isLive(member));
    if (wrong !== undefined) return `${observer} holds ${wrong.id} ${wrong.status}`;
  }
  return undefined;
}

function tablesDiffer(parts: readonly NodeParts[]): string | undefined {
  const first = parts[0]!;
  for (const { routes, foundation } of parts) {
    if (routes.tableId === first.routes.tableId) continue;
    return `${foundation.identity.id} and ${first.foundation.identity.id} have different tables`;
  }
  return undefined;
}

function partitionsAtWork(parts: readonly NodeParts[]): string | undefined {
  const byProcess = new Map(parts.map((part) => [part.self, part]));
  const { partitionCount } = parts[0]!.settings;
  for (let partition = 0; partition < partitionCount; partition++) {
    const why = atWork(partition, parts, byProcess);
    if (why !== undefined) return `partition ${partition}: ${why}`;
  }
  return undefined;
}

function atWork(
  partition: PartitionId,
  parts: readonly NodeParts[],
  byProcess: ReadonlyMap<ProcessId, NodeParts>,
): string | undefined {
  let primary: Replica<Entity> | undefined;
  let leader: NodeParts | undefined;
  for (const part of parts) {
    const replica = part.partitions.replica(partition);
    if (replica === undefined) continue;
    if (replica.serving === "degraded") return `${part.self} serves degraded`;
    if (replica.forkCommits > 0) return `${part.self} has a fork`;
    if (replica.role === "candidate") return `${part.self} wants to lead`;
    if (replica.role !== "primary") continue;
    if (leader !== undefined) return `${leader.self} and ${part.self} both lead`;
    if (replica.isHandingOver) return `${part.self} hands over`;
    [primary, leader] = [replica, part];
  }
  if (primary === undefined || leader === undefined) return "nobody leads";
  return ownersAtWork(partition, primary, leader, byProcess);
}

function ownersAtWork(
  partition: PartitionId,
  primary: Replica<Entity>,
  leader: NodeParts,
  byProcess: ReadonlyMap<ProcessId, NodeParts>,
): string | undefined {
  const owners = primary.owners?.processes ?? [];
  const { term } = primary;
  const { position, committed } = primary.progress!;
  if (committed !== position + 1) return `position ${position} is not committed`;
  const table = [...leader.routes.ownersOf(partition)].sort();
  const actual = owners.map(nodeOf).sort();
  if (actual.join() !== table.join()) {
    return `owned by ${actual.join(" ")} and not by ${table.join(" ")}`;
  }
  for (const process of owners) {
    const replica = byProcess.get(process)?.partitions.replica(partition);
    if (replica === undefined) return `owner ${process} does not run`;
    if (!sameTerm(replica.standing.synced, term)) return `${process} is in another term`;
    if (replica.progress?.position !== position) return `${process} lags`;
    if (replica.progress.committed !== committed) return `${process} does not know what stays`;
  }
  return undefined;
}

function callsUnderWay(parts: readonly NodeParts[]): string | undefined {
  for (const { turns, outbox, hooks, commits, self } of parts) {
    if (commits.isReplaying) return `${self} wakes keys`;
    if (turns.inFlightCount > 0) return `${self} has ${turns.inFlightCount} turns`;
    if (!outbox.isIdle) return `${self} has ${outbox.unansweredCount} calls in outboxes`;
    const work = hooks.workBefore("settle");
    if (work !== undefined) return `${self} ${work}`;
  }
  return undefined;
}
