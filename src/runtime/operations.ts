/**
 * Internal operations, such as `(end)`, which are not part of any function definition. They are
 * sent as ordinary calls, so they need no message types of their own. One table says where each
 * runs, and whether clients may call it.
 */
import { assert } from "../model/assert.ts";
import { LatticeError } from "../model/error.ts";
import type { SeenPosition } from "../model/log-position.ts";
import type { Principal } from "../model/principal.ts";
import type { Draft } from "../state/draft.ts";
import type { CallMessage } from "../wire/messages.ts";
import type { CallUnderWay, Origin } from "./calls/served-call.ts";
import { internalOperation } from "./registry/internal-operation.ts";
import type { RegisteredOperation, Registry } from "./registry/registry.ts";
import type { EntityAddress } from "./turns/entity-address.ts";
import type { TurnRequest } from "./turns/turn-request.ts";
import type { Turn } from "./turns/turn.ts";

/** The operation with which an operator deletes a key. It runs no user code, and no feature refuses it. */
export const deleteOperation = "(delete)";

export type InternalOperation = (TurnOperation | KeyOperation | NodeOperation) & {
  /**
   * Throws unless the principal may call or watch the operation. If absent, only nodes may use it.
   */
  readonly authorize?: (call: NamedCall, principal: Principal) => void;
};

/** An internal operation that is queued and run on its entity like a handler call (a turn). */
export interface TurnOperation {
  readonly runsOn: "turn";
  /** Whether the operation's name is followed by a handler's name, as in `(on)add`. */
  readonly isPrefix?: boolean;
  /**
   * Returns the operation to run for a request.
   * @throws LatticeError that the call then fails with
   */
  readonly resolve: (request: TurnRequest) => RegisteredOperation;
}

/**
 * An internal operation that runs on the node that serves its key, but outside the key's queue of
 * handler calls.
 */
interface KeyOperation {
  readonly runsOn: "key";
  /** Serves a call and answers `origin`. Returns the call if it is still running. */
  readonly serve: (
    call: CallMessage,
    address: EntityAddress,
    origin: Origin,
  ) => CallUnderWay | undefined;
}

/** An internal operation that is addressed to a node rather than a key. */
interface NodeOperation {
  readonly runsOn: "node";
  /** Answers the request with a `Value`, or a promise of one. */
  readonly respond: (request: NodeRequest) => unknown;
}

export type NamedCall = Pick<CallMessage, "functionName" | "key" | "operation" | "input">;

/**
 * The name of a request between nodes. At run time it is a plain string. Its type also carries the
 * input and answer types, so the compiler checks that the sender (`NodeRequests.ask`) and the
 * responder (`answering`) agree.
 */
export type RequestName<Input, Answer> = string & { readonly signature?: (input: Input) => Answer };

export interface NodeRequest<Input = unknown> {
  readonly operation: string;
  /** The function that the request concerns, or "" for none. */
  readonly functionName: string;
  /** The request's input, which must be encodable as a `Value`. */
  readonly input: Input;
  readonly timeoutMs: number;
  /** Whether the sender is still waiting for the answer. */
  readonly isWanted: () => boolean;
  /** The client that has sent the request. It is absent if a node has. */
  readonly principal?: Principal | undefined;
  /** On whose behalf the request is made. It is not passed on to another node. */
  readonly requester?: Requester | undefined;
}

/** What users' code learns of its caller, if a request makes it run. */
export interface Requester extends Pick<
  CallMessage["metadata"],
  "principal" | "chain" | "trace" | "readTag"
> {
  /** Whether the caller is in a session, and so must be shown nothing of a replaced primary. */
  readonly inSession?: boolean;
  /** Adds to the caller's session the log positions that the answer reflects. */
  readonly noteSeen?: ((seen: readonly SeenPosition[]) => void) | undefined;
  /** Tells a watched query that the answer rests on a copy without a majority. */
  readonly noteDegraded?: (() => void) | undefined;
}

/**
 * Builds the entry of `Hooks.operations` that answers the named request. Only nodes may send the
 * request, so its input is not validated.
 */
export function answering<Input, Answer>(
  name: RequestName<Input, Answer>,
  respond: (request: NodeRequest<Input>) => NoInfer<Answer | Promise<Answer>>,
): Record<string, InternalOperation> {
  return { [name]: { runsOn: "node", respond: respond as NodeOperation["respond"] } };
}

/**
 * Defines an internal operation that works directly on an entity's draft, without running user
 * code.
 */
export function draftOperation(
  registry: Registry,
  run: (draft: Draft, turn: Turn) => unknown,
  traits?: Partial<
    Pick<RegisteredOperation, "isQuery" | "mayCreate" | "isUpkeep" | "passesIntents">
  >,
): TurnOperation {
  return {
    runsOn: "turn",
    resolve: ({ address, operation }) => {
      const resolved = internalOperation(registry, address.functionName, run, operation);
      return Object.assign(resolved, traits);
    },
  };
}

export class Operations {
  readonly #byName = new Map<string, InternalOperation>();

  /**
   * Registers an internal operation. Its name must be in parentheses, so that it cannot clash with
   * a handler's.
   */
  add(name: string, operation: InternalOperation): void {
    assert(/^\([\w-]+\)$/.test(name) && !this.#byName.has(name), `${name} is not a free name`);
    this.#byName.set(name, operation);
  }

  addAll(operations: Readonly<Record<string, InternalOperation>>): void {
    for (const [name, operation] of Object.entries(operations)) this.add(name, operation);
  }

  get(name: string): InternalOperation | undefined {
    const found = this.#byName.get(name);
    if (found !== undefined) return found;
    const prefixed = this.#byName.get(name.slice(0, name.indexOf(")") + 1));
    return prefixed?.runsOn === "turn" && prefixed.isPrefix === true ? prefixed : undefined;
  }

  /** Whether the named internal operation is open to clients at all. */
  isForClients(name: string): boolean {
    return this.#byName.get(name)?.authorize !== undefined;
  }

  /**
   * Checks that a client may call an internal operation.
   * @throws LatticeError `invalid_argument` if only nodes may, or the error of the operation's own
   *   check
   */
  authorize(call: NamedCall, principal: Principal): void {
    const authorize = this.#byName.get(call.operation)?.authorize;
    if (authorize === undefined) throw reserved(`the operation ${call.operation.slice(0, 64)}`);
    authorize(call, principal);
  }
}

/** The error for a client that uses a flag or name that is reserved for nodes. */
export function reserved(what: string): LatticeError {
  return new LatticeError("invalid_argument", `${what} is reserved for nodes: leave it out`);
}
