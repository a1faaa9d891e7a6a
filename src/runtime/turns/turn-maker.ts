/** Makes turns out of requests: chooses each turn's code, deadline and acknowledgments. */
import type { OwnAcks } from "../../model/acks.ts";
import { acksFor } from "../../model/call-metadata.ts";
import { noBytes } from "../../model/empty.ts";
import { LatticeError } from "../../model/error.ts";
import type { Draft } from "../../state/draft.ts";
import type { HookLists } from "../hooks.ts";
import { isInternalName } from "../registry/internal-name.ts";
import { internalOperation } from "../registry/internal-operation.ts";
import type { RegisteredOperation } from "../registry/registry.ts";
import type { EntityAddress } from "./entity-address.ts";
import type { TurnOutcome } from "./ports.ts";
import { isUnattended, ownTurn, type TurnRequest } from "./turn-request.ts";
import type { TurnServices } from "./turn-services.ts";
import { Turn, type TurnWatcher } from "./turn.ts";

export class TurnMaker {
  readonly #services: TurnServices;
  readonly #hooks: HookLists;
  readonly #watcher: TurnWatcher;

  constructor(services: TurnServices, hooks: HookLists, watcher: TurnWatcher) {
    this.#services = services;
    this.#hooks = hooks;
    this.#watcher = watcher;
  }

  /** Looks up the code of a call, and returns the error for its caller if there is none. */
  operationOf(request: TurnRequest): RegisteredOperation | LatticeError {
    const { address, operation } = request;
    try {
      const internal = isInternalName(operation)
        ? this.#hooks.operations.get(operation)
        : undefined;
      if (internal?.runsOn === "turn") return internal.resolve(request);
      const found = this.#services.registry.operation(address.functionName, operation);
      return request.metadata.outbox && found.function.isStateless ? asSent(found) : found;
    } catch (error) {
      if (!(error instanceof LatticeError)) throw error;
      return request.metadata.outbox ? this.#refusing(request, error) : error;
    }
  }

  turnOf(request: TurnRequest, operation: RegisteredOperation): Turn {
    const deadlineAt = deadlineOf(request, operation.function.settings.deadlineMs);
    return new Turn(
      request,
      operation,
      { deadlineAt, acks: acksOf(request, operation, this.#services.settings) },
      this.#watcher,
    );
  }

  /** Makes the turn of `Turns.runInternal`, which has no deadline. */
  internalTurn(
    address: EntityAddress,
    change: (draft: Draft) => void,
    done: (outcome: TurnOutcome) => void,
  ): Turn {
    const { registry, settings, platform } = this.#services;
    const run = (draft: Draft): void => {
      change(draft);
    };
    const operation = internalOperation(registry, address.functionName, run);
    Object.assign(operation, { isUpkeep: true });
    const request = ownTurn({
      address,
      operation: operation.name,
      input: noBytes,
      arrivedAt: platform.clock.now(),
      deadlineAt: Infinity,
      settle: done,
    });
    const bounds = { deadlineAt: Infinity, acks: settings.acksDefault };
    return new Turn(request, operation, bounds, this.#watcher);
  }

  /**
   * Gives the current code to a turn that has waited across a deploy, so that the keys of its
   * transaction get the same version as its own. Returns false if that code does not suit the turn.
   */
  takeCurrentCode(turn: Turn): boolean {
    const { request, operation: old } = turn;
    const next = this.operationOf(request);
    if (next instanceof LatticeError || !isAdmittedAlike(old, next)) return false;
    turn.operation = next;
    turn.acks = acksOf(request, next, this.#services.settings);
    return true;
  }

  /**
   * Stands in for the missing code of a sent call. As a turn, the call is recognized if it ran
   * while the code was there, and otherwise leaves the record that lets its batch go on.
   */
  #refusing({ address, operation }: TurnRequest, error: LatticeError): RegisteredOperation {
    const fail = (): never => {
      throw error;
    };
    return internalOperation(this.#services.registry, address.functionName, fail, operation);
  }
}

const sentOperations = new WeakMap<RegisteredOperation, RegisteredOperation>();

/** Returns a handler without state as it runs for a send: as a transaction, whose key records the call. */
function asSent(operation: RegisteredOperation): RegisteredOperation {
  let sent = sentOperations.get(operation);
  if (sent === undefined)
    sentOperations.set(operation, (sent = { ...operation, isTransaction: true, mayBeRoot: true }));
  return sent;
}

/**
 * Returns a turn's initial deadline. A call from an outbox or a trigger times out in the queue once
 * less than `deadlineMs` would remain for running it. Otherwise, behind a long queue, every attempt
 * would start too late to finish.
 */
function deadlineOf(request: TurnRequest, deadlineMs: number): number {
  const { arrivedAt, deadlineAt } = request;
  const lastStartAt = deadlineAt - deadlineMs;
  if (isUnattended(request) && lastStartAt > arrivedAt) return lastStartAt;
  return Math.min(deadlineAt, arrivedAt + deadlineMs);
}

/** The acknowledgments that a call, its function or else the node asks for. */
export function acksOf(
  { metadata }: TurnRequest,
  { function: { settings } }: RegisteredOperation,
  { acksDefault }: TurnServices["settings"],
): OwnAcks {
  return acksFor(metadata, settings.acks ?? acksDefault);
}

export function runsReplacedCode({ operation }: Turn): boolean {
  return operation.function.isReplaced && !operation.isInternal;
}

/** Whether the grants, the route and the queue that were chosen for one operation suit the other. */
function isAdmittedAlike(one: RegisteredOperation, other: RegisteredOperation): boolean {
  return (
    one.isQuery === other.isQuery &&
    one.isTransaction === other.isTransaction &&
    one.function.settings.autonomous === other.function.settings.autonomous &&
    one.isForClients === other.isForClients &&
    one.permission === other.permission &&
    one.function.isStateless === other.function.isStateless
  );
}
