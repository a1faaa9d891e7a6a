/** The error of work that version 0.8.0 or an earlier one has left half done. Failed work keeps only its message. */
import { LatticeError } from "./error.ts";
import type { EntityName } from "./ids.ts";

const beginning = "an earlier version was interrupted in this work";

/** @param changed a key that the work has changed, if one is known */
export function earlierRunError(changed?: EntityName): LatticeError {
  const what =
    changed === undefined
      ? "and may have changed other keys: check them"
      : `after it had changed ${changed}: check all keys that it calls`;
  const advice = "and then discard the work or retry it with force";
  return new LatticeError("failed_precondition", `${beginning} ${what}, ${advice}`);
}

/** Why such work is retried only by force. */
export const earlierRunWarning =
  "an earlier version has done a part of its work, which a retry does again";

/** Whether work has failed with `earlierRunError`. Only the forced retry of such work skips the check. */
export function isOfEarlierRun({
  message = "",
}: {
  readonly message?: string | undefined;
}): boolean {
  return message.includes(beginning);
}
