/** Computes latency percentiles from histograms, interpolating as Prometheus does. */
import { latencyBoundsMs } from "../../runtime/metering/latencies.ts";
import { sum } from "../../views/sum.ts";
import type { Percentiles } from "../../views/views.ts";

/**
 * Returns the percentiles of the combined histograms. A call slower than the last bucket's bound
 * counts as that bound.
 */
export function percentilesOf(
  loads: readonly { readonly durations: readonly number[] }[],
): Percentiles {
  const counts = Array.from({ length: latencyBoundsMs.length + 1 }, (_, place) =>
    sum(loads, ({ durations }) => durations[place] ?? 0),
  );
  const total = sum(counts, (count) => count);
  if (total === 0) return {};
  const at = (share: number): number => durationAt(counts, share * total);
  return { p50Ms: at(0.5), p99Ms: at(0.99), p999Ms: at(0.999) };
}

function durationAt(counts: readonly number[], rank: number): number {
  let left = rank;
  let fromMs = 0;
  for (const [place, toMs] of latencyBoundsMs.entries()) {
    const count = counts[place]!;
    if (left <= count) return fromMs + ((toMs - fromMs) * left) / count;
    left -= count;
    fromMs = toMs;
  }
  return fromMs;
}
