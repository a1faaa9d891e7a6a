/**
 * Loads what a few calls that came together will need into the processor's caches, before the first
 * of them runs.
 *
 * A call to one of many entities waits for memory about ten times, each time for an address that
 * the last fetch returned. Here each step is done for all these calls before the next step.
 * These fetches are independent, so their waits overlap ("group prefetching": Chen, Ailamaki,
 * Gibbons, Mowry, Improving Hash Join Performance through Prefetching, ICDE 2004).
 */
import type { EntityAddress, ServedEntity } from "../turns/entity-address.ts";
import type { Metering } from "../metering/metering.ts";
import type { CallMessage } from "../../wire/messages.ts";
import type { Addresses } from "./addresses.ts";

export class Prefetch {
  readonly #addresses: Addresses;
  readonly #metering: Pick<Metering, "prefetch">;
  readonly #found: (EntityAddress | undefined)[] = [];
  readonly #served: ServedEntity[] = [];
  /**
   * A meaningless sum of the prefetched values, which keeps the compiler from removing the reads.
   */
  sum = 0;

  constructor(addresses: Addresses, metering: Pick<Metering, "prefetch">) {
    this.#addresses = addresses;
    this.#metering = metering;
  }

  /**
   * Prefetches the calls' data and returns their cached addresses. The next `run` reuses the array.
   */
  run(calls: readonly CallMessage[]): readonly (EntityAddress | undefined)[] {
    const found = this.#found;
    found.length = 0;
    for (const call of calls) found.push(this.#addresses.known(call));
    let sum = 0;
    for (const address of found) if (address !== undefined) sum += address.partition;
    for (const address of found) if (address !== undefined) sum += this.#metering.prefetch(address);
    this.sum = sum + this.#prefetchEntities(found);
    return found;
  }

  #prefetchEntities(addresses: readonly (EntityAddress | undefined)[]): number {
    const served = this.#served;
    served.length = 0;
    for (const address of addresses) {
      const opened = address?.opened;
      if (opened?.isServed === true) served.push(opened);
    }
    let sum = 0;
    for (const { entity } of served) sum += entity.incarnation;
    for (const opened of served) sum += opened.prefetch();
    for (const { entity } of served) sum += entity.prefetch();
    return sum;
  }
}
