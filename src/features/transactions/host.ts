/** Gives the commitment of transactions what it needs of this node: its logs, its peers and its keys. */
import { Commitment } from "../../commitment/commitment.ts";
import type { Place } from "../../commitment/line.ts";
import type { Host } from "../../commitment/ports.ts";
import type { Entry, Key, Opened, Verdict, Waiter } from "../../commitment/types.ts";
import type { OwnAcks } from "../../model/acks.ts";
import { assert } from "../../model/assert.ts";
import { LatticeError } from "../../model/error.ts";
import type { EntityName, NodeId, PartitionId } from "../../model/ids.ts";
import type { Runtime } from "../../runtime/feature.ts";
import { EntityAddress } from "../../runtime/turns/entity-address.ts";
import type { Draft } from "../../state/draft.ts";
import type { LockReport, PrepareStep, Step } from "../../wire/step-messages.ts";
import { Branches } from "./branches.ts";
import { KeyLocks } from "./key-locks.ts";
import { askKey, betweenTurns, openLed } from "./led-keys.ts";
import { applyOperation, outcomeOperation, reportRequest, stepRequest } from "./messages.ts";
import { openChangesFeature } from "./open-changes.ts";
import { Places } from "./places.ts";
import { Sweeper } from "./sweeper.ts";

/** How long a node waits for an answer about a step or an attempt. Giving up is always safe. */
const requestTimeoutMs = 5_000;

export class NodeHost implements Host {
  readonly self: NodeId;
  readonly hasNotes: boolean;
  readonly commitment: Commitment;
  readonly places: Places;
  readonly branches: Branches;
  readonly sweeper: Sweeper;
  /** Takes the report of a branch, and returns whether its attempt goes on. */
  hear: (attempt: string, report: LockReport) => boolean = () => false;
  readonly #runtime: Runtime;

  constructor(runtime: Runtime) {
    this.#runtime = runtime;
    this.self = runtime.self;
    this.hasNotes = !runtime.hasBucket;
    const commitment = (this.commitment = new Commitment(this));
    const { changes } = runtime.use(openChangesFeature);
    const places = (this.places = new Places(runtime, commitment, changes));
    const locks = new KeyLocks(runtime);
    this.branches = new Branches({ runtime, locks, commitment, places }, () => this.sweepSoon());
    this.sweeper = new Sweeper(runtime, commitment, this.branches);
  }

  now(): number {
    return this.#runtime.platform.clock.now();
  }

  runSoon(): void {
    betweenTurns(this.#runtime, this.commitment.run);
  }

  sweepSoon(): void {
    this.sweeper.sweepSoon();
  }

  tidyLater(): void {
    this.sweeper.tidyLater();
  }

  keyOf(name: EntityName): Key {
    return this.#runtime.addresses.ofName(name);
  }

  leadershipOf(partition: PartitionId): object | undefined {
    return this.#runtime.partitions.replica(partition)?.leadership;
  }

  open(key: Key): Opened | undefined {
    try {
      return openLed(this.#runtime, addressOf(key));
    } catch (error) {
      if (error instanceof LatticeError) return undefined;
      throw error;
    }
  }

  nextNoteId(partition: PartitionId): number {
    return this.#runtime.partitions.replica(partition)!.nextNoteId;
  }

  append(key: Key, entry: Entry, acks: OwnAcks, waiter: Waiter | undefined): void {
    this.#runtime.store.appendWithNotes!(addressOf(key), entry, acks, waiter);
  }

  confirm(key: Key, acks: OwnAcks, waiter: Waiter): void {
    this.#runtime.store.confirmTerm(addressOf(key), acks, waiter);
  }

  confirmLog(key: Key, waiter: Waiter): void {
    this.#runtime.store.confirm(addressOf(key), "kept", waiter);
  }

  dropNote(partition: PartitionId, id: number): void {
    this.#runtime.partitions.replica(partition)!.dropNote(id);
  }

  clearLedger(key: Key, attempts: readonly string[], done: () => void): void {
    const change = (draft: Draft): void => {
      if (draft.entity.ledgerIfAny === undefined) return;
      for (const attempt of attempts) draft.envelope.writeLedger(attempt, undefined);
    };
    this.#runtime.turns.runInternal(addressOf(key), change, done);
  }

  /** Without a link, a step goes by way of a third node. It may then overtake others, which costs only time. */
  send(node: NodeId, step: Step): void {
    const { sendStep, requests } = this.#runtime;
    if (sendStep(node, step)) return;
    requests
      .ask(node, stepRequest, [this.self, step], { timeoutMs: requestTimeoutMs })
      .catch(() => this.commitment.lost(node));
  }

  ask(decider: EntityName, attempt: string, done: (verdict: Verdict | undefined) => void): void {
    askKey(this.#runtime, decider, [outcomeOperation, attempt], (answer) =>
      done(answer as Verdict | undefined),
    );
  }

  tell(key: EntityName, attempt: string, done: (isApplied: boolean) => void): void {
    askKey(this.#runtime, key, [applyOperation, attempt], (answer) => done(answer === true));
  }

  poll(coordinator: NodeId, attempt: string, done: (isRunning: boolean) => void): void {
    this.#runtime.requests
      .ask(coordinator, reportRequest, [attempt, "poll"], { timeoutMs: requestTimeoutMs })
      .then(done, () => done(false));
  }

  prepare(coordinator: NodeId, step: PrepareStep): void {
    this.branches.prepare(coordinator, step);
  }

  drop(attempt: string): void {
    this.branches.get(attempt)?.drop();
  }

  report(from: NodeId, attempt: string, report: LockReport): void {
    if (!this.hear(attempt, report)) this.commitment.queue.send(from, { type: "drop", attempt });
  }

  lineOf(key: Key) {
    return this.places.lineOf(key);
  }

  placed(place: Place): void {
    this.places.placed(place);
  }

  stored(place: Place): void {
    this.places.stored(place);
  }

  appending(place: Place): void {
    this.places.appending(place);
  }

  hasAfterCommit(place: Place): boolean {
    return this.places.hasAfterCommit(place);
  }

  committed(place: Place): void {
    this.places.committed(place);
  }

  left(place: Place, how: Parameters<Host["left"]>[1]): void {
    this.places.left(place, how);
    if (how === "lost") this.sweeper.intentLost(place.line.key);
  }

  spoil(key: Key): void {
    this.places.spoil(key.name);
  }
}

/** Every key that commitment knows has come from this node. */
function addressOf(key: Key): EntityAddress {
  assert(key instanceof EntityAddress, "a key is an address");
  return key;
}
