/** Keeps rows out of a cluster that may still have nodes which do not know tables. */
import type { Runtime } from "../../runtime/feature.ts";
import { turnError } from "../../runtime/turns/turn-failures.ts";
import { isUnattended } from "../../runtime/turns/turn-request.ts";
import type { Turn } from "../../runtime/turns/turn.ts";

/**
 * Requires cluster format 10 of a turn that writes rows, in its own key or through a transaction.
 * @throws LatticeError `failed_precondition`, or `unavailable` for a send or timer, which is then
 *   retried until the upgrade is finished
 */
export function requireFormatForRows(turn: Turn, format: Runtime["format"]): void {
  if (!writesRows(turn) && turn.joined?.some(writesRows) !== true) return;
  if (format.current < 10 && isUnattended(turn.request))
    throw turnError(
      turn,
      "unavailable",
      "writing to a table waits for `latticework upgrade finish`",
    );
  format.require(10, "writing to a table");
}

function writesRows({ draft }: Turn): boolean {
  return draft!.writesRows;
}
