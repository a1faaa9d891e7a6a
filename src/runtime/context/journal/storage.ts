/**
 * Keeps the notes of a journal among the call records of the handler's key.
 *
 * They begin under the name of the handler's work, and so end with its other records. But a record
 * cannot be replaced, and work may run again without end. So from its second opening on, a journal
 * has a caller name of its own, whose number rises with each opening, which drops the notes before it.
 */
import { lastingMark } from "../../../model/call-metadata.ts";
import type { EndOperation } from "../../../state/operation.ts";
import type { Entity } from "../../../state/entity.ts";
import type { EndedCall } from "../../../state/envelope/call-record.ts";
import { okOutcome } from "../../../state/envelope/outcome.ts";
import { noteRecordOf } from "../../turns/call-records.ts";
import { clusterMs, type TurnServices } from "../../turns/turn-services.ts";
import type { Turn } from "../../turns/turn.ts";
import { nameOfNote } from "../ask-names.ts";
import { decodeNote, encodeNote, type Note } from "./notes.ts";

/** Marks the path of a note, and the caller name of a journal that has its own. */
const noteMark = "?";
const unsettled = { received: 0, settled: 0 };

export class Storage {
  readonly #turn: Turn;
  readonly #services: TurnServices;
  /** The number under the journal's own name, or 0 while it is under the name of its work. */
  #number = 0;
  #noteCount = 0;
  #hasOpening = false;
  /** The notes of earlier runs. They are stored again, which renews them and confirms that they are safe. */
  #inherited: EndedCall[] | undefined = undefined;

  constructor(turn: Turn, services: TurnServices) {
    this.#turn = turn;
    this.#services = services;
  }

  get isEmpty(): boolean {
    return this.#noteCount === 0;
  }

  /** Whether there are notes of earlier runs that this run has not stored again. */
  get isUnconfirmed(): boolean {
    return this.#inherited !== undefined;
  }

  /** Reads the notes of earlier runs, from their last opening on. */
  load({ dedupe }: Entity): Note[] {
    this.#number = dedupe.numberBelow(this.#ownName(), Infinity) ?? 0;
    let notes: Note[] = [];
    for (;;) {
      const record = this.#recordOf(this.#noteCount + 1, new Uint8Array());
      const known = dedupe.lookup(record.caller, record, unsettled);
      if (known.type !== "hit" || known.outcome.type !== "ok") return notes;
      this.#noteCount += 1;
      (this.#inherited ??= []).push({ ...record, outcome: known.outcome });
      const note = decodeNote(known.outcome.value);
      if (note.opening !== undefined) [notes, this.#hasOpening] = [[], true];
      notes.push(note);
    }
  }

  /** Returns the records that add a note. */
  add(note: Note): EndedCall[] {
    if (note.opening !== undefined && this.#hasOpening) {
      this.#number += 1;
      this.#noteCount = 0;
      this.#inherited = undefined;
    }
    const records = this.#inherited ?? [];
    this.#inherited = undefined;
    records.push(this.#recordOf(++this.#noteCount, encodeNote(note)));
    return records;
  }

  /** Returns what ends the notes that are under the journal's own name, if any are. */
  ending(): Omit<EndOperation, "type"> | undefined {
    if (this.#number === 0) return undefined;
    const until = Math.ceil(clusterMs(this.#services));
    return { caller: this.#ownName(), below: this.#number + 1, until };
  }

  #recordOf(index: number, bytes: Uint8Array): EndedCall {
    const record = this.#inWork(index, bytes);
    const number = this.#number;
    if (number === 0) return record;
    return { ...record, caller: this.#ownName(), number, received: number, settled: number };
  }

  #inWork(index: number, bytes: Uint8Array): EndedCall {
    const name = nameOfNote(this.#turn, this.#services, noteMark + String(index));
    return noteRecordOf(this.#turn, name, okOutcome(bytes));
  }

  #ownName(): string {
    const { caller, number, path } = this.#inWork(0, new Uint8Array());
    return `${lastingMark}${noteMark}${caller}\n${number}\n${path}`;
  }
}
