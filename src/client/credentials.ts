/** Obtains a client's token from its `auth` function. */
import { invalid } from "../definition/checks/options.ts";

/** A function that returns the client's token, or `null` if its user is signed out. */
export type Credentials = () => string | null | Promise<string | null>;

/**
 * Returns the token, or `undefined` if the user is signed out.
 * @throws LatticeError `invalid_argument` if `auth` returns anything else, or what `auth` throws
 */
export async function tokenOf(auth: Credentials | undefined): Promise<string | undefined> {
  const token: unknown = auth ? await auth() : null;
  if (token === null || typeof token === "string") return token ?? undefined;
  // Only the type is shown, because the value may hold a secret.
  throw invalid("auth", `it must return a string, or null if signed out, got ${typeof token}`);
}
