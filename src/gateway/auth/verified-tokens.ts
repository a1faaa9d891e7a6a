/**
 * Remembers the claims of tokens whose signatures have been verified, because an HTTP client sends
 * the same token with every request. Of the tokens themselves, only hashes are kept.
 */
import type { Value } from "../../model/value.ts";
import { sha256 } from "../../platform/node/sha256.ts";
import { copyOf } from "../../model/copy-value.ts";

/** When the remembered tokens exceed this total length, all are forgotten. */
export const tokenBytesMax = 4 * 2 ** 20;

type Claims = Readonly<Record<string, unknown>>;

export class VerifiedTokens {
  readonly #byHash = new Map<string, { readonly claims: Value; readonly keys: unknown }>();
  #tokenBytes = 0;

  /** Returns a copy of a token's claims, if it was verified with the same `keys`. */
  claimsOf(token: string, keys: unknown): Claims | undefined {
    const known = this.#byHash.get(sha256(token));
    if (known === undefined || known.keys !== keys) return undefined;
    return copyOf(known.claims) as Claims;
  }

  /** Remembers a token, unless the `keys` that verified it are unknown. */
  add(token: string, keys: unknown, claims: Claims): void {
    if (keys === undefined) return;
    this.#tokenBytes += token.length;
    if (this.#tokenBytes > tokenBytesMax) {
      this.#byHash.clear();
      this.#tokenBytes = token.length;
    }
    this.#byHash.set(sha256(token), { claims: copyOf(claims as Value), keys });
  }
}
