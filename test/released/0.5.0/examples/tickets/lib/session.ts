/** Who is signed in. To use a sign-in service, replace this file. */
import { jwtVerify } from "jose";
import { cookies } from "next/headers";
import { secret, sign } from "@/lib/tokens";

export async function startSession(user: string) {
  const secure = process.env["NODE_ENV"] === "production";
  const session = await sign(user, "session", "7d");
  (await cookies()).set("session", session, { httpOnly: true, sameSite: "lax", secure });
}

export const endSession = async () => (await cookies()).delete("session");

/** Returns `null` if the cookie is missing, forged or expired. */
export async function currentUser() {
  const session = (await cookies()).get("session")?.value ?? "";
  const verified = jwtVerify(session, secret("TOKEN_SECRET"), { audience: "session" });
  return (await verified.catch(() => null))?.payload.sub ?? null;
}

export async function currentToken() {
  const user = await currentUser();
  return user && sign(user, "nodes", "10m");
}
