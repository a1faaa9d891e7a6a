/** Finds a node by the id that the user gives. */
import type { MemberState } from "latticework/node";
import { didYouMean } from "../../definition/checks/known-names.ts";
import { UsageError } from "../usage-error.ts";
import type { Operator } from "./operator.ts";

/**
 * Finds a member by its id or address.
 * @throws UsageError that lists the existing ids, if none matches
 */
export async function memberOf(operator: Operator, id = ""): Promise<MemberState> {
  const { members } = await operator.status();
  const found = members.find((member) => member.id === id || member.address === id);
  if (found !== undefined) return found;
  const ids = members.map((member) => member.id);
  throw new UsageError(`no node '${id}'${didYouMean(id, ids)}; there are ${ids.join(", ")}`);
}
