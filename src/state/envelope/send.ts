/** A call that one entity sends to another, as its outbox keeps it. */
import type { WriterId } from "../../model/ids.ts";
import type { HybridTime } from "../../model/time.ts";

/** Identifies a sent call. */
export interface SendId {
  readonly writer: WriterId;
  /** The send's number, which increases, with gaps, for each sending entity and writer. */
  readonly number: number;
}

/** A call that a turn wants to send. */
export interface SendRequest {
  readonly functionName: string;
  readonly key: string;
  readonly operation: string;
  /** The encoded input, empty for none. */
  readonly input: Uint8Array;
  /** The W3C traceparent of the turn that sent the call, if it has one. */
  readonly trace?: string | undefined;
  /** The principal on whose behalf the call was sent, if any. */
  readonly principal?: string | undefined;
  /** Marks the redelivery of a parked send. Only so many of those are in an outbox at once. */
  readonly wasParked?: true;
}

/** The id of an outgoing call, with the time at which it was sent or rejected. */
export interface TimedSend extends SendId {
  readonly hybridTime: HybridTime;
}

/**
 * Copies only the request fields of an outgoing call, which are the same for every delivery
 * attempt. The request of a parked send, which alone has `failedAt`, is marked `wasParked`.
 */
export function requestOf(sent: SendRequest & { readonly failedAt?: HybridTime }): SendRequest {
  const { functionName, key, operation, input, trace, principal } = sent;
  const request = { functionName, key, operation, input, trace, principal };
  return sent.failedAt === undefined ? request : { ...request, wasParked: true };
}

export function isSameSend(a: SendId, b: SendId): boolean {
  return a.number === b.number && a.writer === b.writer;
}

/** Orders sends by time, then by writer and number. */
export function compareSends(a: TimedSend, b: TimedSend): number {
  return a.hybridTime - b.hybridTime || a.writer - b.writer || a.number - b.number;
}

/** Orders failed sends. An old refusal does not record when it was sent, but the numbers of one writer give the order. */
export function bySendingOrder(a: TimedSend, b: TimedSend): number {
  return a.writer === b.writer ? a.number - b.number : compareSends(a, b);
}
