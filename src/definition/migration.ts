/**
 * The type and validation of a definition's `migrate`. When it runs is decided in
 * `features/migration/migration.ts`.
 */
import { shown } from "../model/shown.ts";
import type { Live } from "./kinds.ts";
import { invalid } from "./checks/options.ts";

/**
 * Upgrades state written by older code to the definition's current `version`.
 * @param from the version that last wrote the state, or 1 if unknown
 */
export type Migrate<S> = (state: Live<S>, from: number) => void;

/** A `migrate` function for any shape of state. */
export type AnyMigrate = (state: never, from: number) => unknown;

/** Validates the `migrate` option. @throws LatticeError `invalid_argument` */
export function checkMigrate(
  migrate: unknown,
  { version, isStateless }: { readonly version: number; readonly isStateless: boolean },
): AnyMigrate | undefined {
  if (migrate === undefined) return undefined;
  if (typeof migrate !== "function") {
    throw refused(`migrate must be a function of the state, got ${shown(migrate)}`);
  }
  if (isStateless) {
    throw refused("migrate is about state, which this function does not have: leave it out");
  }
  if (version < 2) {
    throw refused("migrate needs a version: say version: 2, and raise it with each change of it");
  }
  // Refuses async functions and generators, which would not finish synchronously.
  if (Object.prototype.toString.call(migrate) !== "[object Function]") throw refused(notAtOnce);
  return migrate as AnyMigrate;
}

/** The error message for a `migrate` that is not synchronous. */
export const notAtOnce =
  "migrate must be an ordinary function, which ends at once: it runs in front of every call that " +
  "finds older state; let a handler fetch what has to be awaited";

function refused(what: string): Error {
  return invalid("defineFunction", what);
}
