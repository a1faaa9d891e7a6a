/**
 * Holds back the timers of `ctx.whileConnected` while their clients are there. Every second it looks
 * for each client among this node's connections, and asks the other nodes for the rest. Nothing is
 * committed for a client that stays; a new primary begins the time of grace anew.
 *
 * It counts rounds and not time, so a pause of this node makes no client leave.
 */
import type { EntityName } from "../../model/ids.ts";
import type { Timers } from "../../platform/platform.ts";
import { isSameTimer, type EntityTimer } from "../../state/envelope/timers.ts";
import type { NodeRequests } from "../../runtime/calls/node-requests.ts";

export const leaseRoundMs = 1_000;
const presentOperation = "(present)";

/** The id of a client, and that of its principal. */
type Holder = readonly [client: string, principal: string];

export interface LeasesOptions {
  /** Closed when the node stops. */
  readonly timers: Pick<Timers, "after">;
  readonly requests: NodeRequests;
  /** Whether the client is connected to this node. */
  readonly isHere: (...holder: Holder) => boolean;
  /** A lease of this entity has run out. */
  readonly lapsed: (name: EntityName) => void;
}

interface Lease {
  readonly timer: EntityTimer;
  /** Rounds in a row in which nobody had its client. */
  missedCount: number;
}

interface Leaseholds {
  /** By the id of the timer. */
  readonly leases: ReadonlyMap<string, Lease>;
  /** What `free` was given last, and what it answered if that still holds. */
  readonly timers: readonly EntityTimer[];
  free: readonly EntityTimer[] | undefined;
}

export class Leases {
  readonly #options: LeasesOptions;
  readonly #entities = new Map<EntityName, Leaseholds>();
  #isRunning = false;

  constructor(options: LeasesOptions) {
    this.#options = options;
    options.requests.respondTo(presentOperation, ({ input }) =>
      (input as readonly Holder[]).map((holder) => options.isHere(...holder)),
    );
  }

  /** Takes the committed timers of an entity, and returns those that no client holds back. */
  free(name: EntityName, timers: readonly EntityTimer[]): readonly EntityTimer[] {
    const known = this.#entities.get(name);
    if (known?.timers === timers && known.free !== undefined) return known.free;
    const leases = new Map<string, Lease>();
    const free = timers.filter((timer) => {
      if (timer.lease === undefined) return true;
      const before = known?.leases.get(timer.id);
      const lease = before && isSameTimer(before.timer, timer) ? before : { timer, missedCount: 0 };
      leases.set(timer.id, lease);
      return hasLapsed(lease);
    });
    if (leases.size === 0) this.#entities.delete(name);
    else this.#entities.set(name, { leases, timers, free });
    this.#goOn();
    return free;
  }

  /** This node no longer leads the entity. */
  drop(name: EntityName): void {
    this.#entities.delete(name);
  }

  #goOn(): void {
    if (this.#isRunning || this.#entities.size === 0) return;
    this.#isRunning = true;
    this.#options.timers.after(leaseRoundMs, () => {
      this.#isRunning = false;
      this.#goOn();
      void this.#round();
    });
  }

  async #round(): Promise<void> {
    const { isHere, lapsed } = this.#options;
    const away: (readonly [EntityName, Lease])[] = [];
    for (const [name, { leases }] of this.#entities) {
      for (const lease of leases.values()) {
        if (hasLapsed(lease)) continue;
        if (isHere(...holderOf(lease))) lease.missedCount = 0;
        else away.push([name, lease]);
      }
    }
    if (away.length === 0) return;
    const answers = await this.#askPeers(away.map(([, lease]) => holderOf(lease)));
    const names = new Set<EntityName>();
    for (const [index, [name, lease]] of away.entries()) {
      lease.missedCount = answers.some((found) => found[index]) ? 0 : lease.missedCount + 1;
      if (hasLapsed(lease)) names.add(name);
    }
    for (const name of names) {
      const known = this.#entities.get(name);
      if (known === undefined) continue;
      known.free = undefined;
      lapsed(name);
    }
  }

  #askPeers(input: readonly Holder[]): Promise<(readonly boolean[])[]> {
    const { requests } = this.#options;
    const request = {
      operation: presentOperation,
      functionName: "",
      input,
      timeoutMs: leaseRoundMs,
    };
    const ask = (node: string): Promise<readonly boolean[]> =>
      requests.ask<readonly boolean[]>(node, { ...request, isWanted: () => true }).catch(() => []);
    return Promise.all(requests.peers.map(ask));
  }
}

function holderOf({ timer: { lease, principal = "" } }: Lease): Holder {
  return [lease![0], principal];
}

function hasLapsed({ timer, missedCount }: Lease): boolean {
  return (missedCount - 1) * leaseRoundMs >= timer.lease![1];
}
