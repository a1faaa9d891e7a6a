/**
 * Reports which Latticework versions the nodes run, and what remains to be done to finish an
 * upgrade.
 */
import { newestFormat } from "../../model/version.ts";
import type { NodeStatus } from "../../node/status.ts";
import { formatAt } from "../../runtime/cluster/format-stage.ts";
import { formatSteps } from "../../runtime/cluster/format-steps.ts";
import type { Finding } from "../../views/views.ts";
import { counted } from "../../views/wording.ts";
import type { FormatStages } from "../../wire/messages.ts";
import type { Survey } from "./survey.ts";

const command = ["upgrade", "finish"];

/** Returns a node's Latticework version. The default is 0.1.0, which did not report its version. */
export function versionOf({ version = "0.1.0" }: NodeStatus): string {
  return version;
}

/**
 * Describes the nodes' versions, and adds advice if an upgrade is unfinished. An unfinished upgrade
 * is not reported as a problem, because operators may want to keep the option of downgrading.
 */
export function upgradeFindingOf(stages: FormatStages, health: Survey<"health">): Finding {
  const versions = versionsText(health);
  const format = formatAt(stages);
  if (format === newestFormat) {
    return { isGood: true, what: `${versions}; cluster format ${newestFormat}` };
  }
  const old = [...health].filter(([, { status }]) => (status.newestFormat ?? 0) < newestFormat);
  const first = old.length === 0 ? "" : `upgrade ${old.map(([id]) => id).join(", ")}, then `;
  const ahead = formatSteps.filter((step) => step.format > format);
  const interrupted = ahead.findLast(({ field }) => stages[field] === "promised");
  if (interrupted !== undefined) {
    const refused = interrupted.format === newestFormat ? "older nodes are already refused; " : "";
    return {
      isGood: false,
      what: `${versions}; the upgrade to cluster format ${interrupted.format} was interrupted`,
      advice: `${refused}once all nodes are back, ${first}run`,
      command,
    };
  }
  const unlocked = new Intl.ListFormat("en").format(ahead.flatMap(({ unlocks }) => unlocks));
  const aim = unlocked === "" ? "to keep the new version" : `to unlock ${unlocked}`;
  return {
    isGood: true,
    what: `${versions}; cluster format ${format}, so you can still go back to the old version`,
    advice: `${aim}, ${first}finish the upgrade`,
    command,
  };
}

function versionsText(health: Survey<"health">): string {
  const versions = [...health.values()].map(({ status }) => versionOf(status));
  return [...new Set(versions)]
    .sort()
    .map((version) => {
      const count = versions.filter((each) => each === version).length;
      return `version ${version} on ${counted(count, "node")}`;
    })
    .join(", ");
}
