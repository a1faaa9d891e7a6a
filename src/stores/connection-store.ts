/** The store for the state of the connection. */
import type { Client } from "../client/client.ts";
import type { ClientStatus } from "../client/presence.ts";
import { onPage } from "./page-events.ts";
import { scopeOf } from "./scope.ts";
import { Writable, type Store } from "./store.ts";

const disconnected: ClientStatus = { connected: false };

/** Returns a store of `client.status()`. It is not connected without a client, or once the browser goes offline. */
export function connectionStore<F>(client: Client<F> | undefined): Store<ClientStatus> {
  if (client === undefined) return new Writable(disconnected);
  const scope = scopeOf(client);
  return (scope.connection ??= follow(scope.client));
}

/** Reads the client's events until it is closed. All subscribers share this one reader. */
function follow<F>(client: Client<F>): Store<ClientStatus> {
  const state = new Writable(client.status());
  const events = client.events();
  // The client itself needs seconds to find that a silent connection is dead.
  const stops = [
    onPage("offline", () => state.set({ ...client.status(), connected: false })),
    onPage("online", () => state.set(client.status())),
  ];
  void (async () => {
    for await (const _event of events) state.set(client.status());
    for (const stop of stops) stop();
    state.set(disconnected);
  })();
  return state;
}
