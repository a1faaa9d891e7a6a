/** One issue with its comments, newest first. */
import { useAddComment } from "./changes.ts";
import { Form } from "./form.tsx";
import { usePages, useWatch } from "./lattice.ts";
import { Avatar, Placeholder, ShowOlder, type Profile } from "./parts.tsx";
import { linkTo } from "./route.ts";

const time = new Intl.DateTimeFormat(undefined, { dateStyle: "medium", timeStyle: "short" });

export function Issue({ team, number, me }: { team: string; number: number; me: Profile }) {
  const issue = useWatch((client) => client.get("team", team).watch("issue", { number }));
  const comments = usePages((client, cursor) =>
    client.get("team", team).watch("comments", { number, cursor }),
  );
  const add = useAddComment(team, number, me);

  return (
    <section className="card panel issue" aria-label="Comments">
      <header>
        <h2>
          <small>#{number}</small> {issue.value?.title}
        </h2>
        <a className="quiet" href={linkTo(team)}>
          Close
        </a>
      </header>
      <Form
        fields={{ text: { label: "New comment", maxLength: 2_000 } }}
        button="Send"
        onSubmit={add.call}
        isOptimistic
      />
      <div className="comments" tabIndex={0}>
        <ul>
          {comments.items.map(({ key, author, text, at }) => (
            <li key={key}>
              <Avatar {...author} />
              <div>
                <small>
                  <b>{author.name}</b> · {time.format(at)}
                </small>
                <p>{text}</p>
              </div>
            </li>
          ))}
        </ul>
        {!comments.value && <Placeholder {...comments} />}
        <ShowOlder {...comments} />
      </div>
    </section>
  );
}
