/** Signing up, in and out. These forms call the routes of Better Auth. */
"use client";
import { createAuthClient } from "better-auth/client";
import Link from "next/link";
import { useEffect } from "react";
import { Form, type Outcome } from "@/components/form";

const auth = createAuthClient();

/** `next` is the page that follows. */
export function SignInForm({ isNew, next }: { isNew: boolean; next: string }) {
  function submit(_previous: Outcome, form: FormData) {
    const fields = Object.fromEntries(form) as Record<"name" | "email" | "password", string>;
    return outcomeOf(isNew ? auth.signUp.email(fields) : auth.signIn.email(fields), next);
  }
  return (
    <Form action={submit} button={isNew ? "Sign up" : "Sign in"}>
      {isNew && (
        <label>
          Name <input name="name" required maxLength={60} autoComplete="name" />
        </label>
      )}
      <label>
        E-mail <input name="email" type="email" required autoComplete="username" />
      </label>
      <label>
        Password
        <input
          name="password"
          type="password"
          required
          autoComplete={isNew ? "new-password" : "current-password"}
        />
      </label>
    </Form>
  );
}

export function SignOutForms() {
  async function signOutOthers() {
    const outcome = await outcomeOf(auth.revokeOtherSessions());
    return outcome.error ? outcome : { done: "Your other logins end within a minute." };
  }
  return (
    <>
      <Form action={() => outcomeOf(auth.signOut(), "/")} button="Sign out" />
      <Form action={signOutOthers} button="Sign out everywhere else" />
    </>
  );
}

/** Also renews the session and its cookie, which otherwise end after a week. */
export function UserLink({ name }: { name: string }) {
  useEffect(() => void auth.getSession().catch(console.warn), []);
  return (
    <Link className="user" href="/account">
      {name}
    </Link>
  );
}

type Answer = { error: { message?: string | undefined } | null };

/** On success, this loads `next` afresh, so that nothing of the previous user remains. */
async function outcomeOf(request: Promise<Answer>, next?: string): Promise<Outcome> {
  const { error } = await request.catch((): Answer => ({ error: {} }));
  if (error) return { error: error.message ?? "That did not work. Try again later." };
  if (next) location.assign(next);
  return {};
}
