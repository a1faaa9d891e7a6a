/**
 * A chain of calls (`pipe`): runs the first remaining stage, and once that is committed, calls the
 * next one with the stages that are left, and passes its answer back. So a chain goes from primary
 * to primary, and the answer takes the same way back.
 *
 *     caller ─▶ stage 1 ─▶ stage 2 ─▶ stage 3
 *        ◀────────┴─────────┴──────────┘
 *
 * The name of the next call is derived from this one's, as with asks: a repeated stage is answered
 * from the dedupe table and repeats the same next call, which is answered the same way. The turn is
 * over by then, so a chain locks nothing while it waits.
 */
import { decodeValue, encodeValue } from "../../codec/value-bytes.ts";
import type { EntityAddress } from "../turns/entity-address.ts";
import type { Registry, RegisteredOperation } from "../registry/registry.ts";
import { noBytes, noop } from "../../model/empty.ts";
import { metadataOfStage } from "../../model/call-metadata.ts";
import { afterEffects, LatticeError } from "../../model/error.ts";
import type { NodeId } from "../../model/ids.ts";
import { limits } from "../../model/limits.ts";
import { newestPositions } from "../../model/log-position.ts";
import type { Value } from "../../model/value.ts";
import type { Clock } from "../../platform/platform.ts";
import {
  replyFlags,
  type CallMessage,
  type FailureMessage,
  type ReplyMessage,
} from "../../wire/messages.ts";
import type { AddressCache } from "./address-cache.ts";
import type { NodeCallEnd, NodeCallRequest, StageName } from "./node-call-request.ts";
import { failureOf, type CallUnderWay, type Origin } from "./served-call.ts";

/** Makes the remaining calls (stages) of a `pipe` chain. */
export interface StageCaller {
  /** Makes a call; `done` is called once. */
  call(
    request: NodeCallRequest,
    done: (end: NodeCallEnd) => void,
  ): { cancel(error: LatticeError): void };
  /**
   * Derives the deduplication identity of the next call (stage) in a `pipe` chain from that of the
   * current call.
   */
  nextStage(stage: CallMessage, timeoutMs: number): StageName;
}

interface PipesOptions {
  readonly self: NodeId;
  readonly clock: Clock;
  readonly registry: Registry;
  readonly addresses: AddressCache;
  readonly caller: StageCaller;
  /** Runs one stage of a pipe as a separate call. */
  readonly run: (call: CallMessage, origin: Origin) => CallUnderWay | undefined;
}

interface PipedCallOptions extends PipesOptions {
  readonly passedOn: () => void;
}

export class Pipes {
  readonly #options: PipedCallOptions;
  /**
   * The number of times that this node has passed a result on to the next call in a `pipe` chain.
   */
  passedOnCount = 0;

  constructor(options: PipesOptions) {
    this.#options = { ...options, passedOn: () => (this.passedOnCount += 1) };
  }

  /**
   * Runs the first remaining call of a `pipe` chain, and reports the whole chain's outcome to
   * `origin`, once.
   */
  begin(call: CallMessage, address: EntityAddress, origin: Origin): CallUnderWay | undefined {
    const { registry, addresses, self } = this.#options;
    try {
      const { input, stages, at } = stagesOf(call);
      const [here, next, ...rest] = [firstOf(call), ...stages].map((stage) => {
        if (origin.node === "") registry.checkForClients(stage.functionName, stage.operation);
        const operation = registry.operation(stage.functionName, stage.operation);
        if (operation.isQuery || operation.function.isStateless) throw noStage(stage);
        addresses.of(stage.functionName, stage.key);
        return { ...stage, operation };
      });
      const piped = new PipedCall(
        { call, address, origin, input, at, here: here!, next: next!, rest },
        this.#options,
      );
      piped.start();
      return piped.isOver ? undefined : piped;
    } catch (error) {
      if (!(error instanceof LatticeError)) throw error;
      origin.done(call.id);
      origin.answer(failureOf(call.id, error, self));
      return undefined;
    }
  }
}

interface Stage {
  readonly functionName: string;
  readonly key: string;
  readonly operation: string;
}

interface KnownStage extends Omit<Stage, "operation"> {
  readonly operation: RegisteredOperation;
}

interface PipedCallParts {
  readonly call: CallMessage;
  readonly address: EntityAddress;
  readonly origin: Origin;
  readonly input: Value | undefined;
  /** The position of this call in its whole `pipe` chain, counted from 1. */
  readonly at: number;
  readonly here: KnownStage;
  readonly next: KnownStage;
  /** The pipe's remaining stages after the next one. */
  readonly rest: readonly KnownStage[];
}

class PipedCall implements CallUnderWay {
  readonly #parts: PipedCallParts;
  readonly #options: PipedCallOptions;
  readonly #arrivedAt: number;
  #underWay: (() => void) | undefined;
  isOver = false;

  constructor(parts: PipedCallParts, options: PipedCallOptions) {
    this.#parts = parts;
    this.#options = options;
    this.#arrivedAt = options.clock.now();
  }

  start(): void {
    const { call, input, origin } = this.#parts;
    const stage: CallMessage = {
      ...call,
      piped: false,
      input: bytesOf(input),
    };
    const answer = (end: ReplyMessage | FailureMessage): void => {
      this.#stageEnded(end);
    };
    const running = this.#options.run(stage, { node: origin.node, answer, done: noop });
    if (running !== undefined && !this.isOver && this.#underWay === undefined) {
      this.#underWay = () => {
        running.cancel();
      };
    }
  }

  cancel(): void {
    this.#underWay?.();
  }

  #stageEnded(end: ReplyMessage | FailureMessage): void {
    if (end.type === "reply") {
      this.#goOn(end);
      return;
    }
    const { at, rest, here } = this.#parts;
    this.#settle(titled(here, at, at + 1 + rest.length, end));
  }

  #goOn(reply: ReplyMessage): void {
    const { call, next, rest, at } = this.#parts;
    const { clock, caller, passedOn } = this.#options;
    const { metadata } = call;
    const timeoutMs = Math.max(1, call.timeoutMs - (clock.now() - this.#arrivedAt));
    const name = caller.nextStage(call, timeoutMs);
    passedOn();
    const nextCall = caller.call(
      {
        functionName: next.functionName,
        key: next.key,
        operation: next.operation.name,
        isQuery: false,
        isPiped: rest.length > 0,
        input: rest.length === 0 ? reply.value : pipedInput(reply.value, rest, at + 1),
        timeoutMs,
        metadata: metadataOfStage(name, metadata),
        numbers: name.numbers,
        isRetry: call.retry,
        session: metadata.inSession ? unseenSession : undefined,
      },
      (end) => {
        this.#ended(reply, end);
      },
    );
    this.#underWay = () => {
      const text = "cancelled by its caller; earlier stages took effect";
      nextCall.cancel(new LatticeError("cancelled", text, { indeterminate: true }));
    };
  }

  /**
   * Answers the caller of a `pipe` chain by combining this call's reply with the outcome of the
   * later calls in the chain.
   */
  #ended(reply: ReplyMessage, end: NodeCallEnd): void {
    const { call, rest, next, at } = this.#parts;
    if (end.type === "failed") {
      const failure = this.#failureOf(afterEffects(end.error));
      // Later stages add their own title.
      if (rest.length > 0) this.#settle(failure);
      else this.#settle(titled(next, at + 1, at + 1, failure));
      return;
    }
    const seen = newestPositions([...(reply.seen ?? []), ...(end.seen ?? [])]);
    this.#settle({
      ...reply,
      id: call.id,
      flags: reply.flags | (end.degraded ? replyFlags.degraded : 0),
      copies: Math.min(reply.copies, end.copies),
      node: end.node,
      seen,
      value: end.value,
    });
  }

  /**
   * Converts the error of a later call in a `pipe` chain into a failure message. Unless the chain
   * is deduplicated, the failure must not be retryable: the current call has taken effect, and a
   * retry would repeat it.
   */
  #failureOf(error: LatticeError): FailureMessage {
    const { id, metadata } = this.#parts.call;
    const failure = failureOf(id, error, this.#options.self);
    if (metadata.caller !== "" || !error.retryable) return failure;
    return { ...failure, code: "indeterminate", indeterminate: true };
  }

  #settle(end: ReplyMessage | FailureMessage): void {
    if (this.isOver) return;
    this.isOver = true;
    const { origin, call } = this.#parts;
    origin.done(call.id);
    origin.answer({ ...end, id: call.id });
  }
}

const unseenSession = { seenOf: (): undefined => undefined, note: noop };

/**
 * Checks that a client may call the later stages of its pipe. This must precede forwarding, because
 * the node that runs a stage trusts the sending node.
 * @throws LatticeError `not_found` for an internal operation, `invalid_argument`
 */
export function checkStagesForClients(call: CallMessage, registry: Registry): void {
  for (const { functionName, operation } of stagesOf(call).stages) {
    registry.checkForClients(functionName, operation);
  }
}

/**
 * Decodes a piped call into the current stage's input, its number `at` (from 1), and the later
 * stages.
 * @throws LatticeError `invalid_argument`
 */
export function stagesOf(call: Pick<CallMessage, "input">): {
  readonly input: Value | undefined;
  readonly stages: readonly Stage[];
  readonly at: number;
} {
  const {
    input,
    then,
    at = 1,
  } = recordOf(call.input.length === 0 ? null : decodeValue(call.input));
  const isList = Array.isArray(then) && then.length > 0;
  const isPlaced = typeof at === "number" && Number.isInteger(at) && at >= 1;
  if (!isList || !isPlaced || at + then.length > limits.callDepthMax) throw malformed();
  const stages = then.map((stage) => {
    const [functionName, key, operation] = Array.isArray(stage) ? (stage as readonly Value[]) : [];
    if (typeof functionName !== "string" || typeof key !== "string") throw malformed();
    if (typeof operation !== "string") throw malformed();
    return { functionName, key, operation };
  });
  return { input, stages, at };
}

function recordOf(value: Value): Readonly<Record<string, Value>> {
  const isRecord = typeof value === "object" && value !== null && !Array.isArray(value);
  if (!isRecord || value instanceof Uint8Array) throw malformed();
  return value as Readonly<Record<string, Value>>;
}

function pipedInput(value: Uint8Array, rest: readonly KnownStage[], at: number): Uint8Array {
  const then = rest.map(({ functionName, key, operation }) => [functionName, key, operation.name]);
  return encodeValue(value.length === 0 ? { then, at } : { input: decodeValue(value), then, at });
}

/** Prefixes an error message with the number and name of the pipe stage that failed. */
function titled(
  stage: KnownStage,
  at: number,
  count: number,
  failure: FailureMessage,
): FailureMessage {
  const { message, reason = message } = failure;
  const name = `${stage.functionName}/${stage.key} ${stage.operation.name}`;
  return { ...failure, reason, message: `stage ${at} of ${count} (${name}): ${message}` };
}

function firstOf({ functionName, key, operation }: CallMessage): Stage {
  return { functionName, key, operation };
}

function bytesOf(input: Value | undefined): Uint8Array {
  return input === undefined ? noBytes : encodeValue(input);
}

function malformed(): LatticeError {
  const stages = `2 … ${limits.callDepthMax} stages`;
  return new LatticeError("invalid_argument", `a chain of calls is made of ${stages} by pipe()`);
}

function noStage({ functionName, key, operation }: Stage): LatticeError {
  return new LatticeError(
    "invalid_argument",
    `${functionName}/${key} ${operation}: every stage of a chain must be a handler of a function with state; ` +
      "nothing took effect",
    { function: functionName, key },
  );
}
