/**
 * Adapts a call that arrived over a connection into a request for a turn. One class serves all
 * senders, so that the hot path stays monomorphic.
 */
import { noBytes } from "../../model/empty.ts";
import type { CallMetadata } from "../../model/call-metadata.ts";
import type { NodeId } from "../../model/ids.ts";
import type { LogPosition } from "../../model/log-position.ts";
import type { Principal } from "../../model/principal.ts";
import { distinctReason, LatticeError, type ErrorCode } from "../../model/error.ts";
import { dataToSend, detailsOfData } from "../../model/inner-refusal.ts";
import { decodeValue, encodeValue } from "../../codec/value-bytes.ts";
import type { Value } from "../../model/value.ts";
import type { EntityAddress } from "../turns/entity-address.ts";
import type { TurnOutcome } from "../turns/ports.ts";
import type { SubmittedTurn, TurnRequest } from "../turns/turn-request.ts";
import {
  replyFlags,
  type CallMessage,
  type CallOrder,
  type FailureMessage,
  type ReplyMessage,
} from "../../wire/messages.ts";

/** Where a call came from, and where its answer goes. */
export interface Origin {
  /** The node that the call came from, or "" for a client. */
  readonly node: NodeId;
  /** The principal of a client. */
  readonly principal?: Principal | undefined;
  answer(message: ReplyMessage | FailureMessage): void;
  /** Marks a call as finished, so that it no longer counts as in flight. */
  done(id: number): void;
  /** As in `TurnRequest`. */
  noteFailure?(): boolean;
}

/** A call that its sender may still cancel. */
export interface CallUnderWay {
  cancel(): void;
  /** Whether the call is certain to have changed nothing so far. Absent if it cannot tell. */
  hasNoEffect?(): boolean | Promise<boolean>;
}

export const earlyReason = "an earlier call of this client to the key has not run yet";

/** Where and when a call is served. */
export interface ServedAt {
  readonly address: EntityAddress;
  readonly origin: Origin;
  readonly self: NodeId;
  readonly now: number;
}

export class ServedCall implements TurnRequest {
  readonly address: EntityAddress;
  readonly arrivedAt: number;
  readonly operation: string;
  readonly input: Uint8Array;
  readonly metadata: CallMetadata;
  readonly trigger = undefined;
  readonly received: number;
  readonly settled: number;
  readonly order: CallOrder | undefined;
  readonly retry: boolean;
  readonly degradedAllowed: boolean;
  readonly seen: LogPosition | undefined;
  readonly #id: number;
  readonly #hop: number;
  readonly #timeoutMs: number;
  readonly #self: NodeId;
  readonly #origin: Origin;
  turn: SubmittedTurn | undefined = undefined;
  isOver = false;

  /** Does not keep the message. V8 would come to allocate those in the old generation, where they keep their frames alive. */
  constructor(call: CallMessage, { address, origin, self, now }: ServedAt) {
    this.address = address;
    this.arrivedAt = now;
    this.operation = call.operation;
    this.input = call.input;
    this.metadata = call.metadata;
    this.received = call.received;
    this.settled = call.settled;
    this.order = call.order;
    this.retry = call.retry;
    this.degradedAllowed = call.degradedAllowed;
    this.seen = call.seen;
    this.#id = call.id;
    this.#hop = call.hop;
    this.#timeoutMs = call.timeoutMs;
    this.#self = self;
    this.#origin = origin;
  }

  get isRemote(): boolean {
    return this.#origin.node !== this.#self;
  }
  get connection(): object | undefined {
    return this.#origin.node === "" ? this.#origin : undefined;
  }
  get deadlineAt(): number {
    return this.arrivedAt + this.#timeoutMs;
  }

  /** Cancels the call because its caller has stopped waiting. */
  cancel(): void {
    this.turn?.cancel();
  }

  hasNoEffect(): boolean | Promise<boolean> {
    return !this.retry && (this.turn?.hasNoEffect?.() ?? false);
  }

  noteFailure(): boolean {
    return this.#origin.noteFailure?.() === true;
  }

  settle(outcome: TurnOutcome): void {
    this.isOver = true;
    this.#origin.done(this.#id);
    switch (outcome.type) {
      case "ok":
        this.#origin.answer({
          type: "reply",
          id: this.#id,
          flags:
            (outcome.degraded ? replyFlags.degraded : 0) |
            (outcome.synced ? replyFlags.synced : 0) |
            (outcome.fromDedupe ? replyFlags.fromDedupe : 0) |
            (outcome.seen.length > 0 ? replyFlags.seen : 0),
          copies: outcome.copies,
          hops: this.#hop,
          node: this.#self,
          seen: outcome.seen,
          value: outcome.value,
        });
        return;
      case "failed":
        this.#origin.answer(failureOf(this.#id, outcome.error, this.#self));
        return;
      case "degraded_offered":
        this.#origin.answer(
          notRun({
            id: this.#id,
            code: outcome.type,
            node: this.#self,
            message: "no majority of the owners is reachable",
          }),
        );
        return;
      case "early":
        this.#origin.answer(
          notRun({ id: this.#id, code: outcome.type, node: this.#self, message: earlyReason }),
        );
        return;
      case "late":
        this.#origin.answer(lateFailure(this.#id, outcome.time, this.#self));
    }
  }
}

/**
 * Builds the `late` failure for a call whose deadline is not acceptable at `time`, the current
 * cluster time. The failure carries that time, so that the caller can compute a new deadline.
 */
export function lateFailure(id: number, time: number, node: NodeId): FailureMessage {
  return notRun(
    {
      id,
      code: "late",
      message: "its time ran out before the node could read it, or the caller's clock is far off",
      node,
    },
    encodeValue(time),
  );
}

/**
 * Builds a failure message for a call that did not run. Such a failure is meant for the caller's
 * retry logic rather than for the application.
 */
function notRun(
  failure: Pick<FailureMessage, "id" | "code" | "message" | "node">,
  data: Uint8Array = noBytes,
): FailureMessage {
  const nothing = { indeterminate: false, retryAfterMs: 0, primary: "", call: "" };
  return { type: "failure", ...failure, ...nothing, data };
}

/** Reads the refusing node's cluster time from a `late` failure. */
export function timeToldBy({ data }: FailureMessage): number {
  const time = decodeValue(data);
  return typeof time === "number" ? time : 0;
}

/** Converts a failure message, whose code is `code`, back into the error of a call to a key. */
export function errorOf(
  failure: FailureMessage,
  code: ErrorCode,
  { functionName, key }: EntityAddress,
): LatticeError {
  return new LatticeError(code, failure.message, {
    indeterminate: failure.indeterminate,
    node: failure.node,
    reason: failure.reason,
    function: functionName,
    key,
    call: failure.call === "" ? undefined : failure.call,
    ...(failure.retryAfterMs > 0 ? { retryAfterMs: failure.retryAfterMs } : {}),
    ...(failure.data.length > 0 ? detailsOfData(code, decodeValue(failure.data)) : {}),
  });
}

/** Converts an error into the failure message for call `id`. */
export function failureOf(
  id: number,
  error: LatticeError,
  node: NodeId,
  primary: NodeId = "",
): FailureMessage {
  const data = dataToSend(error);
  return {
    type: "failure",
    id,
    code: error.code,
    message: error.message,
    indeterminate: error.indeterminate,
    retryAfterMs: error.retryAfterMs ?? 0,
    node,
    primary,
    call: error.call ?? "",
    data: data === undefined ? noBytes : encodeValue(data as Value),
    ...distinctReason(error),
  };
}
