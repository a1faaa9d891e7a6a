/** What the stores of one client share. Nothing is shared between clients, and so between users. */
import type { Client } from "../client/client.ts";
import type { ClientStatus } from "../client/presence.ts";
import { simulation, type Simulation } from "../client/simulation.ts";
import { Calls } from "./calls.ts";
import type { FeedTimers } from "./feed.ts";
import type { SharedWatch } from "./shared-watch.ts";
import type { Store } from "./store.ts";

export interface Scope<F> {
  readonly client: Client<F>;
  readonly timers: FeedTimers;
  /** The watches that have subscribers, by id. */
  readonly watches: Map<string, SharedWatch>;
  readonly calls: Calls;
  connection?: Store<ClientStatus>;
}

const scopes = new WeakMap<object, unknown>();

const realTimers: FeedTimers = {
  after(delayMs, run) {
    const timer = setTimeout(run, delayMs);
    return { cancel: () => clearTimeout(timer) };
  },
};

export function scopeOf<F>(given: Client<F> & { readonly [simulation]?: Simulation<F> }): Scope<F> {
  let scope = scopes.get(given) as Scope<F> | undefined;
  if (scope === undefined) {
    const { client, timers } = given[simulation] ?? { client: given, timers: realTimers };
    const watches = new Map<string, SharedWatch>();
    scope = { client, timers, watches, calls: new Calls(client, watches, timers) };
    scopes.set(given, scope);
  }
  return scope;
}
