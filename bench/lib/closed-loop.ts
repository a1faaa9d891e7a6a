/** The closed loop of `load.ts`. One reading of the clock per call: an answer is the next start. */
import { drawFrom } from "./key-draw.ts";
import type { Latencies } from "./latencies.ts";
import type { ClosedLoad, LoadResult, Timing } from "./load.ts";
import type { Caller } from "./subject.ts";

export async function closedLoop(
  caller: Caller,
  load: ClosedLoad,
  { warmUpMs, measureMs }: Timing,
  latencies: Latencies,
): Promise<LoadResult> {
  const keys = drawFrom(load.keys);
  const { countsEveryCall = false } = load;
  latencies.clear();
  const begunAt = performance.now();
  const recordFrom = begunAt + warmUpMs;
  const endAt = recordFrom + measureMs;
  let callsInAll = 0;

  const work = async (): Promise<void> => {
    let startedAt = performance.now();
    while (startedAt < endAt) {
      await caller.call(keys.next());
      const now = performance.now();
      callsInAll++;
      if (countsEveryCall || (now >= recordFrom && now < endAt)) latencies.record(now - startedAt);
      startedAt = now;
    }
  };
  await Promise.all(Array.from({ length: load.concurrency }, work));
  const tookMs = countsEveryCall ? performance.now() - begunAt : measureMs;
  const callsPerS = (latencies.count / tookMs) * 1_000;
  return { callsPerS, callsInAll, ...latencies.summary() };
}

/** The same for a number of calls instead of a time: for calls too long to count in a short window. */
export async function countedLoop(
  caller: Caller,
  load: ClosedLoad,
  callCount: number,
  latencies: Latencies,
): Promise<LoadResult> {
  const { weight = 1 } = caller;
  const keys = drawFrom(load.keys);
  latencies.clear();
  const begunAt = performance.now();
  let callsInAll = 0;

  const work = async (): Promise<void> => {
    while (callsInAll < callCount) {
      callsInAll += weight;
      const startedAt = performance.now();
      await caller.call(keys.next());
      latencies.record((performance.now() - startedAt) / weight);
    }
  };
  await Promise.all(Array.from({ length: load.concurrency }, work));
  const callsPerS = (callsInAll / (performance.now() - begunAt)) * 1_000;
  return { callsPerS, callsInAll, ...latencies.summary() };
}
