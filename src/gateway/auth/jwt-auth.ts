/**
 * Authentication by JSON Web Tokens (RFC 7519). `jose` verifies them, and is loaded when the first
 * token arrives.
 */
import type * as jose from "jose";
import type { JWTVerifyOptions, KeyObject } from "jose";
import { invalid } from "../../definition/checks/options.ts";
import { LatticeError } from "../../model/error.ts";
import { grantsAdvice, type Grant, type Principal } from "../../model/principal.ts";
import type { Credentials } from "../../runtime/clients/access.ts";
import { markAsAuth } from "../../model/auth-mark.ts";
import { wallNow } from "../../platform/node/real-time.ts";
import { sha256 } from "../../platform/node/sha256.ts";
import { checkJwtKey, type JwtKey } from "./jwt-key.ts";
import { KeySet } from "./key-set.ts";
import { VerifiedTokens } from "./verified-tokens.ts";

/** The claims of a verified JSON Web Token. */
export interface JwtClaims {
  readonly sub?: string | undefined;
  /** When the token expires, in seconds since the epoch. */
  readonly exp?: number | undefined;
  readonly [name: string]: unknown;
}

export interface JwtOptions {
  /**
   * The key that verifies signatures: the URL of a key set (JWKS), a public key (PEM text, a
   * `CryptoKey` or a `KeyObject`), or a shared secret (bytes, or a string of at least 32 bytes).
   */
  readonly key: string | URL | { readonly type: "private" | "public" | "secret" } | Uint8Array;
  /** The accepted values of a token's `aud` claim. */
  readonly audience: string | readonly string[];
  /** The accepted values of a token's `iss` claim. @default any issuer */
  readonly issuer?: string | readonly string[] | undefined;
  /**
   * The accepted signature algorithms.
   * @default HS256 for a secret, otherwise RS256, PS256, ES256 and EdDSA
   */
  readonly algorithms?: readonly string[] | undefined;
  /**
   * The allowed clock skew in seconds: a token is accepted this long before its `nbf` and after its
   * `exp`.
   * @default 60 for `nbf`, none for `exp`
   */
  readonly clockTolerance?: number | undefined;
  /**
   * Maps a verified token's claims to a principal. Return `undefined` to refuse the token. A
   * principal without `expiresAt` expires with its token.
   * @default the claim `sub` as the id, and the claim `grants` as the grants; both are required
   */
  readonly principal?: ((claims: JwtClaims) => Principal | undefined) | undefined;
}

const publicAlgorithms = ["RS256", "PS256", "ES256", "EdDSA"];
const earlyToleranceSDefault = 60;
/** A token that will become valid within this many seconds gets a retryable error. */
const earlyRetrySMax = 300;

interface Verifier {
  verify(token: string, rules: JWTVerifyOptions): Promise<{ readonly payload: JwtClaims }>;
  /** Returns a value that changes whenever the keys may have, or `undefined` if they are unknown. */
  currentKeys(): unknown;
}

/**
 * Creates an `auth` function that accepts valid JSON Web Tokens with an `exp` claim. While the key
 * set cannot be fetched, clients get the retryable error `unavailable`.
 * @throws LatticeError `invalid_argument` if an option is invalid
 */
export function jwtAuth(
  options: JwtOptions,
): (credentials: Credentials) => Promise<Principal | undefined> {
  const key = checkJwtKey(options.key);
  const rules = rulesOf(options, key);
  const lateS = options.clockTolerance ?? 0;
  const principalOf = options.principal ?? defaultPrincipalOf;
  const principal = async (claims: JwtClaims): Promise<Principal | undefined> => {
    const expiresAt = (claims.exp! + lateS) * 1_000;
    // In JavaScript, the application's function may be asynchronous.
    const found = await Promise.resolve(principalOf(claims));
    return found && withExpiry(found, expiresAt);
  };
  const verified = new VerifiedTokens();
  let library: typeof jose | undefined;
  let verifier: Verifier | undefined;
  return markAsAuth(async ({ token }) => {
    if (token === undefined) return undefined;
    library ??= await import("jose");
    try {
      verifier ??= verifierOf(key, library);
      const keys = verifier.currentKeys();
      const known = verified.claimsOf(token, keys);
      if (known !== undefined && isValidNow(known, rules.clockTolerance, lateS))
        return await principal(known);
      const { payload } = await verifier.verify(token, rules);
      // `jose` applies one tolerance to both `nbf` and `exp`, so `exp` is checked again.
      if (payload.exp! + lateS <= wallNow() / 1_000) throw refusal("it has expired");
      verified.add(token, keys, payload);
      return await principal(payload);
    } catch (error) {
      if (!(error instanceof library.errors.JOSEError)) throw error;
      if (error instanceof library.errors.JWTClaimValidationFailed && error.claim === "nbf") {
        checkNotEarly(Number(error.payload.nbf) - rules.clockTolerance);
      }
      throw refusal(error.message);
    }
  });
}

function rulesOf(
  { audience, issuer, algorithms, clockTolerance = earlyToleranceSDefault }: JwtOptions,
  key: JwtKey,
): JWTVerifyOptions & { readonly clockTolerance: number } {
  if (!(typeof audience === "string" || Array.isArray(audience))) {
    throw invalid("jwtAuth", "audience must be a string or a list");
  }
  if (!Number.isFinite(clockTolerance) || clockTolerance < 0) {
    throw invalid("jwtAuth", "clockTolerance must be a number of seconds");
  }
  return {
    audience: typeof audience === "string" ? audience : [...(audience as readonly string[])],
    algorithms: [...(algorithms ?? (isShared(key) ? ["HS256"] : publicAlgorithms))],
    requiredClaims: ["exp"],
    clockTolerance,
    ...(issuer === undefined ? {} : { issuer: typeof issuer === "string" ? issuer : [...issuer] }),
  };
}

function isShared(key: JwtKey): boolean {
  return key instanceof Uint8Array || ("type" in key && key.type === "secret");
}

function verifierOf(key: JwtKey, library: typeof jose): Verifier {
  if (key instanceof URL) return new KeySet(key, library);
  return {
    verify: (token, rules) => library.jwtVerify(token, key as KeyObject | Uint8Array, rules),
    // An application can replace a secret by overwriting its bytes.
    currentKeys: () => (key instanceof Uint8Array ? sha256(key) : key),
  };
}

/** Whether the time is between a verified token's `nbf` and `exp`. The clock may also go back. */
function isValidNow({ nbf = 0, exp }: JwtClaims, earlyS: number, lateS: number): boolean {
  const nowS = wallNow() / 1_000;
  return Number(nbf) <= Math.floor(nowS) + earlyS && nowS < exp! + lateS;
}

/**
 * Throws a retryable error if a token that is not yet valid will become valid soon.
 * @param acceptedFromS when the token becomes valid, in seconds since the epoch
 * @throws LatticeError `unavailable`
 */
function checkNotEarly(acceptedFromS: number): void {
  const waitS = Math.max(1, Math.ceil(acceptedFromS - wallNow() / 1_000));
  if (!(waitS <= earlyRetrySMax)) return;
  const message = `the token is not valid yet: try again in ${waitS} s, and check the clocks`;
  throw new LatticeError("unavailable", message, { retryAfterMs: waitS * 1_000 });
}

function refusal(why: string): LatticeError {
  return new LatticeError("unauthenticated", `the token is refused: ${why}`);
}

function defaultPrincipalOf({ sub = "", grants }: JwtClaims): Principal {
  if (grants !== undefined) return { id: sub, grants: grants as readonly Grant[] };
  throw refusal(
    `it has no claim grants. Add it, or pass jwtAuth a principal function and ${grantsAdvice}`,
  );
}

/** Returns the principal if it has an expiry, and otherwise a copy with this one. */
function withExpiry(principal: Principal, expiresAt: number): Principal {
  if (principal.expiresAt !== undefined) return principal;
  // Spreading skips the getters of a class.
  const { id, grants } = principal;
  return { ...principal, id, grants, expiresAt };
}
