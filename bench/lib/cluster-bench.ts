/** A bench of whole processes: what is measured beside what, under which loads. */
import type { Load } from "./load.ts";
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
  readonly targets?: readonly Target[];
  /** What makes a run meaningless, if anything does. */
  check?(ratio: RatioOf): string | undefined;
}

/** What the product should reach. */
export type Target = {
  readonly name: string;
  /** What is compared with what. */
  readonly says: string;
  readonly measured: Measured;
  readonly of: Place;
  /** What `of` is divided by, within each repetition; without it the figure itself is judged. */
  readonly to?: Place;
  /** What is taken from `of` instead. */
  readonly less?: Place;
  /** With fewer processors it says nothing. */
  readonly coresMin?: number;
} & Limit;

export type Limit = { readonly atLeast: number } | { readonly atMost: number };

export type Place = readonly [subject: SubjectName, load: Load];

/** What can be judged of a measurement. */
export type Measured = keyof Pick<
  Measurement,
  | "callsPerS"
  | "p50Us"
  | "maxUs"
  | "serverUsPerCall"
  | "lost"
  | "bytesPerKey"
  | "startMs"
  | "startCpuMs"
>;

/** The median ratio of the throughput of two subjects under a load; `undefined` when not measured. */
export type RatioOf = (
  subject: SubjectName,
  reference: SubjectName,
  load: Load,
) => number | undefined;
