/** Authentication by JSON Web Tokens (RFC 7519). `jose` checks them, and is loaded with the first. */
import type * as jose from "jose";
import type { JWTVerifyOptions, KeyObject } from "jose";
import { invalid } from "../../definition/checks/options.ts";
import { LatticeError } from "../../model/error.ts";
import type { Grant, Principal } from "../../model/principal.ts";
import type { Authenticate } from "../../runtime/clients/access.ts";
import { wallNow } from "../../platform/node/real-time.ts";
import { checkJwtKey, type JwtKey } from "./jwt-key.ts";
import { KeySet } from "./key-set.ts";

/** What a token says. */
export interface JwtClaims {
  readonly sub?: string | undefined;
  /** In seconds since the epoch. */
  readonly exp?: number | undefined;
  readonly [name: string]: unknown;
}

export interface JwtOptions {
  /**
   * What verifies the signatures: the URL of a key set (JWKS), a public key (PEM text, a `CryptoKey`
   * or a `KeyObject`), or a secret that the issuer shares (bytes, or a string of at least 32).
   */
  readonly key: string | URL | { readonly type: "private" | "public" | "secret" } | Uint8Array;
  /** Whom the tokens must be made for: their `aud`. */
  readonly audience: string | readonly string[];
  /** Who must have made them: their `iss`. @default anybody who has the key */
  readonly issuer?: string | readonly string[] | undefined;
  /** @default HS256 for a secret, otherwise RS256, PS256, ES256 and EdDSA */
  readonly algorithms?: readonly string[] | undefined;
  /**
   * By how many seconds the issuer's clock may differ: a token is accepted so long before its `nbf`
   * and after its `exp`.
   * @default 60 for `nbf`, none for `exp`
   */
  readonly clockTolerance?: number | undefined;
  /** @default `sub` as the id, `grants` as the grants, and the time of `exp` */
  readonly principal?: ((claims: JwtClaims) => Principal | undefined) | undefined;
}

const publicAlgorithms = ["RS256", "PS256", "ES256", "EdDSA"];
const earlyToleranceSDefault = 60;
/** A token that is early by no more than this after the tolerance is worth another try. */
const earlyRetrySMax = 300;

type Verify = (token: string) => Promise<{ readonly payload: JwtClaims }>;

/**
 * Admits who has a valid token with an end. While the key set cannot be fetched, clients are told to
 * try again.
 * @throws LatticeError `invalid_argument`
 */
export function jwtAuth(options: JwtOptions): Authenticate {
  const key = checkJwtKey(options.key);
  const rules = rulesOf(options, key);
  const lateS = options.clockTolerance ?? 0;
  const principal = options.principal ?? ((claims: JwtClaims) => principalOf(claims, lateS));
  let verify: Verify | undefined;
  return async ({ token }) => {
    if (token === undefined) return undefined;
    const library = await import("jose");
    try {
      verify ??= verifier(key, rules, library);
      const { payload } = await verify(token);
      // `jose` has one tolerance for both ends.
      if (payload.exp! + lateS <= wallNow() / 1_000) throw refusal("it has expired");
      return principal(payload);
    } catch (error) {
      if (!(error instanceof library.errors.JOSEError)) throw error;
      if (error instanceof library.errors.JWTClaimValidationFailed && error.claim === "nbf") {
        checkNotEarly(Number(error.payload.nbf) - rules.clockTolerance);
      }
      throw refusal(error.message);
    }
  };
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

function verifier(key: JwtKey, rules: JWTVerifyOptions, library: typeof jose): Verify {
  if (!(key instanceof URL)) {
    return (token) => library.jwtVerify(token, key as KeyObject | Uint8Array, rules);
  }
  const keys = new KeySet(key, library);
  return (token) => keys.verify(token, rules);
}

/** @throws LatticeError `unavailable` if a token will be accepted soon */
function checkNotEarly(acceptedFromS: number): void {
  const waitS = Math.max(1, Math.ceil(acceptedFromS - wallNow() / 1_000));
  if (!(waitS <= earlyRetrySMax)) return;
  const message = `the token is not valid yet: try again in ${waitS} s, and check the clocks`;
  throw new LatticeError("unavailable", message, { retryAfterMs: waitS * 1_000 });
}

function refusal(why: string): LatticeError {
  return new LatticeError("unauthenticated", `the token is refused: ${why}`);
}

function principalOf({ sub = "", exp, grants }: JwtClaims, lateS: number): Principal {
  const principal = { id: sub, expiresAt: (exp! + lateS) * 1_000 };
  return grants === undefined ? principal : { ...principal, grants: grants as readonly Grant[] };
}
