/** A bench of whole processes: what is measured beside what, under which loads. */
import { loadName, type Load } from "./load.ts";
import type { Measurement } from "./measurement.ts";
import type { SubjectName } from "./subjects.ts";

export interface ClusterBench {
  readonly name: string;
  readonly title: string;
  /** Measured one right after the other in every repetition; the product first. */
  readonly subjects: readonly SubjectName[];
  /** Ratios are against these. */
  readonly references: readonly SubjectName[];
  readonly loads: readonly Load[];
  /** Those of the smoke size. @default all, made small */
  readonly smokeLoads?: readonly Load[];
  /** What is measured, in this order. @default every subject under every load */
  readonly places?: readonly Place[];
  /** The loads under which each subject first warms up. @default 64 callers of the usual keys */
  readonly warmUpLoads?: readonly Load[];
  /** Instead, each subject warms up with so many calls of each of its loads, however long they take. */
  readonly warmUpCount?: number;
  /** Also measures the servers' memory. That happens once, at the end, because collections slow down later calls. */
  readonly weighsServers?: boolean;
  /** Lets a single server use all cores, which is fair to servers with many threads. */
  readonly sharesCores?: boolean;
  /** Repetitions are left out that would end more than so many seconds after the command began. */
  readonly deadlineS?: number;
  readonly targets?: readonly Target[];
  /** What makes a run meaningless, if anything does. */
  check?(ratio: RatioOf): string | undefined;
}

/** What the product should reach. Without a limit, the figure is only shown. */
export type Target = {
  readonly name: string;
  /** What is compared with what. */
  readonly says: string;
  readonly measured: Measured;
  readonly of: Place;
  /** What `of` is divided by, within each repetition; without it the figure itself is judged. */
  readonly to?: Place;
  /** What the ratio is multiplied by. @default 1 */
  readonly factor?: number;
  /** What is taken from `of` instead. */
  readonly less?: Place;
  /** With fewer processors it says nothing. */
  readonly coresMin?: number;
} & Limit;

type Limit = { readonly atLeast?: number } | { readonly atMost: number };

export type Place = readonly [subject: SubjectName, load: Load];

export function everyPlace(subjects: readonly SubjectName[], loads: readonly Load[]): Place[] {
  return loads.flatMap((load) => subjects.map((subject): Place => [subject, load]));
}

/** Returns the fields of a bench that measures only these places, each of them once. */
export function atPlaces(places: readonly Place[]) {
  const byName = new Map(places.map((place) => [`${place[0]} ${loadName(place[1])}`, place]));
  return {
    places: [...byName.values()],
    subjects: [...new Set(places.map(([subject]) => subject))],
    loads: [...new Set(places.map(([, load]) => load))],
  };
}

/** What can be judged of a measurement. */
export type Measured = keyof Pick<
  Measurement,
  | "callsPerS"
  | "shareOfCapacity"
  | "p50Us"
  | "p99Us"
  | "maxUs"
  | "serverUsPerCall"
  | "busiestUsPerCall"
  | "lost"
  | "bytesPerKey"
  | "longestBlockMs"
  | "startMs"
  | "startCpuMs"
>;

/** The median ratio of the throughput of two subjects under a load; `undefined` when not measured. */
export type RatioOf = (
  subject: SubjectName,
  reference: SubjectName,
  load: Load,
) => number | undefined;
