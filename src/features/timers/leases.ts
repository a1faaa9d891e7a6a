/**
 * Keeps the timers of `ctx.whileConnected` from firing while their clients are connected. Every
 * second it looks for each client among this node's connections, and asks the other nodes about
 * the rest. The results are not replicated, so a new primary restarts each client's grace period.
 *
 * It counts checks rather than time, so a pause of this node does not make clients seem absent.
 */
import type { EntityName } from "../../model/ids.ts";
import type { Runtime } from "../../runtime/feature.ts";
import type { NodeRequest, RequestName } from "../../runtime/operations.ts";
import { isSameTimer, type EntityTimer } from "../../state/envelope/timers.ts";

const leaseRoundMs = 1_000;
export const presentOperation: RequestName<readonly Holder[], readonly boolean[]> = "(present)";

/** The holder of a `ctx.whileConnected` lease: a client id and the id of the client's principal. */
type Holder = readonly [client: string, principal: string];

interface Lease {
  readonly timer: EntityTimer;
  /** The number of consecutive checks in which the client was connected to no node. */
  missedCount: number;
}

interface Leaseholds {
  /** The entity's leases, by timer id. */
  readonly leases: ReadonlyMap<string, Lease>;
  /** The timers last passed to `Leases.free`, whose result is cached in `free`. */
  readonly timers: readonly EntityTimer[];
  free: readonly EntityTimer[] | undefined;
}

export class Leases {
  readonly #runtime: Runtime;
  readonly #lapsed: (name: EntityName) => void;
  readonly #entities = new Map<EntityName, Leaseholds>();
  #isRunning = false;

  /** @param lapsed is called when a lease of an entity has run out */
  constructor(runtime: Runtime, lapsed: (name: EntityName) => void) {
    this.#runtime = runtime;
    this.#lapsed = lapsed;
  }

  get isEmpty(): boolean {
    return this.#entities.size === 0;
  }

  /**
   * Updates an entity's leases from its committed timers, and returns the timers that are free to
   * fire. A lease blocks a timer while a client stays connected, so a timer is free if it has no
   * lease or its lease has expired.
   */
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

  /** Forgets the leases of an entity that this node no longer leads. */
  drop(name: EntityName): void {
    this.#entities.delete(name);
  }

  #goOn(): void {
    if (this.#isRunning || this.#entities.size === 0) return;
    this.#isRunning = true;
    this.#runtime.scheduler.after(leaseRoundMs, () => {
      this.#isRunning = false;
      this.#goOn();
      void this.#round();
    });
  }

  async #round(): Promise<void> {
    const away: (readonly [EntityName, Lease])[] = [];
    for (const [name, { leases }] of this.#entities) {
      for (const lease of leases.values()) {
        if (hasLapsed(lease)) continue;
        if (isHere(this.#runtime, holderOf(lease))) lease.missedCount = 0;
        else away.push([name, lease]);
      }
    }
    if (away.length === 0) return;
    const answers = await this.#askPeers(away.map(([, lease]) => holderOf(lease)));
    const names = new Set<EntityName>();
    for (const [index, [name, lease]] of away.entries()) {
      lease.missedCount = answers.some((found) => found?.[index]) ? 0 : lease.missedCount + 1;
      if (hasLapsed(lease)) names.add(name);
    }
    for (const name of names) {
      const known = this.#entities.get(name);
      if (known === undefined) continue;
      known.free = undefined;
      this.#lapsed(name);
    }
  }

  #askPeers(input: readonly Holder[]): Promise<(readonly boolean[] | undefined)[]> {
    const { requests } = this.#runtime;
    const nodes = requests.peers;
    return requests.askAll(presentOperation, input, { nodes, timeoutMs: leaseRoundMs });
  }
}

/** Creates the handler that tells another node which of the listed clients are connected here. */
export function presentClients(
  runtime: Runtime,
): (request: NodeRequest<readonly Holder[]>) => readonly boolean[] {
  return ({ input }) => input.map((holder) => isHere(runtime, holder));
}

function isHere({ caller, clients }: Runtime, [client, principal]: Holder): boolean {
  return client === caller.id || clients.isConnected(client, principal, leaseRoundMs / 2);
}

function holderOf({ timer: { lease, principal = "" } }: Lease): Holder {
  return [lease![0], principal];
}

function hasLapsed({ timer, missedCount }: Lease): boolean {
  return (missedCount - 1) * leaseRoundMs >= timer.lease![1];
}
