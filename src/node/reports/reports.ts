/**
 * The reports that one node collects from the others to show an operator the whole cluster. The
 * requesting node has already checked the operator's permissions.
 */
import { valueToJson } from "../../codec/value-json.ts";
import { openChangesFeature } from "../../features/transactions/open-changes.ts";
import { pause } from "../../platform/pause.ts";
import type { FailingHandler } from "../../runtime/metering/handler-failures.ts";
import { LatticeError } from "../../model/error.ts";
import type { NodeId } from "../../model/ids.ts";
import { hybridTimeToMs } from "../../model/time.ts";
import { answering, type NodeRequest, type RequestName } from "../../runtime/operations.ts";
import type { FeatureReports } from "../../runtime/hooks.ts";
import { isLoopbackHost } from "../../transport/loopback.ts";
import type { NodeParts } from "../node-parts.ts";
import { forgetOnceLeft } from "../retirement.ts";
import type { NodeFigures, NodeStatus } from "../status.ts";
import { underReplicated } from "../under-replicated.ts";
import { comparedStateOf } from "./compared-state.ts";
import { DemandGauge } from "./demand-gauge.ts";
import { fillingRoomsOf } from "./filling-rooms.ts";
import { LoadGauge } from "./load-gauge.ts";
import { pendingWorkOf } from "./pending-work.ts";
import { failedSendersOf, refusedSendsOf, type RefusedQuery } from "./refused-sends.ts";
import { taskDetailOf, type WantedTask } from "./task-detail.ts";
import { taskCountsOf, taskPageOf, type TaskQuery } from "./task-list.ts";

/** The methods of the node that reports need in addition to its parts. */
interface Life {
  figures(): NodeFigures;
  pacedStatus(): Promise<NodeStatus>;
  drain(): Promise<void>;
}

type Question = readonly [Topic, ...string[]];
/** Asks for a topic, with its arguments. The answer is JSON. */
type ReportRequest = RequestName<Question, string>;
type Reporters = ReturnType<typeof reportersOf> & FeatureReports;
export type Topic = keyof Reporters;
export type Report<T extends Topic> = Awaited<ReturnType<Reporters[T]>>;

/**
 * The operation that requests the report topics known to Latticework's first release. A node of
 * that release treats an unknown topic as an internal bug and stays unhealthy until it restarts.
 * Newer topics therefore use a different operation, which such a node harmlessly refuses.
 */
const firstOperation: ReportRequest = "(report)";
const laterOperation: ReportRequest = "(inquire)";
const firstTopics: ReadonlySet<Topic> = new Set<Topic>([
  ...(["health", "setup", "load", "keyLoad", "history", "leads", "copy"] as const),
  ...(["ping", "roundTrips", "drain"] as const),
]);

const timeoutMs = 5_000;
/**
 * The timeout for fetching a report while answering another request. It is short so that the outer
 * request does not time out first.
 */
const shortTimeoutMs = 2_000;
/** How long a report about keys waits for the transactions that are committing. */
const openChangesWaitMs = 750;
const lackingLooks = 5;
const lackingLookMs = 100;

/** The partitions that a node leads, or could be elected for. */
function heldBy({ partitions }: NodeParts): number[] {
  return [...partitions.held()].filter(([, one]) => one.mayLead).map(([partition]) => partition);
}

export function answerReports(parts: NodeParts, life: Life): void {
  const reporters = { ...parts.hooks.reports, ...reportersOf(parts, life) };
  const respond = async ({ input }: NodeRequest<Question>): Promise<string> => {
    const [topic, ...words] = input;
    // A newer node may ask for a topic that this one lacks.
    if (!Object.hasOwn(reporters, topic))
      throw new LatticeError("not_found", "this node does not know the requested report");
    // Reports travel as JSON, because a state inside one could exceed the depth limit of encoded
    // values.
    return JSON.stringify(await reporters[topic]!(words));
  };
  for (const name of [firstOperation, laterOperation]) {
    parts.hooks.operations.addAll(answering(name, respond));
  }
}

/**
 * Requests a report from a node, which may be this one. Returns `undefined` if the node does not
 * answer or does not know the topic.
 */
export async function reportOf<T extends Topic>(
  parts: NodeParts,
  node: NodeId,
  topic: T,
  words: readonly string[] = [],
): Promise<Report<T> | undefined> {
  const isWanted = (): boolean =>
    !parts.isStopped && parts.cluster.members.get(node)?.status === "alive";
  if (!isWanted()) return undefined;
  const operation = firstTopics.has(topic) ? firstOperation : laterOperation;
  try {
    const json = await parts.requests.ask(node, operation, [topic, ...words], {
      isWanted,
      timeoutMs: topic === "ping" || topic === "demand" ? shortTimeoutMs : timeoutMs,
    });
    return JSON.parse(json) as Report<T>;
  } catch (error) {
    if (error instanceof LatticeError) return undefined;
    throw error;
  }
}

function reportersOf(parts: NodeParts, life: Life) {
  const gauge = new LoadGauge(parts, { withKeys: false });
  const keyGauge = new LoadGauge(parts, { withKeys: true });
  const demand = new DemandGauge(parts);
  const { history } = parts.foundation.feed;
  const { clock } = parts.foundation.platform;
  const startedAt = clock.now();
  const changes = parts.feature(openChangesFeature)?.changes;
  /** Waits for the answered transactions of the keys whose names begin so, unless those are stuck. */
  const catchUp = async (start: string): Promise<void> => {
    const open = changes?.where((name) => name.startsWith(start));
    if (open !== undefined) await changes!.whenOver(open, openChangesWaitMs);
  };
  return {
    health: async () => ({
      lackingCount: await lackingCountOf(parts),
      status: await life.pacedStatus(),
      held: heldBy(parts),
      upMs: clock.now() - startedAt,
      loopDelayMs: parts.cluster.loopDelaysMs.at(-1) ?? 0,
    }),
    setup: () => ({
      functions: parts.registry.summary(),
      clockSkewMs: parts.clockMonitor.wallSkewMs,
      isExposed: parts.settings.insecure && !isLoopbackHost(parts.settings.host),
    }),
    misfits: () => parts.links.mismatchedPeers.recent,
    largestPartition: () =>
      [...parts.partitions.held()]
        .map(([partition, { entityCount: keyCount }]) => ({ partition, keyCount }))
        .reduce((a, b) => (b.keyCount > a.keyCount ? b : a), { partition: 0, keyCount: 0 }),
    load: () => gauge.report(),
    keyLoad: () => keyGauge.report(),
    history: () => ({ startedAt: parts.turns.meter.metering.since, entries: history.entries }),
    leads: () =>
      [...parts.partitions.held()]
        .filter(([partition]) => parts.partitions.isServing(partition))
        .map(([partition]) => ({ partition, takenAt: history.takenAt.get(partition) })),
    copy: async ([functionName = "", key = "", seesAll]: readonly string[]) => {
      await catchUp(`${functionName}/${key}`);
      return copyOf(parts, functionName, key, seesAll === "true");
    },
    failures: ([functionName = "", latestCount]: readonly string[]) =>
      failingHandlersOf(parts, functionName, Number(latestCount)),
    refusedSends: ([query = ""]: readonly string[]) =>
      refusedSendsOf(parts, JSON.parse(query) as RefusedQuery),
    failedSenders: ([wanted = "", after = ""]: readonly string[]) =>
      failedSendersOf(parts, wanted, after),
    fillingRooms: () => fillingRoomsOf(parts),
    pendingWork: async ([name = ""]: readonly string[]) => {
      await catchUp(name);
      return pendingWorkOf(parts, name);
    },
    taskCounts: () => taskCountsOf(parts),
    tasks: async ([json = ""]: readonly string[]) => {
      const query = JSON.parse(json) as TaskQuery;
      await catchUp(query.target);
      return taskPageOf(parts, query);
    },
    task: async ([json = ""]: readonly string[]) => {
      const wanted = JSON.parse(json) as WantedTask;
      await catchUp(wanted.entity);
      return taskDetailOf(parts, wanted);
    },
    demand: async () => ({
      demand: demand.report(),
      isWhole: life.figures().indexBuilds === undefined && (await lackingCountOf(parts)) === 0,
    }),
    ping: () => true,
    roundTrips: (nodes: readonly NodeId[]) =>
      Promise.all(nodes.map((to) => roundTripMs(parts, to))),
    drain: () => {
      void life.drain();
      return true;
    },
    retiring: ([node = ""]: readonly NodeId[]) => {
      forgetOnceLeft(parts, node);
      return true;
    },
  };
}

/**
 * Counts the partitions that stay under-replicated over several checks. One check is not enough,
 * because under load the slowest owner is always slightly behind.
 */
async function lackingCountOf(parts: NodeParts): Promise<number> {
  let lacking = [...underReplicated(parts)];
  for (let looks = 1; looks < lackingLooks && lacking.length > 0; looks += 1) {
    await pause(parts.scheduler, lackingLookMs);
    const still = new Set(underReplicated(parts));
    lacking = lacking.filter((partition) => still.has(partition));
  }
  return lacking.length;
}

async function roundTripMs(parts: NodeParts, to: NodeId): Promise<number | null> {
  const { identity, platform } = parts.foundation;
  if (to === identity.id) return null;
  const askedAt = platform.clock.now();
  return (await reportOf(parts, to, "ping")) === true ? platform.clock.now() - askedAt : null;
}

/** Lists the failing handlers of one function, or of all if `functionName` is "". */
function failingHandlersOf(
  { turns }: NodeParts,
  functionName: string,
  latestCount: number,
): readonly FailingHandler[] {
  return turns.meter.failures.all
    .filter((handler) => functionName === "" || handler.functionName === functionName)
    .map(({ refusals, errors, ...names }) => ({
      ...names,
      refusals: { ...refusals, latest: refusals.latest.slice(0, latestCount) },
      errors: { ...errors, latest: errors.latest.slice(0, latestCount) },
    }));
}

function copyOf(parts: NodeParts, functionName: string, key: string, seesAllState: boolean) {
  const { partitions, registry, expiryNow } = parts;
  // During a deploy, this node's code may hide state that the asking node's code shows.
  if (!seesAllState) registry.checkStateForClients(functionName);
  const name = `${functionName}/${key}`;
  const entity = partitions.replica(partitions.partitionOf(name))?.glance(name);
  if (entity === undefined || entity.hasExpired(expiryNow())) {
    return { state: {}, stateBytes: 0, otherBytes: 0, changedAt: 0 };
  }
  return {
    state: valueToJson(comparedStateOf(entity, registry.find(functionName).shape)),
    stateBytes: entity.stateBytes,
    otherBytes: entity.byteSize - entity.stateBytes,
    changedAt: hybridTimeToMs(entity.hybridTime),
  };
}
