/** Authentication by opaque tokens, of which only the hashes are kept. */
import { markAsAuth } from "../../model/auth-mark.ts";
import { LatticeError } from "../../model/error.ts";
import { checkPrincipal, type Principal } from "../../model/principal.ts";
import type { Credentials } from "../../runtime/clients/access.ts";
import { sha256 } from "../../platform/node/sha256.ts";

/** A principal with the hash of its token, as `latticework token mint` prints them. */
export interface KnownToken extends Principal {
  /** SHA-256 of the token, as 64 hexadecimal digits. */
  readonly sha256: string;
}

/**
 * Creates an `auth` function that accepts the listed tokens: `startNode({ auth: tokenAuth([{ id:
 * "ann", sha256: "…", grants }]) })`.
 * @throws LatticeError `invalid_argument` if a principal or a hash is malformed
 */
export function tokenAuth(
  known: readonly KnownToken[],
): (credentials: Credentials) => Principal | undefined {
  const principals = new Map<string, Principal>();
  for (const { sha256: hash, ...principal } of known) {
    checkPrincipal(principal);
    if (!/^[0-9a-f]{64}$/i.test(hash)) {
      const message = `tokenAuth: sha256 of ${principal.id} must be 64 hexadecimal digits`;
      throw new LatticeError("invalid_argument", message);
    }
    principals.set(hash.toLowerCase(), principal);
  }
  return markAsAuth(({ token }) =>
    token === undefined ? undefined : principals.get(sha256(token)),
  );
}
