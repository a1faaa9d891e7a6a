/**
 * The operations that no definition names, such as `(end)`. They travel as calls do, so they need no
 * messages of their own. One table says where each of them runs, and whether clients may call it.
 */
import { assert } from "../model/assert.ts";
import { LatticeError } from "../model/error.ts";
import type { Principal } from "../model/principal.ts";
import type { Draft } from "../state/draft.ts";
import type { CallMessage } from "../wire/messages.ts";
import type { CallUnderWay, Origin } from "./calls/served-call.ts";
import { internalOperation } from "./registry/internal-operation.ts";
import type { RegisteredOperation, Registry } from "./registry/registry.ts";
import type { EntityAddress } from "./turns/entity-address.ts";
import type { TurnRequest } from "./turns/turn-request.ts";
import type { Turn } from "./turns/turn.ts";

export type InternalOperation = (TurnOperation | KeyOperation | NodeOperation) & {
  /** Throws unless this client may call or watch it. Absent: only nodes may. */
  readonly authorize?: (call: NamedCall, principal: Principal) => void;
};

/** Runs as a turn of its key. */
export interface TurnOperation {
  readonly runsOn: "turn";
  /** Its name is followed by that of a handler, as in `(on)add`. */
  readonly isPrefix?: boolean;
  /** @throws LatticeError that the call then fails with */
  readonly resolve: (request: TurnRequest) => RegisteredOperation;
}

/** Runs on the node that serves its key, outside the key's turns. */
interface KeyOperation {
  readonly runsOn: "key";
  /** Returns the call if it has not answered yet. */
  readonly serve: (
    call: CallMessage,
    address: EntityAddress,
    origin: Origin,
  ) => CallUnderWay | undefined;
}

/** Runs on whichever node is asked (`NodeRequests`). */
interface NodeOperation {
  readonly runsOn: "node";
  /** Returns a value, or a promise of one. */
  readonly respond: (request: NodeRequest) => unknown;
}

export type NamedCall = Pick<CallMessage, "functionName" | "key" | "operation" | "input">;

export interface NodeRequest {
  readonly operation: string;
  /** "" if it concerns none. */
  readonly functionName: string;
  /** A value. */
  readonly input: unknown;
  readonly timeoutMs: number;
  /** Whether anybody still waits for the answer. */
  readonly isWanted: () => boolean;
}

/** A turn that works on the draft itself, and runs none of the user's code. */
export function draftOperation(
  registry: Registry,
  run: (draft: Draft, turn: Turn) => unknown,
  traits?: Partial<Pick<RegisteredOperation, "isQuery" | "mayCreate">>,
): TurnOperation {
  return {
    runsOn: "turn",
    resolve: ({ address, operation }) => {
      const resolved = internalOperation(registry, address.functionName, run, operation);
      return traits === undefined ? resolved : { ...resolved, ...traits };
    },
  };
}

export class Operations {
  readonly #byName = new Map<string, InternalOperation>();

  /** @param name in parentheses, so that it cannot be that of a handler */
  add(name: string, operation: InternalOperation): void {
    assert(/^\([\w-]+\)$/.test(name) && !this.#byName.has(name), `${name} is not a free name`);
    this.#byName.set(name, operation);
  }

  get(name: string): InternalOperation | undefined {
    const found = this.#byName.get(name);
    if (found !== undefined) return found;
    const prefixed = this.#byName.get(name.slice(0, name.indexOf(")") + 1));
    return prefixed?.runsOn === "turn" && prefixed.isPrefix === true ? prefixed : undefined;
  }

  /** Whether clients may call it at all. */
  isForClients(name: string): boolean {
    return this.#byName.get(name)?.authorize !== undefined;
  }

  /** @throws LatticeError `invalid_argument` for what only nodes may call, or what its rule throws */
  authorize(call: NamedCall, principal: Principal): void {
    const authorize = this.#byName.get(call.operation)?.authorize;
    if (authorize === undefined) throw reserved(`the operation ${call.operation.slice(0, 64)}`);
    authorize(call, principal);
  }
}

/** The refusal of something that a client has said, and only nodes may. */
export function reserved(what: string): LatticeError {
  return new LatticeError("invalid_argument", `${what} is reserved for nodes: leave it out`);
}
