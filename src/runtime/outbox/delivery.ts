/**
 * One attempt to deliver the first calls of a lane. On this node, a single call is its own turn's
 * request. To another node it travels as a plain call. All that go to one node at a time share a frame,
 * but each has its own answer, so a slow target holds up no other.
 */
import { plainMetadata, type CallMetadata } from "../../model/call-metadata.ts";
import { LatticeError } from "../../model/error.ts";
import type { NodeId } from "../../model/ids.ts";
import { notInWheel, type DeadlineWheel, type WheelEntry } from "../../platform/deadline-wheel.ts";
import type { OutboxEntry } from "../../state/envelope/outbox.ts";
import type { FailureMessage, ReplyMessage } from "../../wire/messages.ts";
import type { Attempt, Attempts } from "../calls/attempts.ts";
import { errorOf } from "../calls/served-call.ts";
import type { Routes } from "../cluster/routes.ts";
import type { EntityAddress } from "../turns/entity-address.ts";
import type { TurnOutcome } from "../turns/ports.ts";
import type { TurnRequest } from "../turns/turn-request.ts";
import {
  batchOperation,
  decodeAnswer,
  encodeBatch,
  endOfFirst,
  tookEffect,
  unanswered,
  type BatchAnswer,
} from "./batch-messages.ts";
import { BatchRun, type Batch, type BatchServices } from "./batch-run.ts";
import type { Lane } from "./lane.ts";

/** How an attempt has ended. With `retryInMs`, it was not made, which says nothing about its target. */
export type DeliveryEnd = BatchAnswer | { readonly retryInMs: number };

export interface RemoteServices {
  readonly routes: Pick<Routes, "tableId">;
  readonly attempts: Pick<Attempts, "send" | "cancel">;
  readonly wheel: DeadlineWheel;
}

export class Delivery implements Batch, TurnRequest, Attempt, WheelEntry {
  readonly address: EntityAddress;
  /** At least one call. All were numbered by the same writer. */
  readonly calls: readonly OutboxEntry[];
  /** The number of this attempt for the first call, counting from 1. */
  readonly attempt: number;
  /** Whether the first call may have taken effect in an earlier batch. */
  readonly isInDoubt: boolean;
  /** Receives the end of the attempt, once. */
  end: (end: DeliveryEnd) => void;
  // The dispatcher sets these four before the calls leave.
  metadata: CallMetadata = plainMetadata;
  settled = 0;
  retry = false;
  timeoutMs = 0;
  // The other fields of `TurnRequest` and `WheelEntry`.
  readonly operation: string;
  readonly input: Uint8Array;
  readonly received: number;
  readonly degradedAllowed = false;
  readonly seen = undefined;
  readonly trigger = undefined;
  arrivedAt = -Infinity;
  deadlineAt = Infinity;
  wheelTick = notInWheel;
  wheelNext: WheelEntry | undefined = undefined;
  wheelPrevious: WheelEntry | undefined = undefined;
  #remote: RemoteServices | undefined = undefined;
  #remoteId = 0;

  constructor(lane: Lane, calls: readonly OutboxEntry[], end: Delivery["end"]) {
    this.address = lane.target;
    this.calls = calls;
    this.attempt = lane.attempt;
    this.isInDoubt = lane.isInDoubt;
    this.end = end;
    const first = calls[0]!;
    this.operation = first.operation;
    this.input = first.input;
    // A lane delivers in order, so all its earlier calls are over.
    this.received = first.number;
  }

  runHere(services: BatchServices): void {
    if (this.calls.length > 1) return new BatchRun(services, this, this.end).start();
    this.arrivedAt = services.platform.clock.now();
    this.deadlineAt = this.arrivedAt + this.timeoutMs;
    services.turns.submit(this);
  }

  settle(outcome: TurnOutcome): void {
    if (outcome.type === "ok") this.end(tookEffect);
    else this.end(outcome.type === "failed" ? endOfFirst(outcome.error) : unanswered(0));
  }

  sendTo(node: NodeId, remote: RemoteServices): void {
    const { address, calls } = this;
    const call = {
      type: "call",
      id: 0,
      partition: address.partition,
      tableId: remote.routes.tableId >>> 0,
      hop: 1,
      functionName: address.functionName,
      key: address.key,
      operation: calls.length > 1 ? batchOperation : this.operation,
      metadata: this.metadata,
      timeoutMs: Math.ceil(this.timeoutMs),
      received: this.received,
      settled: this.settled,
      order: undefined,
      retry: this.retry,
      degradedAllowed: false,
      piped: false,
      seen: undefined,
      input: calls.length > 1 ? encodeBatch(calls) : this.input,
    } as const;
    const id = remote.attempts.send(node, call, this);
    if (id === undefined) return;
    this.#remote = remote;
    this.#remoteId = id;
    remote.wheel.add(this, this.timeoutMs);
  }

  answered(message: ReplyMessage | FailureMessage): void {
    this.#remote?.wheel.cancel(this);
    this.end(this.#answerOf(message));
  }

  #answerOf(message: ReplyMessage | FailureMessage): BatchAnswer {
    const { length } = this.calls;
    if (message.type === "reply") return length > 1 ? decodeAnswer(message.value) : tookEffect;
    const { code, indeterminate } = message;
    if (length > 1 || code === "late" || code === "early" || code === "degraded_offered")
      return unanswered(indeterminate ? length : 0);
    return endOfFirst(errorOf(message, code, this.address));
  }

  linkLost(): void {
    this.#remote?.wheel.cancel(this);
    this.end(unanswered(this.calls.length));
  }

  expire(): void {
    this.#remote!.attempts.cancel(this.#remoteId);
    const error = new LatticeError("deadline_exceeded", "its target did not answer in time");
    this.end({ ends: [error], runCount: this.calls.length });
  }
}
