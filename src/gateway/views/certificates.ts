/** Warns of TLS certificates that expire soon, or have expired. */
import type { NodeStatus } from "../../node/status.ts";
import type { Remark } from "../../views/views.ts";
import { printable } from "../../views/wording.ts";

/** Returns one remark for each certificate, which several nodes may share. */
export function certificateRemarks(statuses: readonly NodeStatus[]): Remark[] {
  const warnings = new Set(statuses.flatMap(({ certificate }) => certificate?.warning ?? []));
  return [...warnings].map((warning) => {
    const alike = statuses.filter(({ certificate }) => certificate?.warning === warning);
    return {
      what: `on ${alike.map(({ node }) => node).join(", ")}, ${printable(warning)}`,
      advice: "renew it, because clients refuse an expired one; a node reloads its files by itself",
    };
  });
}
