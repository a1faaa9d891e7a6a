/**
 * Passes on the events that the turns which emitted them could not: when the outbox has room again,
 * after a merge, and after a takeover.
 */
import type { EntityName } from "../../model/ids.ts";
import type { Runtime } from "../../runtime/feature.ts";
import type { Draft } from "../../state/draft.ts";
import { needsPump, type EventServices } from "./pump.ts";
import { routesOf } from "./routes.ts";

/** After a commit that failed. */
const retryMs = 100;

export class FeedDriver {
  readonly #runtime: Runtime;
  readonly #services: EventServices;
  /** Entities that are being looked at, and whether they have changed meanwhile. */
  readonly #busy = new Map<EntityName, boolean>();
  /** Entities whose events wait for the end of a quarantine. */
  readonly #held = new Set<EntityName>();

  constructor(runtime: Runtime, services: EventServices) {
    this.#runtime = runtime;
    this.#services = services;
    runtime.registry.userCode.onRelease.push(() => {
      for (const name of this.#held) this.changed(name);
      this.#held.clear();
    });
  }

  get busyCount(): number {
    return this.#busy.size;
  }

  /** The committed state of an entity with a feed, which this node leads, moved on. */
  changed(name: EntityName): void {
    if (!this.#busy.has(name)) this.#runtime.scheduler.defer(() => this.#look(name));
    this.#busy.set(name, true);
  }

  #look(name: EntityName): void {
    const { scheduler, turns, addresses, partitions } = this.#runtime;
    const address = addresses.ofName(name);
    const { partition } = address;
    const isNews = this.#busy.get(name) === true && partitions.isPrimary(partition);
    const entity = isNews ? partitions.replica(partition)?.tip(name, false) : undefined;
    this.#busy.delete(name);
    if (entity === undefined) return;
    if (routesOf(address, this.#services).some((route) => route.isQuarantined))
      this.#held.add(name);
    if (!needsPump(entity, address, this.#services)) return;
    this.#busy.set(name, false);
    turns.runInternal(address, useFeed, ({ type }) => {
      if (type !== "ok") this.#busy.set(name, true);
      // By a timer: on a single node all is committed at once, and a long feed would stop other work.
      scheduler.after(type === "ok" ? 0 : retryMs, () => this.#look(name));
    });
  }
}

/** Every turn that uses the feed ends by passing events on. */
function useFeed(draft: Draft): unknown {
  return draft.feed;
}
