/** The values that a handler draws from `ctx.now` and `ctx.random`, in this run and in earlier ones. */
import type { Random } from "../../../model/random.ts";
import { randomFrom, type RandomState } from "../../../platform/seeded-random.ts";
import type { DrawCounts, Script } from "./step.ts";

export type Drawn = Pick<Script, "seed" | "readings">;

const noLimits: DrawCounts = [Infinity, Infinity];

export class Draws {
  /** How often the handler has read the time in this run. */
  readingCount = 0;
  #randomCount = 0;
  /** The counts at which the values that the handler drew after a later outcome begin. */
  #limits: DrawCounts = noLimits;
  /** Gives the random values beyond that limit. */
  #spare: Random | undefined = undefined;
  #seed: RandomState | undefined;
  #random: Random | undefined = undefined;
  #isSeedNew = false;
  /** The readings that are stored. The handler gets these first. */
  readonly #stored: number[];
  /** The index of the next pair in `#stored`, and how often it has been repeated. */
  #at = 0;
  #repeatCount = 0;
  /** The readings that no note holds yet. */
  #new: number[] = [];

  /** @param earlier what the handler is to draw first */
  constructor(earlier: Drawn) {
    this.#seed = earlier.seed;
    this.#stored = earlier.readings.slice();
  }

  get hasRandom(): boolean {
    return (this.#random ?? this.#spare) !== undefined;
  }

  get counts(): DrawCounts {
    return [this.readingCount, this.#randomCount];
  }

  /**
   * Goes on with the values that an earlier run drew after some outcome. That only matters in a retry
   * with old draws, where one branch may draw more or less than before, and must not shift those of another.
   * @param limits the counts at the next outcome
   */
  continueAt([readings, randoms]: DrawCounts, limits = noLimits): void {
    while (this.readingCount < readings && this.#at < this.#stored.length) this.#repeat();
    if (this.#seed !== undefined) while (this.#randomCount < randoms) this.#nextRandom();
    this.#limits = limits;
  }

  /** Whether the handler has drawn anything that is not stored. */
  get hasNews(): boolean {
    return this.#isSeedNew || this.#new.length > 0;
  }

  /** All that this run and the earlier ones have drawn. */
  get all(): Drawn {
    return { seed: this.#seed, readings: this.#stored.concat(this.#new) };
  }

  /** Returns the next reading of an earlier run, or else `now`. */
  time(now: number): number {
    if (this.#at < this.#stored.length)
      return this.readingCount < this.#limits[0] ? this.#repeat() : this.#stored[this.#at]!;
    this.readingCount += 1;
    if (this.#new.at(-2) === now) this.#new[this.#new.length - 1]! += 1;
    else this.#new.push(now, 1);
    return now;
  }

  #repeat(): number {
    const time = this.#stored[this.#at]!;
    this.readingCount += 1;
    if (++this.#repeatCount === this.#stored[this.#at + 1]) {
      this.#at += 2;
      this.#repeatCount = 0;
    }
    return time;
  }

  /** @param source seeds the numbers, unless an earlier run has */
  random(source: Random): number {
    if (this.#seed === undefined) {
      this.#seed = [wordOf(source), wordOf(source), wordOf(source), wordOf(source)];
      this.#isSeedNew = true;
    }
    if (this.#randomCount < this.#limits[1]) return this.#nextRandom();
    const [a, b, c, d] = this.#seed;
    return (this.#spare ??= randomFrom([d, c, b, a]))();
  }

  #nextRandom(): number {
    this.#randomCount += 1;
    return (this.#random ??= randomFrom(this.#seed!))();
  }

  /** Returns what has yet to be stored. */
  takeNews(): Drawn {
    const news = { seed: this.#isSeedNew ? this.#seed : undefined, readings: this.#new };
    for (const number of this.#new) this.#stored.push(number);
    this.#at += this.#new.length;
    this.#isSeedNew = false;
    this.#new = [];
    return news;
  }
}

/** Returns the first `count` readings. */
export function firstReadings(pairs: readonly number[], count: number): number[] {
  const first = [];
  for (let at = 0, left = count; left > 0 && at < pairs.length; at += 2) {
    first.push(pairs[at]!, Math.min(left, pairs[at + 1]!));
    left -= pairs[at + 1]!;
  }
  return first;
}

function wordOf(random: Random): number {
  return Math.floor(random() * 2 ** 32);
}
