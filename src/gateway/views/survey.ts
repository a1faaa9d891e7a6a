/** Collects one report from every node. */
import type { LatticeNode } from "../../node/lattice-node.ts";
import { reportOf, type Report, type Topic } from "../../node/reports/reports.ts";
import type { MemberUpdate } from "../../wire/membership-messages.ts";

/** Each node's report on a topic, in order of node id. Nodes that did not answer are missing. */
export type Survey<T extends Topic> = ReadonlyMap<string, Report<T>>;

/**
 * Returns the latest membership record of each member that has not left the cluster, sorted by id.
 */
export function membersOf({ parts }: LatticeNode): readonly MemberUpdate[] {
  return [...parts.cluster.members.values()]
    .filter(({ status }) => status !== "left" && status !== "gone")
    .sort((a, b) => (a.id < b.id ? -1 : 1));
}

export async function survey<T extends Topic>(
  node: LatticeNode,
  topic: T,
  words: readonly string[] = [],
): Promise<Survey<T>> {
  const asked = membersOf(node).map(async ({ id }) => {
    const report = await reportOf(node.parts, id, topic, words);
    return report === undefined ? [] : [[id, report] as const];
  });
  return new Map((await Promise.all(asked)).flat());
}

/**
 * Returns the ids of the members that did not answer a request for reports. Dead members are
 * excluded, since they have nothing to report.
 */
export function notReported(node: LatticeNode, answers: ReadonlyMap<string, unknown>): string[] {
  return membersOf(node)
    .filter(({ id, status }) => status !== "dead" && !answers.has(id))
    .map(({ id }) => id);
}
