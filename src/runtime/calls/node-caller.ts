/**
 * Makes this node's own calls, for its handles, handlers and features. It names each call and
 * registers it with the call engine; `node-call.ts` then takes it to the key's primary.
 */
import { encodeValue } from "../../codec/value-bytes.ts";
import { valueToJson } from "../../codec/value-json.ts";
import { checkStatelessCall } from "../../definition/calling/call-options.ts";
import {
  createHandle,
  mayWrite,
  type Handle,
  type HandleCall,
  type HandleCallee,
  type HandleSource,
} from "../../definition/calling/handle.ts";
import { chainDeadlineMs } from "../../definition/calling/pipe.ts";
import type { Reply } from "../../definition/calling/reply.ts";
import type { AnyFunction } from "../../definition/function-definition.ts";
import { isInternalName } from "../registry/internal-name.ts";
import { plainCopy, resultOf } from "../turns/plain-result.ts";
import type { Ask, AskEnd, AskRequest, Calls } from "../turns/ports.ts";
import { internalOperation } from "../registry/internal-operation.ts";
import { needsKey, type RegisteredOperation } from "../registry/registry.ts";
import { noBytes, noop } from "../../model/empty.ts";
import { metadataOfCall, type CallName } from "../../model/call-metadata.ts";
import { LatticeError } from "../../model/error.ts";
import {
  splitEntityName,
  unconnectedSuffix,
  type EntityName,
  type NodeId,
} from "../../model/ids.ts";
import { checkFunctionName, checkKey, wellFormed } from "../../model/names.ts";
import { checkOptionalValue } from "../../model/value-check.ts";
import type { Value } from "../../model/value.ts";
import { AbortListeners } from "../../platform/abort-listeners.ts";
import { awaitWatches } from "../../platform/await-watches.ts";
import { DeadlineWheel } from "../../platform/deadline-wheel.ts";
import { traced } from "../../platform/traced-call.ts";
import { tokenOf, type SessionPositions } from "../../routing/session-positions.ts";
import { CallEngine } from "../../routing/call-engine.ts";
import type { CallMessage } from "../../wire/messages.ts";
import type { AddressCache } from "./address-cache.ts";
import { NodeCall, type NodeCallServices } from "./node-call.ts";
import type {
  NodeCallEnd,
  NodeCallRequest,
  NodeCallSuccess,
  Numbers,
  StageName,
} from "./node-call-request.ts";

/** The default timeout of internal operations, which have no function to take a deadline from. */
const changeTimeoutMs = 10_000;
const noBehalf: Behalf = {};
const unconnected: Behalf = { isUnconnected: true };
const noNumbers: Numbers = { settled: 0 };

export interface NodeCallerOptions extends Omit<NodeCallServices, "engine" | "wheel"> {
  readonly addresses: AddressCache;
  readonly partitionCount: number;
  readonly watches: Pick<HandleCallee, "watch"> & { readonly syncWatches: () => Promise<unknown> };
}

export class NodeCaller implements Calls {
  /** The caller id that this node puts on its own calls. */
  readonly id: string;
  readonly #options: NodeCallerOptions;
  readonly #engine: CallEngine<NodeCall, NodeId>;
  readonly #services: NodeCallServices;
  readonly #aborts = new AbortListeners();
  #closed = false;

  constructor(options: NodeCallerOptions) {
    const { platform } = options;
    this.#options = options;
    this.#engine = new CallEngine(platform.random, (call) => call.chooseTarget() !== undefined);
    const wheel = new DeadlineWheel(platform.clock, platform.timers);
    this.#services = { ...options, engine: this.#engine, wheel };
    this.id = platform.ids.unique();
  }

  /** Whether this node has synchronized with the cluster's clock. */
  get knowsTime(): boolean {
    return this.#options.clusterClock.isSynchronized;
  }

  /** Converts a call's remaining time into a deadline in cluster time. */
  endAfter(remainingMs: number): number {
    const { clusterClock, platform } = this.#options;
    return Math.ceil(clusterClock.read(platform.clock.now()) + remainingMs);
  }

  /**
   * Creates a typed handle for an entity, like a client's.
   * @param behalf the principal and session for which the handle makes its calls
   */
  handle<F extends AnyFunction>(functionName: string, key: string, behalf = noBehalf): Handle<F> {
    return createHandle<F>(this.sourceOf(functionName, key, behalf));
  }

  /** Returns what makes the calls and watches of a `handle`. */
  sourceOf(functionName: string, key: string, behalf: Behalf): HandleSource {
    checkKey(key);
    const registered = this.#options.registry.find(functionName);
    const { tracer } = this.#options.platform;
    const call = (made: HandleCall): Promise<unknown> => {
      const answer = this.#callFromHandle(made, behalf);
      if (made.options.awaitWatches !== true || !mayWrite(made, registered)) return answer;
      const { platform, watches } = this.#options;
      const caller = { platform, aborts: this.#aborts, syncWatches: watches.syncWatches };
      return awaitWatches(caller, answer, made.options);
    };
    return {
      functionName,
      key,
      operations: registered,
      call: tracer === undefined ? call : traced(tracer, call),
      watch: (watch) => this.#options.watches.watch({ ...watch, principal: behalf.principal }),
    };
  }

  /** Makes a call; `done` is called once. */
  call(request: NodeCallRequest, done: (end: NodeCallEnd) => void): NodeCall {
    const call = this.#prepare(request, done);
    this.#begin(call);
    call.start();
    return call;
  }

  #prepare(request: NodeCallRequest, done: (end: NodeCallEnd) => void): NodeCall {
    const address = this.#options.addresses.of(request.functionName, request.key);
    return new NodeCall(this.#services, request, address, done);
  }

  #begin(call: NodeCall): void {
    this.#engine.begin(call);
    if (this.#closed)
      call.cancel(new LatticeError("unavailable", `${this.#options.self} is leaving`));
  }

  /** Makes a call on behalf of a running handler; `done` is called once. */
  ask(request: AskRequest, done: (end: AskEnd) => void): Ask {
    const { functionName, key, input, metadata, timeoutMs, signal, noteSeen } = request;
    const { registry } = this.#options;
    const operation = isInternalName(request.operation)
      ? internalOperation(registry, functionName, noop, request.operation)
      : registry.operation(functionName, request.operation);
    const { isQuery } = operation;
    const isNamed = metadata.caller !== "" || isQuery || !needsKey(operation);
    return this.callUntil(signal, done, {
      functionName,
      key,
      operation: operation.name,
      isQuery,
      input,
      metadata: isNamed
        ? metadata
        : { ...metadata, ...this.#nextName(timeoutMs, true), path: metadata.path },
      timeoutMs,
      numbers: isNamed ? noNumbers : this.#engine,
      isRetry: false,
      session: noteSeen === undefined ? undefined : { seenOf: unseen, note: noteSeen },
      take: plainCopy,
    });
  }

  /**
   * Runs an internal operation at an entity's primary, and resolves with its result. It takes
   * effect exactly once, or at least once if `isProtected` is false.
   */
  change(
    entity: EntityName,
    operation: string,
    input: Value,
    { isProtected = true, timeoutMs = changeTimeoutMs } = {},
  ): Promise<unknown> {
    return new Promise((resolve, reject) => {
      const { functionName, key } = splitEntityName(entity);
      checkFunctionName(functionName);
      checkKey(key);
      const { registry } = this.#options;
      const call = { functionName, key, operation, input, options: { timeoutMs } };
      const internal = internalOperation(registry, functionName, noop, operation);
      this.#make(call, internal, { input, isProtected, behalf: unconnected }, (end) => {
        if (end.type === "failed") reject(end.error);
        else resolve(resultOf(end));
      });
    });
  }

  /**
   * Derives the deduplication identity of the next call (stage) in a `pipe` chain from that of the
   * current call.
   */
  nextStage({ metadata, settled }: CallMessage, timeoutMs: number): StageName {
    const { caller, number, path, endsAt } = metadata;
    if (caller === "") return { ...this.#nextName(timeoutMs, true), numbers: this.#engine };
    return { caller, number, endsAt, path: `${path}>`, numbers: { settled } };
  }

  /** Fails all open calls. Later calls fail immediately. */
  close(): void {
    this.#closed = true;
    for (const call of this.#engine.open()) {
      call.cancel(
        new LatticeError("unavailable", `${this.#options.self} is leaving`, {
          indeterminate: call.wasSent,
        }),
      );
    }
    this.#services.wheel.clear();
  }

  #callFromHandle(call: HandleCall, behalf: Behalf): Promise<unknown> {
    return new Promise((resolve, reject) => {
      const { functionName, options } = call;
      const operation = this.#options.registry.operation(functionName, call.operation);
      const isStateless = !needsKey(operation);
      const input = checkOptionalValue(call.input, "input");
      if (isStateless) checkStatelessCall(functionName, options);
      const isProtected = !operation.isQuery && !isStateless;
      this.#make(call, operation, { input, isProtected, behalf }, (end) => {
        if (end.type === "failed") reject(end.error);
        else if (behalf.wantsJson === true) resolve(this.#replyOf(end, jsonOf(end)));
        else resolve(options.reply === "full" ? this.#replyOf(end, resultOf(end)) : resultOf(end));
      });
    });
  }

  #replyOf(end: NodeCallSuccess, value: unknown): Reply<unknown> {
    const { degraded, copies, synced, node, hops, seen } = end;
    const full = { value, degraded, copies, synced, node, hops };
    if (seen === undefined) return full;
    return { ...full, token: tokenOf(this.#options.partitionCount, seen) };
  }

  #make(
    call: HandleCall,
    { name: operation, isQuery, function: { settings, isStateless } }: RegisteredOperation,
    { input, isProtected, behalf }: CallParts,
    done: (end: NodeCallEnd) => void,
  ): void {
    const { functionName, key, options } = call;
    const { session, principal = "", isUnconnected, repeatsForMs = 0 } = behalf;
    const timeoutMs =
      options.timeoutMs ?? chainDeadlineMs(settings.deadlineMs, call, this.#deadlineMsOf);
    const idempotencyKey = isProtected ? options.idempotencyKey : "";
    const isNumbered = idempotencyKey === undefined;
    const bytes = input === undefined ? noBytes : encodeValue(input);
    const name = isNumbered
      ? this.#nextName(timeoutMs, isUnconnected)
      : this.#keyed(idempotencyKey, timeoutMs + repeatsForMs);
    const ordered = isUnconnected === true || isStateless ? undefined : this.#placeOf(name);
    const { addresses } = this.#options;
    const mustConfirm = session?.hasForgotten(addresses.of(functionName, key).partition);
    this.callUntil(options.signal, done, {
      functionName,
      key,
      operation,
      isQuery,
      input: bytes,
      metadata: metadataOfCall(
        name,
        { principal, user: call.user, inSession: session !== undefined, mustConfirm },
        options,
        isQuery,
      ),
      timeoutMs,
      numbers: isNumbered ? this.#engine : noNumbers,
      isPiped: call.laterStages !== undefined,
      ordered,
      isRetry: false,
      session,
      take: behalf.wantsJson === true ? JSON.stringify : plainCopy,
    });
  }

  /** Returns a call's place in this node's order, unless the call is not deduplicated. */
  #placeOf({ caller, number }: CallName): NodeCallRequest["ordered"] {
    if (caller === "") return undefined;
    return { caller: this.id, sequence: number > 0 ? number : this.#engine.nextNumber() };
  }

  readonly #deadlineMsOf = (functionName: string): number | undefined =>
    this.#options.registry.deadlineMsOf(functionName);

  /** Makes a call that also ends when `signal` is aborted. */
  callUntil(
    signal: AbortSignal | undefined,
    done: (end: NodeCallEnd) => void,
    request: NodeCallRequest,
  ): Ask {
    if (signal === undefined) return this.call(request, done);
    let stopListening: (() => void) | undefined;
    const call = this.#prepare(request, (end) => {
      stopListening?.();
      done(end);
    });
    const stop = (): void => {
      call.cancel(aborted(request, signal, call.wasSent && !call.isQuery));
    };
    this.#begin(call);
    if (!signal.aborted) call.start();
    // Starting the call may have aborted the signal.
    if (signal.aborted) stop();
    else if (!call.isOver) stopListening = this.#aborts.add(signal, stop);
    return call;
  }

  /**
   * Allocates the caller id, number and deadline of this node's next call.
   * @param isUnconnected whether the call is made for a caller that has no id or connection
   */
  #nextName(timeoutMs: number, isUnconnected = false): CallName {
    const number = this.#engine.nextNumber();
    const caller = isUnconnected ? this.id + unconnectedSuffix : this.id;
    return { caller, number, path: "", endsAt: this.endAfter(timeoutMs) };
  }

  /**
   * Builds the identity by which a call is deduplicated from its idempotency key, so that a retry
   * through any node is recognized. With the key "", the call is not deduplicated.
   */
  #keyed(idempotencyKey: string, timeoutMs: number): CallName {
    const endsAt = idempotencyKey === "" ? 0 : this.endAfter(timeoutMs);
    return { caller: wellFormed(idempotencyKey), number: 0, path: "", endsAt };
  }
}

/** The caller on whose behalf a node makes calls. */
export interface Behalf {
  readonly session?: SessionPositions | undefined;
  /** The id of the calling principal. @default none */
  readonly principal?: string | undefined;
  /**
   * Whether the calls have no one caller, like those that came by HTTP. They then have no order, and
   * no lasting connection whose closing would show that their caller has gone.
   */
  readonly isUnconnected?: boolean | undefined;
  /** The extra time for which calls with an idempotency key are remembered. @default 0 */
  readonly repeatsForMs?: number | undefined;
  /** Whether calls resolve with a full `Reply` whose value, unless `undefined`, is JSON text. */
  readonly wantsJson?: boolean | undefined;
}

interface CallParts {
  readonly behalf: Behalf;
  /** The call's input, already validated. */
  readonly input: Value | undefined;
  /** Whether the call is deduplicated, so that it cannot take effect twice. */
  readonly isProtected: boolean;
}

function aborted(
  { functionName, key, operation }: NodeCallRequest,
  signal: AbortSignal,
  indeterminate: boolean,
): LatticeError {
  const message = `${functionName}/${key} ${operation}: its signal was aborted`;
  const cause: unknown = signal.reason;
  return new LatticeError("cancelled", message, {
    indeterminate,
    function: functionName,
    key,
    ...(cause === undefined ? {} : { cause }),
  });
}

/**
 * Implements `CallSession.seenOf` for calls made by a handler. Such calls report the log positions
 * that they see to the session, but demand no minimum position themselves, so this returns none.
 */
function unseen(): undefined {
  return undefined;
}

/** Returns the result of a call that `wantsJson`. A result that was taken is JSON text already. */
function jsonOf(end: NodeCallSuccess): Value | undefined {
  const result = resultOf(end);
  return result === end.taken ? result : JSON.stringify(valueToJson(result as Value));
}
