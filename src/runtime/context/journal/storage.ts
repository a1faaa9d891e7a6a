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
import { decodeNote, encodeNote, type Note } from "./notes.ts";

/** Marks the path of a note, and the caller name of a journal that has its own. */
const noteMark = "?";
const unsettled = { received: 0, settled: 0 };

/** Returns the record of a note under the name of the handler's work, with a path that includes `mark`. */
export type NoteRecord = (mark: string) => Omit<EndedCall, "outcome">;

export class Storage {
  readonly #inWork: NoteRecord;
  /** The number under the journal's own name, or 0 while it is under the name of its work. */
  #number = 0;
  #noteCount = 0;
  #hasOpening = false;
  /** The notes of earlier runs. They are stored again, which renews them and confirms that they are safe. */
  #inherited: EndedCall[] | undefined = undefined;

  constructor(inWork: NoteRecord) {
    this.#inWork = inWork;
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

  get hasOwnName(): boolean {
    return this.#number > 0;
  }

  /** Returns what ends the notes that are under the journal's own name. */
  ending(now: number): Omit<EndOperation, "type"> {
    return { caller: this.#ownName(), below: this.#number + 1, until: Math.ceil(now) };
  }

  #recordOf(index: number, bytes: Uint8Array): EndedCall {
    const record = { ...this.#inWork(noteMark + String(index)), outcome: okOutcome(bytes) };
    const number = this.#number;
    if (number === 0) return record;
    return { ...record, caller: this.#ownName(), number, received: number, settled: number };
  }

  #ownName(): string {
    const { caller, number, path } = this.#inWork(`${noteMark}0`);
    return `${lastingMark}${noteMark}${caller}\n${number}\n${path}`;
  }
}
