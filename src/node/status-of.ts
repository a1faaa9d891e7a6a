/** Reads a node's status off its parts. */
import { deployFeature } from "../features/deploy/feature.ts";
import { memoryFeature } from "../features/memory/feature.ts";
import { quarantineFeature } from "../features/quarantine/feature.ts";
import { timersFeature } from "../features/timers/feature.ts";
import { broadcastFeature } from "../features/broadcast/feature.ts";
import { usageFeature } from "../features/usage/feature.ts";
import { watchFeature } from "../features/watch/feature.ts";
import type { NodeId, PartitionId } from "../model/ids.ts";
import { version } from "../model/version.ts";
import { lostLinesOf } from "../platform/steady-logger.ts";
import { readableText } from "../platform/readable-fields.ts";
import { newestFormat } from "../runtime/cluster/format-stage.ts";
import type { NodeParts } from "./node-parts.ts";
import type { NodeFigures, NodeStatus } from "./status.ts";
import { underReplicated } from "./under-replicated.ts";

export function statusOf(
  parts: NodeParts,
  life: { readonly ready: boolean; readonly leaving: boolean },
): NodeFigures {
  const { identity } = parts.foundation;
  const timers = parts.feature(timersFeature)?.driver.delivery;
  return {
    node: identity.id,
    boot: identity.boot,
    address: identity.address,
    cluster: parts.settings.cluster,
    version,
    format: parts.format.current,
    newestFormat,
    ready: life.ready,
    leaving: life.leaving,
    members: [...parts.cluster.members.values()].map((member) => ({
      id: member.id,
      boot: member.boot,
      address: member.address,
      status: member.status,
      leaving: member.leaving,
      resting: member.damped,
      linked: member.id === identity.id || parts.links.link(member.id) !== undefined,
    })),
    partitionCount: parts.settings.partitionCount,
    ...partitionStatus(parts),
    ...diskStatus(parts),
    ...codeStatus(parts),
    ...usageStatus(parts),
    outboxDepth: parts.outbox.depth,
    timers: timers?.count ?? 0,
    ...quarantineStatus(parts),
    memory: parts.memory.share,
    full: parts.memory.level === "full",
    clients: parts.clients.count,
    watches: watchCount(parts),
    callsInFlight: parts.turns.inFlightCount,
    counters: {
      served: parts.calls.servedCount,
      retried: parts.calls.retriedCount,
      forwarded: parts.calls.forwardCount,
      takeovers: parts.counts.takeovers,
      dedupeHits: parts.turns.dedupeHitCount,
      outboxDelivered: parts.outbox.deliveredCount,
      outboxRedelivered: parts.outbox.redeliveredCount,
      timersFired: timers?.firedCount ?? 0,
      timersFailed: timers?.failedCount ?? 0,
      evicted: parts.feature(memoryFeature)?.caches.evictedCount ?? 0,
      aborted: parts.turns.abortedCount,
      degradedReplies: parts.turns.degradedReplyCount,
      forksMerged: parts.counts.forksMerged,
      defects: parts.foundation.defects.count,
      logLinesLost: lostLinesOf(parts.foundation.platform.logger),
    },
  };
}

function quarantineStatus(
  parts: NodeParts,
): Pick<NodeStatus, "quarantinedCalls" | "overrunningCalls"> {
  const feature = parts.feature(quarantineFeature);
  return {
    quarantinedCalls: feature?.quarantine.calls.length ?? 0,
    overrunningCalls: feature?.overruns.all.length ?? 0,
  };
}

function codeStatus(parts: NodeParts): Pick<NodeStatus, "code"> {
  const running = parts.feature(deployFeature)?.deploys?.running;
  if (running === undefined) return {};
  return { code: { release: running.release, ...problemOf(running) } };
}

function usageStatus(parts: NodeParts): Pick<NodeStatus, "usage"> {
  const delivery = parts.feature(usageFeature)?.windows?.delivery;
  if (delivery === undefined) return {};
  const { waitingCount: waiting, lostCount: lost } = delivery;
  return { usage: { waiting, lost, ...problemOf(delivery) } };
}

function problemOf({ problem }: { readonly problem: string }): { readonly problem?: string } {
  return problem === "" ? {} : { problem: readableText(problem) };
}

function diskStatus({ foundation: { disk } }: NodeParts): Pick<NodeStatus, "disk"> {
  if (disk === undefined) return {};
  const { failure, figures, path } = disk;
  const problem = failure === undefined ? {} : { problem: failure.message };
  return { disk: { folder: path, bytes: figures.bytes, ...problem } };
}

function partitionStatus(
  parts: NodeParts,
): Pick<
  NodeStatus,
  | "primaries"
  | "copies"
  | "underReplicated"
  | "degraded"
  | "awaited"
  | "unconfirmedCommits"
  | "forkedCommits"
  | "entities"
> {
  const primaries: { partition: PartitionId; term: number }[] = [];
  const degraded: PartitionId[] = [];
  const awaited = new Map<NodeId, number>();
  let copies = 0;
  let unconfirmedCommits = 0;
  let forkedCommits = 0;
  let entities = 0;
  for (const [partition, replica] of parts.partitions.held()) {
    if (replica.role !== "absent") copies += 1;
    forkedCommits += replica.forkCommits;
    entities += replica.entityCount;
    if (replica.serving === "degraded") degraded.push(partition);
    for (const node of replica.awaitedNodes) awaited.set(node, (awaited.get(node) ?? 0) + 1);
    if (replica.role !== "primary" || replica.term === undefined) continue;
    primaries.push({ partition, term: replica.term.number });
    const { position, committed } = replica.progress!;
    unconfirmedCommits += position + 1 - committed;
  }
  return {
    primaries,
    copies,
    underReplicated: [...underReplicated(parts)],
    degraded,
    awaited: [...awaited].map(([node, partitions]) => ({ node, partitions })),
    unconfirmedCommits,
    forkedCommits,
    entities,
  };
}

function watchCount(parts: NodeParts): number {
  const watchers = parts.feature(watchFeature)?.server.count ?? 0;
  return watchers + (parts.feature(broadcastFeature)?.listeners.count ?? 0);
}
