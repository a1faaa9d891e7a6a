/**
 * Runs one cluster bench: all subjects are up for the whole run and take turns, load by load, in
 * every repetition. So whatever else the machine does hits all of them, and a ratio within one
 * repetition means something where a rate alone does not.
 */
import type { ClusterBench } from "./cluster-bench.ts";
import { Fleet, type FleetOptions } from "./fleet.ts";
import type { Load, Timing } from "./load.ts";
import type { Measurement } from "./measurement.ts";
import type { SubjectName } from "./subjects.ts";

export interface Cell {
  readonly subject: SubjectName;
  readonly load: Load;
  /** One per repetition, in order. */
  readonly measurements: readonly Measurement[];
}

export interface MeasureOptions extends FleetOptions {
  readonly loads: readonly Load[];
  readonly repetitions: number;
  /** Of each measurement, without its warm-up. */
  readonly measureMs: number;
  /** Called before every measurement. */
  readonly progress: (subject: SubjectName, load: Load) => void;
}

/**
 * Until code is compiled and buffers have their size, before anything counts: so many calls, because
 * on a busy machine no time is long enough.
 */
const firstCalls = 100_000;
const firstWarmUpMs = 1_000;
/** What is still too slow then is slow for another reason. */
const firstRoundsMax = 10;
/** Runs shorter than this, as the tests and the smoke size make them, do one round. */
const shortMs = 500;
const warmUpLoad: Load = { type: "closed", concurrency: 64 };
/** What a measurement warms up with, as a share of its time: others ran in between. */
const warmUpShare = 0.2;
/** Of loads that depend on the age of the servers, whatever the length of the others. */
const agedMeasureMs = 1_000;
/** Long enough for the first success after a kill, and for calls to be usual before it. */
const killTiming: Timing = { warmUpMs: 3_000, measureMs: 3_000 };

export async function measure(bench: ClusterBench, options: MeasureOptions): Promise<Cell[]> {
  const { loads, repetitions, measureMs, progress } = options;
  const fleets = new Map<SubjectName, Fleet>();
  try {
    for (const subject of bench.subjects) {
      fleets.set(subject, await Fleet.start(subject, options));
    }
    for (const fleet of fleets.values()) {
      await warmUp(fleet, measureMs);
      // Each operation runs code of its own.
      for (const load of loads) {
        const hasOperation = load.type === "closed" && load.operation !== undefined;
        if (hasOperation) await fleet.run(load, { warmUpMs: 0, measureMs: 4 * measureMs });
      }
    }
    const timing = { warmUpMs: measureMs * warmUpShare, measureMs };
    const cells = loads.flatMap((load) =>
      bench.subjects.map((subject) => ({ subject, load, measurements: [] as Measurement[] })),
    );
    for (let repetition = 0; repetition < repetitions; repetition++) {
      for (const { subject, load, measurements } of cells) {
        progress(subject, load);
        measurements.push(await measureOnce(fleets.get(subject)!, load, timing));
      }
    }
    return cells;
  } finally {
    for (const fleet of fleets.values()) await fleet.end();
  }
}

/** @param measureMs of each measurement that follows */
export async function warmUp(fleet: Fleet, measureMs: number): Promise<void> {
  const isShort = measureMs < shortMs;
  const timing = { warmUpMs: 0, measureMs: isShort ? measureMs : firstWarmUpMs };
  let calls = 0;
  for (let round = 0; round < (isShort ? 1 : firstRoundsMax) && calls < firstCalls; round++) {
    calls += (await fleet.run(warmUpLoad, timing)).callsInAll;
  }
}

async function measureOnce(fleet: Fleet, load: Load, timing: Timing): Promise<Measurement> {
  const { ageMs, kills = false } = load.type === "closed" ? load : {};
  if (needsNewServers(load)) await fleet.renewServers();
  if (kills) return fleet.runWithKill(load, killTiming);
  if (ageMs === undefined) {
    await fleet.prepare(load);
    return fleet.run(load, timing);
  }
  const warmUpMs = Math.max(0, ageMs - fleet.ageMs);
  return fleet.run(load, { warmUpMs, measureMs: agedMeasureMs });
}

function needsNewServers(load: Load): boolean {
  if (load.type !== "closed") return false;
  const { kills, ageMs, callCount, weighedAfterMs } = load;
  return kills === true || ageMs === 0 || (callCount !== undefined && weighedAfterMs !== undefined);
}
