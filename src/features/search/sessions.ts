/** Adds what a search has shown to its session. */
import type { PartitionId } from "../../model/ids.ts";
import { labelFor, type SeenPosition } from "../../model/log-position.ts";
import type { Runtime } from "../../runtime/feature.ts";
import type { Turn } from "../../runtime/turns/turn.ts";

/** A search of more partitions adds only those of the keys that it shows, which keeps a session's token short. */
export const searchedPositionsMax = 128;

/** The positions up to which this node shows these partitions. */
export function positionsOf(runtime: Runtime, partitions: readonly PartitionId[]): SeenPosition[] {
  return partitions.flatMap((partition) => {
    const mark = runtime.partitions.replica(partition)?.reads.shown;
    return mark === undefined ? [] : { partition, mark };
  });
}

/** Adds what a search has shown to the session of the turn that made it. */
export function noteSearched(turn: Turn, seen: readonly SeenPosition[]): void {
  if (seen.length === 0) return;
  turn.noteSeen([labelFor(seen[0]!.partition, "searched"), ...seen]);
}
