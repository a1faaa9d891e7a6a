/** Checks the installed Better Auth. Named imports would fail with a `SyntaxError` in a version that lacks one. */
import * as context from "@better-auth/core/context";
import * as adapters from "better-auth/adapters";
import { LatticeError } from "latticework";

export type Library = Pick<
  typeof context,
  "getCurrentAdapter" | "tryGetCurrentAuthEndpointContext"
> &
  Pick<typeof adapters, "createAdapterFactory">;

/** From this version on, Better Auth drops the `after` hooks of a transaction's discarded run, so that none runs twice. */
const oldestSound = "1.7.8";

/** @throws LatticeError `failed_precondition` if the installed version cannot work */
export function checkedLibrary(library = { ...context, ...adapters }): Library {
  const found: Partial<typeof library> = library;
  const version = found.getBetterAuthVersion?.();
  const installed =
    version === undefined ? "this version of Better Auth" : `Better Auth ${version}`;
  const advice = `Upgrade to ${oldestSound} or later: npm install better-auth@latest`;
  const isSound = oldestSound.localeCompare(version ?? "", "en", { numeric: true }) <= 0;
  if (!isSound || !found.createAdapterFactory || !found.tryGetCurrentAuthEndpointContext) {
    const why = `latticework/better-auth does not work with ${installed}. ${advice}`;
    throw new LatticeError("failed_precondition", why);
  }
  return library;
}
