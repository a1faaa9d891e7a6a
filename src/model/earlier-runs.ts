/** The error of work that version 0.8.0 or an earlier one has left half done. Failed work keeps only its message. */
import { LatticeError } from "./error.ts";
import type { EntityName } from "./ids.ts";

const beginning = "an earlier version was interrupted in this work";

/** @param changed a key that the work has changed, if one is known */
export function earlierRunError(changed?: EntityName): LatticeError {
  const what =
    changed === undefined
      ? "and may have changed other keys: check them"
      : `after it had changed ${changed}: check that key`;
  const advice = "and then discard the work or retry it with force";
  return new LatticeError("failed_precondition", `${beginning} ${what}, ${advice}`);
}

export function isOfEarlierRun(message: string): boolean {
  return message.includes(beginning);
}
