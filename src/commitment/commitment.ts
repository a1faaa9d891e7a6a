/**
 * The atomic commitment of transactions on one node: two-phase commit with presumed abort, as a
 * synchronous state machine. `README.md` has its rules.
 */
import type { EntityName, NodeId } from "../model/ids.ts";
import { TransientMap } from "../platform/transient-map.ts";
import { decodeNote } from "../state/encoding/notes.ts";
import type { Entity } from "../state/entity.ts";
import { decisionsOf, intentOf } from "../state/envelope/ledger.ts";
import type { Note } from "../wire/replication-messages.ts";
import type { DecideStep, LockReport, Step } from "../wire/step-messages.ts";
import { Decisions } from "./decisions.ts";
import { NoteRoom } from "./note-room.ts";
import type { Host } from "./ports.ts";
import type { Key } from "./types.ts";
import { Receipts } from "./receipts.ts";
import { Round, type Plan, type RoundListener } from "./round.ts";
import { Share } from "./line.ts";
import { Shares } from "./shares.ts";
import { Arrival, StepQueue, type Work } from "./step-queue.ts";

export class Commitment {
  readonly queue: StepQueue;
  readonly shares: Shares;
  readonly decisions: Decisions;
  readonly #host: Host;
  readonly #receipts: Receipts;
  /** The rounds that this node coordinates, by attempt. */
  readonly #rounds = new TransientMap<string, Round>();

  constructor(host: Host) {
    const [queue, room] = [new StepQueue(host), new NoteRoom()];
    this.#host = host;
    this.queue = queue;
    this.decisions = new Decisions(host, queue, room);
    const receipts = (this.#receipts = new Receipts(host, queue));
    this.shares = new Shares({ host, queue, room, decisions: this.decisions, receipts });
  }

  /** Whether no transaction has left anything open on this node. */
  get isIdle(): boolean {
    const { shares, decisions, queue } = this;
    return shares.isEmpty && decisions.isEmpty && this.#receipts.isEmpty && queue.isEmpty;
  }

  /** Makes a round, which the caller must begin, and later end with `endRound`. */
  roundOf(plan: Plan, listener: RoundListener): Round {
    const round = new Round(this.queue, plan, listener);
    this.#rounds.set(plan.attempt, round);
    return round;
  }

  endRound(round: Round): void {
    round.isOver = true;
    this.#rounds.delete(round.plan.attempt);
  }

  receive(from: NodeId, step: Step): void {
    this.queue.push(new Arrival(from, step));
  }

  /** Passes the report of a branch to its coordinator. */
  report(coordinator: NodeId, attempt: string, report: LockReport): void {
    if (coordinator === this.#host.self) this.#host.report(coordinator, attempt, report);
    else this.#host.send(coordinator, { type: "report", attempt, report });
  }

  /** Fails the rounds that wait for a node, because a step to it or from it may be lost. */
  lost(node: NodeId): void {
    if (this.#rounds.size === 0) return;
    this.queue.push(() => {
      for (const round of this.#rounds.values()) if (round.awaits(node)) round.fail("");
    });
  }

  /** Takes some of the steps that wait. */
  readonly run = (): void => this.queue.run(this.#take);

  readonly #take = (work: Work): void => {
    if (work instanceof Arrival) this.#step(work.from, work.step);
    else if (work instanceof Share) this.shares.review(work);
    else work();
  };

  #step(from: NodeId, step: Step): void {
    switch (step.type) {
      case "prepare":
        return this.#host.prepare(from, step);
      case "prepared":
        return this.#rounds.get(step.attempt)?.answered(from, step);
      case "unprepared":
        return this.#rounds.get(step.attempt)?.fail(step.problem);
      case "decide":
        return this.#decide(step);
      case "apply":
        return this.shares.end(step.attempt, "apply", from);
      case "applied":
        for (const [attempt, key] of step.keys) this.decisions.told(attempt, key);
        return;
      case "abort":
        this.#host.drop(step.attempt);
        return this.shares.end(step.attempt, "discard");
      case "drop":
        return this.#host.drop(step.attempt);
      case "report":
        return this.#host.report(from, step.attempt, step.report);
    }
  }

  /** A coordinator asks only once, so a share that is gone has not decided, and never will. */
  #decide({ attempt, written, nodes }: DecideStep): void {
    const share = this.shares.of(attempt).find(({ stage }) => stage === "waiting");
    if (share !== undefined) this.shares.decide(share, written, nodes);
    else for (const node of nodes) this.queue.send(node, { type: "abort", attempt });
  }

  /** Takes up the intents and decisions among the notes of a partition, unless they are known in this term. */
  inheritNotes(leadership: object, notes: ReadonlyMap<EntityName, readonly Note[]>): void {
    const decided: [Parameters<Decisions["inherit"]>[0], number][] = [];
    for (const [name, own] of notes) {
      const key = this.#host.keyOf(name);
      for (const { id, bytes } of own) {
        const note = decodeNote(bytes);
        if (note.type === "intent") this.shares.inherit(key, leadership, note.intent, id);
        else if (note.type === "decision")
          decided.push([{ attempt: note.attempt, key, leadership, written: note.keys }, id]);
      }
    }
    // Delivering lets turns run, so all keys must be locked first.
    for (const [decision, id] of decided) this.decisions.inherit(decision, id);
  }

  /** Takes up the entries of a key's ledger, unless they are known in this term. */
  inheritLedger(key: Key, leadership: object, entity: Entity): void {
    const intent = intentOf(entity);
    if (intent !== undefined) this.shares.inherit(key, leadership, intent);
    for (const [attempt, written] of decisionsOf(entity))
      this.decisions.inherit({ attempt, key, leadership, written });
  }

  /** Confirms the applied intents, and looks after the decisions. It must run between turns. */
  tidy(): void {
    this.#receipts.confirm();
    this.decisions.sweep();
    if (!this.decisions.isEmpty) this.#host.tidyLater();
  }
}
