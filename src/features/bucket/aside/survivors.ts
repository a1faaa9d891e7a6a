/**
 * Takes a cut of whatever copies the reachable nodes hold, when a normal cut is impossible. Calls
 * pause as they do for that, but nothing is confirmed by a majority.
 */
import { LatticeError } from "../../../model/error.ts";
import { nodeOf, processId, type NodeId, type ProcessId } from "../../../model/ids.ts";
import { compareTerms } from "../../../model/term.ts";
import type { Runtime } from "../../../runtime/feature.ts";
import type { Backups } from "../../backup/feature.ts";
import type { Cut } from "../../backup/take-cut.ts";
import {
  answerMs,
  copiesRequest,
  goOnRequest,
  glanceMs,
  type CopiesQuery,
  type HeldCopies,
  type HeldCopy,
} from "../requests.ts";

type FoundCopy = HeldCopy & { readonly node: NodeId };

/** What the reachable nodes hold together. */
export interface Survey {
  readonly processes: readonly ProcessId[];
  /** The node with the best copy of each partition, or "" if none has one. */
  readonly holders: readonly NodeId[];
  /** Whether a normal cut should succeed. */
  readonly isSteady: boolean;
  /** Whether these nodes serve calls although a partition has lost its majority, or all its copies. */
  readonly lacksMajority: boolean;
  /** Whether the best copies are known to have every call that the cluster has acknowledged. */
  readonly isComplete: boolean;
  /** Whether a node has made changes without a majority that the best copy lacks. */
  readonly omitsForks: boolean;
  readonly hasChanged: boolean;
  /** Whether none of the nodes owns a partition. Their copies then count if they have later changes. */
  readonly isStranded: boolean;
  /**
   * The positions of the best copies, if half of each partition's owners take part. One of those is
   * in every majority, so no committed call is missing.
   */
  readonly wholeAt: readonly HeldCopy["at"][] | undefined;
}

/** Describes this node's copies, and freezes them if the query names a cut. */
export function copiesOf(
  { self, boot, partitions }: Runtime,
  { cuts }: Backups,
  { since, cut }: CopiesQuery,
): HeldCopies {
  if (cut !== "") cuts.salvage(cut, answerMs, since);
  const copies = [...partitions.held()].flatMap(([partition, replica]) => {
    const { history, salvage, owners, serving, showsAll, role, forkCommits, progress } = replica;
    if (salvage === undefined) return [];
    const mark = since[partition];
    return {
      partition,
      at: history!.at,
      owners: owners!.processes,
      replaced: owners!.previous.map(({ processes }) => processes),
      isPrimary: role === "primary",
      isLeftover: role === "removed",
      isLed: showsAll,
      // A primary that has yet to commit anything has only just been elected.
      isCutOff:
        serving === "primary" ? !showsAll && progress!.committed > 0 : serving === "degraded",
      forkCommits,
      hasChanged: !mark || salvage.hasChangedSince(mark),
      isBeyond: !mark || salvage.isBeyond(mark),
    };
  });
  return { process: processId(self, boot), copies };
}

/** Asks all nodes what they hold, which pauses no call. Those that do not answer are left out. */
export async function survey(runtime: Runtime, since: CopiesQuery["since"] = []): Promise<Survey> {
  const query = { since, cut: "" };
  const answers = await runtime.requests.askAll(copiesRequest, query, { timeoutMs: glanceMs });
  const given = answers.filter((answer) => answer !== undefined);
  return judge(runtime, given, ({ isBeyond }) => isBeyond);
}

/** Whether the best copies lack no committed call, and nothing up to these positions. */
export function isWholeAfter({ wholeAt }: Survey, marks: readonly HeldCopy["at"][]): boolean {
  return wholeAt?.every((at, index) => laterFirst({ at }, { at: marks[index]! }) <= 0) === true;
}

/**
 * Freezes the best copy of each partition, on the nodes of a survey.
 * @throws LatticeError `unavailable` if they now hold less than the survey says
 */
export async function cutOfSurvivors(
  runtime: Runtime,
  backups: Backups,
  before: Survey,
  since: CopiesQuery["since"],
): Promise<Omit<Cut, "absent">> {
  const { requests, platform, clusterNow } = runtime;
  const cut = platform.ids.unique();
  const nodes = before.processes.map(nodeOf);
  const how = { timeoutMs: answerMs };
  try {
    const frozen = nodes.map((node) => requests.ask(node, copiesRequest, { since, cut }, how));
    const wasChosen = ({ node, partition }: FoundCopy) => before.holders[partition] === node;
    const { holders, isComplete, wholeAt } = judge(runtime, await Promise.all(frozen), wasChosen);
    const at = clusterNow();
    const hasLost = holders.some((node, partition) => !node && before.holders[partition] !== "");
    if (hasLost || (before.isComplete && !isComplete) || (before.wholeAt && !wholeAt))
      throw new LatticeError("unavailable", "the partitions are moving");
    await Promise.all(nodes.map((node) => requests.ask(node, goOnRequest, { cut, holders }, how)));
    return { id: cut, at, holders };
  } catch (error) {
    backups.endCut(cut);
    throw error;
  }
}

/** @param isWanted chooses among the copies of stranded nodes */
function judge(
  { routes, cluster, requests }: Runtime,
  answers: readonly HeldCopies[],
  isWanted: (copy: FoundCopy) => boolean,
): Survey {
  const all = Array.from({ length: routes.partitionCount }, (): FoundCopy[] => []);
  for (const { process, copies } of answers)
    for (const copy of copies) all[copy.partition]!.push({ ...copy, node: nodeOf(process) });
  const processes = answers.map(({ process }) => process);
  const nodes = new Set(processes.map(nodeOf));
  const haveAllAnswered =
    nodes.size > requests.peers.length && requests.peers.every((node) => nodes.has(node));
  const isStranded = haveAllAnswered && all.flat().every(({ isLeftover }) => isLeftover);
  const best = all.map((copies) =>
    copies.sort(bestFirst).find((copy) => (isStranded ? isWanted(copy) : !copy.isLeftover)),
  );
  // A node hands its partitions over before it leaves, so it has taken no later state with it.
  const hasLeft = (owner: ProcessId) => cluster.members.get(nodeOf(owner))?.status === "left";
  const isNewest = ([copy, ...others]: readonly FoundCopy[]): boolean =>
    copy?.owners.every((one) => processes.includes(one) || (copy.isPrimary && hasLeft(one))) ===
      true && others.every((other) => laterFirst(copy, other) <= 0);
  const isLost = (copies: readonly FoundCopy[]): boolean =>
    copies[0] === undefined || (!copies[0].isLed && copies.some(({ isCutOff }) => isCutOff));
  const isServing = all.flat().some(({ isLed, isCutOff }) => isLed || isCutOff);
  const omitsForks = all.some(([, ...others]) => others.some(({ forkCommits }) => forkCommits > 0));
  const isIntact = !isStranded && !omitsForks && !best.includes(undefined);
  const isWhole = isIntact && all.every((copies) => hasAllCommits(copies, processes));
  return {
    processes,
    isStranded,
    wholeAt: isWhole ? best.map((copy) => copy!.at) : undefined,
    holders: best.map((copy) => copy?.node ?? ""),
    isSteady: best.every((copy) => copy?.isLed === true && !copy.owners.some(hasLeft)),
    lacksMajority: isServing && all.some(isLost),
    isComplete: isIntact && all.every(isNewest),
    omitsForks,
    hasChanged: best.some((copy) => copy?.hasChanged === true),
  };
}

function hasAllCommits(copies: readonly FoundCopy[], present: readonly ProcessId[]): boolean {
  const best = copies[0]!;
  const hasHalf = (owners: readonly ProcessId[]): boolean =>
    2 * owners.filter((owner) => present.includes(owner)).length >= owners.length;
  return (
    [best.owners, ...best.replaced].every(hasHalf) &&
    copies.every((other) => laterFirst(best, other) <= 0)
  );
}

function bestFirst(a: HeldCopy, b: HeldCopy): number {
  const hasFork = (copy: HeldCopy): number => Number(copy.isCutOff && copy.forkCommits > 0);
  return (
    Number(b.isLed) - Number(a.isLed) ||
    Number(a.isLeftover) - Number(b.isLeftover) ||
    hasFork(b) - hasFork(a) ||
    laterFirst(a, b) ||
    b.forkCommits - a.forkCommits ||
    Number(b.isPrimary) - Number(a.isPrimary)
  );
}

function laterFirst({ at: a }: Pick<HeldCopy, "at">, { at: b }: Pick<HeldCopy, "at">): number {
  return compareTerms(b.synced, a.synced) || b.position - a.position;
}
