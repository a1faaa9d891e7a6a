/**
 * Answers a turn whose operation has run: commits its change, waits until enough copies hold what it
 * wrote or read, and then runs its `ctx.afterCommit`.
 */
import { waitsForDisks, type OwnAcks } from "../../model/acks.ts";
import { isThenable } from "../../model/any-realm.ts";
import { whenSplitFor } from "../../model/call-metadata.ts";
import { noBytes } from "../../model/empty.ts";
import type { LatticeError } from "../../model/error.ts";
import { labelFor, withSearched, type SeenPosition } from "../../model/log-position.ts";
import type { Logger } from "../../platform/platform.ts";
import type { StateCommit } from "../../state/commit.ts";
import type { HookLists } from "../hooks.ts";
import type { TurnMeter } from "../metering/turn-meter.ts";
import type { Confirmation, TurnOutcome } from "./ports.ts";
import type { Change } from "./transactor.ts";
import * as failures from "./turn-failures.ts";
import { failed } from "./turn-failures.ts";
import { turnLogger } from "./turn-log.ts";
import type { Prelude } from "./turn-request.ts";
import type { TurnServices } from "./turn-services.ts";
import type { Turn, TurnPhase } from "./turn.ts";

/** What running and answering a turn report to `Turns`, which imports both and so cannot be named. */
export interface TurnEnds {
  readonly isStopped: boolean;
  /** Reports the outcome of a turn, exactly once. */
  settle(turn: Turn, outcome: TurnOutcome): void;
  /** Reports that a turn has run and is waiting for replication. */
  isConfirming(turn: Turn): void;
  /**
   * Runs `prelude`, a preparatory call such as `onExpire`, on the turn's entity, and then starts
   * `turn` again.
   */
  runFirst(turn: Turn, prelude: Prelude): void;
  /**
   * Meters the parts of a turn that run outside the runner's `begin`, `complete` and `fail`
   * methods.
   */
  readonly meter: Pick<TurnMeter, "run" | "failures">;
}

export class TurnAnswers {
  readonly #services: TurnServices;
  readonly #hooks: HookLists;
  readonly #ends: TurnEnds;

  constructor(services: TurnServices, hooks: HookLists, ends: TurnEnds) {
    this.#services = services;
    this.#hooks = hooks;
    this.#ends = ends;
  }

  /** Answers a query without replication, if enough copies hold its key. Returns whether it did. */
  atOnce(turn: Turn, value: Uint8Array): boolean {
    const { address, batch } = turn.request;
    const { opened } = address;
    const isServed = opened !== undefined && opened.leadership === turn.leadership;
    if (!isServed || batch !== undefined || this.#ends.isStopped) return false;
    if (mustConfirmTerm(turn, this.#services)) return false;
    const copies = opened.copiesForRead(acksOfQuery(turn.acks));
    if (copies === 0) return false;
    this.#hooks.of(turn.operation.function).afterTurn(turn);
    this.#ends.settle(turn, {
      type: "ok",
      value,
      copies,
      synced: opened.isDurable,
      degraded: turn.hasDegradedRead,
      fromDedupe: false,
      seen: seenBy(turn, this.#services),
    });
    return true;
  }

  /**
   * Commits the turn's change, if any, and answers the caller once enough copies hold the state
   * that the turn wrote or read.
   */
  whenConfirmed(
    turn: Turn,
    value: Uint8Array,
    commit: Change | undefined,
    fromDedupe: boolean,
  ): void {
    const hasCommit = commit !== undefined;
    turn.answer = { value, error: undefined, fromDedupe, hasCommit, isDurable: false };
    this.#hold(turn, commit);
  }

  /**
   * Fails a turn with `error`, but only after the state that the turn read is replicated, because
   * the error depends on that state.
   */
  failWhenConfirmed(turn: Turn, error: LatticeError, commit: StateCommit | undefined): void {
    const hasCommit = commit !== undefined;
    const value = noBytes;
    turn.answer = { value, error, fromDedupe: false, hasCommit, isDurable: false };
    this.#hold(turn, commit);
  }

  #hold(turn: Turn, commit: Change | undefined): void {
    // A page that cannot be read stops the node within a handler, which may have caught the error.
    if (this.#ends.isStopped) {
      this.#ends.settle(turn, failed(failures.stopped(turn)));
      return;
    }
    turn.enter("confirming");
    turn.request.batch?.ran(turn.answer!.error);
    try {
      if (!this.#commitsWithOthers(turn, commit)) this.#commitOrConfirm(turn, commit);
    } catch (error) {
      this.#log(turn).error("a turn could not be committed", { error });
      this.#end(turn, indeterminate(turn, "its commit failed; its outcome is unknown"));
    }
    this.#hooks.of(turn.operation.function).afterTurn(turn);
    if (!isInPhase(turn, "confirming")) return;
    if (turn.part === undefined) turn.draft?.release();
    this.#ends.isConfirming(turn);
  }

  #commitsWithOthers(turn: Turn, own: Change | undefined): boolean {
    const { part } = turn;
    if (part?.isRoot !== true || turn.answer!.error !== undefined) return false;
    return part.commit(
      own === undefined ? [] : Array.isArray(own) ? own : [own],
      this.#commitAcks(turn),
    );
  }

  #commitOrConfirm(turn: Turn, commit: Change | undefined): void {
    if (commit !== undefined) this.#commit(turn, commit);
    else if (turn.heldBy > 0)
      turn.confirmed({ type: "ok", copies: turn.heldBy, synced: false, degraded: false });
    else this.#confirm(turn);
  }

  /** Waits until enough copies hold the state that a turn without a commit has read. */
  #confirm(turn: Turn): void {
    const { store } = this.#services;
    const { address } = turn.request;
    let acks = this.#confirmAcks(turn);
    if (turn.operation.isQuery) {
      if (awaitsDisks(turn, acks, this.#services)) {
        const nodes = store.blockingDisks?.(address) ?? [];
        if (nodes.length > 0) return this.#end(turn, failed(failures.notOnDisk(turn, nodes)));
      } else if (acks === "kept") {
        // A query does not wait until the changes of other keys are on disk.
        acks = "majority";
      }
      turn.answer!.isDurable = store.readsDurably?.(address) === true;
    }
    if (mustConfirmTerm(turn, this.#services)) store.confirmTerm(address, acks, turn);
    else store.confirm(address, acks, turn);
  }

  #commit(turn: Turn, change: Change): void {
    const acks = this.#commitAcks(turn);
    if (Array.isArray(change)) this.#hooks.transactor!.joinedKeys.commit(turn, change, acks);
    else {
      const commit = this.#hooks.sendLog?.take(turn, change) ?? change;
      this.#services.store.commit(turn.request.address, commit, acks, turn);
    }
  }

  /** Answers a turn once enough copies hold what it wrote or read, or the outcome is unknown. */
  confirmed(turn: Turn, confirmation: Confirmation): void {
    const { answer } = turn;
    if (answer === undefined) return;
    const { value, error, fromDedupe, hasCommit } = answer;
    if (confirmation.type === "ok") {
      const { copies, synced, degraded } = confirmation;
      if (error !== undefined) this.#end(turn, failed(error));
      else
        this.#end(turn, {
          type: "ok",
          value,
          copies,
          synced: synced || answer.isDurable,
          degraded: degraded || turn.hasDegradedRead,
          fromDedupe,
          seen: seenBy(turn, this.#services),
        });
      if (turn.hasAfterCommit && error === undefined) this.#afterCommit(turn);
    } else if (hasCommit || (error === undefined && !turn.operation.isQuery)) {
      this.#end(turn, indeterminate(turn, unconfirmed));
    } else {
      this.#end(turn, failed(failures.unstableAnswer(turn, "not confirmed in time")));
    }
  }

  /**
   * Returns the acknowledgments that a turn without a commit waits for. `acks: 1` waives replication
   * only for a call's own change, not for other calls' changes that the turn has read.
   */
  #confirmAcks(turn: Turn): OwnAcks {
    if (turn.operation.isQuery) return acksOfQuery(turn.acks);
    return turn.acks === 1 ? "majority" : this.#commitAcks(turn);
  }

  /**
   * Returns the acknowledgments that a commit waits for. An outbox call cannot be refused for good,
   * so it does not insist on `"durable"`. A linearizable commit needs a majority.
   */
  #commitAcks(turn: Turn): OwnAcks {
    const { acks, operation, request } = turn;
    const isLinearizable = acks === 1 && request.metadata.readFrom === "linearizable";
    if (isLinearizable && !operation.isQuery && !operation.isInternal) return "majority";
    const isModest = acks === "durable" && request.metadata.outbox;
    return isModest && !this.#services.store.writesDisks(request.address) ? "kept" : acks;
  }

  #end(turn: Turn, outcome: TurnOutcome): void {
    if (turn.phase === "confirming") this.#ends.settle(turn, outcome);
  }

  #afterCommit(turn: Turn): void {
    if (turn.part?.isRoot === false) turn.part.afterCommit(() => this.#runAfterCommit(turn));
    else this.#runAfterCommit(turn);
  }

  #runAfterCommit(turn: Turn): void {
    for (const run of turn.afterCommit) {
      try {
        const result: unknown = this.#ends.meter.run(turn, () =>
          this.#hooks.runHandler(turn, () => run(), undefined),
        );
        if (!isThenable(result)) continue;
        Promise.resolve(result).catch((error: unknown) => {
          failures.logThrown(this.#log(turn), "ctx.afterCommit failed", error);
        });
      } catch (error) {
        failures.logThrown(this.#log(turn), "ctx.afterCommit failed", error);
      }
    }
  }

  #log(turn: Turn): Logger {
    return turnLogger(turn, this.#services.platform.logger);
  }
}

/** A query makes no copies, so it demands neither disks nor a number of owners. */
function acksOfQuery(acks: OwnAcks): OwnAcks {
  if (acks === "all") return acks;
  return waitsForDisks(acks) ? "kept" : "majority";
}

/** Whether a query must wait until the last change of its key is on disk. */
function awaitsDisks({ request }: Turn, acks: OwnAcks, { store }: TurnServices): boolean {
  if (!waitsForDisks(acks) || store.isKept?.(request.address) !== false) return false;
  return acks === "all" || store.wasKept?.(request.address) !== true;
}

const unconfirmed =
  "it ran, but too few copies or disks confirmed it in time: its outcome is unknown; a protected retry is safe";

function indeterminate(turn: Turn, message: string): TurnOutcome {
  return failed(failures.turnError(turn, "indeterminate", message));
}

/** Checks a turn's phase without type narrowing, since any call may have changed the phase. */
export function isInPhase(turn: Turn, phase: TurnPhase): boolean {
  return turn.phase === phase;
}

const nothingSeen: readonly SeenPosition[] = Object.freeze([]);

/**
 * Whether a turn that commits nothing must ask a majority if this node was still the primary when the
 * call arrived. Linearizable calls and transactions always ask. So do nested calls in a session, which
 * do not know what the session has seen. Others ask if there is no lease, unless they may be stale.
 */
function mustConfirmTerm({ request, operation, part }: Turn, { store }: TurnServices): boolean {
  const { metadata, address, arrivedAt } = request;
  const { readFrom, inSession, chain } = metadata;
  if (readFrom === "linearizable" || (inSession && chain.length > 0)) return true;
  if (!operation.isQuery && part !== undefined) return true;
  if (operation.isQuery && (readFrom === "any" || readFrom === 1)) return false;
  if (whenSplitFor(metadata, operation.function.settings.whenSplit) === "serve") return false;
  return store.isLeased?.(address, arrivedAt) === false;
}

/**
 * Returns the log positions that a turn's answer reflects, for the caller's session. If the answer
 * will be compared with those of other replicas, two extra positions come first: that of the state
 * which was read, and that of the latest change of owners.
 */
function seenBy(turn: Turn, { store }: TurnServices): readonly SeenPosition[] {
  const { standing } = turn;
  const { address, metadata } = turn.request;
  if (standing === undefined && !metadata.inSession) return nothingSeen;
  const { partition } = address;
  const marks = standing === undefined ? [] : [standing.shown, standing.ownersSetAt];
  const first = marks.map((mark) => ({ partition, mark }));
  if (!metadata.inSession) return first;
  const { positions = [], onlySearched } = turn.seen ?? {};
  const called = positions.filter((one) => !onlySearched!.has(one.partition));
  const searched = positions.filter((one) => onlySearched!.has(one.partition));
  return withSearched([...first, ...ownPosition(turn, store), ...called], searched);
}

/**
 * Returns where the turn's key last changed. If a majority has confirmed the turn, this is the end of
 * the log instead, which covers whatever the session has forgotten about the partition.
 */
function ownPosition(turn: Turn, store: TurnServices["store"]): SeenPosition[] {
  const { address, metadata } = turn.request;
  const { partition } = address;
  const isConfirmed =
    metadata.readFrom === "linearizable" && !turn.operation.isInternal && turn.part === undefined;
  const end = isConfirmed ? store.standingOf(address)?.shown : undefined;
  if (end !== undefined) return [{ partition, mark: end }, labelFor(partition, "confirmed")];
  const mark = store.logPositionOf(address);
  return mark === undefined ? [] : [{ partition, mark }];
}
