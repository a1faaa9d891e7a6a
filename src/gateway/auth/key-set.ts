/**
 * Verifies tokens with the key set that their issuer publishes (JWKS). Before a token is refused
 * for an unknown key, the set is fetched again, so a key that has just been rotated in works at
 * once.
 */
import type * as jose from "jose";
import { LatticeError } from "../../model/error.ts";
import { sleep } from "../../platform/node/real-time.ts";

/**
 * The minimum time between refetches of the key set. A token with an unknown key causes a refetch,
 * so forged tokens could otherwise flood the issuer.
 */
const refetchPauseMs = 1_000;

export class KeySet {
  readonly #jose: typeof jose;
  readonly #keys: ReturnType<typeof jose.createRemoteJWKSet>;
  /** `jose` stores each set here in the moment when it begins to use it. */
  readonly #fetched: Partial<jose.ExportedJWKSCache> = {};
  #pause: Promise<void> = Promise.resolve();
  #nextFetch: Promise<void> | undefined;

  constructor(url: URL, library: typeof jose) {
    this.#jose = library;
    // During its own cooldown, `jose` would refuse a new key without looking.
    this.#keys = library.createRemoteJWKSet(url, {
      cooldownDuration: Infinity,
      [library.jwksCache]: this.#fetched as jose.JWKSCacheInput,
    });
  }

  /** Returns the set as it was last fetched, or `undefined` if it is due to be fetched again. */
  currentKeys(): unknown {
    return this.#keys.fresh ? this.#fetched.jwks : undefined;
  }

  /**
   * Verifies a token, and refetches the key set if no known key matches.
   * @throws LatticeError `unavailable` if the set cannot be fetched; an error of `jose` for an
   *   invalid token
   */
  async verify(token: string, rules: jose.JWTVerifyOptions): Promise<jose.JWTVerifyResult> {
    if (!this.#keys.fresh) await this.#fetch();
    try {
      return await this.#verify(token, rules);
    } catch (error) {
      if (!this.#isOfOtherKey(error)) throw error;
      await (this.#nextFetch ??= this.#fetchAfterPause());
      return this.#verify(token, rules);
    }
  }

  async #verify(token: string, rules: jose.JWTVerifyOptions): Promise<jose.JWTVerifyResult> {
    const { jwtVerify, errors } = this.#jose;
    try {
      return await jwtVerify(token, this.#keys, rules);
    } catch (error) {
      if (!(error instanceof errors.JWKSMultipleMatchingKeys)) throw error;
      // The token has no `kid`, and the old key is published beside the new one.
      for await (const key of error) {
        try {
          return await jwtVerify(token, key, rules);
        } catch (refusal) {
          if (!this.#isOfOtherKey(refusal)) throw refusal;
        }
      }
      throw new errors.JWSSignatureVerificationFailed();
    }
  }

  #isOfOtherKey(error: unknown): boolean {
    const { JWKSNoMatchingKey, JWSSignatureVerificationFailed } = this.#jose.errors;
    return error instanceof JWKSNoMatchingKey || error instanceof JWSSignatureVerificationFailed;
  }

  async #fetchAfterPause(): Promise<void> {
    await this.#pause;
    this.#nextFetch = undefined;
    this.#pause = sleep(refetchPauseMs);
    await this.#fetch();
  }

  async #fetch(): Promise<void> {
    try {
      await this.#keys.reload();
    } catch (cause) {
      const message = "the token cannot be checked, because the key set is unavailable: try again";
      throw new LatticeError("unavailable", message, { cause });
    }
  }
}
