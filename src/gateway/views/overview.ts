/** Builds the summary of the cluster's health and load. */
import type { Principal } from "../../model/principal.ts";
import type { LatticeNode } from "../../node/lattice-node.ts";
import { Visibility } from "../../node/reports/visibility.ts";
import { quarantineRemarks } from "../../views/quarantine-text.ts";
import { sum } from "../../views/sum.ts";
import type { Overview, UndefinedFunctionView } from "../../views/views.ts";
import { counted } from "../../views/wording.ts";
import { hasSilent, unheardRemarks } from "./absent-nodes.ts";
import { bucketFieldsOf, bucketNowOf, savedAsideOf } from "./bucket.ts";
import { certificateRemarks } from "./certificates.ts";
import { connectorsOf } from "./connectors.ts";
import { failingKeysOf } from "./failing-keys.ts";
import { failingTimersOf } from "./failing-timers.ts";
import { fillingRoomsOf } from "./filling-rooms.ts";
import { fullOutboxesOf } from "./full-outboxes.ts";
import { buildRemarks } from "./index-builds.ts";
import { nodeViewOf } from "./nodes.ts";
import { oldKeysOf } from "./old-keys.ts";
import { percentilesOf } from "./percentiles.ts";
import { quarantineOf } from "./quarantine.ts";
import { membersOf, survey, type Survey } from "./survey.ts";
import { taskFieldsOf } from "./tasks.ts";
import { troublesOf } from "./troubles.ts";

export async function overviewOf(node: LatticeNode, principal: Principal): Promise<Overview> {
  const members = membersOf(node);
  const [
    health,
    load,
    refused,
    rooms,
    full,
    quarantine,
    failingKeys,
    tasks,
    now,
    { connectors, troubles: ofConnectors },
    savedAside,
    failingTimers,
    oldKeys,
  ] = await Promise.all([
    survey(node, "health"),
    survey(node, "load"),
    survey(node, "refusedCount"),
    fillingRoomsOf(node, principal),
    fullOutboxesOf(node, principal),
    quarantineOf(node, principal),
    failingKeysOf(node, principal),
    taskFieldsOf(node),
    bucketNowOf(node),
    connectorsOf(node, principal),
    savedAsideOf(node),
    failingTimersOf(node, principal),
    oldKeysOf(node),
  ]);
  const isWaiting = hasSilent(members, health);
  const troubles = [
    ...quarantineRemarks(isWaiting ? { ...quarantine, overruns: [] } : quarantine),
    ...troublesOf(members, health, new Visibility(principal, node.registry)),
    ...ofConnectors,
    ...rooms.full,
    ...full,
  ];
  const functions = [...load.values()].flatMap((report) => report.functions);
  const saved = bucketFieldsOf(health, now);
  const statuses = [...health.values()].map(({ status }) => status);
  const [deployBuild] = buildRemarks(statuses, "deploy");
  const warnings = [
    ...unheardRemarks(health),
    ...certificateRemarks(statuses),
    ...(isWaiting ? [] : failingTimers),
    ...oldKeys,
    ...rooms.filling,
  ];
  return {
    cluster: node.parts.settings.cluster,
    healthy: troubles.length === 0,
    summary: summaryOf(members.length, health.size, troubles.length, saved),
    troubles,
    undefinedFunctions: undefinedFunctionsOf(health),
    ...(warnings.length > 0 && { warnings }),
    ...(failingKeys.length > 0 && { failingKeys }),
    ...(savedAside.length > 0 && { savedAside }),
    ...(deployBuild && { deployBuild }),
    refusedSendCount: sum([...refused.values()], (count) => count),
    stuckTaskCount: sum([...health.values()], ({ status }) => status.stuckTasks?.withoutCode ?? 0),
    ...tasks,
    callsPerS: sum(functions, ({ callsPerS }) => callsPerS),
    failuresPerS: sum(functions, ({ failuresPerS }) => failuresPerS),
    ...percentilesOf(functions),
    unconfirmedCommits: sum([...health.values()], ({ status }) => status.unconfirmedCommits),
    lackingCount: sum([...health.values()], ({ lackingCount }) => lackingCount),
    nodes: members.map((member) => nodeViewOf(member, health, load)),
    ...saved,
    ...(connectors.length > 0 && { connectors }),
    ...(node.deploys && { releases: node.deploys.running.history }),
  };
}

function summaryOf(
  nodeCount: number,
  answerCount: number,
  troubleCount: number,
  { bucket }: Pick<Overview, "bucket">,
): string {
  if (troubleCount > 0) {
    return `The cluster has ${counted(troubleCount, "problem")}; ${answerCount} of ${counted(nodeCount, "node")} answered.`;
  }
  if (nodeCount === 1 && bucket !== undefined) return "One node is alive, and saves to its bucket.";
  if (nodeCount === 1) return "One node is alive, and holds the only copy of every key.";
  return `${nodeCount} nodes are alive, and every key has its copies.`;
}

/**
 * Lists the functions that have state but no definition, summed over all nodes and sorted by name.
 */
function undefinedFunctionsOf(health: Survey<"health">): readonly UndefinedFunctionView[] {
  const found = new Map<string, UndefinedFunctionView>();
  for (const [id, { status }] of health) {
    for (const { name, entities } of status.undefinedFunctions) {
      const { entities: before = 0, nodes: others = [] } = found.get(name) ?? {};
      found.set(name, { name, entities: before + entities, nodes: [...others, id] });
    }
  }
  return [...found.values()].sort((a, b) => (a.name < b.name ? -1 : 1));
}
