// page.tsx
import { connect } from "latticework/client";
import { createHooks } from "latticework/react";
import { createRoot } from "react-dom/client";
import type * as functions from "./functions.ts";

const { ClientProvider, usePages, useCall } = createHooks<typeof functions>();

function Polls() {
  const polls = usePages((client, cursor) => client.get("home", "all").watch("newest", cursor));
  const vote = useCall((client, key: string, choice: string) =>
    client.get("poll", key).vote(choice),
  );
  return (
    <>
      <p role="alert">{(polls.error ?? vote.error)?.message}</p>
      {polls.items.map(({ key, result }) => (
        <section key={key}>
          <h2>{result.question}</h2>
          {result.votes.map(({ choice, count }) => (
            <button key={choice} onClick={() => vote.call(key, choice)}>
              {choice}: {count}
            </button>
          ))}
        </section>
      ))}
      {polls.hasMore && <button onClick={polls.loadMore}>Older polls</button>}
    </>
  );
}

const nodes =
  location.hostname === "localhost"
    ? ["ws://127.0.0.1:7400", "ws://127.0.0.1:7401"]
    : [`wss://${location.host}/lattice/`]; // in production, through your web server
const client = await connect<typeof functions>({ nodes, auth: location.hash.slice(1) });

createRoot(document.querySelector("main")!).render(
  <ClientProvider client={client}>
    <Polls />
  </ClientProvider>,
);
