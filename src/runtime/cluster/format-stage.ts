/**
 * How far a node is on the way from the format of the last release to the newest. Nodes that meet both
 * take the later of their stages, so a split or a crash can only delay a change.
 *
 *   fresh ──▶ upgrading ──▶ promised ──▶ finished
 *     └─────▶ native ───────────────────────┘
 *
 * An empty node cannot know whether it founds a cluster or replaces a member of an older one that has
 * not dialled it yet. So it stays `fresh`, and writes nothing new, until a feature needs the newest
 * format. After that it is `native`, and must not finish the upgrade of a cluster that it happens to meet.
 */
import { formatStages, type FormatStage } from "../../wire/messages.ts";

/** The format of the last release, and the newest. Each came with the protocol of the same number. */
export const previousFormat = 8;
export const newestFormat = 9;

/** Followed by the stage, in the hello and the welcome of a node. */
const stageFeature = "stage=";

/** The stage that two nodes have once they are linked; `undefined` if they must not link. */
export function commonStage(a: FormatStage, b: FormatStage): FormatStage | undefined {
  const isUnfinished = formatAt(a) === previousFormat || formatAt(b) === previousFormat;
  if (isUnfinished && (a === "native" || b === "native")) return undefined;
  return formatStages.indexOf(a) > formatStages.indexOf(b) ? a : b;
}

/** The format that a node may use at this stage. */
export function formatAt(stage: FormatStage): number {
  return stage === "upgrading" || stage === "promised" ? previousFormat : newestFormat;
}

/** Whether the last release may still link with a node at this stage, and open its data folder. */
export function admitsPrevious(stage: FormatStage): boolean {
  return stage === "fresh" || stage === "upgrading";
}

/** How a greeting names a stage. */
export function featureOf(stage: FormatStage): string {
  return stageFeature + stage;
}

/** The stage that a greeting names. The last release names none, and is `upgrading`. */
export function stageIn(features: readonly string[]): FormatStage {
  return formatStages.find((stage) => features.includes(featureOf(stage))) ?? "upgrading";
}
