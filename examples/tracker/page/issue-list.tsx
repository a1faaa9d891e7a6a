/** A team's issues: live, filtered, searched, and loaded a page at a time. */
import { useState } from "react";
import type { Status } from "../server/issue.ts";
import { useAddIssue, useSetStatus } from "./changes.ts";
import { Form } from "./form.tsx";
import { usePages } from "./lattice.ts";
import { Avatar, messageOf, Placeholder, ShowOlder, type Profile } from "./parts.tsx";
import { linkTo, useRoute } from "./route.ts";

const labels: Record<Status, string> = { open: "Open", started: "Started", done: "Done" };
const statuses = Object.keys(labels) as Status[];

export function IssueList({ team, me }: { team: string; me: Profile }) {
  const route = useRoute();
  const [filter, setFilter] = useState<Status>();
  const [search, setSearch] = useState("");
  const issues = usePages(
    (client, cursor) =>
      client.get("team", team).watch("issues", { status: filter, search, cursor }),
    { keepPrevious: true },
  );
  const add = useAddIssue(team, me);
  const setStatus = useSetStatus(team);

  return (
    <section className="card" aria-label="Issues">
      <Form
        fields={{ title: { label: "New issue", placeholder: "What needs doing?", maxLength: 200 } }}
        button="Add"
        onSubmit={add.call}
        isOptimistic
      />
      <div className="tabs" role="group" aria-label="Filter">
        {[undefined, ...statuses].map((status) => (
          <button
            key={status ?? "all"}
            aria-current={status === filter}
            onClick={() => setFilter(status)}
          >
            {status ? labels[status] : "All"}
          </button>
        ))}
        <input
          type="search"
          aria-label="Search"
          placeholder="Search"
          maxLength={200}
          onChange={({ target }) => setSearch(target.value)}
        />
      </div>
      {setStatus.error && (
        <p className="toast" role="alert">
          {messageOf(setStatus.error)}
        </p>
      )}
      <ul className="issues">
        {issues.items.map(({ key, number, title, author, status, commentCount }) => (
          <li key={key} aria-current={number === route.number} inert={number === 0}>
            <Avatar {...author} />
            <a href={linkTo(team, number)}>
              <p>{title}</p>
              <small>
                #{number || "…"} · {author.name}
                {commentCount > 0 && ` · ${commentCount} comment${commentCount > 1 ? "s" : ""}`}
              </small>
            </a>
            <select
              className={`badge ${status}`}
              aria-label={`Status of ${title}`}
              value={status}
              onChange={({ target }) =>
                void setStatus.call({ number, status: target.value as Status })
              }
            >
              {statuses.map((each) => (
                <option key={each} value={each}>
                  {labels[each]}
                </option>
              ))}
            </select>
          </li>
        ))}
      </ul>
      {!issues.value && <Placeholder {...issues} />}
      {issues.value && issues.items.length === 0 && !issues.hasMore && (
        <p className="notice">No issues here.</p>
      )}
      <ShowOlder {...issues} />
    </section>
  );
}
