/**
 * Reports which Latticework versions the nodes run, and what remains to be done to finish an
 * upgrade.
 */
import type { NodeStatus } from "../../node/status.ts";
import { unlockedBy } from "../../runtime/cluster/cluster-format.ts";
import { formatAt, newestFormat } from "../../runtime/cluster/format-stage.ts";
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
  if (stages.stage === "promised" || stages.stage10 === "promised") {
    return {
      isGood: false,
      what: `${versions}; the upgrade to cluster format ${newestFormat} was interrupted`,
      advice: "older nodes are already refused; once all nodes are back, run",
      command,
    };
  }
  if (format === newestFormat) {
    return { isGood: true, what: `${versions}; cluster format ${newestFormat}` };
  }
  const old = [...health].filter(([, { status }]) => status.newestFormat === undefined);
  const first = old.length === 0 ? "" : `upgrade ${old.map(([id]) => id).join(", ")}, then `;
  const unlocked = new Intl.ListFormat("en").format([
    ...(format < 9 ? unlockedBy[9] : []),
    ...unlockedBy[10],
  ]);
  return {
    isGood: true,
    what: `${versions}; cluster format ${format}, so you can still go back to the old version`,
    advice: `to unlock ${unlocked}, ${first}finish the upgrade`,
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
