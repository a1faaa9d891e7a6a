/** A team's issues, beside the chosen issue or the members. */
import { Form } from "./form.tsx";
import { IssueList } from "./issue-list.tsx";
import { Issue } from "./issue.tsx";
import { useCall, useWatch } from "./lattice.ts";
import { Avatar, messageOf, Placeholder, type Profile } from "./parts.tsx";
import { useRoute } from "./route.ts";

type TeamProps = { team: string; me: Profile };

export function Team({ team, me }: TeamProps) {
  const { number } = useRoute();
  const about = useWatch((client) => client.get("team", team).watch("about"));
  if (!about.value) return <Placeholder title="Cannot open this team" {...about} />;
  return (
    <div className="team">
      <h1>{about.value.name}</h1>
      <IssueList team={team} me={me} />
      {number ? (
        <Issue key={number} team={team} me={me} number={number} />
      ) : (
        <Members team={team} me={me} {...about.value} />
      )}
    </div>
  );
}

function Members({ team, me, owner, members }: TeamProps & { owner: string; members: Profile[] }) {
  const isOwner = me.username === owner;
  const add = useCall((client, input: { username: string }) =>
    client.get("team", team).addMember(input),
  );
  const remove = useCall((client, username: string) =>
    client.get("team", team).removeMember({ username }),
  );
  return (
    <section className="card panel" aria-label="Members">
      <h2>Members</h2>
      <ul>
        {members.map(({ username, name }) => (
          <li key={username}>
            <Avatar username={username} name={name} />
            <div>
              <p>{name}</p>
              <small>{username === owner ? `${username} · owner` : username}</small>
            </div>
            {username !== owner && (isOwner || username === me.username) && (
              <button className="quiet" onClick={() => void remove.call(username)}>
                {isOwner ? "Remove" : "Leave"}
              </button>
            )}
          </li>
        ))}
      </ul>
      {remove.error && <p role="alert">{messageOf(remove.error)}</p>}
      {isOwner && (
        <Form
          fields={{ username: { label: "New member", placeholder: "Username" } }}
          button="Add"
          onSubmit={add.call}
        />
      )}
    </section>
  );
}
