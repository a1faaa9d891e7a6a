/**
 * Fails the call, or logs a warning, when a handler mutates a value read from its state without
 * writing it back.
 */
import type { UnsavedChange } from "../../state/drafts/copies.ts";
import type { RegisteredOperation } from "../registry/registry.ts";
import type { Turn } from "./turn.ts";
import { turnLogger } from "./turn-log.ts";
import type { TurnServices } from "./turn-services.ts";

const problem = "a value read from the state was changed but not written back";
const advice =
  "write it back, or make a copy if the change is not meant for the state, as toSorted() and structuredClone() do";

/** The handlers already reported for unsaved changes, so that each causes only one warning. */
const warned = new WeakSet<RegisteredOperation>();

/**
 * Fails a call that mutated a value read from its state without writing it back. Unless the
 * function is strict, mutating a temporary copy, such as that of a list, only logs a warning.
 * @throws DataError `invalid_argument`
 */
export function checkUnsaved(turn: Turn, { platform }: TurnServices): void {
  const changes = turn.draft!.unsaved;
  if (changes === undefined) return;
  for (const { place, isRefused } of changes) {
    if (isRefused) throw unsavedRefusal({ place });
    if (warned.has(turn.operation)) continue;
    warned.add(turn.operation);
    turnLogger(turn, platform.logger).warn(`${problem}; ${advice}`, { field: place.label });
  }
}

export function unsavedRefusal({ place }: Pick<UnsavedChange, "place">): Error {
  return place.refusal(`${problem}; ${advice}`);
}
