/** Who is signed in. To use a sign-in service, replace this file. */
import { headers } from "next/headers";
import { connection } from "next/server";
import { cache } from "react";
import { getAuth } from "@/lib/better-auth";
import { sign } from "@/lib/tokens";

/** Returns `null` if the cookie is missing, forged, expired or revoked. A page asks the nodes once. */
export const currentSession = cache(async () => {
  // A prerender would cut off the call to the nodes, which Better Auth logs as an error.
  await connection();
  // A page cannot set cookies, so it leaves the renewal of the session to `UserLink`.
  const query = { disableRefresh: true, disableCookieCache: true };
  const request = { headers: await headers(), query };
  return getAuth().api.getSession(request);
});

export const currentUser = async () => (await currentSession())?.user.id ?? null;

export async function currentToken() {
  const user = await currentUser();
  return user && sign(user);
}
