/** Warns that idempotency keys have been remembered for less than a day. */
import type { LatticeNode } from "../../node/lattice-node.ts";
import { idempotencyKeyMsMin } from "../../state/envelope/day-records.ts";
import type { Remark } from "../../views/views.ts";
import { durationText, printable } from "../../views/wording.ts";
import { survey } from "./survey.ts";

export async function shortenedKeysOf(node: LatticeNode): Promise<readonly Remark[]> {
  const reports = [...(await survey(node, "shortenedKeys")).values()];
  const functions = [...new Set(reports.flatMap((report) => report.functions))].sort();
  const what = `in the last day, some idempotency keys were cut short to as little as ${durationText(idempotencyKeyMsMin)}, so a later repeat runs again`;
  const remarks: Remark[] = [];
  if (reports.some(({ isShortOfMemory }) => isShortOfMemory))
    remarks.push({
      what: `${what}: a node was short of memory`,
      advice: "give the nodes more memory, or start more of them",
    });
  if (functions.length > 0)
    remarks.push({
      what: `${what}: a key of ${printable(functions.join(", "))} had too many`,
      advice: "spread its calls over more keys, or return shorter results",
    });
  return remarks;
}
