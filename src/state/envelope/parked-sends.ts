/**
 * The sends of an entity that failed by accident, such as a thrown error or missing code, and now
 * wait for an operator.
 *
 * A parked send is still the entry of the outbox, with the same id. An entry only moves forward,
 * from pending to parked to removed, and a merge keeps the later stage. No merge rule limits the
 * size: the turn that parks a send removes the oldest ones, and counts them.
 */
import type { HybridTime } from "../../model/time.ts";
import type { FailedSend } from "./failed-sends.ts";
import { SendSet } from "./send-set.ts";
import type { SendId, SendRequest } from "./send.ts";

/** The size limit of an entity's parked sends, as measured by `parkedBytes`. */
export const parkedBytesMax = 32 * 1024 * 1024;

/** When and why a send failed. */
export interface SendFailure {
  readonly failedAt: HybridTime;
  readonly code: string;
  readonly message: string;
  /** Set if the handler has refused with `ctx.fail`, so that a retry gets a new `ctx.callId`. */
  readonly isRefusal?: true;
}

export type ParkedSend = FailedSend & SendFailure;

/** Counts the failed sends that were dropped for lack of room. Both numbers merge by maximum. */
export interface Losses {
  readonly total: number;
  /** Those that need no operator: deliberate refusals, and all up to the last acknowledgment. */
  readonly acknowledged: number;
}

/** An entity's parked sends and its losses. They are immutable, so that clones can share them. */
export class ParkedSends {
  static readonly none = new ParkedSends(SendSet.empty as SendSet<ParkedSend>, 0, {
    total: 0,
    acknowledged: 0,
  });
  readonly sends: SendSet<ParkedSend>;
  readonly bytes: number;
  readonly losses: Losses;

  private constructor(sends: SendSet<ParkedSend>, bytes: number, losses: Losses) {
    this.sends = sends;
    this.bytes = bytes;
    this.losses = losses;
  }

  /** The number of dropped sends that no operator has acknowledged. */
  get lostCount(): number {
    return this.losses.total - this.losses.acknowledged;
  }

  get needsOperator(): boolean {
    return this.sends.count > 0 || this.lostCount > 0;
  }

  /** Adds a send. If it failed on both sides of a network partition, the first failure is kept. */
  with(send: ParkedSend): ParkedSends {
    const known = this.sends.get(send);
    if (known !== undefined && !isBefore(send, known)) return this;
    const { sends, bytes } = this.without(send);
    return new ParkedSends(sends.with(send), bytes + parkedBytes(send), this.losses);
  }

  without(id: SendId): ParkedSends {
    const send = this.sends.get(id);
    if (send === undefined) return this;
    return new ParkedSends(this.sends.without(id), this.bytes - parkedBytes(send), this.losses);
  }

  withLosses({ total, acknowledged }: Losses): ParkedSends {
    if (total === 0) return this;
    return new ParkedSends(this.sends, this.bytes, {
      total: Math.max(total, this.losses.total),
      acknowledged: Math.max(acknowledged, this.losses.acknowledged),
    });
  }

  /** The oldest sends, which must be dropped to make room for `added`. */
  evictedBy(added: readonly SendRequest[]): ParkedSend[] {
    let bytes = added.reduce((sum, send) => sum + parkedBytes(send), this.bytes);
    const evicted: ParkedSend[] = [];
    for (const send of this.sends) {
      if (bytes <= parkedBytesMax) break;
      evicted.push(send);
      bytes -= parkedBytes(send);
    }
    return evicted;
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
