/** A server action. Anyone can call it with any input, so the nodes check the caller's rights. */
"use server";
import type { Outcome } from "@/components/form";
import { getAuth } from "@/lib/better-auth";
import { explain } from "@/lib/explain";
import { serverClient } from "@/lib/server";
import { currentUser } from "@/lib/session";

/** The form names its wallet, so it is refused if another user has signed in since it was shown. */
export async function give(_previous: Outcome, form: FormData): Promise<Outcome> {
  const { from = "", email = "", amount } = Object.fromEntries(form) as Record<string, string>;
  try {
    if ((await currentUser()) === null) return { error: "Sign in first." };
    const friend = await (await getAuth().$context).internalAdapter.findUserByEmail(email);
    if (friend === null) return { error: `Nobody has signed up as ${email}.` };
    const client = await serverClient();
    await client.get("wallet", from).give({ to: friend.user.id, amount: Number(amount) });
    return { done: `Sent $${Number(amount)} to ${email}.` };
  } catch (error) {
    return { error: explain(error) };
  }
}
