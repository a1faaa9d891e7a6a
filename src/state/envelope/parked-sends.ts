/**
 * The sends of an entity that have failed for good, and wait until somebody retries or discards them.
 *
 * A parked send is still the entry of the outbox, with the same id. An entry only moves forward,
 * from pending to parked to removed, and a merge keeps the later stage. A failure is always parked.
 * What bounds the size is that a key makes no new calls to a function whose room is full.
 */
import type { HybridTime } from "../../model/time.ts";
import { SendSet } from "./send-set.ts";
import type { SendId, SendRequest, TimedSend } from "./send.ts";

/** The room for an entity's parked sends to one function, as measured by `parkedBytes`. */
export const parkedBytesMax = 32 * 1024 * 1024;

/** When and why a send failed. */
export interface SendFailure {
  readonly failedAt: HybridTime;
  readonly code: string;
  readonly message: string;
  /** Set if the handler has refused with `ctx.fail`, so that a retry gets a new `ctx.callId`. */
  readonly isRefusal?: true;
}

/**
 * A parked send, or one of the `OldRefusals`. Those lack `failedAt`, and their `hybridTime` is when
 * they were refused.
 */
export type FailedSend = TimedSend &
  SendRequest &
  Partial<SendFailure> &
  Pick<SendFailure, "code" | "message">;

export type ParkedSend = FailedSend & SendFailure;

/**
 * How many failed sends versions up to 0.8.0 have dropped. Both numbers merge by maximum. They stay
 * in a key only because its stored hashes cover them.
 */
export interface Losses {
  readonly total: number;
  readonly acknowledged: number;
}

/** An entity's parked sends. They are immutable, so that clones can share them. */
export class ParkedSends {
  static readonly none = new ParkedSends(SendSet.empty as SendSet<ParkedSend>, new Map(), {
    total: 0,
    acknowledged: 0,
  });
  readonly sends: SendSet<ParkedSend>;
  /** The size of the sends to each function that has any. */
  readonly bytesByFunction: ReadonlyMap<string, number>;
  readonly bytes: number = 0;
  readonly losses: Losses;

  private constructor(
    sends: SendSet<ParkedSend>,
    bytesByFunction: ReadonlyMap<string, number>,
    losses: Losses,
  ) {
    this.sends = sends;
    this.bytesByFunction = bytesByFunction;
    for (const bytes of bytesByFunction.values()) this.bytes += bytes;
    this.losses = losses;
  }

  /** Whether the sends to a function have used up their room. */
  isFullFor(functionName: string): boolean {
    return (
      this.bytes >= parkedBytesMax &&
      (this.bytesByFunction.get(functionName) ?? 0) >= parkedBytesMax
    );
  }

  /** Adds a send. If it failed on both sides of a network partition, the first failure is kept. */
  with(send: ParkedSend): ParkedSends {
    const known = this.sends.get(send);
    if (known !== undefined && !isBefore(send, known)) return this;
    const others = this.without(send);
    return new ParkedSends(others.sends.with(send), others.#bytesWith(send, 1), this.losses);
  }

  without(id: SendId): ParkedSends {
    const send = this.sends.get(id);
    if (send === undefined) return this;
    return new ParkedSends(this.sends.without(id), this.#bytesWith(send, -1), this.losses);
  }

  withLosses({ total, acknowledged }: Losses): ParkedSends {
    if (total === 0) return this;
    return new ParkedSends(this.sends, this.bytesByFunction, {
      total: Math.max(total, this.losses.total),
      acknowledged: Math.max(acknowledged, this.losses.acknowledged),
    });
  }

  /** The sizes after a send is added (1) or removed (−1). */
  #bytesWith(send: SendRequest, sign: 1 | -1): ReadonlyMap<string, number> {
    const all = new Map(this.bytesByFunction);
    const bytes = (all.get(send.functionName) ?? 0) + sign * parkedBytes(send);
    if (bytes === 0) all.delete(send.functionName);
    else all.set(send.functionName, bytes);
    return all;
  }
}

/**
 * The estimated size of a parked send. The error counts as a fixed amount, so that a send which is
 * redelivered and fails again fits into the room that it left.
 */
export function parkedBytes({ key, input }: SendRequest): number {
  return 512 + key.length + input.length;
}

function isBefore(a: SendFailure, b: SendFailure): boolean {
  if (a.failedAt !== b.failedAt) return a.failedAt < b.failedAt;
  if (a.isRefusal !== b.isRefusal) return a.isRefusal === true;
  return a.code === b.code ? a.message < b.message : a.code < b.code;
}
