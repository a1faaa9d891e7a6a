/**
 * The `ctx` of handlers and queries: the run-time form of `HandlerContext` and `QueryContext`. One
 * class for both, so that plain JavaScript gets a clear error if a query tries to send. Its members
 * are accessors that return functions, so `const { state, send } = ctx` works, and nothing is
 * allocated for members that a handler does not use. Features add theirs through `contextClass`.
 */
import { createAskHandle, type AskHandle } from "../../definition/calling/ask-handle.ts";
import type { AskOptions } from "../../definition/calling/call-options.ts";
import { createSender, type Sender } from "../../definition/calling/sender.ts";
import type { Caller, Fail, HandlerContext, Log, Trace } from "../../definition/contexts.ts";
import type { AnyFunction } from "../../definition/function-definition.ts";
import type { Live, Shape } from "../../definition/kinds.ts";
import { inTransaction } from "../../definition/transaction.ts";
import { assert } from "../../model/assert.ts";
import { DataError } from "../../model/data-error.ts";
import { LatticeError } from "../../model/error.ts";
import { splitEntityName } from "../../model/ids.ts";
import { checkKey } from "../../model/names.ts";
import { checkOptionalValue } from "../../model/value-check.ts";
import { outboxRoom, relayRoom } from "../../state/envelope/outbox.ts";
import { checkFailedRoom } from "../outbox/failed-room.ts";
import { outboxSender } from "../outbox/outbox-caller.ts";
import { entityOf } from "../turns/call-chain.ts";
import { deliberate } from "../turns/deliberate-refusal.ts";
import { turnLogger } from "../turns/turn-log.ts";
import type { TurnServices } from "../turns/turn-services.ts";
import type { Turn } from "../turns/turn.ts";
import { ask, orDoom } from "./ask.ts";
import { stableCallId } from "./call-id.ts";
import { drawRandom, drawTime } from "./drawing.ts";
import {
  active,
  checkEnd,
  checkRefusalCode,
  ofHandler,
  reaching,
  withState,
  writing,
} from "./member-checks.ts";
import { openWorkOf } from "./open-work.ts";
import { sendRequestOf } from "./send-request.ts";
import { sleep } from "./sleep.ts";

/** Returns the value of a `ctx` property when the given turn's handler reads it. */
export type ContextMember = (turn: Turn) => unknown;

/** Creates the `ctx` objects of one node, and lets features add members to them. */
export interface ContextClass {
  define(name: string, member: ContextMember): void;
  create(turn: Turn, services: TurnServices): TurnContext;
}

export function contextClass(): ContextClass {
  // eslint-disable-next-line latticework/no-restricted-syntax -- members on a prototype cost a call nothing
  class NodeContext extends TurnContext {
    /** Keeps the hidden type alive while no call runs (`node/specimens.ts`). */
    static readonly specimen: unknown = Reflect.construct(this, []);
  }
  return {
    define(name, member) {
      assert(!(name in NodeContext.prototype), `ctx.${name} is defined twice`);
      Object.defineProperty(NodeContext.prototype, name, {
        get(this: TurnContext) {
          return member(TurnContext.turnOf(this));
        },
      });
    },
    create: (turn, services) => new NodeContext(turn, services),
  };
}

export class TurnContext implements Partial<HandlerContext<Shape>> {
  readonly #turn: Turn;
  readonly #services: TurnServices;

  constructor(turn: Turn, services: TurnServices) {
    this.#turn = turn;
    this.#services = services;
  }

  /** Returns the turn behind a `ctx`, for features and internal operations. */
  static turnOf(context: TurnContext): Turn {
    return context.#turn;
  }

  get [inTransaction](): boolean {
    return this.#turn.part?.calls.isWrapped === true;
  }

  get key(): string {
    return this.#notAborted().request.address.key;
  }

  get state(): Live<Shape> {
    const turn = withState(this.#turn, "state");
    const draft = turn.draft!;
    return turn.operation.isQuery ? draft.view : draft.live;
  }

  /** Throws, because without a setter sloppy mode would silently ignore `ctx.state = …`. */
  set state(_: Live<Shape>) {
    const problem =
      "the state cannot be replaced; change its fields, or empty it with ctx.delete()";
    throw new DataError("invalid_argument", "ctx.state", problem);
  }

  get caller(): Caller {
    return callerOf(this.#notAborted());
  }

  get callId(): string | undefined {
    return stableCallId(this.#notAborted());
  }

  get signal(): AbortSignal {
    this.#turn.checkActive(false);
    return this.#turn.signal;
  }

  get log(): Log {
    const turn = this.#notAborted();
    return turnLogger(turn, this.#services.platform.logger, turn.trace.traceId);
  }

  get trace(): Trace {
    return this.#notAborted().trace;
  }

  get now(): () => number {
    return () => drawTime(this.#notAborted(), this.#services);
  }

  get random(): () => number {
    return () => drawRandom(this.#notAborted(), this.#services);
  }

  get get(): <F extends AnyFunction>(target: F, key: string) => AskHandle<F> {
    return (definition, key, ...extra: unknown[]) => {
      const turn = reaching(active(this.#turn), "get");
      const functionName = orDoom(turn, () => {
        checkEnd("get", key, extra, "write ctx.get(definition, key).handler(input)");
        const name = this.#services.registry.nameOf(definition);
        checkKey(key);
        return name;
      });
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
      writing(this.#turn, "send");
      checkEnd("send", key, extra, "write ctx.send(definition, key).handler(input)");
      const functionName = this.#services.registry.nameOf(definition);
      checkKey(key);
      const send = (operation: string, input: unknown): void => {
        this.#send(functionName, key, operation, input);
      };
      return createSender({ functionName, key, definition, send });
    };
  }

  get delete(): () => void {
    return () => {
      writing(this.#turn, "delete").draft!.delete();
    };
  }

  get sleep(): (ms: number) => Promise<void> {
    return (ms) => sleep(ofHandler(active(this.#turn), "sleep"), this.#services, ms);
  }

  get afterCommit(): (run: () => void | Promise<void>) => void {
    return (run) => {
      const turn = writing(this.#turn, "afterCommit");
      if (typeof run !== "function") {
        throw new LatticeError("invalid_argument", "ctx.afterCommit takes a function");
      }
      turn.addAfterCommit(run);
    };
  }

  get fail(): Fail {
    // JavaScript may leave the message out, or pass a list of messages.
    return (code, message: string | readonly string[] | undefined, data) => {
      const turn = this.#turn;
      turn.checkActive(false);
      checkRefusalCode("ctx.fail", code);
      const refusal = new LatticeError(code, String((message ?? code).slice(0, messageLengthMax)), {
        function: turn.request.address.functionName,
        key: turn.request.address.key,
        call: turn.callId,
        data: checkOptionalValue(data, "data"),
      });
      openWorkOf(turn, this.#services.platform)?.threw(refusal);
      throw turn.refuse(deliberate(refusal));
    };
  }

  /**
   * Returns the current handler run, or throws if it was aborted. A completed run is accepted, so
   * that `ctx` members that only describe the call still work in `afterCommit`.
   */
  #notAborted(): Turn {
    return this.#turn.wasAborted ? active(this.#turn) : this.#turn;
  }

  #send(functionName: string, key: string, operation: string, input: unknown): void {
    const turn = active(this.#turn);
    const { values } = this.#services;
    const request = sendRequestOf(turn, values, { functionName, key, operation }, input);
    checkFailedRoom(turn, functionName);
    try {
      const { address, metadata } = turn.request;
      const logged = this.#services.loggedSends?.(address);
      turn.draft!.envelope.send(request, metadata.outbox ? relayRoom : outboxRoom, logged);
    } catch (error) {
      throw turn.passOnRefusedWrite(error);
    }
  }
}

/** A message passed to `ctx.fail` is truncated to this many characters. */
const messageLengthMax = 4_096;

function callerOf({ request: { metadata, trigger }, relayed }: Turn): Caller {
  const { caller, chain, outbox, principal } = metadata;
  const behalf = principal === "" ? {} : { principal };
  if (trigger !== undefined) return { ...trigger.caller, ...behalf };
  const asking = relayed?.from ?? (outbox ? outboxSender(caller) : chain.at(-1));
  return asking === undefined
    ? { type: "client", id: caller, ...behalf }
    : { type: "function", ...splitEntityName(entityOf(asking)), ...behalf };
}
