/** Judges targets by what was measured. */
import type { Measured, Place, Target } from "./cluster-bench.ts";
import { isSameLoad, smallLoad } from "./load.ts";
import type { Cell } from "./measure.ts";
import { median } from "./statistics.ts";

export interface JudgedTarget {
  readonly name: string;
  readonly says: string;
  /** A ratio, or the figure itself where it stands for itself; absent when not judged. */
  readonly value?: number;
  /** The lowest and the highest of all repetitions. */
  readonly spread?: readonly [number, number];
  readonly limit: number;
  /** Such as `≥ 0.6 ×`. */
  readonly wanted: string;
  readonly verdict: "met" | "missed" | "not judged";
  /** Why it was not judged. */
  readonly reason?: string;
}

/** What no repetition may show is judged by the worst of them, everything else by the median. */
const judgedByWorst: readonly Measured[] = ["lost"];

/** @param cores processors of the machine */
export function judge(target: Target, cells: readonly Cell[], cores: number): JudgedTarget {
  const { name, says, measured, of, to, less, factor = 1, coresMin = 1 } = target;
  const [sign, aim] = "atMost" in target ? ["≤", target.atMost] : ["≥", target.atLeast];
  const limit = aim ?? 0;
  const wanted = aim === undefined ? "" : `${sign} ${number(aim)}${to === undefined ? "" : " ×"}`;
  const notJudged = (reason: string): JudgedTarget => {
    return { name, says, limit, wanted, verdict: "not judged", reason };
  };
  if (cores < coresMin) return notJudged(`needs ${coresMin} processors`);
  const values = valuesAt(of, measured, cells);
  if (values === undefined) return notJudged("not measured");
  const other = to ?? less;
  const references = other === undefined ? values.map(() => 1) : valuesAt(other, measured, cells);
  if (references === undefined) return notJudged("not measured");
  const results = values.map((value, index) =>
    less === undefined ? (factor * value) / references[index]! : value - references[index]!,
  );
  if (!results.every(Number.isFinite)) return notJudged("without an answer");
  const spread = [Math.min(...results), Math.max(...results)] as const;
  const value = judgedByWorst.includes(measured) ? spread[1] : median(results);
  if (aim === undefined) return { ...notJudged("no aim"), value, spread };
  const isMet = sign === "≥" ? value >= limit : value <= limit;
  return { name, says, limit, wanted, value, spread, verdict: isMet ? "met" : "missed" };
}

/** Judges values of which none may exceed the limit. */
export function judgeWorst(
  target: Pick<JudgedTarget, "name" | "says" | "limit">,
  values: readonly number[],
): JudgedTarget {
  const value = Math.max(...values);
  return {
    ...target,
    value,
    spread: [Math.min(...values), value],
    wanted: `≤ ${number(target.limit)}`,
    verdict: value <= target.limit ? "met" : "missed",
  };
}

/** Judges a single value that may not exceed the limit. Without a limit, the value is only shown. */
export function judgeValue(
  { name, says, limit }: Pick<JudgedTarget, "name" | "says"> & { limit?: number | undefined },
  value: number,
): JudgedTarget {
  const unjudged = { name, says, limit: 0, wanted: "", verdict: "not judged" } as const;
  if (Number.isNaN(value)) return { ...unjudged, reason: "not measured" };
  if (limit === undefined) return { ...unjudged, value, reason: "no aim" };
  return judgeWorst({ name, says, limit }, [value]);
}

/** Judges ratios whose median must reach the limit. */
export function judgeMedian(
  target: Pick<JudgedTarget, "name" | "says" | "limit">,
  ratios: readonly number[],
): JudgedTarget {
  const value = median(ratios);
  return {
    ...target,
    value,
    spread: [Math.min(...ratios), Math.max(...ratios)],
    wanted: `≥ ${number(target.limit)} ×`,
    verdict: value >= target.limit ? "met" : "missed",
  };
}

/** Shows the median of repetitions and their spread. With `atMost`, they are ratios, which are judged. */
export function judgeRepetitions(
  { name, says, atMost }: Pick<JudgedTarget, "name" | "says"> & { readonly atMost?: number },
  values: readonly number[],
): JudgedTarget {
  return {
    ...judgeValue({ name, says, limit: atMost }, median(values)),
    spread: [Math.min(...values), Math.max(...values)],
    ...(atMost !== undefined && { wanted: `≤ ${number(atMost)} ×` }),
  };
}

/** Finds what was measured at a place, in the full or the smoke size. */
export function cellAt<C extends Cell>([subject, load]: Place, cells: readonly C[]): C | undefined {
  return cells.find(
    (one) =>
      one.subject === subject &&
      (isSameLoad(one.load, load) || isSameLoad(one.load, smallLoad(load))),
  );
}

/** One of each repetition. */
function valuesAt(
  place: Place,
  measured: Measured,
  cells: readonly Cell[],
): readonly number[] | undefined {
  const values = cellAt(place, cells)?.measurements.map((measurement) => measurement[measured]);
  return values?.every((value) => value !== undefined) === true ? values : undefined;
}

/** Three digits, which is more than a busy machine gives. */
export function number(value: number): string {
  return value.toLocaleString("en-US", { maximumSignificantDigits: 3 });
}
