/**
 * The sends of one key that are in notes of its partition, and not in its outbox. Each note holds the
 * sends of one commit.
 *
 *     open ──answered──▶ delivered ──all earlier ones too──▶ its note is dropped
 *       └──slow, refused or inherited──▶ moving ──committed──▶ moved: it is in the outbox
 */
import type { EntityName, WriterId } from "../../model/ids.ts";
import type { HybridTime } from "../../model/time.ts";
import { encodeSendNote } from "../../state/encoding/notes.ts";
import type { Entity } from "../../state/entity.ts";
import { sendBytes, sequenceOfSend, type OutboxEntry } from "../../state/envelope/outbox.ts";
import type { SendRequest } from "../../state/envelope/send.ts";
import type { Note } from "../../wire/replication-messages.ts";
import type { Answered } from "./sender.ts";

const noSends: readonly LoggedSend[] = [];

export class LoggedSend implements OutboxEntry {
  readonly writer: WriterId;
  readonly number: number;
  readonly hybridTime: HybridTime;
  readonly functionName: string;
  readonly key: string;
  readonly operation: string;
  readonly input: Uint8Array;
  readonly trace: string | undefined;
  readonly principal: string | undefined;
  readonly note: SendNote;
  stage: "open" | "delivered" | "moving" | "moved" = "open";
  /** The target's answer, once there is one. */
  answer: Answered | undefined = undefined;

  constructor(note: SendNote, number: number, request: SendRequest) {
    this.writer = note.writer;
    this.number = number;
    this.hybridTime = note.hybridTime;
    this.functionName = request.functionName;
    this.key = request.key;
    this.operation = request.operation;
    this.input = request.input;
    this.trace = request.trace;
    this.principal = request.principal;
    this.note = note;
  }
}

export class SendNote implements Note {
  readonly id: number;
  readonly writer: WriterId;
  readonly hybridTime: HybridTime;
  /** Is never an array literal. V8 would come to allocate that in the old generation, where it keeps all these sends alive. */
  sends = noSends;
  /** The estimated encoded size of the note. */
  byteCount: number;
  undeliveredCount = 0;
  /** Whether a round of the housekeeping has found the note already. */
  isOld = false;
  readonly #sender: EntityName;
  #bytes: Uint8Array | undefined = undefined;

  constructor(id: number, sender: EntityName, made: Pick<OutboxEntry, "writer" | "hybridTime">) {
    this.id = id;
    this.#sender = sender;
    this.byteCount = sender.length;
    this.writer = made.writer;
    this.hybridTime = made.hybridTime;
  }

  /** A node without followers or a disk never encodes a note. */
  get bytes(): Uint8Array {
    return (this.#bytes ??= encodeSendNote(this.#sender, this.sends));
  }

  add(number: number, request: SendRequest): void {
    const send = new LoggedSend(this, number, request);
    this.sends = this.sends.toSpliced(this.sends.length, 0, send);
    this.undeliveredCount += 1;
    this.byteCount += sendBytes(request);
  }
}

/** The commit that moves some notes into the outbox. */
interface Move {
  readonly notes: readonly SendNote[];
  readonly writer: WriterId;
  readonly sequence: number;
}

export class LoggedSends {
  /** The number and size of the sends in the notes, which take up room as if they were in the outbox. */
  count = 0;
  bytes = 0;
  /** Whether an earlier primary has left the notes. Nothing is delivered until they are in the outbox. */
  isInherited = false;
  /** Whether a turn has been asked to move the notes, and has not ended. */
  isMoving = false;
  /** The open notes, oldest first. */
  #notes: SendNote[] = [];
  /** How many of the first notes are committed. */
  #committedCount = 0;
  #move: Move | undefined = undefined;

  /** The first committed note that is still open. */
  get oldest(): SendNote | undefined {
    return this.#committedCount > 0 ? this.#notes[0] : undefined;
  }

  /** The lowest number of a send that is not known to have left the notes. */
  get firstNumber(): number {
    return (this.#move?.notes[0] ?? this.#notes[0])?.sends[0]!.number ?? Infinity;
  }

  get unanswered(): LoggedSend[] {
    const notes = [...(this.#move?.notes ?? []), ...this.#notes.slice(0, this.#committedCount)];
    return notes.flatMap(({ sends }) => sends).filter(({ answer }) => answer === undefined);
  }

  add(note: SendNote): void {
    this.#notes.push(note);
    this.#tally(note, 1);
  }

  inherit(note: SendNote): void {
    this.add(note);
    this.#committedCount += 1;
    this.isInherited = true;
  }

  /** Returns the sends that the sender's committed state has newly come to include. */
  release(committed: Entity): readonly LoggedSend[] {
    let sends = noSends;
    for (; this.#committedCount < this.#notes.length; this.#committedCount++) {
      const note = this.#notes[this.#committedCount]!;
      if (committed.sequenceOf(note.writer) < sequenceOfSend(note.sends[0]!)) break;
      sends = sends === noSends ? note.sends : sends.concat(note.sends);
    }
    return sends;
  }

  /** Removes the oldest note if all its sends are delivered. Notes end in order (rule L3). */
  takeDelivered(): SendNote | undefined {
    if (this.#notes[0]?.undeliveredCount !== 0) return undefined;
    const note = this.#notes.shift()!;
    this.#committedCount -= 1;
    this.#tally(note, -1);
    return note;
  }

  /** The notes that a move would take now. */
  get movable(): readonly SendNote[] {
    return this.#notes.slice(0, this.#committedCount);
  }

  /** Notes that a commit puts the undelivered sends of the `movable` notes into the outbox. */
  beginMove({ writer, sequence }: Omit<Move, "notes">): readonly SendNote[] {
    const notes = this.#notes.splice(0, this.#committedCount);
    this.#committedCount = 0;
    for (const note of notes) {
      this.#tally(note, -1);
      for (const send of note.sends) if (send.stage === "open") send.stage = "moving";
    }
    this.#move = { notes, writer, sequence };
    return notes;
  }

  get hasMove(): boolean {
    return this.#move !== undefined;
  }

  /** Ends the move once it is committed, and returns the sends that are now in the outbox. */
  endMove(committed: Entity): readonly LoggedSend[] {
    const move = this.#move;
    if (move === undefined || committed.sequenceOf(move.writer) < move.sequence) return noSends;
    this.#move = undefined;
    const moved = move.notes
      .flatMap(({ sends }) => sends)
      .filter(({ stage }) => stage === "moving");
    for (const send of moved) send.stage = "moved";
    if (!this.isInherited) return moved;
    // These were in no lane, and so are as new as anything else in the outbox.
    this.isInherited = false;
    return noSends;
  }

  #tally({ sends, byteCount }: SendNote, sign: 1 | -1): void {
    this.count += sign * sends.length;
    this.bytes += sign * byteCount;
  }
}
