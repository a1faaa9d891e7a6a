/** The log positions that the calls and searches of one turn have seen, for its caller's session. */
import type { PartitionId } from "../../model/ids.ts";
import { isLabel, newestPositions, type SeenPosition } from "../../model/log-position.ts";

export class SeenByCalls {
  positions: readonly SeenPosition[] = [];
  /** Whether `positions` lacks some, because there were too many. */
  isIncomplete = false;
  /** The partitions that are among the positions only because of a search. */
  readonly onlySearched = new Set<PartitionId>();

  add(seen: readonly SeenPosition[], countMax: number): void {
    const known = new Set(this.positions.map(({ partition }) => partition));
    let isSearched = false;
    for (const { partition, mark } of seen) {
      isSearched ||= isLabel(mark, "searched");
      if (!isSearched) this.onlySearched.delete(partition);
      else if (!known.has(partition)) this.onlySearched.add(partition);
      known.add(partition);
    }
    const all = newestPositions([...this.positions, ...seen]);
    this.isIncomplete ||= all.length > countMax;
    this.positions = all.slice(0, countMax);
  }
}
