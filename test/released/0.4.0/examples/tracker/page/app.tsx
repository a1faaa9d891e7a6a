/** What a signed-in user sees: their teams, and the chosen team or the start screen. */
import { useEffect } from "react";
import { Form } from "./form.tsx";
import { useCall, useConnection, useWatch } from "./lattice.ts";
import { Avatar, Placeholder, type Profile } from "./parts.tsx";
import { linkTo, useRoute } from "./route.ts";
import { setSession, signOutIfExpired } from "./session.ts";
import { Team } from "./team.tsx";

export function App({ username }: { username: string }) {
  const { team } = useRoute();
  const { connected } = useConnection();
  const overview = useWatch((client) => client.get("home", username).watch("overview"));
  useEffect(() => signOutIfExpired(overview.error), [overview.error]);
  if (!overview.value)
    return (
      <main>
        <Placeholder title="Cannot open the tracker" {...overview} />
      </main>
    );

  const { me, teams } = overview.value;
  return (
    <>
      <header className="bar">
        <a className="brand" href="#/">
          Tracker
        </a>
        <nav className="tabs" aria-label="Teams">
          {teams.map(({ id, name }) => (
            <a key={id} href={linkTo(id)} aria-current={id === team}>
              {name}
            </a>
          ))}
          <a href="#/" aria-current={!team}>
            + New team
          </a>
        </nav>
        <span role="status" className={connected ? "badge done" : "badge started"}>
          {connected ? "Live" : "Offline"}
        </span>
        <Avatar {...me} />
        <button className="quiet" onClick={() => setSession(null)}>
          Sign out
        </button>
      </header>
      <main>{team ? <Team key={team} team={team} me={me} /> : <Start {...me} />}</main>
    </>
  );
}

function Start({ username, name }: Profile) {
  const rename = useCall((client, input: { name: string }) =>
    client.get("user", username).rename(input),
  );
  const create = useCall(async (client, input: { name: string }) => {
    const team = `{${crypto.randomUUID()}}`;
    await client.get("team", team).create(input);
    location.hash = linkTo(team);
  });
  return (
    <div className="card start">
      <h1>Hello, {name}</h1>
      <p>
        Create a team, or ask a team’s owner to add you as <b>{username}</b>.
      </p>
      <Form fields={{ name: { label: "Team name" } }} button="Create" onSubmit={create.call} />
      <Form
        fields={{ name: { label: "Change your name", placeholder: name } }}
        button="Save"
        onSubmit={rename.call}
      />
    </div>
  );
}
