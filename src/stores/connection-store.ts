/** The store for the state of the connection. */
import type { Client } from "../client/client.ts";
import type { ClientStatus } from "../client/presence.ts";
import { scopeOf } from "./scope.ts";
import { Writable, type Store } from "./store.ts";

export const disconnected: ClientStatus = { connected: false };

/** Returns a store of `client.status()`. Without a client, it is not connected. */
export function connectionStore<F>(client: Client<F> | undefined): Store<ClientStatus> {
  if (client === undefined) return new Writable(disconnected);
  const scope = scopeOf(client);
  return (scope.connection ??= follow(scope.client));
}

/** Reads the client's events until it is closed. All subscribers share this one reader. */
function follow<F>(client: Client<F>): Store<ClientStatus> {
  const state = new Writable(client.status());
  const events = client.events();
  void (async () => {
    for await (const _event of events) state.set(client.status());
    state.set(disconnected);
  })();
  return state;
}
