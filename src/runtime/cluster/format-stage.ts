/**
 * Tracks a node's progress in upgrading to the newest cluster format. There are two upgrades, from
 * 8 to 9 and from 9 to 10, and each passes through the stages below. When two nodes connect, both
 * adopt the later of their stages, so a network split or a crash can only delay a change.
 *
 *   fresh ──▶ upgrading ──▶ promised ──▶ finished
 *     └─────▶ native ───────────────────────┘
 *
 * An empty node cannot know whether it is founding a cluster or replacing a member of an older one
 * that has not dialled it yet. So it stays `fresh`, and avoids the new format, until a feature
 * needs
 * that format. It then becomes `native`: it uses the format without having been upgraded. Unlike
 * `finished`, this stage must not complete the upgrade of a cluster that the node happens to meet.
 */
import { formatStages, type FormatStage, type FormatStages } from "../../wire/messages.ts";

/** The version of what a cluster stores. Each format came with the protocol of the same number. */
export type Format = 8 | 9 | 10;
export const newestFormat = 10;

/**
 * Returns the upgrade stages that two nodes both adopt when they link; `undefined` if they must not
 * link.
 */
export function commonStages(a: FormatStages, b: Partial<FormatStages>): FormatStages | undefined {
  const stage = commonStage(a.stage, b.stage ?? a.stage);
  const stage10 = commonStage(a.stage10, b.stage10 ?? a.stage10);
  return stage && stage10 && { stage, stage10 };
}

/** The newest cluster format that a node may use at these upgrade stages. */
export function formatAt({ stage, stage10 }: FormatStages): Format {
  if (isUnfinished(stage)) return 8;
  return isUnfinished(stage10) ? 9 : 10;
}

/**
 * The cluster format that a release must support to link with a node at these upgrade stages, or to
 * open its data folder.
 */
export function formatDemandedAt({ stage, stage10 }: FormatStages): Format {
  if (!isReversible(stage10)) return 10;
  return isReversible(stage) ? 8 : 9;
}

/**
 * Completes a stored or received record of progress in upgrading the cluster format. Older releases
 * omit the upgrades that they do not know, which default to the stage `upgrading`.
 */
export function stagesOf(stated: {
  readonly [Step in keyof FormatStages]?: FormatStage | undefined;
}): FormatStages {
  return { stage: stated.stage ?? "upgrading", stage10: stated.stage10 ?? "upgrading" };
}

/** Encodes upgrade stages as the feature strings of a hello or welcome message. */
export function featuresOf({ stage, stage10 }: FormatStages): string[] {
  return [`stage=${stage}`, `stage10=${stage10}`];
}

/** Reads the upgrade stages from the feature strings of a hello or welcome message. */
export function stagesIn(features: readonly string[]): FormatStages {
  const stated = (step: keyof FormatStages): FormatStage | undefined =>
    formatStages.find((stage) => features.includes(`${step}=${stage}`));
  return stagesOf({ stage: stated("stage"), stage10: stated("stage10") });
}

function commonStage(a: FormatStage, b: FormatStage): FormatStage | undefined {
  const isEitherNative = a === "native" || b === "native";
  if (isEitherNative && (isUnfinished(a) || isUnfinished(b))) return undefined;
  return formatStages.indexOf(a) > formatStages.indexOf(b) ? a : b;
}

function isUnfinished(stage: FormatStage): boolean {
  return stage === "upgrading" || stage === "promised";
}

function isReversible(stage: FormatStage): boolean {
  return stage === "fresh" || stage === "upgrading";
}
