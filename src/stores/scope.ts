/** What the stores of one client share. Nothing is shared between clients, and so between users. */
import { CallGate } from "../client/call-gate.ts";
import type { Client } from "../client/client.ts";
import type { ClientStatus } from "../client/presence.ts";
import { simulation, type Simulation } from "../client/simulation.ts";
import { storeControls, type StoreControls } from "../client/store-controls.ts";
import { Calls } from "./calls.ts";
import type { FeedTimers } from "./feed.ts";
import type { SharedWatch } from "./shared-watch.ts";
import type { Store } from "./store.ts";

export interface Scope<F> {
  readonly client: Client<F>;
  readonly timers: FeedTimers;
  readonly controls: StoreControls;
  /** The watches that have subscribers, by the key under which stores share them. */
  readonly watches: Map<string, SharedWatch>;
  readonly calls: Calls;
  connection?: Store<ClientStatus>;
}

const scopes = new WeakMap<object, unknown>();

export const realTimers: FeedTimers = {
  after(delayMs, run) {
    const timer = setTimeout(run, delayMs);
    return { cancel: () => clearTimeout(timer) };
  },
};

/** A stand-in for a client, as in a user's test, has no controls. */
const noControls: StoreControls = {
  useGate: () => ({ pause: () => {}, resume: () => {}, follow: (run) => [run(), () => false] }),
  awaitedLists: new Set(),
  whyNoValue: () => "the client has sent none",
};

export function scopeOf<F>(given: Client<F> & { readonly [simulation]?: Simulation<F> }): Scope<F> {
  let scope = scopes.get(given) as Scope<F> | undefined;
  if (scope === undefined) {
    const { client, timers } = given[simulation] ?? { client: given, timers: realTimers };
    const controls = (client as { [storeControls]?: StoreControls })[storeControls] ?? noControls;
    const calls = new Calls(client, controls.useGate(CallGate), timers);
    scope = { client, timers, controls, watches: new Map(), calls };
    scopes.set(given, scope);
  }
  return scope;
}
