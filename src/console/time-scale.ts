/** Maps times to positions on a timeline, on which a week's sleep leaves room for a short step. */

export interface Span {
  readonly from: number;
  readonly to: number;
  /** Whether the span keeps its true length. Time that no such span covers may be shortened. */
  readonly isExact: boolean;
}

export interface TimeScale {
  /** The position of each start and end of a span, from 0 to 1. */
  readonly positions: ReadonlyMap<number, number>;
  /** Whether some stretches of time are drawn shorter than they are. */
  readonly isFolded: boolean;
  /** The time at a position. */
  readonly timeAt: (position: number) => number;
}

/** Shorter pauses, such as those between two steps, are never folded. */
const foldMsMin = 1_000;

/** @param spans at least one */
export function timeScale(spans: readonly Span[]): TimeScale {
  const stretches = stretchesOf(spans);
  const pauses = stretches.filter((each) => !each.isExact && msOf(each) >= foldMsMin);
  const busyMs = totalMs(stretches) - totalMs(pauses);
  // All folds together take at most half of the width, and a single one at most a quarter.
  const foldMs = Math.max(1, busyMs) / Math.max(3, pauses.length);
  const folds = new Set(pauses.filter((each) => msOf(each) > foldMs));
  const widthOf = (stretch: Span): number => (folds.has(stretch) ? foldMs : msOf(stretch));
  const length = stretches.reduce((sum, each) => sum + widthOf(each), 0);
  const positions = new Map([[(stretches[0] ?? spans[0]!).from, 0]]);
  for (const each of stretches) {
    const width = widthOf(each) / length;
    positions.set(each.to, positions.get(each.from)! + width);
  }
  const timeAt = (position: number): number => {
    const stretch = stretches.findLast(({ from }) => positions.get(from)! <= position);
    if (stretch === undefined) return spans[0]!.from;
    const [left, right] = [positions.get(stretch.from)!, positions.get(stretch.to)!];
    return Math.round(stretch.from + (msOf(stretch) * (position - left)) / (right - left));
  };
  return { positions, isFolded: folds.size > 0, timeAt };
}

/** Cuts time at every start and end of a span. */
function stretchesOf(spans: readonly Span[]): Span[] {
  const changes = new Map<number, number>();
  for (const { from, to, isExact } of spans) {
    changes.set(from, (changes.get(from) ?? 0) + Number(isExact));
    changes.set(to, (changes.get(to) ?? 0) - Number(isExact));
  }
  const times = [...changes.keys()].sort((a, b) => a - b);
  let exactCount = 0;
  return times.slice(0, -1).map((from, index) => {
    exactCount += changes.get(from)!;
    return { from, to: times[index + 1]!, isExact: exactCount > 0 };
  });
}

function msOf({ from, to }: Span): number {
  return to - from;
}

function totalMs(spans: readonly Span[]): number {
  return spans.reduce((sum, span) => sum + msOf(span), 0);
}
