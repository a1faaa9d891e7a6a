/** During an upgrade, a command may reach an older node that lacks the HTTP route it needs. */
import { LatticeError } from "latticework";
import type { Operator } from "./operator.ts";

/**
 * Awaits the answer to a request that older nodes do not support. If it fails because the node is
 * too old, the error says so.
 * @param view a view introduced in the same version as the request, used to probe the node
 * @throws LatticeError `incompatible` if the node is too old, or else the request's own error
 */
export async function unlessOlder<T>(
  operator: Operator,
  answer: Promise<T>,
  view: "failed" | "failures" | "quarantine" | "slow" | "tasks" = "failures",
): Promise<T> {
  try {
    return await answer;
  } catch (error) {
    // A wrong name also gives `not_found`, so probe with a view that takes no name.
    const isOlder = isNotFound(error) && (await operator.gather(view).then(no, isNotFound));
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
