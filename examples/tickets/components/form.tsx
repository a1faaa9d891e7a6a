/** A form that runs an action, and shows its outcome. A refused form keeps what was typed. */
"use client";
import { startTransition, useActionState, type ReactNode, type SubmitEvent } from "react";
import { useConnection } from "@/lib/live";

export type Outcome = { done?: string; error?: string };

export function Form(props: {
  action: (previous: Outcome, form: FormData) => Promise<Outcome>;
  button: string;
  children?: ReactNode;
}) {
  const [{ done, error }, action, isPending] = useActionState(props.action, {});
  const isBlocked = useConnection().status === "offline" || isPending;
  // Left to itself, React would clear the fields. `action` serves until the scripts have loaded.
  function submit(event: SubmitEvent<HTMLFormElement>) {
    event.preventDefault();
    if (!isBlocked) startTransition(() => action(new FormData(event.currentTarget)));
  }
  return (
    <form className="stack" action={action} onSubmit={submit}>
      {props.children}
      <button className="button" aria-disabled={isBlocked}>
        {props.button}
      </button>
      {!isPending && error && <p role="alert">{error}</p>}
      <p role="status">{!isPending && done}</p>
    </form>
  );
}
