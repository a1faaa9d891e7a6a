/**
 * `latticework status`: lists the nodes and any problems. Exits with code 5 if there are problems.
 */
import { bucketFacts } from "../../views/bucket-views.ts";
import {
  briefNodeRows,
  connectorRow,
  releaseRow,
  storageRows,
  usesColdKeys,
} from "../../views/rows.ts";
import { taskRemarks, uncountedNotes } from "../../views/task-rows.ts";
import type { BucketView, Overview, Remark } from "../../views/views.ts";
import { counted, undefinedFunctionText } from "../../views/wording.ts";
import { exitCodes } from "../exit-codes.ts";
import { givenNode } from "../given-node.ts";
import { tablesOf } from "../table.ts";
import { timeText } from "../time-text.ts";
import type { RunVerb } from "../verb.ts";
import { warnOf } from "./advice-text.ts";
import { Operator } from "./operator.ts";

const releasesShown = 10;

export const run: RunVerb = async (invocation, terminal) => {
  const view = await (await Operator.reach(invocation)).view("overview");
  const notes = view.undefinedFunctions.map((each) => `● ${undefinedFunctionText(each)}`);
  terminal.result(view, () => [tablesText(view), ...notes].join("\n"));
  warnOf(view.troubles, invocation, terminal);
  if (view.healthy) terminal.comment(`${terminal.paint("green", "●")} ${view.summary}`);
  warnOf(harmlessRemarks(view), invocation, terminal);
  for (const note of uncountedNotes(view.tasksNotReported)) terminal.comment(note);
  const hasRefused = view.refusedSendCount > 0;
  if (hasRefused) {
    const refused = counted(view.refusedSendCount, "refused send");
    terminal.comment(`${terminal.paint("yellow", "●")} ${refused} to retry or discard`);
  }
  const whenHealthy = hasRefused ? "failed" : "top";
  terminal.next([view.healthy ? whenHealthy : "timeline", ...givenNode(invocation)]);
  return view.healthy ? exitCodes.ok : exitCodes.unhealthy;
};

/** What deserves attention, but leaves the cluster healthy. */
function harmlessRemarks(view: Overview): Remark[] {
  return [
    ...(view.warnings ?? []),
    view.deployBuild,
    ...(view.savedAside ?? []),
    ...(view.failingKeys ?? []),
    ...taskRemarks(view.tasks),
  ].filter((remark) => remark !== undefined);
}

function tablesText({ nodes, releases = [], connectors = [], bucket }: Overview): string {
  const latest = releases.slice(0, releasesShown).map((each) => releaseRow(each, timeText));
  const storage = usesColdKeys(nodes) ? storageRows(nodes) : [];
  const tables = tablesOf(briefNodeRows(nodes), storage, connectors.map(connectorRow), latest);
  return bucket === undefined ? tables : `${tables}\n\n${bucketText(bucket)}`;
}

function bucketText(bucket: BucketView): string {
  const facts = Object.entries(bucketFacts(bucket));
  const width = Math.max(...facts.map(([name]) => name.length));
  return facts.map(([name, fact]) => `  ${name.padEnd(width)}  ${fact}`).join("\n");
}
