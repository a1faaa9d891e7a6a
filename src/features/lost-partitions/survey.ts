/** Asks all nodes which partitions have no owner left (rule 34 of `replication/README.md`). */
import { LatticeError } from "../../model/error.ts";
import {
  nodeOf,
  processId,
  type NodeId,
  type PartitionId,
  type ProcessId,
} from "../../model/ids.ts";
import { epochOf } from "../../model/term.ts";
import type { HybridTime } from "../../model/time.ts";
import type { Runtime } from "../../runtime/feature.ts";
import type { RequestName } from "../../runtime/operations.ts";

export const surveyRequest: RequestName<Question, Answer> = "(lost-survey)";

const answerMs = 5_000;

interface Question {
  /** The partitions that the asking node takes for lost. */
  readonly partitions: readonly PartitionId[];
  /** The epoch that it is about to begin, or 0. */
  readonly epoch: number;
}

interface Answer extends Condition {
  readonly process: ProcessId;
  /** The other nodes that may hold a copy, as far as this one knows. */
  readonly others: readonly NodeId[];
  /** The partitions that the process leads, or could be elected for. */
  readonly held: readonly PartitionId[];
  /** The highest epoch that the node has heard of. */
  readonly epoch: number;
  /** Differs between two answers if the process may have owned one of the partitions in between. */
  readonly standings: string;
}

interface Condition {
  readonly isFounding: boolean;
  readonly hasBucket: boolean;
  /** When the process started, and when it last lost a link, or 0. */
  readonly startedAt: HybridTime;
  readonly unlinkedAt: HybridTime;
}

export interface Survey {
  readonly answers: readonly Answer[];
  /** The nodes that have neither answered nor been forgotten. */
  readonly awaited: readonly NodeId[];
  /** The partitions that no answering process holds. */
  readonly lost: readonly PartitionId[];
}

/** The epochs that have been announced to the nodes without a data folder. */
const announced = new WeakMap<Runtime, number>();

export async function answerSurvey(
  runtime: Runtime,
  { partitions: asked, epoch }: Question,
  condition: Condition,
): Promise<Answer> {
  const { self, boot, disk, partitions } = runtime;
  const known = Math.max(announced.get(runtime) ?? 0, disk?.owner?.epoch ?? 0);
  if (epoch > known) {
    announced.set(runtime, epoch);
    disk?.note({ epoch });
  }
  // A failing disk must not keep the cluster from recovering.
  if (epoch > 0) await disk?.ownerSynced(() => true);
  const replicas = [...partitions.held()];
  const standings = asked.map((partition) => {
    const { promised, synced, position = 0 } = partitions.replica(partition)?.standing ?? {};
    return [promised, synced, position];
  });
  return {
    ...condition,
    process: processId(self, boot),
    others: othersOf(runtime),
    held: replicas.filter(([, replica]) => replica.mayLead).map(([partition]) => partition),
    epoch: replicas.reduce(
      (most, [, one]) => Math.max(most, epochOf(one.standing.promised)),
      known,
    ),
    standings: JSON.stringify(standings),
  };
}

function othersOf(runtime: Runtime): NodeId[] {
  // A node that has left keeps its copies only if it has a data folder.
  const ended = runtime.disk === undefined ? ["gone", "left"] : ["gone"];
  const members = [...runtime.cluster.members.values()];
  const present = members.filter(({ status }) => !ended.includes(status)).map(({ id }) => id);
  return [...present, ...unheardNodes(runtime)];
}

/** The nodes that are no members, but that the data folder or an owner set still names. */
export function unheardNodes({ cluster, partitions }: Runtime): NodeId[] {
  const named = new Set(cluster.unheard);
  for (const [, replica] of partitions.held())
    if (replica.mayLead) for (const owner of replica.owners!.processes) named.add(nodeOf(owner));
  return [...named].filter((node) => !cluster.members.has(node));
}

export async function survey(runtime: Runtime, question: Question): Promise<Survey> {
  const { requests, cluster, routes } = runtime;
  const isGone = (node: NodeId): boolean => cluster.members.get(node)?.status === "gone";
  const all = await requests.askAll(surveyRequest, question, { timeoutMs: answerMs });
  const answers = all.filter((answer) => answer !== undefined);
  const heard = new Set(answers.map(({ process }) => nodeOf(process)));
  const others = new Set(answers.flatMap((answer) => answer.others));
  const held = new Set(answers.flatMap((answer) => answer.held));
  return {
    answers,
    awaited: [...others].filter((node) => !heard.has(node) && !isGone(node)).sort(),
    lost: [...Array(routes.partitionCount).keys()].filter((partition) => !held.has(partition)),
  };
}

/**
 * Returns a time after which no surviving node can have sent a call to a lost owner: when the last link
 * broke. If all survivors have started since, none has seen that, and the first start takes its place.
 */
export function cutOffTime({ answers }: Survey): HybridTime {
  const firstStart = Math.min(...answers.map(({ startedAt }) => startedAt));
  return Math.max(firstStart, ...answers.map(({ unlinkedAt }) => unlinkedAt));
}

/**
 * Makes sure that there was a moment at which no node held these partitions, and announces their new
 * epoch. One round of answers would not do, because a partition may move while they are collected.
 * @returns the processes that have answered
 * @throws LatticeError `unavailable` otherwise
 */
export async function confirmLoss(runtime: Runtime, question: Question): Promise<ProcessId[]> {
  const first = await survey(runtime, { ...question, epoch: 0 });
  const second = await survey(runtime, question);
  const standingsOf = ({ answers }: Survey): string =>
    answers
      .map(({ process, standings }) => process + standings)
      .sort()
      .join();
  const isLost = ({ awaited, lost, answers }: Survey): boolean =>
    awaited.length === 0 &&
    new Set([...lost, ...question.partitions]).size === lost.length &&
    answers.every(({ epoch }) => epoch <= question.epoch) &&
    answers.filter(({ isFounding }) => isFounding).length === 1;
  if (isLost(first) && isLost(second) && standingsOf(first) === standingsOf(second))
    return second.answers.map(({ process }) => process);
  throw new LatticeError("unavailable", "nodes joined or left during the recovery");
}
