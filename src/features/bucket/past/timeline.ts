/** Finds instants by their dates, from their keys alone. `format/dating.ts` explains eras. */
import { LatticeError } from "../../../model/error.ts";
import { isoTime } from "../../../platform/iso-time.ts";
import type { Archive } from "../archive.ts";
import { dateOf } from "../format/dating.ts";
import { keptRangeOf } from "../format/head.ts";
import type { InstantName } from "../format/instant.ts";

/** A time this far beyond the clock is taken for a mistake, such as a wrong time zone. */
export const aheadMsMax = 60_000;

export class Timeline {
  readonly #archive: Archive;
  readonly #now: number;
  /** The last instant of each era, newest first. */
  readonly #ends: readonly InstantName[];

  private constructor(archive: Archive, now: number, ends: readonly InstantName[]) {
    this.#archive = archive;
    this.#now = now;
    this.#ends = ends;
  }

  /** @param now the time on the wall clock */
  static async open(archive: Archive, now: number): Promise<Timeline> {
    const ends: InstantName[] = [];
    for (let end = await newestUpTo(archive, Infinity); end !== undefined;) {
      ends.push(end);
      end = end.era === undefined ? undefined : await newestUpTo(archive, end.era - 1);
    }
    return new Timeline(archive, now, ends);
  }

  /**
   * Returns the newest instant at or before a time. An instant's exact date names it whatever the
   * clocks did, which is the way out of any doubt.
   * @param aheadMs how far the wall clock is ahead of the clock that `time` was read from
   * @throws LatticeError `not_found`, with the range that is kept; `failed_precondition` if a wrong
   *   clock leaves in doubt which instant is meant
   */
  async find(time: number, aheadMs = 0): Promise<InstantName> {
    const candidates = await this.#candidates(time);
    const [exact, twin] = candidates.filter((name) => dateOf(name) === time);
    if (twin !== undefined) throw this.#twins(time);
    if (exact !== undefined) return exact;
    const isFuture = time > this.#now + aheadMsMax;
    const [found, ...earlier] = candidates.filter(
      (name) => !isFuture || dateOf(this.#endOf(name)) > time,
    );
    if (aheadMs !== 0) await this.#checkSkew(time, aheadMs, found);
    if (found === undefined && isFuture)
      throw await this.#notKept(`${isoTime(time)} is in the future by the node's clock`);
    if (found === undefined) throw await this.#notKept(`nothing is as old as ${isoTime(time)}`);
    this.#checkRepeated(time, found, earlier);
    await this.#checkSkipped(time, found);
    return found;
  }

  /**
   * Returns the `at` up to which instants are older than `time`, or 0. Instants that are dated in
   * the future go with those after them. One that is dated too early takes no younger one with it.
   */
  async olderThan(time: number): Promise<number> {
    let at = 0;
    for (const end of this.#ends.toReversed()) {
      at = (await this.#inEra(end, time))?.at ?? at;
      const latest = await this.#inEra(end, this.#now);
      if (latest !== undefined && dateOf(latest) > time) break;
    }
    return at;
  }

  /** The newest instant at or before a time in each era that has one, newest era first. */
  async #candidates(time: number): Promise<InstantName[]> {
    const found: InstantName[] = [];
    for (const end of this.#ends) {
      const name = await this.#inEra(end, time);
      if (name !== undefined) found.push(name);
    }
    return found;
  }

  #endOf({ era }: InstantName): InstantName {
    return this.#ends.find((end) => end.era === era)!;
  }

  async #inEra(end: InstantName, time: number): Promise<InstantName | undefined> {
    if (time >= dateOf(end)) return end;
    if (time < startOf(end)) return undefined;
    return newestUpTo(this.#archive, time + (end.shiftMs ?? 0), ({ era }) => era === end.era);
  }

  async #checkSkew(time: number, aheadMs: number, found: InstantName | undefined): Promise<void> {
    const [other] = await this.#candidates(time + aheadMs);
    if (other === undefined || other.key === found?.key) return;
    const skew = `${Math.round(Math.abs(aheadMs) / 1_000)} s ${aheadMs > 0 ? "ahead of" : "behind"}`;
    const byTheirs = found === undefined ? "" : `, and by the cluster's ${textOf(found)}`;
    throw this.#unclear(
      `the cluster's clock is ${skew} yours. By your clock, ${isoTime(time)} means the instant ` +
        `${textOf(other)}${byTheirs}`,
    );
  }

  /** Refuses a time that the clock showed both before and after it was set back. */
  #checkRepeated(time: number, found: InstantName, earlier: readonly InstantName[]): void {
    const rival = earlier.find(
      (name) => dateOf(name) >= startOf(found) && dateOf(this.#endOf(name)) >= dateOf(found),
    );
    if (rival === undefined) return;
    throw this.#unclear(
      `the clock was set back, so ${isoTime(time)} may mean the instant ${textOf(rival)} from ` +
        `before that, or ${textOf(found)} from after it`,
    );
  }

  /** Refuses a time at which the instants after `found` may have been saved, under later dates. */
  async #checkSkipped(time: number, found: InstantName): Promise<void> {
    const end = this.#endOf(found);
    const next = this.#ends[this.#ends.indexOf(end) - 1];
    const endedAt = next === undefined ? this.#now + aheadMsMax : startOf(next);
    if (dateOf(end) <= endedAt || (await this.#inEra(end, endedAt))?.key !== found.key) return;
    throw this.#unclear(
      `a clock was ahead, so ${isoTime(time)} may mean any instant from ${textOf(found)} up to ` +
        textOf(end),
    );
  }

  #unclear(why: string): LatticeError {
    const advice = `give an instant's exact time, or use "Previous change" in the console`;
    return new LatticeError("failed_precondition", `${this.#archive.url}: ${why}: ${advice}`);
  }

  #twins(time: number): LatticeError {
    const why = `the clock was set back, and two instants are dated ${isoTime(time)}`;
    const message = `${this.#archive.url}: ${why}: choose the one before or after`;
    return new LatticeError("failed_precondition", message);
  }

  async #notKept(why: string): Promise<LatticeError> {
    const { oldestAt, newestAt } = keptRangeOf((await this.#archive.readHead())?.head);
    const kept =
      newestAt === 0
        ? "it holds no instant yet"
        : `it keeps ${isoTime(oldestAt)} to ${isoTime(newestAt)}`;
    const isMisdated = this.#ends.length > 1 || newestAt > this.#now + aheadMsMax;
    const note = isMisdated ? ", by a clock that was wrong at times" : "";
    return new LatticeError("not_found", `${this.#archive.url}: ${why}; ${kept}${note}`);
  }
}

/** Returns the newest instant whose `at` is no later than the given one. */
export async function newestUpTo(
  archive: Archive,
  at: number,
  isWanted: (name: InstantName) => boolean = () => true,
): Promise<InstantName | undefined> {
  for await (const page of archive.instantsUpTo(at)) {
    const names = page.filter(isWanted);
    // A generation that has lost the prefix may have left an instant that it could not commit.
    if (names.length > 0) return names.reduce((a, b) => (b.generation > a.generation ? b : a));
  }
  return undefined;
}

/** The date at which an instant's era began. */
function startOf({ era = -Infinity, shiftMs }: InstantName): number {
  return dateOf({ at: era, shiftMs });
}

function textOf(name: InstantName): string {
  return isoTime(dateOf(name));
}
