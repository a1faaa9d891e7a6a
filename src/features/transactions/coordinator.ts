/** Begins transactions, answers for their roots, and makes other turns wait while they commit. */
import type { Commitment } from "../../commitment/commitment.ts";
import type { Verdict } from "../../commitment/types.ts";
import { assert } from "../../model/assert.ts";
import type { NodeId, PartitionId } from "../../model/ids.ts";
import { TransientMap } from "../../platform/transient-map.ts";
import type { Runtime } from "../../runtime/feature.ts";
import type { EntityAddress, OpenEntity } from "../../runtime/turns/entity-address.ts";
import type { EntityQueue } from "../../runtime/turns/entity-queue.ts";
import type { Store } from "../../runtime/turns/ports.ts";
import type { Transactor } from "../../runtime/turns/transactor.ts";
import { awaitsIntent, notServed } from "../../runtime/turns/turn-failures.ts";
import type { Turn } from "../../runtime/turns/turn.ts";
import { decodeNote, isIntentNote, type NoteContents } from "../../state/encoding/notes.ts";
import type { Entity } from "../../state/entity.ts";
import { decisionsOf, hasIntent, intentOf } from "../../state/envelope/ledger.ts";
import type { Step } from "../../wire/step-messages.ts";
import { Attempt, type Coordination } from "./attempt.ts";
import type { Branches } from "./branches.ts";
import { notLed } from "./failures.ts";
import { NodeHost } from "./host.ts";
import { StandIns } from "./joined-keys.ts";
import { confirmedStep, isStillLed } from "./led-keys.ts";
import { lineStore } from "./line-store.ts";
import { rootKeyId } from "./followed-changes.ts";
import { attemptIdOf, type BranchName } from "./messages.ts";
import { MissedDeadlines } from "./missed-deadlines.ts";
import { openChangesFeature, type OpenChanges } from "./open-changes.ts";
import { Participant } from "./participant.ts";
import { pendingStore } from "./pending-store.ts";
import type { Places } from "./places.ts";
import { Lines } from "./root-lines.ts";
import type { Services } from "./services.ts";
import type { Sweeper } from "./sweeper.ts";
import { guardedWritesOf } from "./turn-calls.ts";

export class Coordinator implements Transactor, Coordination {
  readonly runtime: Runtime;
  readonly branches: Branches;
  readonly commitment: Commitment;
  readonly places: Places;
  readonly sweeper: Sweeper;
  readonly changes: OpenChanges;
  readonly store: Store;
  readonly rootStore: Store;
  readonly lines: Lines;
  readonly joinedKeys: StandIns;
  readonly missedDeadlines: MissedDeadlines;
  readonly running = new TransientMap<string, Attempt>();
  woundCount = 0;
  /** The term in which each query has waited. Any later transaction began to commit after it arrived. */
  readonly #waitedIn = new WeakMap<Turn, object>();
  readonly #rootKey: readonly BranchName[];
  #begunCount = 0;

  constructor(runtime: Runtime) {
    const host = new NodeHost(runtime);
    host.hear = (attempt, report) => this.running.get(attempt)?.hear(report) ?? false;
    this.runtime = runtime;
    this.#rootKey = [[runtime.self, rootKeyId]];
    this.branches = host.branches;
    this.commitment = host.commitment;
    this.places = host.places;
    this.sweeper = host.sweeper;
    this.changes = runtime.use(openChangesFeature).changes;
    this.store = pendingStore(runtime, this.places);
    this.rootStore = lineStore(runtime, this.commitment, this.places);
    this.lines = new Lines(runtime);
    this.joinedKeys = new StandIns(runtime, this, this.changes);
    this.missedDeadlines = new MissedDeadlines(runtime);
  }

  readonly serve: Services["serve"] = (address, request, done) =>
    new Participant(this, address, request, done).start();

  get holdsQueries(): boolean {
    return !this.commitment.shares.isEmpty;
  }

  receive(from: NodeId, step: Step): void {
    this.commitment.receive(from, step);
  }

  takeUp(partition: PartitionId, leadership: object): boolean {
    return this.sweeper.takeUp(partition, leadership);
  }

  holdsReplacedCode(functionName: string, partition: PartitionId): boolean {
    return this.places.holdsReplacedCode(functionName, partition);
  }

  mayHaveDecided({ name, partition }: EntityAddress, { entity }: OpenEntity): boolean {
    if (entity.ledgerIfAny !== undefined || this.places.find(name) !== undefined) return true;
    return this.runtime.partitions.replica(partition)?.notesOf(name)[0] !== undefined;
  }

  settle(partition: PartitionId, starts?: readonly string[]): Promise<void> {
    return this.changes.settle(partition, starts);
  }

  outcomesIn(partition: PartitionId): Entity[] {
    return this.changes.inPartition(partition).flatMap((one) => this.changes.outcomeOf(one) ?? []);
  }

  follow(turn: Turn): void {
    const { calls } = (turn.part ??= this.#begin(turn)) as Attempt;
    calls.reach.followed = this.#rootKey;
  }

  promote(turn: Turn): void {
    assert(turn.part === undefined && turn.draft?.isFork !== true, "only a primary has roots");
    this.joinedKeys.stopObserving?.();
    const attempt = (turn.part = this.#begin(turn));
    if (turn.hasRun) turn.operation.mayBeRoot = true;
    for (const { request } of turn.joined ?? []) attempt.lockNow(request.address);
  }

  review(queue: EntityQueue): void {
    this.branches.locks.review(queue);
  }

  admits(turn: Turn, open: OpenEntity): boolean {
    if (turn.isCalledPart) return true;
    const { isQuery, isTransaction } = turn.operation;
    if (open.heldBy !== undefined || open.degraded) return this.#admitsWithoutLead(turn, open);
    // Decisions are left to the sweeper, because a waiting change may be about to store one.
    const intent = intentOf(open.entity);
    if (intent !== undefined)
      this.commitment.shares.inherit(turn.request.address, open.leadership, intent);
    if (isQuery && !isTransaction) return this.#admitsQuery(turn, open);
    if (!isQuery && !this.#admitsHandler(turn, open)) return false;
    return !isTransaction || this.#admitsRoot(turn);
  }

  #admitsRoot(turn: Turn): boolean {
    const attempt = (turn.part ??= this.#begin(turn)) as Attempt;
    return !turn.operation.isQuery || turn.isStateless || attempt.lockRoot();
  }

  #admitsQuery(turn: Turn, open: OpenEntity): boolean {
    const line = this.places.find(turn.name);
    if (line === undefined || this.#waitedIn.get(turn) === open.leadership) return true;
    const resume = this.runtime.turns.park(turn);
    const { leadership } = open;
    line.afterAll(() => {
      if (isStillLed(this.runtime, turn.request.address, leadership))
        this.#waitedIn.set(turn, leadership);
      resume();
    });
    return false;
  }

  /** A handler meets an intent only if that has had no place yet, as after a restore. */
  #admitsHandler(turn: Turn, open: OpenEntity): boolean {
    if (!hasIntent(open.entity) || turn.operation.passesIntents === true) return true;
    if (turn.isStateless) throw notServed(turn);
    this.runtime.turns.requeue(turn);
    return false;
  }

  #begin(turn: Turn): Attempt {
    const { self: coordinator, caller, store } = this.runtime;
    const transaction = `${caller.id}.${++this.#begunCount}`;
    const root = turn.name;
    const ageTime = turn.ageTime || store.timeAt(turn.request.arrivedAt);
    const ageId = turn.ageId || transaction;
    const id = attemptIdOf(transaction, 1);
    const ticket = {
      id,
      transaction,
      run: 1,
      coordinator,
      root,
      ageTime,
      ageId,
      isSerial: false,
      guardedWrites: guardedWritesOf(turn),
    };
    return new Attempt(this, turn, ticket, turn.deadlineAt);
  }

  /**
   * A follower may show the state before an intent, except to a caller that must see every answered
   * change. A fork never may.
   */
  #admitsWithoutLead(turn: Turn, { entity, degraded }: OpenEntity): boolean {
    if (turn.operation.isTransaction === true || turn.part !== undefined) throw notServed(turn);
    const { address, metadata } = turn.request;
    if (!degraded && !metadata.inSession && metadata.readFrom !== 1) return true;
    if (hasIntent(entity) || this.#mayHaveNotedIntent(address, degraded))
      throw metadata.readFrom === 1 ? awaitsIntent(turn) : notServed(turn);
    return true;
  }

  #mayHaveNotedIntent({ name, partition }: EntityAddress, degraded: boolean): boolean {
    const replica = this.runtime.partitions.replica(partition);
    if (replica === undefined) return false;
    if (replica.notesOf(name).some(({ bytes }) => isIntentNote(bytes))) return true;
    // With many copies, the position that has dropped the note may not be committed yet.
    return !degraded && replica.awaitsCommit(name, replica.position);
  }

  /** Has a key apply the intent of an attempt whose decision is safe, and resolves once it is safely rid of that. */
  async apply(address: EntityAddress, attempt: string): Promise<true> {
    const { runtime, commitment } = this;
    await confirmedStep(runtime, address, ({ entity, leadership }, waiter) => {
      this.takeUp(address.partition, leadership);
      commitment.inheritLedger(address, leadership, entity);
      commitment.shares.end(attempt, "apply");
      const isLeft = this.places
        .find(address.name)
        ?.places.some(({ share }) => share.attempt === attempt);
      if (isLeft === true) throw notLed(address.name);
      // A deposed primary may never have seen the intent.
      runtime.store.confirmTerm(address, "kept", waiter);
    });
    return true;
  }

  /**
   * Says what has become of an attempt. It could be decided only in the term in which it has locked its
   * decider, so it has aborted if a majority confirms a primary that neither holds anything of it nor
   * stores its decision (rule T8).
   */
  async verdictOn(decider: EntityAddress, attempt: string): Promise<Verdict> {
    const { runtime, commitment } = this;
    const isOpen = (): boolean =>
      this.running.get(attempt) !== undefined ||
      this.branches.get(attempt) !== undefined ||
      commitment.shares.of(attempt).some(({ isStored }) => !isStored);
    if (isOpen()) return "open";
    let isDecided!: boolean;
    await confirmedStep(runtime, decider, ({ entity }, waiter) => {
      const notes = runtime.partitions.replica(decider.partition)!.notesOf(decider.name);
      const isDecision = (note: NoteContents) =>
        note.type === "decision" && note.attempt === attempt;
      isDecided =
        decisionsOf(entity).has(attempt) ||
        notes.some(({ bytes }) => isDecision(decodeNote(bytes)));
      runtime.store.confirmTerm(decider, "kept", waiter);
    });
    return isDecided ? "committed" : "aborted";
  }
}
