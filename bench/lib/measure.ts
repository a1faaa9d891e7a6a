/**
 * Runs one cluster bench: all subjects are up for the whole run and take turns, load by load, in
 * every repetition. So whatever else the machine does hits all of them, and a ratio within one
 * repetition means something where a rate alone does not.
 */
import assert from "node:assert/strict";
import type { ClusterBench, Place } from "./cluster-bench.ts";
import { Fleet, type FleetOptions } from "./fleet.ts";
import { loadName, smallLoad, type Load, type Timing } from "./load.ts";
import type { Measurement } from "./measurement.ts";
import type { SubjectName } from "./subjects.ts";

export interface Cell {
  readonly subject: SubjectName;
  readonly load: Load;
  /** One per repetition, in order. */
  readonly measurements: readonly Measurement[];
  /** What a server of the subject held in memory at the end, if the bench weighs its servers. */
  readonly bytesPerServer?: number | undefined;
}

interface OpenCell extends Cell {
  readonly measurements: Measurement[];
}

export interface MeasureOptions extends FleetOptions {
  readonly places: readonly Place[];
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
/** A warm-up by count asks for so many calls at a time, so that a slow subject meets no timeout. */
const roundCallCount = 2_000;
const smokeWarmUpCount = 50;
/** What a measurement warms up with, as a share of its time: others ran in between. */
const warmUpShare = 0.2;
/** Of loads that depend on the age of the servers, whatever the length of the others. */
const agedMeasureMs = 1_000;
/** Long enough for the first success after a kill, and for calls to be usual before it. */
const killTiming: Timing = { warmUpMs: 3_000, measureMs: 3_000 };

/** Under a deadline, a subject that hangs must leave time for the others. */
const hurriedTimeoutMs = 30_000;

export interface Outcome {
  /** The cells that were measured in every repetition. */
  readonly cells: readonly Cell[];
  /** Why the other cells are missing. */
  readonly failures: readonly string[];
}

/**
 * A cell that fails is left out. Its subject may be in any state then, so it is started anew for
 * its other cells. A subject that fails to start or to warm up is left out altogether, and so is
 * one whose sample of answers differs from the first.
 */
export async function measure(bench: ClusterBench, options: MeasureOptions): Promise<Outcome> {
  const { places, repetitions, measureMs, progress } = options;
  const {
    sharesCores = false,
    deadlineS = Infinity,
    warmUpLoads = [warmUpLoad],
    warmUpCount,
  } = bench;
  const timeout = deadlineS < Infinity && { timeoutMs: hurriedTimeoutMs };
  const timing = { warmUpMs: measureMs * warmUpShare, measureMs };
  const fleets = new Map<SubjectName, Fleet>();
  const failures: string[] = [];
  const firstAnswers: unknown[] = [];
  const cells = new Set(
    places.map(([subject, load]) => ({ subject, load, measurements: [] as Measurement[] })),
  );
  const cellsOf = (name: SubjectName) => [...cells].filter(({ subject }) => subject === name);

  const start = async (subject: SubjectName): Promise<void> => {
    try {
      const fleet = await Fleet.start(subject, { ...options, sharesCores, ...timeout });
      fleets.set(subject, fleet);
      for (const [index, answer] of (await fleet.sample()).entries())
        assert.deepEqual(answer, (firstAnswers[index] ??= answer));
      if (warmUpCount === undefined) {
        for (const load of warmUpLoads)
          await warmUp(fleet, measureMs, options.smoke ? smallLoad(load) : load);
      } else {
        for (const { load } of cellsOf(subject))
          await warmUpByCount(fleet, load, options.smoke ? smokeWarmUpCount : warmUpCount);
      }
    } catch (error) {
      failures.push(`${subject} did not start (${String(error)})`);
      for (const cell of cellsOf(subject)) cells.delete(cell);
      await fleets.get(subject)?.end();
    }
  };
  const eachCell = async (run: (fleet: Fleet, cell: OpenCell) => Promise<void>): Promise<void> => {
    for (const cell of cells) {
      const { subject, load } = cell;
      try {
        await run(fleets.get(subject)!, cell);
      } catch (error) {
        failures.push(`${subject} failed at ${loadName(load)} (${String(error)})`);
        cells.delete(cell);
        await fleets.get(subject)!.end();
        if (cellsOf(subject).length > 0) await start(subject);
      }
    }
  };

  try {
    for (const subject of bench.subjects) await start(subject);
    // Each operation runs code of its own, and a warm-up by count leaves the other subjects idle for minutes.
    await eachCell(async (fleet, { load }) => {
      const hasOperation = load.type === "closed" && load.operation !== undefined;
      if (hasOperation || warmUpCount !== undefined)
        await fleet.run(load, { warmUpMs: 0, measureMs: 4 * measureMs });
    });
    for (let repetition = 0; repetition < repetitions; repetition++) {
      const begunS = process.uptime();
      await eachCell(async (fleet, { subject, load, measurements }) => {
        progress(subject, load);
        measurements.push(await measureOnce(fleet, load, timing));
      });
      const tookS = process.uptime() - begunS;
      if (process.uptime() + tookS > deadlineS) break;
    }
    const bytes = new Map<SubjectName, number>();
    for (const subject of new Set([...cells].map((cell) => cell.subject))) {
      try {
        if (bench.weighsServers) bytes.set(subject, await fleets.get(subject)!.bytesPerServer());
        await fleets.get(subject)!.audit();
      } catch (error) {
        failures.push(`${subject} failed its audit (${String(error)})`);
      }
    }
    const weighed = [...cells].map((cell) => ({
      ...cell,
      bytesPerServer: bytes.get(cell.subject),
    }));
    return { cells: weighed, failures };
  } finally {
    for (const fleet of fleets.values()) await fleet.end();
  }
}

/** @param measureMs of each measurement that follows */
export async function warmUp(fleet: Fleet, measureMs: number, load = warmUpLoad): Promise<void> {
  const isShort = measureMs < shortMs;
  const timing = { warmUpMs: 0, measureMs: isShort ? measureMs : firstWarmUpMs };
  let calls = 0;
  for (let round = 0; round < (isShort ? 1 : firstRoundsMax) && calls < firstCalls; round++) {
    calls += (await fleet.run(load, timing)).callsInAll;
  }
}

async function warmUpByCount(fleet: Fleet, load: Load, count: number): Promise<void> {
  assert(load.type === "closed", "only a closed load has a count");
  for (let left = count; left > 0; left -= roundCallCount) {
    const callCount = Math.min(left, roundCallCount);
    await fleet.run({ ...load, callCount }, { warmUpMs: 0, measureMs: 0 });
  }
}

async function measureOnce(fleet: Fleet, load: Load, timing: Timing): Promise<Measurement> {
  const { ageMs, kills = false, timeFactor = 1 } = load.type === "closed" ? load : {};
  if (needsNewServers(load)) await fleet.renewServers();
  if (kills) return fleet.runWithKill(load, killTiming);
  if (ageMs === undefined) {
    await fleet.prepare(load);
    const { warmUpMs, measureMs } = timing;
    return fleet.run(load, { warmUpMs: warmUpMs * timeFactor, measureMs: measureMs * timeFactor });
  }
  const warmUpMs = Math.max(0, ageMs - fleet.ageMs);
  return fleet.run(load, { warmUpMs, measureMs: agedMeasureMs });
}

function needsNewServers(load: Load): boolean {
  if (load.type !== "closed") return false;
  const { kills, ageMs, callCount, weighedAfterMs } = load;
  return kills === true || ageMs === 0 || (callCount !== undefined && weighedAfterMs !== undefined);
}
