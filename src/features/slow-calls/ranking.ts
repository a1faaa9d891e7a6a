/**
 * Ranks slow calls. Each phase of a call has its own ranking, because one slow handler makes many
 * calls queue for longer than it ran itself. Ranked by total time, they would hide their cause.
 */

/** A call is ranked for a phase that took at least this long. */
export const slowMs = 10;
/** The length of a ranking. */
const rankedMax = 10;

export interface SlowCall {
  /** The wall-clock time at which the call ended. */
  readonly at: number;
  readonly function: string;
  readonly key: string;
  readonly handler: string;
  readonly queuedMs: number;
  readonly runningMs: number;
  readonly copiesMs: number;
  /** Whether `runningMs` covers several calls that were timed together. */
  readonly isTimeShared: boolean;
  /** "ok", or the code of the call's error. */
  readonly outcome: string;
}

type Phase = "running" | "queued" | "copies";
type PhaseTime = `${Phase}Ms`;

/** The calls that spent the most time in each phase, slowest first. */
export type Rankings<T extends SlowCall = SlowCall> = Readonly<Record<Phase, T[]>>;

/** Whether a call that spent `ms` in a phase belongs in the ranking of that phase. */
export function qualifies(ranking: readonly SlowCall[], time: PhaseTime, ms: number): boolean {
  return ms >= slowMs && (ranking.length < rankedMax || ms > ranking[rankedMax - 1]![time]);
}

/** Adds a call to a ranking, if it qualifies. */
export function rank(ranking: SlowCall[], time: PhaseTime, call: SlowCall): void {
  if (!qualifies(ranking, time, call[time])) return;
  ranking.splice(ranking.findLastIndex((other) => other[time] >= call[time]) + 1, 0, call);
  if (ranking.length > rankedMax) ranking.pop();
}

/** Combines the rankings of several periods, handlers or nodes. */
export function merged<T extends SlowCall>(all: readonly Rankings<T>[]): Rankings<T> {
  const of = (phase: Phase): T[] => {
    const calls = all.flatMap((rankings) => rankings[phase]);
    return slowestOfEachHandler(calls, `${phase}Ms`);
  };
  return { running: of("running"), queued: of("queued"), copies: of("copies") };
}

/**
 * Picks every handler's slowest call before any handler's second slowest, and so on. Otherwise a
 * handler that is slow by design would fill the ranking.
 */
function slowestOfEachHandler<T extends SlowCall>(calls: readonly T[], time: PhaseTime): T[] {
  const slowestFirst = (a: T, b: T): number => b[time] - a[time];
  const counts = new Map<string, number>();
  const placed = calls.toSorted(slowestFirst).map((call) => {
    const handler = `${call.function} ${call.handler}`;
    const place = counts.get(handler) ?? 0;
    counts.set(handler, place + 1);
    return { call, place };
  });
  return placed
    .sort((a, b) => a.place - b.place)
    .slice(0, rankedMax)
    .map(({ call }) => call)
    .sort(slowestFirst);
}
