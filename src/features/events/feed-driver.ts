/**
 * Forwards the events that could not be forwarded by the turns that emitted them. It runs when the
 * outbox has room again, after a merge, and after a takeover.
 */
import type { EntityName } from "../../model/ids.ts";
import type { Runtime } from "../../runtime/feature.ts";
import type { Draft } from "../../state/draft.ts";
import { needsPump, type EventServices } from "./pump.ts";
import { routesOf } from "./routes.ts";

/** The delay before retrying a failed commit. */
const retryMs = 100;

export class FeedDriver {
  readonly #runtime: Runtime;
  readonly #services: EventServices;
  /**
   * The entities whose events are being forwarded, and whether each has changed in the meantime.
   */
  readonly #busy = new Map<EntityName, boolean>();
  /**
   * The entities whose events cannot be forwarded yet, because the code that chooses their
   * recipients is quarantined.
   */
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

  /** Schedules a check for events to forward, after a commit to an entity that this node leads. */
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
      // A timer lets other work run. A single node commits immediately, so a long feed would block
      // it.
      scheduler.after(type === "ok" ? 0 : retryMs, () => this.#look(name));
    });
  }
}

/** Touches the event feed, which makes the turn forward pending events before it commits. */
function useFeed(draft: Draft): unknown {
  return draft.feed;
}
