/** Reports which versions of Latticework the nodes run. */
import type { Finding } from "../../views/views.ts";
import { counted } from "../../views/wording.ts";
import type { Survey } from "./survey.ts";

export function versionsFindingOf(health: Survey<"health">): Finding {
  const versions = [...health.values()].map(({ status }) => status.version);
  const parts = [...new Set(versions)].sort().map((version) => {
    const count = versions.filter((each) => each === version).length;
    return `version ${version} on ${counted(count, "node")}`;
  });
  return { isGood: true, what: parts.join(", ") };
}
