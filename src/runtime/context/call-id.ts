/**
 * Implements `ctx.callId`, an id that stays the same whenever a call is run again, on any node and
 * in any version. It is a hash of the call's name, so it can serve as an idempotency key for outside
 * services and reveals no key or principal.
 *
 * A nested call is named after its work, its caller, what it asks, and how often the run has asked that.
 * Times in its input do not count. A random number cannot be recognized there, so once the run has drawn
 * one, only the operation says what it asks.
 */
import type { CallName } from "../../model/call-metadata.ts";
import type { EntityName } from "../../model/ids.ts";
import { callDigest } from "../../state/envelope/outcome.ts";
import { numberText } from "../turns/call-records.ts";
import type { Trigger } from "../turns/turn-request.ts";
import type { Turn } from "../turns/turn.ts";
import { idOf } from "./id-of.ts";
import { hasName, workOf, type Work, type WorkName } from "./work.ts";

/** Stands before the operation in the path of a call that is not named by its input. */
const countedMark = "#";
/** Begins the path of a call to an autonomous function. Its id follows. */
const idMark = "=";

export const unnamed: CallName = { caller: "", number: 0, path: "", endsAt: 0 };

interface HandlerCall {
  readonly target: EntityName;
  readonly operation: string;
  readonly input: Uint8Array;
}

/** Computes `ctx.callId`. Queries and calls without a caller id have none. */
export function stableCallId(turn: Turn): string | undefined {
  const { name, operation, request } = turn;
  const { trigger, metadata } = request;
  if (operation.isQuery || !hasName(turn)) return undefined;
  const { principal, path, chain } = metadata;
  if (chain.length > 0 && path.startsWith(idMark)) return path.slice(idMark.length);
  const origin =
    workOf(turn).origin ?? trigger?.identity ?? originOf(principal, metadata, pathInId(name, path));
  return idOf([name, operation.name, ...origin]);
}

/** Returns what the id of a call is made from, beside its key and its operation. */
export function originOf(principal: string, call: WorkName, path = ""): Trigger["identity"] {
  return ["call", principal, call.caller, call.number, path];
}

function pathInId(name: EntityName, path: string): string {
  return path.startsWith("/") ? shortIdOf(name, path) : path;
}

/** Tells a call apart from the others of its work, in 14 hexadecimal digits. */
function shortIdOf(name: EntityName, path: string): string {
  return idOf([name, path]).slice(0, 14);
}

/** Returns the names of a turn's calls, unless another run of the turn could not repeat them. */
export function namesOf(turn: Turn): CallNames | undefined {
  if (!hasName(turn)) return undefined;
  return turn.names instanceof CallNames ? turn.names : (turn.names = new CallNames(turn));
}

/** Names what one run of a handler begins. */
export class CallNames {
  readonly work: Work;
  readonly #turn: Turn;
  readonly #counts = new Map<string, number>();
  /** The short id of the turn's own call, or "" for a root. */
  #parent: string | undefined = undefined;

  constructor(turn: Turn) {
    this.work = workOf(turn);
    this.#turn = turn;
  }

  /** Counts something that the run may do more than once, from 1. */
  count(label: string): number {
    const count = (this.#counts.get(label) ?? 0) + 1;
    this.#counts.set(label, count);
    return count;
  }

  /** Returns the name of a query, which serves only logs and errors. */
  ofRead(number: number): CallName {
    const { path } = this.#turn.request.metadata;
    return this.#with(path === "" ? `${number}` : `${path}.${number}`);
  }

  /** Returns the name of a call of a handler. Stored work has the ids of both forms, so neither can change. */
  ofHandler({ target, operation, input }: HandlerCall): CallName {
    const { name, request, hasDrawn, part } = this.#turn;
    const { path, principal } = request.metadata;
    const asked =
      hasDrawn || path.includes(countedMark)
        ? countedMark + operation
        : numberText(callDigest(operation, input, principal));
    const count = this.count(`${asked} ${target}`);
    const parent = (this.#parent ??= path === "" ? "" : shortIdOf(name, path));
    const isWrapped = part?.calls.isWrapped === true;
    return this.#with(isWrapped ? `${parent}_${asked}_${count}` : `/${parent}/${asked}/${count}/`);
  }

  /**
   * Returns the name of a call of an autonomous function. It holds only the id, because the node numbers
   * each such call anew: a limiter must also count the attempts that repeat an idempotency key.
   */
  ofAutonomous(call: HandlerCall): CallName {
    const name = this.ofHandler(call);
    const { principal } = this.#turn.request.metadata;
    const origin = originOf(principal, name, pathInId(call.target, name.path));
    return { ...unnamed, path: idMark + idOf([call.target, call.operation, ...origin]) };
  }

  #with(path: string): CallName {
    const { caller, number } = this.work;
    return { caller, number, path, endsAt: this.#turn.request.metadata.endsAt };
  }
}
