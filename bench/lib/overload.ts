/**
 * Measures a subject's capacity in a closed loop, and then offers it a multiple of that. The rate of
 * the result counts the calls that succeeded in time. Its latencies are those of a quiet function,
 * which is called meanwhile.
 */
import { setTimeout as pause } from "node:timers/promises";
import { closedLoop } from "./closed-loop.ts";
import { drawFrom } from "./key-draw.ts";
import type { Latencies } from "./latencies.ts";
import type { ClosedLoad, LoadResult, Timing } from "./load.ts";
import type { Caller } from "./subject.ts";

const quietGapMs = 20;
const offerGapMs = 2;

export async function overload(
  caller: Caller,
  load: ClosedLoad,
  { warmUpMs, measureMs }: Timing,
  latencies: Latencies,
): Promise<LoadResult> {
  const capacity = await closedLoop(caller, load, { warmUpMs, measureMs }, latencies);
  const callsPerMs = (capacity.callsPerS * load.timesCapacity!) / 1_000;
  const [hurried, quiet, keys] = [caller.of!("hurried"), caller.of!("quiet"), drawFrom(load.keys)];
  const begunAt = performance.now();
  // The first half lets the queues fill.
  const recordFrom = begunAt + measureMs;
  const endAt = recordFrom + measureMs;
  const calls: Promise<void>[] = [];
  let goodCount = 0;
  latencies.clear();

  const succeeded = (): void => {
    const now = performance.now();
    if (now >= recordFrom && now < endAt) goodCount++;
  };
  const offer = async (): Promise<void> => {
    for (let now = begunAt; now < endAt; now = performance.now()) {
      while (calls.length < (now - begunAt) * callsPerMs)
        calls.push(hurried.call(keys.next()).then(succeeded, () => undefined));
      await pause(offerGapMs);
    }
    await Promise.all(calls);
  };
  const probe = async (): Promise<void> => {
    for (let now = begunAt; now < endAt; now = performance.now()) {
      await quiet.call(keys.next());
      latencies.record(performance.now() - now);
      await pause(quietGapMs);
    }
  };
  await Promise.all([offer(), probe()]);
  const callsPerS = (goodCount / measureMs) * 1_000;
  return {
    callsPerS,
    shareOfCapacity: callsPerS / capacity.callsPerS,
    callsInAll: capacity.callsInAll + calls.length,
    ...latencies.summary(),
  };
}
