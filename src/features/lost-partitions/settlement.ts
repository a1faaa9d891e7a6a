/**
 * What a recovery does with the calls that may have arrived before, and the counts that `forget`
 * prints. Such a call is kept as a failed send if its key has room, and is delivered otherwise, so
 * that a recovery drops nothing.
 */
import type { Entity } from "../../state/entity.ts";
import { parkedBytes, parkedBytesMax } from "../../state/envelope/parked-sends.ts";
import type { SendRequest } from "../../state/envelope/send.ts";
import type { Deliveries } from "../../views/recovery.ts";
import { followerOfRelay, relayFunction } from "../events/messages.ts";

/** A recovery leaves half of a key's store free, so that the key can go on sending. */
const filledBytesMax = parkedBytesMax / 2;

/** Takes room for all of some calls or for none, and returns whether the caller must now park them. */
export type Reserve = (calls: readonly SendRequest[]) => boolean;

export class Settlement {
  /** The number of calls that may have arrived, and are kept as failed sends. */
  parkedCount = 0;
  /** The calls that may have arrived, and are delivered for lack of room. */
  readonly overflow = new Tally();

  /** Returns the function that hands out the room among a key's failed sends. */
  roomAt(entity: Entity | undefined): Reserve {
    let freeBytes = filledBytesMax - (entity?.outbox.parked.bytes ?? 0);
    return (calls) => {
      const bytes = calls.reduce((sum, call) => sum + parkedBytes(call), 0);
      if (bytes > Math.max(0, freeBytes)) return false;
      freeBytes -= bytes;
      this.parkedCount += calls.length;
      return true;
    };
  }
}

/** Counts calls, and collects the functions that get them. */
class Tally {
  #count = 0;
  readonly #functions = new Set<string>();

  add({ functionName, key }: SendRequest, count = 1): void {
    this.#count += count;
    this.#functions.add(functionName === relayFunction ? followerOfRelay(key) : functionName);
  }

  /** Returns the sum of these calls and earlier ones, if there are any. */
  plus(earlier: Deliveries | undefined): Deliveries | undefined {
    if (this.#count === 0) return earlier;
    const { count = 0, functions = [] } = earlier ?? {};
    return {
      count: count + this.#count,
      functions: [...new Set([...functions, ...this.#functions])].sort(),
    };
  }
}
