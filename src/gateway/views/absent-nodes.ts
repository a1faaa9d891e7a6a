/** Tells apart the ways in which a node can be absent from the cluster's reports. */
import type { Remark } from "../../views/views.ts";
import type { MemberUpdate } from "../../wire/membership-messages.ts";
import type { Survey } from "./survey.ts";

/**
 * Whether a member does not answer, although it has not been declared dead. The other nodes then
 * wait for it, so they lack copies, miss deadlines and look overloaded through no fault of their own.
 */
export function hasSilent(members: readonly MemberUpdate[], health: Survey<"health">): boolean {
  return members.some(({ id, status }) => status !== "dead" && !health.has(id));
}

export function lossOf({ id, status }: MemberUpdate): Remark {
  if (status !== "dead")
    return { what: `${id} does not answer`, advice: "check its log and its network connection" };
  return absence(id, "is dead");
}

/**
 * Names the nodes that are no members, but that data folders remember. After a restart of all
 * nodes, nothing else is known of one that has not come back.
 */
export function unheardRemarks(health: Survey<"health">): Remark[] {
  const statuses = [...health.values()].map(({ status }) => status);
  const known = new Set(statuses.flatMap(({ members }) => members.map(({ id }) => id)));
  const unheard = new Set(statuses.flatMap((status) => status.unheard ?? []));
  return [...unheard]
    .filter((id) => !known.has(id))
    .sort()
    .map((id) => absence(id, "is missing: it has not been heard of since the other nodes started"));
}

function absence(id: string, what: string): Remark {
  const advice = "restart it or, if it will never return, run";
  return { what: `${id} ${what}`, advice, command: ["forget", id] };
}
