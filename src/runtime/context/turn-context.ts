/**
 * The `ctx` of handlers and queries: the run-time form of `HandlerContext` and `QueryContext`. One
 * class for both, so that plain JavaScript gets a clear error if a query tries to send. Its members
 * are accessors that return functions, so `const { state, send } = ctx` works, and nothing is
 * allocated for members that a handler does not use.
 */
import type { AskHandle } from "../../definition/calling/ask-handle.ts";
import { createAskHandle } from "../../definition/calling/ask-handle.ts";
import type { AskOptions } from "../../definition/calling/call-options.ts";
import type { ComputeOptions } from "../../definition/compute-options.ts";
import type { Caller, Fail, HandlerContext, Log, Trace } from "../../definition/contexts.ts";
import { refusalCodes } from "../../definition/contexts.ts";
import { checkLifetime } from "../../definition/expiry.ts";
import type { AnyFunction } from "../../definition/function-definition.ts";
import type { Live, Shape } from "../../definition/kinds.ts";
import { losesArguments, tooManyArguments } from "../../definition/calling/one-input.ts";
import type { Sender } from "../../definition/calling/sender.ts";
import { createSender } from "../../definition/calling/sender.ts";
import { checkTimerId } from "../../definition/timers.ts";
import type { ScheduleOptions, TimerView } from "../../definition/timers.ts";
import { DataError } from "../../model/data-error.ts";
import { LatticeError } from "../../model/error.ts";
import { entityName, splitEntityName, type EntityName } from "../../model/ids.ts";
import { limits } from "../../model/limits.ts";
import { checkKey } from "../../model/names.ts";
import { hybridTimeToMs } from "../../model/time.ts";
import { checkOptionalValue } from "../../model/value-check.ts";
import type { Value } from "../../model/value.ts";
import { ask } from "./ask.ts";
import { entityOf } from "./call-chain.ts";
import { stableCallId } from "./call-id.ts";
import { compute } from "../../features/compute/compute.ts";
import { emit, follow, unfollow } from "../../features/events/context.ts";
import { heardPrefix, type Heard } from "../../features/events/messages.ts";
import { clusterMs } from "../../features/expiry/expiry.ts";
import { outboxSender } from "../outbox/outbox-caller.ts";
import { schedule, timersOf, whileConnected } from "../../features/timers/schedule.ts";
import { sleep } from "./sleep.ts";
import type { Turn } from "../turns/turn.ts";
import { turnLogger } from "../turns/turn-log.ts";
import type { TurnServices } from "../turns/turn-services.ts";

export class TurnContext implements HandlerContext<Shape> {
  readonly #turn: Turn;
  readonly #services: TurnServices;

  constructor(turn: Turn, services: TurnServices) {
    this.#turn = turn;
    this.#services = services;
  }

  /** For operations of the system that run as handlers do. */
  static turnOf(context: TurnContext): Turn {
    return context.#turn;
  }

  get key(): string {
    return this.#notAborted().request.address.key;
  }

  get state(): Live<Shape> {
    const turn = this.#withState("state");
    const draft = turn.draft!;
    return turn.operation.isQuery ? draft.view : draft.live;
  }

  /** Sloppy mode would ignore the assignment. */
  set state(_: Live<Shape>) {
    const problem =
      "the state cannot be replaced; change its fields, or empty it with ctx.delete()";
    throw new DataError("invalid_argument", "ctx.state", problem);
  }

  get caller(): Caller {
    return callerOf(this.#notAborted(), this.#services);
  }

  get callId(): string | undefined {
    return stableCallId(this.#notAborted());
  }

  get signal(): AbortSignal {
    return this.#active().signal;
  }

  get log(): Log {
    const turn = this.#notAborted();
    return turnLogger(turn, this.#services.platform.logger, turn.trace.traceId);
  }

  get trace(): Trace {
    return this.#notAborted().trace;
  }

  get now(): () => number {
    return () => {
      const { isQuery } = this.#notAborted().operation;
      const { store, platform } = this.#services;
      const now = platform.clock.now();
      return hybridTimeToMs(isQuery ? store.timeAt(now) : store.hybridTime(now));
    };
  }

  get random(): () => number {
    return () => {
      this.#notAborted();
      return this.#services.platform.random();
    };
  }

  get get(): <F extends AnyFunction>(target: F, key: string) => AskHandle<F> {
    return (definition, key, ...extra: unknown[]) => {
      const turn = this.#active();
      checkEnd("get", key, extra, "write ctx.get(definition, key).handler(input)");
      const functionName = this.#services.registry.nameOf(definition);
      checkKey(key);
      return createAskHandle({
        functionName,
        key,
        definition,
        ask: (operation: string, input: unknown, options: AskOptions) =>
          ask(turn, this.#services, { functionName, key, operation, input, options }),
      });
    };
  }

  get send(): <F extends AnyFunction>(target: F, key: string) => Sender<F> {
    return (definition, key, ...extra: unknown[]) => {
      this.#writing("send");
      checkEnd("send", key, extra, "write ctx.send(definition, key).handler(input)");
      const functionName = this.#services.registry.nameOf(definition);
      checkKey(key);
      const send = (operation: string, input: unknown): void => {
        this.#send(functionName, key, operation, input);
      };
      return createSender({ functionName, key, definition, send });
    };
  }

  get schedule(): (handler: string, when: ScheduleOptions, input?: Value) => string {
    return (handler, when, input, ...extra: unknown[]) => {
      checkEnd("schedule", input, extra);
      return schedule(this.#writing("schedule"), this.#services, { handler, when, input });
    };
  }

  get whileConnected(): HandlerContext<Shape>["whileConnected"] {
    return (handler, input, options, ...extra: unknown[]) => {
      checkEnd("whileConnected", options, extra);
      const request = { handler, input, options };
      return whileConnected(this.#writing("whileConnected"), this.#services, request);
    };
  }

  get emit(): (name: string, data?: unknown) => void {
    return (name, data, ...extra: unknown[]) => {
      checkEnd("emit", data, extra, "an event has one value as its data: use an object");
      emit(this.#writing("emit"), this.#services, name, data);
    };
  }

  get follow(): HandlerContext<Shape>["follow"] {
    return (source, key, ...extra: unknown[]) => {
      checkEnd("follow", key, extra, "name the event and its handler in `follows`");
      return follow(this.#writing("follow"), this.#services, this.#nameOf(source, key));
    };
  }

  get unfollow(): HandlerContext<Shape>["unfollow"] {
    return (source, key) =>
      unfollow(this.#writing("unfollow"), this.#services, this.#nameOf(source, key));
  }

  get cancelTimer(): (id: string) => boolean {
    return (id) => {
      const turn = this.#writing("cancelTimer");
      checkTimerId(id);
      return turn.draft!.timers.cancel(id);
    };
  }

  get timers(): () => readonly TimerView[] {
    return () => timersOf(this.#active(), this.#services.values);
  }

  get delete(): () => void {
    return () => {
      this.#writing("delete").draft!.delete();
    };
  }

  get expireIn(): (ms: number) => void {
    return (ms) => {
      const { draft } = this.#writing("expireIn");
      checkLifetime(ms);
      draft!.expireAt(Math.ceil(clusterMs(this.#services) + ms));
    };
  }

  get sleep(): (ms: number) => Promise<void> {
    return (ms) => sleep(this.#writing("sleep"), this.#services.platform, ms);
  }

  get compute(): HandlerContext<Shape>["compute"] {
    return <R>(module: URL | string, input?: Value, options: ComputeOptions = {}) =>
      compute(this.#active(), this.#services, { module, input, options }) as Promise<R>;
  }

  get afterCommit(): (run: () => void | Promise<void>) => void {
    return (run) => {
      const turn = this.#writing("afterCommit");
      if (typeof run !== "function") {
        throw new LatticeError("invalid_argument", "ctx.afterCommit takes a function");
      }
      turn.addAfterCommit(run);
    };
  }

  get fail(): Fail {
    return (code, message, data) => {
      const turn = this.#active();
      if (!refusalCodes.includes(code)) {
        throw new LatticeError(
          "invalid_argument",
          `ctx.fail takes one of ${refusalCodes.join(", ")}, got '${code}'`,
        );
      }
      throw turn.refuse(
        new LatticeError(code, message.slice(0, messageLengthMax), {
          function: turn.request.address.functionName,
          key: turn.request.address.key,
          call: turn.callId,
          data: checkOptionalValue(data, "data"),
        }),
      );
    };
  }

  #nameOf(definition: AnyFunction, key: string): EntityName {
    checkKey(key);
    return entityName(this.#services.registry.nameOf(definition), key);
  }

  #active(): Turn {
    this.#turn.checkActive();
    return this.#turn;
  }

  /** For what only describes the call, which `afterCommit` may still ask for. */
  #notAborted(): Turn {
    return this.#turn.wasAborted ? this.#active() : this.#turn;
  }

  #withState(member: string): Turn {
    const turn = this.#active();
    if (!turn.isStateless) return turn;
    const advice = member === "send" ? "use ctx.get, or give it state" : "give it state";
    throw new LatticeError(
      "invalid_argument",
      `${turn.label}: a function without state has no ctx.${member}: ${advice}`,
    );
  }

  #writing(member: string): Turn {
    const turn = ofEveryHandler.has(member) ? this.#active() : this.#withState(member);
    if (!turn.operation.isQuery) return turn;
    throw turn.letPass(
      new LatticeError(
        "invalid_argument",
        `a query can only read and has no ctx.${member}: make it a handler`,
      ),
    );
  }

  #send(functionName: string, key: string, operation: string, input: unknown): void {
    const turn = this.#active();
    const value = checkOptionalValue(input, "input");
    const bytes = value === undefined ? noBytes : this.#services.values.encode(value);
    if (bytes.length > limits.clientPayloadBytesMax) {
      const most = `${String(limits.clientPayloadBytesMax)} bytes`;
      throw new DataError("too_large", "ctx.send", `its input is above ${most}`);
    }
    try {
      const { traceparent } = turn.trace;
      const sent = { functionName, key, operation, input: bytes, trace: traceparent };
      const { principal } = turn.request.metadata;
      turn.draft!.send(principal === "" ? sent : { ...sent, principal });
    } catch (error) {
      turn.passOn(error);
      throw error;
    }
  }
}

const noBytes = new Uint8Array(0);
/** Members that all handlers have and queries lack, with or without state. */
const ofEveryHandler: ReadonlySet<string> = new Set(["sleep"]);
/** Characters of a message given to `ctx.fail`. */
const messageLengthMax = 4_096;

/** @throws DataError for arguments after the last one that a member takes */
function checkEnd(member: string, last: unknown, extra: readonly unknown[], advice?: string): void {
  if (losesArguments(last, extra)) throw tooManyArguments(`ctx.${member}`, advice);
}

function callerOf(turn: Turn, { values }: TurnServices): Caller {
  const { metadata, timer, operation, input } = turn.request;
  const { caller, chain, outbox, principal } = metadata;
  const behalf = principal === "" ? {} : { principal };
  if (timer !== undefined) return { type: "timer", id: timer.id, at: timer.at, ...behalf };
  // The source of an event, and not its relay.
  const [source] = operation.startsWith(heardPrefix) ? (values.decode(input) as Heard) : [];
  const asking = source ?? (outbox ? outboxSender(caller) : chain.at(-1));
  return asking === undefined
    ? { type: "client", id: caller, ...behalf }
    : { type: "function", ...splitEntityName(entityOf(asking)), ...behalf };
}
