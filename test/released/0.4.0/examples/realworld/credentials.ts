/** Password hashes and login tokens. */
import { createHmac, randomBytes, scrypt, timingSafeEqual } from "node:crypto";

/** One of the settings that OWASP recommends for scrypt. A hash takes 32 MiB. */
const cost = { N: 2 ** 15, r: 8, p: 3, maxmem: 2 ** 26 };
const tokenLifeS = 24 * 60 * 60;

/** Returns `salt.hash`. */
export function hashPassword(password: string, salt = randomBytes(16).toString("hex")) {
  return new Promise<string>((resolve, reject) => {
    scrypt(password.normalize(), salt, 32, cost, (error, hash) => {
      if (error) reject(error);
      else resolve(`${salt}.${hash.toString("hex")}`);
    });
  });
}

/** The check takes just as long for an unknown user, who has no hash. */
export async function isPassword(password: string, hash = ""): Promise<boolean> {
  return isSame(hash, await hashPassword(password, hash.split(".")[0]));
}

/** Returns a JSON Web Token that any server with the same secret accepts for a day. */
export function issueToken(secret: string, userId: string): string {
  return signed(secret, encode({ sub: userId, exp: Math.floor(Date.now() / 1_000) + tokenLifeS }));
}

/** Returns the user's id, unless the token is forged or has expired. */
export function userOfToken(secret: string, token: string): string | undefined {
  const [, claims = ""] = token.split(".");
  // Comparing whole tokens leaves the sender no choice of algorithm.
  if (!isSame(token, signed(secret, claims))) return undefined;
  const json = Buffer.from(claims, "base64url").toString();
  const { sub, exp } = JSON.parse(json) as { sub: string; exp: number };
  return Date.now() < exp * 1_000 ? sub : undefined;
}

const encode = (value: object) => Buffer.from(JSON.stringify(value)).toString("base64url");
const header = encode({ alg: "HS256", typ: "JWT" });

function signed(secret: string, claims: string): string {
  const text = `${header}.${claims}`;
  return `${text}.${createHmac("sha256", secret).update(text).digest("base64url")}`;
}

function isSame(a: string, b: string): boolean {
  const [left, right] = [Buffer.from(a), Buffer.from(b)];
  return left.length === right.length && timingSafeEqual(left, right);
}
