/** The server actions. Anyone can call one with any input, so the nodes check the caller's rights. */
"use server";
import { redirect } from "next/navigation";
import type { Outcome } from "@/components/form";
import { explain } from "@/lib/explain";
import { serverClient } from "@/lib/server";
import { endSession, startSession } from "@/lib/session";
import { username } from "@/lib/username";

/** DEMO ONLY: this believes any name. Replace it before the shop goes public. */
export async function signIn(_previous: Outcome, form: FormData): Promise<Outcome> {
  const name = username.safeParse(form.get("name"));
  if (!name.success) return { error: name.error.issues[0]!.message };
  await startSession(name.data);
  try {
    await (await serverClient()).get("wallet", name.data).activate();
  } catch (error) {
    await endSession();
    return { error: explain(error) };
  }
  const show = form.get("show") as string | null;
  redirect(show ? `/shows/${encodeURIComponent(show)}` : "/");
}

export async function signOut() {
  await endSession();
}

/** The form names its wallet, so it is refused if another user has signed in since it was shown. */
export async function give(_previous: Outcome, form: FormData): Promise<Outcome> {
  const { from = "", to = "", amount } = Object.fromEntries(form) as Record<string, string>;
  const client = await serverClient();
  try {
    await client.get("wallet", from).give({ to, amount: Number(amount) });
    return { done: `Sent $${Number(amount)} to ${to}.` };
  } catch (error) {
    return { error: explain(error) };
  }
}
