/**
 * Tracks a node's progress in upgrading to the newest cluster format. Each step from one format to
 * the next passes through the stages below. When two nodes connect, both adopt the later of their
 * stages, so a network split or a crash can only delay a change.
 *
 *   fresh ──▶ upgrading ──▶ promised ──▶ finished
 *     └─────▶ native ───────────────────────┘
 *
 * An empty node cannot know whether it is founding a cluster or replacing a member of an older one
 * that has not dialled it yet. So it stays `fresh`, and avoids the new format, until a feature
 * needs that format. It then becomes `native`: it uses the format without having been upgraded.
 * Unlike `finished`, this stage must not complete the upgrade of a cluster that the node happens to
 * meet.
 */
import { formatStages, type FormatStage, type FormatStages } from "../../wire/messages.ts";
import { firstFormat, formatSteps, type Format, type FormatStep } from "./format-steps.ts";

/** Builds a record of upgrade stages. It leaves out the steps for which `stageOf` has none. */
export function stagesBy(
  stageOf: (step: FormatStep) => FormatStage | undefined,
): Partial<FormatStages> {
  const entries = formatSteps.map((step) => [step.field, stageOf(step)] as const);
  return Object.fromEntries(entries.filter(([, stage]) => stage !== undefined));
}

/**
 * Completes a stored or received record of progress in upgrading the cluster format. Older releases
 * omit the steps that they do not know, which default to the stage `upgrading`.
 */
export function stagesOf(stated: Partial<FormatStages>): FormatStages {
  return stagesBy(({ field }) => stated[field] ?? "upgrading") as FormatStages;
}

/**
 * Returns the upgrade stages that two nodes both adopt when they link; `undefined` if they must not
 * link.
 */
export function commonStages(a: FormatStages, b: Partial<FormatStages>): FormatStages | undefined {
  const common = stagesBy(({ field }) => commonStage(a[field], b[field] ?? a[field]));
  return formatSteps.every(({ field }) => field in common) ? stagesOf(common) : undefined;
}

/** The newest cluster format that a node may use at these upgrade stages. */
export function formatAt(stages: FormatStages): Format {
  let reached: Format = firstFormat;
  for (const { field, format } of formatSteps) {
    if (isUnfinished(stages[field])) break;
    reached = format;
  }
  return reached;
}

/**
 * The last step that can no longer be undone at these upgrade stages, if any. A release must know
 * it to link with the node, to open its data folder or to load its bucket.
 */
export function stepDemandedAt(stages: FormatStages): FormatStep | undefined {
  return formatSteps.findLast(({ field }) => !isReversible(stages[field]));
}

/** The protocol version that a node must speak to link with one at these upgrade stages. */
export function protocolDemandedAt(stages: FormatStages): number {
  return stepDemandedAt(stages)?.protocol ?? 0;
}

export function areSameStages(a: Partial<FormatStages>, b: Partial<FormatStages>): boolean {
  return formatSteps.every(({ field }) => a[field] === b[field]);
}

/** Encodes upgrade stages as the feature strings of a hello or welcome message. */
export function featuresOf(stages: FormatStages): string[] {
  return formatSteps.map(({ field }) => `${field}=${stages[field]}`);
}

/** Reads the upgrade stages from the feature strings of a hello or welcome message. */
export function stagesIn(features: readonly string[]): FormatStages {
  return stagesOf(
    stagesBy(({ field }) => formatStages.find((stage) => features.includes(`${field}=${stage}`))),
  );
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
