/**
 * The mechanism of `ctx.transact`: a running turn changes other entities of its partition in its own commit.
 *
 * Each other entity gets a stand-in: a turn that has a draft and passes through the hooks, but runs no
 * handler. The handler must be synchronous, so it needs no locks. If it meets a held entity, it runs again
 * later (`key-waits.ts`). Only within a `transaction`, which locks the entities, may it await.
 * A turn without stand-ins never enters this file.
 */
import type { Acks } from "../../model/acks.ts";
import { assert } from "../../model/assert.ts";
import { noBytes } from "../../model/empty.ts";
import type { LatticeError } from "../../model/error.ts";
import type { EntityName } from "../../model/ids.ts";
import { limits } from "../../model/limits.ts";
import type { StateCommit } from "../../state/commit.ts";
import { reentry } from "../context/ask.ts";
import type { HookLists } from "../hooks.ts";
import type { RegisteredOperation } from "../registry/registry.ts";
import type { EntityAddress } from "./entity-address.ts";
import { nothing, notServed, splitRefused, turnError, withoutStack } from "./turn-failures.ts";
import { admissionOf, draftOf, refusalTo } from "./turn-opening.ts";
import { ownTurn, type TurnRequest } from "./turn-request.ts";
import type { TurnServices } from "./turn-services.ts";
import type { Turn } from "./turn.ts";
import { checkUnsaved } from "./unsaved-changes.ts";
import { hasIntent } from "../../state/envelope/ledger.ts";
import type { EntityQueue } from "./entity-queue.ts";

/** The commit of a turn's own entity, or the commits of all entities in its transaction. */
export type Change = StateCommit | StateCommit[];

/** What transactions need from `Turns`. */
interface TurnSource {
  turnOf(request: TurnRequest, operation: RegisteredOperation): Turn;
  queueOf(name: EntityName): EntityQueue | undefined;
  /** Whether an entity is held, other than for the plain handler that is running. */
  isHeld(name: EntityName): boolean;
  /** Counts a transaction that was refused because one of its entities was locked. */
  aborted(): void;
}

export class Transactions {
  readonly #services: TurnServices;
  readonly #hooks: HookLists;
  readonly #turns: TurnSource;

  constructor(services: TurnServices, hooks: HookLists, turns: TurnSource) {
    this.#services = services;
    this.#hooks = hooks;
    this.#turns = turns;
  }

  /**
   * Adds an entity to the transaction of a running turn.
   * @returns a placeholder turn that holds the entity's uncommitted changes
   * @throws LatticeError `aborted` if the entity is locked, or the error that a call to it would
   *   get
   */
  join(turn: Turn, address: EntityAddress): Turn {
    const { part } = turn;
    if (part === undefined && this.#turns.queueOf(turn.name)?.running === turn)
      throw awaitsWhileJoined(turn);
    const { chain } = turn.request.metadata;
    if (chain.includes(address.name)) throw reentry(address.name, chain);
    const standIn = this.#standInFor(turn, address);
    if (part !== undefined ? !part.lockNow(address) : this.#turns.isHeld(address.name)) {
      if (part === undefined) turn.heldKey ??= address;
      else this.#turns.aborted();
      throw isHeld(standIn);
    }
    this.#begin(standIn);
    turn.addJoined(standIn);
    return standIn;
  }

  /**
   * Fails a transaction whose handler returned a promise. Transactions take no locks, so other
   * turns could change their entities while the promise is pending.
   */
  refusePromise(turn: Turn, result: PromiseLike<unknown>): never {
    Promise.resolve(result).catch(() => undefined);
    throw turn.refuse(awaitsWhileJoined(turn));
  }

  checkUnsaved(turn: Turn): void {
    for (const standIn of turn.joined!) checkUnsaved(standIn.draft!);
  }

  /** Builds the commits of the other entities in a turn's transaction. */
  finishOthers(turn: Turn): StateCommit[] {
    const others: StateCommit[] = [];
    for (const standIn of turn.joined!) {
      this.#hooks.of(standIn.operation.function).beforeCommit(standIn, noBytes);
      const commit = standIn.draft!.finish(this.#services.settings);
      if (commit !== undefined) others.push(commit);
    }
    return others;
  }

  /** Combines those commits with the turn's `own`. */
  combine(turn: Turn, own: StateCommit | undefined, others: StateCommit[]): Change | undefined {
    if (others.length === 0) return own;
    const all = own === undefined ? others : [own, ...others];
    const bytes = all.reduce((sum, { delta }) => sum + delta.length, 0);
    if (bytes > limits.transactionBytesMax) throw transactionTooLarge(turn);
    return all;
  }

  commit(turn: Turn, commits: readonly StateCommit[], acks: Acks): void {
    if (turn.part === undefined) this.#hooks.transactor?.committing(commits);
    this.#services.store.commitAll(turn.request.address, commits, acks, turn);
    for (const standIn of turn.joined!)
      this.#hooks.of(standIn.operation.function).afterTurn(standIn);
  }

  #standInFor(turn: Turn, address: EntityAddress): Turn {
    const { metadata, arrivedAt, deadlineAt } = turn.request;
    const name = "ctx.transact";
    const registered = this.#services.registry.find(address.functionName);
    const request = ownTurn({
      address,
      operation: name,
      input: noBytes,
      metadata,
      arrivedAt,
      deadlineAt,
      settle: neverSettled,
    });
    // The fields are listed because spreading operations of many shapes is slow.
    const { isQuery, isInternal, isForClients, run, schema } = turn.operation;
    return this.#turns.turnOf(request, {
      function: registered,
      name,
      isQuery,
      isInternal,
      isForClients,
      mayCreate: true,
      run,
      schema,
      quickRuns: 0,
    });
  }

  /**
   * Starts `standIn`, the placeholder turn of an entity that joins a transaction. Runs the checks
   * that any turn must pass, then creates the draft that collects the entity's changes.
   */
  #begin(standIn: Turn): void {
    const { store, platform } = this.#services;
    const now = platform.clock.now();
    const open = store.open(standIn.request.address);
    if (open === undefined) throw notServed(standIn);
    if (open.degraded) throw splitRefused(standIn);
    if (hasIntent(open.entity)) throw isHeld(standIn);
    const refusal = refusalTo(standIn, open, this.#services);
    if (refusal?.type === "failed") throw refusal.error;
    const admission = admissionOf(standIn, open, this.#hooks);
    if (admission?.type === "refused") throw admission.error;
    if (admission?.type === "prelude") throw isHeld(standIn);
    standIn.enter("running");
    const start = { hybridTime: store.hybridTime(now), isEmpty: admission !== undefined };
    standIn.draft = draftOf(standIn, open, start);
    this.#hooks.of(standIn.operation.function).beforeHandler(standIn, open.entity);
  }
}

function neverSettled(): void {
  assert(false, "a stand-in ends with the turn that it has joined");
}

export function isHeld(turn: Turn): LatticeError {
  const why =
    "a transaction or a handler that awaits something holds the key, or its onExpire is due";
  return withoutStack(() => turnError(turn, "aborted", `${why}; ${nothing}, try again`));
}

function awaitsWhileJoined(turn: Turn): LatticeError {
  const why = "a handler that uses ctx.transact must be synchronous, and so must its schema";
  const advice = "remove async and await, or wrap the handler in transaction(…)";
  return turnError(turn, "invalid_argument", `${why}; ${nothing}: ${advice}`);
}

function transactionTooLarge(turn: Turn): LatticeError {
  const why = `a transaction can write ${limits.transactionBytesMax} bytes`;
  return turnError(turn, "too_large", `${why}; ${nothing}: change less at once`);
}
