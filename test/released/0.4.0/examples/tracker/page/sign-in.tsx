/** What guests see. */
import { useState } from "react";
import { Form } from "./form.tsx";
import { useClient } from "./lattice.ts";
import { setSession } from "./session.ts";

const name = { label: "Full name", autoComplete: "name" };
const username = { label: "Username", autoComplete: "username", autoCapitalize: "none" };
const password = { label: "Password", type: "password", autoComplete: "current-password" };

export function SignIn() {
  const [isNew, setNew] = useState(false);
  const session = useClient()!.get("session", "new");
  return (
    <main className="card sign-in">
      <p className="brand">Tracker</p>
      <h1>{isNew ? "Create your account" : "Welcome back"}</h1>
      {isNew ? (
        <Form
          key="new"
          className="stacked"
          fields={{ name, username, password: { ...password, autoComplete: "new-password" } }}
          button="Sign up"
          onSubmit={(values) => session.signUp(values).then(setSession)}
        />
      ) : (
        <Form
          className="stacked"
          fields={{ username, password }}
          button="Sign in"
          onSubmit={(values) => session.signIn(values).then(setSession)}
        />
      )}
      <button className="quiet" onClick={() => setNew(!isNew)}>
        {isNew ? "I have an account" : "Create an account"}
      </button>
    </main>
  );
}
