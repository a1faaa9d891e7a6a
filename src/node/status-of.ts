/** Gathers a node's status from its parts and its features. */
import { secretsName } from "../features/search/cursor-keys/key-store.ts";
import type { PartitionId } from "../model/ids.ts";
import { protocol, version } from "../model/version.ts";
import { lostLinesOf } from "../platform/steady-logger.ts";
import type { NodeParts } from "./node-parts.ts";
import type { KeysStatus, NodeFigures, NodeStatus } from "./status.ts";
import { awaitedDisks } from "./awaited-disks.ts";
import { underReplicated } from "./under-replicated.ts";

// The public status has these numbers even if no feature reports them.
const requiredFields = { timers: 0, quarantinedCalls: 0, overrunningCalls: 0, watches: 0 };
const requiredCounters = { timersFired: 0, timersFailed: 0, evicted: 0 };

export function statusOf(
  parts: NodeParts,
  life: { readonly ready: boolean; readonly leaving: boolean },
): NodeFigures {
  const { identity } = parts.foundation;
  const brokenLinks = parts.detours.report;
  return {
    node: identity.id,
    boot: identity.boot,
    address: identity.address,
    cluster: parts.settings.cluster,
    version,
    protocol,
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
    ...(brokenLinks && { brokenLinks }),
    partitionCount: parts.settings.partitionCount,
    ...partitionStatus(parts),
    keys: keysStatus(parts),
    ...diskStatus(parts),
    outboxDepth: parts.outbox.unansweredCount,
    ...gather(parts.hooks.status, requiredFields),
    memory: parts.memory.share,
    full: parts.memory.level === "full",
    clients: parts.clients.count,
    callsInFlight: parts.turns.inFlightCount,
    counters: {
      served: parts.calls.servedCount,
      retried: parts.calls.retriedCount,
      forwarded: parts.calls.forwardCount,
      takeovers: parts.counts.takeovers,
      dedupeHits: parts.turns.outcomes.dedupeHitCount,
      outboxDelivered: parts.outbox.deliveredCount,
      outboxRedelivered: parts.outbox.redeliveredCount,
      ...gather(parts.hooks.counters, requiredCounters),
      aborted: parts.turns.outcomes.abortedCount,
      degradedReplies: parts.turns.outcomes.degradedReplyCount,
      forksMerged: parts.counts.forksMerged,
      defects: parts.foundation.defects.count,
      logLinesLost: lostLinesOf(parts.foundation.platform.logger),
    },
  };
}

/** Merges the fields that the hooks return into `initial`. Numbers of the same name are added up. */
function gather<T extends Record<string, number>>(hooks: readonly (() => object)[], initial: T): T {
  const all: Record<string, unknown> = { ...initial };
  for (const [name, value] of hooks.flatMap((hook): [string, unknown][] =>
    Object.entries(hook()),
  )) {
    const sum = all[name];
    all[name] = typeof sum === "number" && typeof value === "number" ? sum + value : value;
  }
  return all as T;
}

function keysStatus({ partitions: { budget } }: NodeParts): KeysStatus {
  const sum = budget.totals.recount();
  const awake = { count: sum.awakeKeys, bytes: sum.awakeBytes };
  const packed = { count: sum.packedKeys, bytes: sum.packedBytes };
  const cold = { count: sum.coldKeys, bytes: sum.coldBytes };
  return {
    awake,
    packed,
    cold,
    memoryBytes: awake.bytes + packed.bytes + sum.indexBytes,
  };
}

function diskStatus({
  foundation: { disk },
  settings,
}: NodeParts): Pick<NodeStatus, "disk" | "coldReads"> {
  if (disk === undefined) return {};
  const { failure, hang, figures, path } = disk;
  const problem = failure === undefined ? hang : { problem: failure.message };
  return {
    disk: { folder: path, bytes: figures.bytes, ...problem },
    ...(settings.coldKeys && { coldReads: disk.coldReads }),
  };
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
  let copies = 0;
  let unconfirmedCommits = 0;
  let forkedCommits = 0;
  // The secrets of cursors are not among the user's keys.
  const ofSecrets = parts.partitions.replica(parts.partitions.partitionOf(secretsName));
  let entities = ofSecrets?.stateBytes(secretsName) ? -1 : 0;
  for (const [partition, replica] of parts.partitions.held()) {
    if (replica.role !== "absent") copies += 1;
    forkedCommits += replica.forkCommits;
    entities += replica.entityCount;
    if (replica.serving === "degraded") degraded.push(partition);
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
    awaited: awaitedDisks(parts.partitions),
    unconfirmedCommits,
    forkedCommits,
    entities,
  };
}
