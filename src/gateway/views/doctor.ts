/**
 * Checks the cluster's health and setup for `latticework doctor`. Each problem comes with a remedy.
 */
import type { Principal } from "../../model/principal.ts";
import type { LatticeNode } from "../../node/lattice-node.ts";
import { Visibility } from "../../node/reports/visibility.ts";
import { refusalText } from "../../views/failure-rows.ts";
import { quarantineRemarks } from "../../views/quarantine-text.ts";
import { failedTaskRemarks, uncountedNotes } from "../../views/task-rows.ts";
import type { DoctorView, Finding, RefusedView, Remark } from "../../views/views.ts";
import { counted, printable } from "../../views/wording.ts";
import { hasSilent, unheardRemarks } from "./absent-nodes.ts";
import { bucketFindingsOf, bucketNowOf, savedAsideOf } from "./bucket.ts";
import { certificateRemarks } from "./certificates.ts";
import { slowReadRemarks } from "./cold-reads.ts";
import { conflictsOf } from "./conflicts.ts";
import { connectorsOf } from "./connectors.ts";
import { failingKeysOf } from "./failing-keys.ts";
import { failingTimersOf } from "./failing-timers.ts";
import { fillingRoomsOf } from "./filling-rooms.ts";
import { fullOutboxesOf } from "./full-outboxes.ts";
import { buildRemarks, missingStandbyRemarks } from "./index-builds.ts";
import { largePartitionRemarks } from "./large-partition.ts";
import { misfitFindingsOf } from "./misfits.ts";
import { quarantineOf } from "./quarantine.ts";
import { refusedOf } from "./refused.ts";
import { shortenedKeysOf } from "./shortened-keys.ts";
import { strainRemarks } from "./strained-nodes.ts";
import { membersOf, survey, type Survey } from "./survey.ts";
import { taskFieldsOf } from "./tasks.ts";
import { troublesOf } from "./troubles.ts";
import { versionsFindingOf } from "./versions.ts";

/** The smallest cluster that still has a majority after one crash. */
const nodesForSafety = 3;

export async function doctorOf(node: LatticeNode, principal: Principal): Promise<DoctorView> {
  const members = membersOf(node);
  const [
    health,
    setup,
    refused,
    rooms,
    full,
    quarantine,
    connectors,
    counts,
    strain,
    shortenedKeys,
    largest,
    conflicts,
    failing,
    savedAside,
    now,
    misfits,
    changedKinds,
    schemaFlaws,
    failingTimers,
  ] = await Promise.all([
    survey(node, "health"),
    survey(node, "setup"),
    refusedOf(node, principal),
    fillingRoomsOf(node, principal),
    fullOutboxesOf(node, principal),
    quarantineOf(node, principal),
    connectorsOf(node, principal),
    taskFieldsOf(node),
    survey(node, "strain"),
    shortenedKeysOf(node),
    survey(node, "largestPartition"),
    conflictsOf(node, principal),
    failingKeysOf(node, principal),
    savedAsideOf(node),
    bucketNowOf(node),
    survey(node, "misfits"),
    survey(node, "changedKinds"),
    survey(node, "schemaFlaws"),
    failingTimersOf(node, principal),
  ]);
  const isWaiting = hasSilent(members, health);
  const troubles = troublesOf(members, health, new Visibility(principal, node.registry)).map(
    (trouble) => ({ isGood: false, ...trouble }),
  );
  const well = { isGood: true, what: "all nodes answer, and every key has its copies" };
  const statuses = [...health.values()].map(({ status }) => status);
  const slow = slowReadRemarks(statuses);
  const failedTasks = failedTaskRemarks(counts.tasks);
  // Warnings leave the cluster healthy, and so change no exit code.
  const warnings: readonly Remark[] = [
    ...unheardRemarks(health),
    ...certificateRemarks(statuses),
    ...savedAside,
    ...conflicts,
    ...[...new Set([...changedKinds.values()].flat())].map((what) => ({
      what: printable(what),
      advice: "declare the old kind again, and give the new field another name",
    })),
    ...(isWaiting ? [] : strainRemarks(strain, node.parts.settings.partitionCount)),
    ...shortenedKeys,
    ...largePartitionRemarks(largest),
    ...missingStandbyRemarks(statuses),
    ...buildRemarks(statuses, "deploy"),
    ...failedTasks.handled,
    ...rooms.filling,
  ];
  const findings: readonly Finding[] = [
    ...(troubles.length === 0 ? [well] : troubles),
    ...quarantineRemarks(isWaiting ? { ...quarantine, overruns: [] } : quarantine).map(
      (remark) => ({ isGood: false, ...remark }),
    ),
    ...connectors.troubles.map((remark) => ({ isGood: false, ...remark })),
    ...(isWaiting ? [] : [numberOfNodes(setup)]),
    ...setupFindingsOf(setup),
    ...misfitFindingsOf(misfits),
    ...[...new Set([...schemaFlaws.values()].flat())].map((what) => ({
      isGood: false,
      what: printable(what),
      advice: "correct the field's definition, and deploy it",
    })),
    ...bucketFindingsOf(health, now),
    versionsFindingOf(health),
    ...uncountedNotes(counts.tasksNotReported).map((what) => ({ isGood: true, what })),
    refusedSends(refused),
    ...failing,
    ...(isWaiting ? [] : failingTimers).map((remark) => ({ isGood: false, ...remark })),
    ...[...rooms.full, ...full, ...slow, ...failedTasks.unhandled].map((remark) => ({
      isGood: false,
      ...remark,
    })),
    ...warnings.map((remark) => ({ isGood: true, isWarning: true as const, ...remark })),
  ];
  return {
    healthy: findings.every(({ isGood }) => isGood),
    isCopying:
      !isWaiting &&
      ([...health.values()].some(({ lackingCount }) => lackingCount > 0) ||
        buildRemarks(statuses, "takeover").length > 0),
    findings,
  };
}

export function setupFindingsOf(setup: Survey<"setup">): readonly Finding[] {
  return [sameFunctions, exposure, clocks].map((check) => check(setup));
}

function refusedSends(view: RefusedView): Finding {
  const { count, oldest, notReported, missingPartitions } = view;
  const missing =
    notReported.length > 0 || missingPartitions === 0
      ? notReported.join(", ")
      : counted(missingPartitions, "partition");
  const gap = missing === "" ? "" : ` (${missing}: not reported)`;
  if (count === 0) return { isGood: true, what: `no refused sends${gap}` };
  const example = oldest && `${count === 1 ? ":" : ", such as"} ${refusalText(oldest)}`;
  return {
    isGood: false,
    what: `${counted(count, "refused send")}${gap}${example ?? ""}`,
    advice: "fix the cause and retry them, or discard them; to list them",
    command: ["failed"],
  };
}

function numberOfNodes({ size }: Survey<"setup">): Finding {
  if (size >= nodesForSafety)
    return { isGood: true, what: `${size} nodes: the cluster tolerates a crash` };
  return {
    isGood: false,
    what: `only ${counted(size, "node")}: it takes ${nodesForSafety} to tolerate a crash`,
    advice: "start another node",
    command: ["start", "--help"],
  };
}

function sameFunctions(setup: Survey<"setup">): Finding {
  const [first, ...others] = [...setup].map(([id, { functions }]) => ({
    id,
    text: JSON.stringify(functions.toSorted((a, b) => (a.name < b.name ? -1 : 1))),
  }));
  const other = others.find(({ text }) => text !== first!.text);
  if (other === undefined) return { isGood: true, what: "all nodes run the same functions" };
  return {
    isGood: false,
    what: `${other.id} runs different functions from ${first!.id}`,
    advice: "finish the deploy, or restart one of the two so that both run the same functions",
  };
}

function exposure(setup: Survey<"setup">): Finding {
  const ids = [...setup].filter(([, { isExposed }]) => isExposed).map(([id]) => id);
  if (ids.length === 0)
    return { isGood: true, what: "no node is exposed to other machines without protection" };
  return {
    isGood: false,
    what: `other machines may reach ${ids.join(", ")} without protection`,
    advice: "replace the insecure option with auth, a certificate and a secret; to create a secret",
    command: ["secret", "new"],
  };
}

function clocks(setup: Survey<"setup">): Finding {
  const wrong = [...setup]
    .filter(([, { clockSkewMs }]) => clockSkewMs !== 0)
    .map(
      ([id, { clockSkewMs: ms }]) =>
        `the clock of ${id} is ${Math.round(Math.abs(ms) / 1_000)} s ${ms > 0 ? "ahead" : "behind"}`,
    );
  if (wrong.length === 0) return { isGood: true, what: "all clocks agree with the cluster's" };
  return {
    isGood: false,
    what: wrong.join(", "),
    advice:
      "correct the clock; if all are off by the same amount, the first node started with the wrong time, or the machines were suspended",
  };
}
