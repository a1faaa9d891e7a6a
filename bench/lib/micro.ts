/** Runs a micro bench: small pieces of the path of a call, measured by tinybench in this process. */
import { Bench } from "tinybench";
import { median, medianRatio } from "./statistics.ts";

const batchCount = 2_000;
/** A comparison takes so many times as long as a task. */
const comparisonTimes = 10;

export interface MicroBench {
  readonly name: string;
  /** Adds its tasks; every task does one thing once. */
  add?(bench: Bench): void;
  /** For differences that are smaller than the drift of a machine between two tasks. */
  comparisons?(): readonly Comparison[];
}

/** Does one thing `count` times. */
export type Batch = (count: number) => Promise<void>;

export interface Comparison {
  readonly task: string;
  readonly subject: Batch;
  readonly reference: Batch;
}

export interface MicroResult {
  readonly bench: string;
  readonly task: string;
  /** Nanoseconds, median. */
  readonly nsPerOperation: number;
  readonly samples: number;
  /** Of a comparison: its time as a multiple of the reference's, the median of all rounds. */
  readonly ratio?: number;
}

/** @throws what a task throws */
export async function runMicro(micro: MicroBench, timeMs: number): Promise<MicroResult[]> {
  const bench = new Bench({ time: timeMs, warmupTime: timeMs / 4, throws: true });
  micro.add?.(bench);
  await bench.run();
  const results = bench.tasks.map(({ name, result }): MicroResult => {
    if (!("latency" in result)) throw new Error(`${micro.name}: ${name} did not run`);
    return {
      bench: micro.name,
      task: name,
      nsPerOperation: result.latency.p50 * 1e6,
      samples: result.latency.samplesCount,
    };
  });
  for (const comparison of micro.comparisons?.() ?? []) {
    results.push({ bench: micro.name, ...(await compare(comparison, comparisonTimes * timeMs)) });
  }
  return results;
}

/** Runs the two in alternating batches, each going first in turn. The first quarter is a warm-up. */
async function compare({ task, subject, reference }: Comparison, timeMs: number) {
  const [subjects, references]: [number[], number[]] = [[], []];
  const sides = [
    [subject, subjects],
    [reference, references],
  ] as const;
  for (const until = performance.now() + timeMs; performance.now() < until;) {
    for (const [batch, times] of subjects.length % 2 === 0 ? sides : sides.toReversed()) {
      const from = performance.now();
      await batch(batchCount);
      times.push(((performance.now() - from) * 1e6) / batchCount);
    }
  }
  const warm = (times: readonly number[]): number[] => times.slice(times.length >> 2);
  return {
    task,
    nsPerOperation: median(warm(subjects)),
    samples: warm(subjects).length,
    ratio: medianRatio(warm(subjects), warm(references)),
  };
}
