/** During an upgrade, a command may reach a node that does not have its address yet. */
import { LatticeError } from "latticework";
import type { Operator } from "./operator.ts";

/**
 * The answer to a request that older nodes do not know.
 * @param view one that came with the same version
 * @throws LatticeError `incompatible` if the node is too old for it, or what the request threw
 */
export async function unlessOlder<T>(
  operator: Operator,
  answer: Promise<T>,
  view: "failures" | "quarantine" = "failures",
): Promise<T> {
  try {
    return await answer;
  } catch (error) {
    // A wrong name is `not_found` as well; this question has none.
    const isOlder = isNotFound(error) && (await operator.view(view).then(no, isNotFound));
    if (!isOlder) throw error;
    throw new LatticeError(
      "incompatible",
      `not reported: ${operator.address} runs an older version; name a newer node with --node`,
    );
  }
}

/** Whether a request failed because what it names does not exist. */
export function isNotFound(error: unknown): boolean {
  return error instanceof LatticeError && error.code === "not_found";
}

function no(): boolean {
  return false;
}
