/** The values that a handler has drawn from `ctx.now` and `ctx.random`, in this run and in earlier ones. */
import type { Random } from "../../model/random.ts";
import { randomFrom, type RandomState } from "../../platform/seeded-random.ts";

/**
 * The stored form of what was drawn since the last note: the seed of `ctx.random` if it is new, and the
 * readings of `ctx.now` as pairs of a time and how often it was read.
 */
export type Note = readonly [seed: RandomState | null, readings: readonly number[]];

export class Draws {
  #seed: RandomState | undefined = undefined;
  #random: Random | undefined = undefined;
  #isSeedNew = false;
  /** The readings of earlier runs that are still to be repeated, in reverse order. */
  #repeated: number[] | undefined = undefined;
  /** The readings that no note holds yet. */
  #readings: number[] | undefined = undefined;
  /** The notes of earlier runs. They are stored again, which renews them and confirms that they are safe. */
  #inherited: Note[] | undefined = undefined;
  /** How many notes this run has stored. */
  noteCount = 0;

  /** Whether the handler has drawn anything that it has not stored in this run. */
  get hasNews(): boolean {
    return this.#isSeedNew || this.#readings !== undefined || this.#inherited !== undefined;
  }

  /** Makes the handler draw what these notes of earlier runs hold. */
  inherit(notes: Note[]): void {
    this.#inherited = notes;
    this.#seed = notes.find(([seed]) => seed !== null)?.[0] ?? undefined;
    this.#repeated = notes.flatMap(([, readings]) => readings).reverse();
  }

  /** Returns the next reading of an earlier run, or else `now`. */
  time(now: number): number {
    if (this.#repeated !== undefined && this.#repeated.length > 0) return repeat(this.#repeated);
    const readings = this.#readings;
    if (readings === undefined) this.#readings = [now, 1];
    else if (readings.at(-2) === now) readings[readings.length - 1]! += 1;
    else readings.push(now, 1);
    return now;
  }

  /** @param source seeds the numbers, unless an earlier run has */
  random(source: Random): number {
    if (this.#seed === undefined) {
      this.#seed = [wordOf(source), wordOf(source), wordOf(source), wordOf(source)];
      this.#isSeedNew = true;
    }
    return (this.#random ??= randomFrom(this.#seed))();
  }

  /** Returns the notes that have yet to be stored. */
  takeNews(): Note[] {
    const notes = this.#inherited ?? [];
    if (this.#isSeedNew || this.#readings !== undefined)
      notes.push([this.#isSeedNew ? this.#seed! : null, this.#readings ?? []]);
    this.#isSeedNew = false;
    this.#inherited = this.#readings = undefined;
    return notes;
  }
}

/** Takes one reading from the end of a reversed list of pairs. */
function repeat(reversed: number[]): number {
  const time = reversed.at(-1)!;
  if (--reversed[reversed.length - 2]! === 0) reversed.length -= 2;
  return time;
}

function wordOf(random: Random): number {
  return Math.floor(random() * 2 ** 32);
}
