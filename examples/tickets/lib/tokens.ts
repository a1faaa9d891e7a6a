/** Signs the tokens that the nodes accept, if they have the same `TOKEN_SECRET`. */
import { SignJWT } from "jose";

/** A revoked login goes on working until its last token expires, so keep their life short. */
export function sign(id: string, life = "50s") {
  const token = new SignJWT({ sub: id, aud: "nodes" }).setProtectedHeader({ alg: "HS256" });
  return token.setExpirationTime(life).sign(secret("TOKEN_SECRET"));
}

/** Secrets have no defaults. `npx latticework secret new` prints a random one. */
export function secret(name: string): Uint8Array {
  const value = process.env[name] ?? "";
  if (value.length >= 32) return new TextEncoder().encode(value);
  throw new Error(
    `set ${name} to 32 or more random characters (in production, nodes do not read .env.local)`,
  );
}
