/** Describes a cluster's problems in words, each with a remedy. */
import { partitionsText } from "../../model/partitions-text.ts";
import { remarkOnAwaited } from "../../node/awaited-disks.ts";
import type { Report } from "../../node/reports/reports.ts";
import type { Visibility } from "../../node/reports/visibility.ts";
import type { NodeStatus } from "../../node/status.ts";
import type { Remark } from "../../views/views.ts";
import { printable } from "../../views/wording.ts";
import type { MemberUpdate } from "../../wire/membership-messages.ts";
import { hasSilent, lossOf } from "./absent-nodes.ts";
import { bucketTroublesOf, pauseTroublesOf } from "./bucket.ts";
import { buildRemarks } from "./index-builds.ts";
import type { Survey } from "./survey.ts";

/** The fields of a node's status whose problems have their own wording and advice in this file. */
const explainedFields = new Set(["disk", "code", "usage", "bucket"]);

/**
 * Lists the cluster's problems. Unreachable nodes come first, because they often cause the rest.
 */
export function troublesOf(
  members: readonly MemberUpdate[],
  health: Survey<"health">,
  visibility: Visibility,
): readonly Remark[] {
  const lost = members.filter(({ id }) => !health.has(id));
  const present = members.filter(({ id }) => health.has(id));
  const statuses = [...health.values()].map(({ status }) => status);
  const isWaiting = hasSilent(members, health);
  return [
    ...(lost.length > 0 ? lost.map(lossOf) : ownerlessOf(health)),
    ...present.flatMap((member) => {
      const report = health.get(member.id)!;
      const status = visibility.status(report.status);
      return troublesOfNode(member, { ...report, status, ...(isWaiting && { lackingCount: 0 }) });
    }),
    ...buildRemarks(statuses, "searches"),
    ...buildRemarks(statuses, "takeover"),
    ...codeTroublesOf(health),
    ...bucketTroublesOf(health),
    ...pauseTroublesOf(health),
  ];
}

function ownerlessOf(health: Survey<"health">): readonly Remark[] {
  const reports = [...health.values()];
  const held = new Set(reports.flatMap((report) => report.held));
  const count = (reports[0]?.status.partitionCount ?? 0) - held.size;
  // A cluster that is still being created holds nothing.
  if (count === 0 || held.size === 0) return [];
  const hasBucket = reports.some(({ status }) => status.bucket !== undefined);
  const what = `no running node has a copy of ${partitionsText(count)}`;
  const otherwise = hasBucket ? "load them from the bucket" : "give their keys up";
  const advice = `restart a former owner with its data folder or, to ${otherwise}, run`;
  return [{ what, advice, command: ["forget", ...(hasBucket ? [] : ["--start-empty"])] }];
}

function codeTroublesOf(health: Survey<"health">): readonly Remark[] {
  const newest = Math.max(
    0,
    ...[...health.values()].map(({ status }) => status.code?.release ?? 0),
  );
  return [...health].flatMap(
    ([
      id,
      {
        status: { code },
      },
    ]): Remark[] => {
      if (code?.problem !== undefined) {
        const advice = "check its log, and deploy a fix or run";
        return [{ what: `on ${id}, ${printable(code.problem)}`, advice, command: ["rollback"] }];
      }
      if ((code?.release ?? 0) === newest) return [];
      const advice = code === undefined ? "restart it with --accept-deploys" : "wait a few seconds";
      return [{ what: `${id} does not run release ${newest}`, advice }];
    },
  );
}

function troublesOfNode(
  { id, damped }: MemberUpdate,
  { status, lackingCount }: Report<"health">,
): readonly Remark[] {
  const awaited = status.awaited.map((disk) => remarkOnAwaited(id, disk));
  const spread =
    status.partitionCount === 1
      ? "restore a backup into more partitions and nodes"
      : "start another node";
  const troubles: readonly (readonly [boolean, string, string])[] = [
    [
      status.usage?.problem !== undefined,
      `cannot deliver its usage: ${printable(status.usage?.problem ?? "")}`,
      "the node keeps trying; what waits is lost if it stops",
    ],
    [
      !status.ready && !status.leaving,
      "is not ready",
      "start as many nodes as its minNodes option requires, or stop it if it has handed its bucket over",
    ],
    [
      status.degraded.length > 0,
      `serves ${partitionsText(status.degraded.length)} without a majority`,
      "restart the missing nodes, or forget those that will not return",
    ],
    [
      lackingCount > 0,
      `leads ${partitionsText(lackingCount)} that ${lackingCount === 1 ? "lacks" : "lack"} a copy`,
      "wait a moment; if this persists, start another node",
    ],
    [
      status.full,
      "is low on memory and refuses new keys",
      status.coldReads === undefined
        ? `give it more memory, ${spread}, or let idle keys move to disk with --cold-keys`
        : `give it more memory, or ${spread}`,
    ],
    [
      status.counters.defects > 0,
      `had ${status.counters.defects} internal failures`,
      "please report them, with the node's log",
    ],
    [
      damped,
      "holds no copies for now, because it crashed too often",
      "check its log for the cause; the node returns to service automatically",
    ],
  ];
  const others = troubles
    .filter(([is]) => is)
    .map(([, what, advice]) => ({ what: `${id} ${what}`, advice }));
  return [...awaited, ...diskTroublesOf(status), ...others, ...otherProblemsOf(status)];
}

function diskTroublesOf({ node, disk }: NodeStatus): readonly Remark[] {
  if (disk?.problem === undefined) return [];
  const advice =
    disk.advice ??
    "the node retries every few seconds; handlers are refused while a majority cannot write to disk";
  return [{ what: `${node} cannot write to its data directory: ${disk.problem}`, advice }];
}

/** What a feature may put into its field of a node's status. */
type StatedProblem = { readonly problem?: unknown } & Partial<Pick<Remark, "advice" | "command">>;

/**
 * Reports the `problem` texts in the status fields that features have added, skipping the fields
 * that have their own dedicated check.
 */
function otherProblemsOf(status: NodeStatus): readonly Remark[] {
  return Object.entries(status).flatMap(([name, field]): Remark[] => {
    const { problem, advice = "check its log", command } = (field ?? {}) as StatedProblem;
    if (typeof problem !== "string" || explainedFields.has(name)) return [];
    return [
      { what: `on ${status.node}, ${printable(problem)}`, advice, ...(command && { command }) },
    ];
  });
}
