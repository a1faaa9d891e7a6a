/**
 * What a handler has drawn from `ctx.now` and `ctx.random`. Before it calls another handler, its key
 * stores those values as notes among its call records (`ask-gate.ts`), and every later run of the call
 * gets them again. So they may decide what the handler calls, on which key, and with what input.
 *
 * The callee's record could hold them without that commit. But a second run would not meet it if the
 * values choose the key, and would meet it too late if parallel calls share them.
 */
import type { Random } from "../../model/random.ts";
import { hybridTimeToMs } from "../../model/time.ts";
import { randomFrom, type RandomState } from "../../platform/seeded-random.ts";
import type { EndedCall } from "../../state/envelope/call-record.ts";
import { okOutcome } from "../../state/envelope/outcome.ts";
import { findRecord, recordOf } from "../turns/call-records.ts";
import type { TurnServices } from "../turns/turn-services.ts";
import type { Turn } from "../turns/turn.ts";
import { hasName, nameBelow } from "./ask-names.ts";

/**
 * The stored form of what was drawn since the last note: the seed of `ctx.random` if it is new, and the
 * readings of `ctx.now` as pairs of a time and how often it was read.
 */
type Note = readonly [seed: RandomState | null, readings: readonly number[]];

/** Begins the last step in the path of a note. The notes of a call are numbered from 1. */
const noteMark = "?";

export function drawTime(turn: Turn, services: TurnServices): number {
  const { store, platform } = services;
  const now = platform.clock.now();
  const time = hybridTimeToMs(turn.operation.isQuery ? store.timeAt(now) : store.hybridTime(now));
  return drawsOf(turn, services)?.time(time) ?? time;
}

export function drawRandom(turn: Turn, services: TurnServices): number {
  const { random } = services.platform;
  return drawsOf(turn, services)?.random(random) ?? random();
}

/** A turn keeps its draws only if its calls are recorded. Those of a transaction are undone instead. */
function drawsOf(turn: Turn, services: TurnServices): Draws | undefined {
  if (turn.isRevoked) return undefined;
  if (turn.draws !== undefined) return turn.draws;
  const isRecorded = !turn.operation.isQuery && !turn.isStateless && turn.part === undefined;
  if (!isRecorded || !hasName(turn)) return undefined;
  const draws = (turn.draws = new Draws());
  // A note always counts among these bytes, and most keys have none.
  if (turn.draft!.entity.retryBytes > 0) draws.load(turn, services);
  return draws;
}

export class Draws {
  #seed: RandomState | undefined = undefined;
  #random: Random | undefined = undefined;
  #isSeedNew = false;
  /** The readings of earlier runs that are still to be repeated, in reverse order. */
  #repeated: number[] | undefined = undefined;
  /** The readings that no note holds yet. */
  #readings: number[] | undefined = undefined;
  /** The notes of earlier runs. They are stored again, which renews them and confirms that they are safe. */
  #inherited: Uint8Array[] | undefined = undefined;
  #noteCount = 0;

  /** Whether the handler has drawn anything that it has not stored in this run. */
  get hasNews(): boolean {
    return this.#isSeedNew || this.#readings !== undefined || this.#inherited !== undefined;
  }

  load(turn: Turn, services: TurnServices): void {
    const readings: (readonly number[])[] = [];
    for (;;) {
      const name = nameBelow(turn, services, noteMark + String(readings.length + 1));
      const known = findRecord(turn, turn.draft!.entity, name);
      if (known.type !== "hit" || known.outcome.type !== "ok") break;
      const note = services.values.decode(known.outcome.value) as Note;
      (this.#inherited ??= []).push(known.outcome.value);
      this.#seed ??= note[0] ?? undefined;
      readings.push(note[1]);
    }
    this.#repeated = readings.flat().reverse();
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
  takeNews(turn: Turn, services: TurnServices): EndedCall[] {
    const notes = this.#inherited ?? [];
    if (this.#isSeedNew || this.#readings !== undefined) {
      const note: Note = [this.#isSeedNew ? this.#seed! : null, this.#readings ?? []];
      notes.push(services.values.encode(note));
    }
    this.#isSeedNew = false;
    this.#inherited = this.#readings = undefined;
    return notes.map((note) => {
      const name = nameBelow(turn, services, noteMark + String(++this.#noteCount));
      const { settled } = name;
      return { ...recordOf(turn, okOutcome(note), services, name), received: settled, settled };
    });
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
