/**
 * Runs a batch of sends at their target. Each call is a turn of its own, which begins as soon as
 * the one before it has run, without waiting for copies. The rules are in `README.md`.
 */
import { assert } from "../../model/assert.ts";
import { metadataOfSend, type CallMetadata } from "../../model/call-metadata.ts";
import type { LatticeError } from "../../model/error.ts";
import type { NodeId } from "../../model/ids.ts";
import { limits } from "../../model/limits.ts";
import type { Platform } from "../../platform/platform.ts";
import type { CallMessage } from "../../wire/messages.ts";
import { emptyReply } from "../calls/newest-read.ts";
import type { CallUnderWay } from "../calls/served-call.ts";
import type { InternalOperation } from "../operations.ts";
import type { EntityAddress } from "../turns/entity-address.ts";
import type { TurnOutcome } from "../turns/ports.ts";
import type { SubmittedTurn, TurnBatch, TurnRequest } from "../turns/turn-request.ts";
import type { Turns } from "../turns/turns.ts";
import { decodeBatch, encodeAnswer, type BatchAnswer, type BatchedCall } from "./batch-messages.ts";
import { isFinal } from "./redelivery.ts";

/**
 * How long a batch goes on beginning calls. Its sender then hears of the progress and sends the
 * rest again, so slow handlers do not use up the time of the calls behind them.
 */
const beginsForMs = 100;
/** With this many calls in flight on a node, batches end early to leave room for other callers. */
const inFlightMax = limits.callsPerNodeMax / 2;

export interface BatchServices {
  readonly platform: Pick<Platform, "clock">;
  readonly turns: Pick<Turns, "submit" | "placedCount">;
}

/** Calls from one key to another. `metadata` is that of the first. */
export interface Batch extends Pick<CallMessage, "metadata" | "settled" | "retry" | "timeoutMs"> {
  readonly address: EntityAddress;
  readonly calls: readonly BatchedCall[];
}

export class BatchRun implements TurnBatch, CallUnderWay {
  readonly #services: BatchServices;
  readonly #batch: Batch;
  readonly #done: (answer: BatchAnswer) => void;
  readonly #arrivedAt: number;
  /** The outcome of each submitted call, once it has one. */
  readonly #outcomes: (TurnOutcome | undefined)[] = [];
  #runCount = 0;
  #settledCount = 0;
  #latest: SubmittedTurn | undefined;
  #leadership: object | undefined;
  /** The number of the first refused call, whose record the later calls must keep (rule B4). */
  #firstRefused: number | undefined;
  #isSubmitting = false;
  /** Whether no further call is submitted. */
  #isClosed = false;
  isOver = false;

  /** @param done gets the answer once, possibly before `start` returns */
  constructor(services: BatchServices, batch: Batch, done: (answer: BatchAnswer) => void) {
    this.#services = services;
    this.#batch = batch;
    this.#done = done;
    this.#arrivedAt = services.platform.clock.now();
  }

  start(): void {
    this.#goOn();
  }

  cancel(): void {
    this.#isClosed = true;
    if (this.#runCount < this.#outcomes.length) this.#latest?.cancel();
    this.#answerIfOver();
  }

  mayBegin(leadership: object): boolean {
    this.#leadership ??= leadership;
    return leadership === this.#leadership;
  }

  ran(error: LatticeError | undefined): void {
    if (error !== undefined) {
      this.#firstRefused ??= this.#batch.calls[this.#runCount]!.number;
      if (!isFinal(error)) this.#isClosed = true;
    }
    this.#runCount += 1;
    if (!this.#isSubmitting) this.#goOn();
  }

  /** Submits calls for as long as each runs at once. One that has to wait continues in `ran`. */
  #goOn(): void {
    const { clock } = this.#services.platform;
    this.#isSubmitting = true;
    while (!this.#isClosed && this.#runCount === this.#outcomes.length) {
      const now = clock.now();
      if (this.#hasRunEnough(now)) this.#isClosed = true;
      else this.#submit(now);
    }
    this.#isSubmitting = false;
    this.#answerIfOver();
  }

  #hasRunEnough(now: number): boolean {
    if (this.#runCount === this.#batch.calls.length) return true;
    if (this.#runCount === 0) return false;
    return now - this.#arrivedAt > beginsForMs || this.#services.turns.placedCount >= inFlightMax;
  }

  #submit(now: number): void {
    const { address, calls, metadata, settled, retry, timeoutMs } = this.#batch;
    const index = this.#outcomes.push(undefined) - 1;
    const call = calls[index]!;
    assert(index === this.#runCount, "B1: a call begins when the one before it has run");
    const request: TurnRequest = {
      address,
      operation: call.operation,
      input: call.input,
      metadata: index === 0 ? metadata : metadataOf(call, metadata),
      received: this.#firstRefused ?? call.number,
      settled,
      retry,
      degradedAllowed: false,
      seen: undefined,
      trigger: undefined,
      arrivedAt: now,
      deadlineAt: this.#arrivedAt + timeoutMs,
      settle: (outcome) => this.#settle(index, outcome),
      batch: this,
    };
    // The call may fail inside `submit`, which must not cancel the one before it.
    this.#latest = undefined;
    this.#latest = this.#services.turns.submit(request);
  }

  #settle(index: number, outcome: TurnOutcome): void {
    assert(
      this.#outcomes[index] === undefined,
      "B5: a call has one outcome, and the answer waits for all",
    );
    this.#outcomes[index] = outcome;
    this.#settledCount += 1;
    // A call that was turned away before it ran has left no record, so none may follow it.
    if (index >= this.#runCount || !isEnd(outcome)) this.cancel();
    else this.#answerIfOver();
  }

  #answerIfOver(): void {
    if (this.isOver || !this.#isClosed || this.#settledCount < this.#outcomes.length) return;
    this.isOver = true;
    const ends: (LatticeError | undefined)[] = [];
    for (const outcome of this.#outcomes as TurnOutcome[]) {
      if (outcome.type === "ok") ends.push(undefined);
      else if (outcome.type === "failed") ends.push(outcome.error);
      if (!isEnd(outcome)) break;
    }
    this.#done({ ends, runCount: this.#runCount });
  }
}

export interface ServingServices extends BatchServices {
  readonly self: NodeId;
  /** Adds the calls of a batch that has arrived to the node's count of served calls. */
  readonly countServed: (count: number) => void;
}

/** The operation that runs the batches of other nodes. */
export function serveBatches(services: ServingServices): InternalOperation {
  return {
    runsOn: "key",
    serve: ({ id, input, metadata, settled, retry, timeoutMs }, address, origin) => {
      const batch = { address, calls: decodeBatch(input), metadata, settled, retry, timeoutMs };
      const run = new BatchRun(services, batch, (answer) => {
        services.countServed(answer.ends.length);
        origin.done(id);
        const value = encodeAnswer(answer);
        origin.answer(Object.assign(emptyReply(id, services.self), { value }));
      });
      run.start();
      return run.isOver ? undefined : run;
    },
  };
}

/** Derives the metadata of a later call in a batch from that of the first. */
function metadataOf(call: BatchedCall, first: CallMetadata): CallMetadata {
  const name = { caller: first.caller, number: call.number, path: "", endsAt: first.endsAt };
  return metadataOfSend(name, call, first);
}

/** Whether a call took effect or was refused for good. */
function isEnd(outcome: TurnOutcome): boolean {
  return outcome.type === "ok" || (outcome.type === "failed" && isFinal(outcome.error));
}
