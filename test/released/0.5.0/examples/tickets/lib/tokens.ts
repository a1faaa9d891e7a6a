/** Signs the session cookie, and the short-lived tokens that the nodes accept. */
import { SignJWT } from "jose";

export function sign(user: string, audience: "session" | "nodes", life: string) {
  const token = new SignJWT({ sub: user, aud: audience }).setProtectedHeader({ alg: "HS256" });
  return token.setExpirationTime(life).sign(secret("TOKEN_SECRET"));
}

/** Secrets have no defaults. `npx latticework secret new` prints a random one. */
export function secret(name: string): Uint8Array {
  const value = process.env[name] ?? "";
  if (value.length >= 32) return new TextEncoder().encode(value);
  throw new Error(`set ${name} to 32 or more random characters (only "dev" reads .env.local)`);
}
