/**
 * The mechanism of `ctx.transact`: a running turn changes other entities of its partition in its own commit.
 *
 * Each other entity gets a stand-in: a turn that has a draft and passes through the hooks, but runs no
 * handler. A synchronous handler that finds those entities free needs no locks. Any other becomes a root.
 */
import type { OwnAcks } from "../../model/acks.ts";
import { assert } from "../../model/assert.ts";
import { noBytes } from "../../model/empty.ts";
import { observeErrors, type LatticeError } from "../../model/error.ts";
import { limits } from "../../model/limits.ts";
import type { Runtime } from "../../runtime/feature.ts";
import { reentry } from "../../runtime/turns/call-chain.ts";
import type { EntityAddress } from "../../runtime/turns/entity-address.ts";
import type { Store } from "../../runtime/turns/ports.ts";
import type { Change, JoinedKeys, Transactor } from "../../runtime/turns/transactor.ts";
import {
  isHeld,
  nothing,
  notServed,
  splitRefused,
  turnError,
} from "../../runtime/turns/turn-failures.ts";
import { admissionOf, draftOf, refusalTo } from "../../runtime/turns/turn-opening.ts";
import { ownTurn } from "../../runtime/turns/turn-request.ts";
import type { Turn } from "../../runtime/turns/turn.ts";
import type { StateCommit } from "../../state/commit.ts";
import { hasIntent } from "../../state/envelope/ledger.ts";
import { allowForMerges } from "./merged-keys.ts";
import type { OpenChanges } from "./open-changes.ts";

type Stores = Pick<Transactor, "store" | "rootStore">;

export class StandIns implements JoinedKeys {
  readonly #runtime: Runtime;
  readonly #stores: Stores;
  readonly #changes: OpenChanges;
  /** Ends the watch over the synchronous handler that has joined keys without locks, if one is running. */
  stopObserving: (() => void) | undefined = undefined;

  constructor(runtime: Runtime, stores: Stores, changes: OpenChanges) {
    this.#runtime = runtime;
    this.#stores = stores;
    this.#changes = changes;
  }

  /**
   * Adds an entity to the commit of a running turn, and returns its stand-in.
   * @throws LatticeError `aborted` if the turn must run again with the entity's lock, or the error that
   *   a call to the entity would get
   */
  join(turn: Turn, address: EntityAddress): Turn {
    const { queues } = this.#runtime.turns;
    const { chain } = turn.request.metadata;
    if (chain.includes(address.name)) throw reentry(address.name, chain);
    const standIn = this.#standInFor(turn, address);
    if (turn.draft!.isFork) throw splitRefused(standIn);
    const hasAwaited = queues.get(turn.name)?.running === turn;
    if (turn.part === undefined && (hasAwaited || queues.get(address.name)?.isHeld === true))
      turn.promote();
    if (turn.part?.lockNow(address) === false) throw isHeld(standIn);
    this.#begin(standIn, turn);
    if (turn.part === undefined && turn.joined === undefined) this.#observe(turn);
    turn.addJoined(standIn);
    return standIn;
  }

  /** Fails a turn if any write is refused in the rest of its synchronous code, which would leave a part undone. */
  #observe(turn: Turn): void {
    const stop = observeErrors((error) => turn.rollBack(error));
    const stopOnce = (this.stopObserving = () => {
      if (this.stopObserving !== stopOnce) return;
      this.stopObserving = undefined;
      stop();
    });
    turn.onRevoke(stopOnce);
  }

  finish(turn: Turn): Change | undefined {
    const { hooks, settings } = this.#runtime;
    const others: StateCommit[] = [];
    for (const standIn of turn.joined!) {
      hooks.of(standIn.operation.function).beforeCommit(standIn, noBytes);
      if (turn.part !== undefined) allowForMerges(this.#runtime, standIn);
      const commit = standIn.draft!.finish(settings);
      if (commit !== undefined) others.push(commit);
    }
    const own = turn.draft!.finish(settings);
    if (others.length === 0) return own;
    const all = own === undefined ? others : [own, ...others];
    const bytes = all.reduce((sum, { delta }) => sum + delta.length, 0);
    if (bytes > limits.transactionBytesMax) throw transactionTooLarge(turn);
    return all;
  }

  commit(turn: Turn, commits: readonly StateCommit[], acks: OwnAcks): void {
    if (turn.part === undefined) this.#changes.committing(commits);
    this.#storeOf(turn).commitAll(turn.request.address, commits, acks, turn);
    for (const standIn of turn.joined!)
      this.#runtime.hooks.of(standIn.operation.function).afterTurn(standIn);
  }

  #storeOf({ isCalledPart }: Turn): Store {
    return isCalledPart ? this.#stores.store : this.#stores.rootStore;
  }

  #standInFor(turn: Turn, address: EntityAddress): Turn {
    const { metadata, arrivedAt, deadlineAt } = turn.request;
    const name = "ctx.transact";
    const registered = this.#runtime.registry.find(address.functionName);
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
    return this.#runtime.turns.maker.turnOf(request, {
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
  #begin(standIn: Turn, host: Turn): void {
    const store = this.#storeOf(host);
    const { hooks, platform } = this.#runtime;
    const now = platform.clock.now();
    const open = store.open(standIn.request.address);
    if (open === undefined) throw notServed(standIn);
    if (hasIntent(open.entity)) throw isHeld(standIn);
    const refusal = refusalTo(standIn, open, this.#runtime);
    if (refusal?.type === "failed") throw refusal.error;
    const admission = admissionOf(standIn, open, hooks);
    if (admission?.type === "refused") throw admission.error;
    if (admission?.type === "prelude") throw isHeld(standIn);
    standIn.enter("running");
    const start = { hybridTime: store.hybridTime(now), isEmpty: admission !== undefined };
    standIn.draft = draftOf(standIn, open, start);
    hooks.of(standIn.operation.function).beforeHandler(standIn, open.entity, host);
  }
}

function neverSettled(): void {
  assert(false, "a stand-in ends with the turn that it has joined");
}

function transactionTooLarge(turn: Turn): LatticeError {
  const why = `a transaction can write ${limits.transactionBytesMax} bytes`;
  return turnError(turn, "too_large", `${why}; ${nothing}: change less at once`);
}
