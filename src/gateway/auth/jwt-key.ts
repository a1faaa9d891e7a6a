/** Parses the `key` option of `jwtAuth`, which is often a string from an environment variable. */
import { invalid } from "../../definition/checks/options.ts";
import { isBytes, plainBytes } from "../../model/value-check.ts";
import { publicKeyOf } from "../../platform/node/public-key.ts";
import { textOf } from "../../platform/text.ts";

/**
 * The key for verifying JWTs: the URL of a key set (JWKS), a key object, or the bytes of a shared
 * secret.
 */
export type JwtKey = URL | { readonly type: "private" | "public" | "secret" } | Uint8Array;

/**
 * The minimum length of a shared secret (RFC 7518, 3.2). It also keeps a file name or a placeholder
 * from being taken for a secret.
 */
const secretBytesMin = 32;
const pemMark = "-----BEGIN ";
const kinds = "the URL of a key set (JWKS), a public key, or a shared secret";

/**
 * Validates a key, and parses it if it is text.
 * A secret becomes bytes of this realm, as `jose` demands.
 * @throws LatticeError `invalid_argument`, whose message never quotes the key
 */
export function checkJwtKey(key: unknown): JwtKey {
  if (typeof key === "string") return keyOfText(key);
  if (isBytes(key)) {
    // As a secret, a public key would let everybody who has it sign tokens. In UTF-16 without a
    // byte-order mark, its letters alternate with zeros.
    const text = textOf(key, { isLenient: true }).replaceAll("\0", "");
    return text.includes(pemMark) ? keyOfPem(text) : plainBytes(key);
  }
  if (isSecretObject(key)) return plainBytes(key.export());
  if (typeof key === "object" && key !== null) return key as JwtKey;
  throw invalid("jwtAuth", `key must be ${kinds}, got ${key === null ? "null" : typeof key}`);
}

/** Whether `key` is a secret `KeyObject`, whose bytes `jose` would export in Node's realm. */
function isSecretObject(key: unknown): key is { export(): Uint8Array } {
  const parts = Object(key) as { readonly type?: unknown; readonly export?: unknown };
  return parts.type === "secret" && typeof parts.export === "function";
}

function keyOfText(text: string): JwtKey {
  if (text.includes(pemMark)) return keyOfPem(text);
  if (/^\s*https?:\/\//i.test(text) && URL.canParse(text)) return new URL(text);
  const bytes = plainBytes(new TextEncoder().encode(text));
  // JSON, URLs, file names and base64-encoded public keys are not secrets.
  const looksPublic = /^\s*(\{|MII[A-Z]|MFkw|MCow)|:\/\/|\/\.well-known\/|\.(json|pem|crt|pub)\s*$/;
  if (bytes.length >= secretBytesMin && !looksPublic.test(text)) return bytes;
  throw invalid(
    "jwtAuth",
    "as a string, key must be an http(s) URL, a public key in PEM format, or a random secret of " +
      `at least ${secretBytesMin} bytes; pass any other secret as new TextEncoder().encode(secret)`,
  );
}

function keyOfPem(text: string): JwtKey {
  try {
    // Environment variables often have their line breaks escaped.
    return publicKeyOf(text.replaceAll("\\n", "\n"));
  } catch {
    throw invalid("jwtAuth", "key looks like PEM, but holds no public key or certificate");
  }
}
