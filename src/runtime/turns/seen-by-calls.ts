/** The log positions that the calls and searches of one turn have seen, for its caller's session. */
import type { PartitionId } from "../../model/ids.ts";
import { isLabel, isNewerPosition, type SeenPosition } from "../../model/log-position.ts";

export class SeenByCalls {
  /** The partitions that are among the positions only because of a search. */
  readonly onlySearched = new Set<PartitionId>();
  readonly #newest = new Map<PartitionId, SeenPosition>();

  /** The newest position of each partition. */
  get positions(): readonly SeenPosition[] {
    return [...this.#newest.values()];
  }

  add(seen: readonly SeenPosition[]): void {
    let isSearched = false;
    for (const one of seen) {
      const { partition, mark } = one;
      const known = this.#newest.get(partition);
      isSearched ||= isLabel(mark, "searched");
      if (!isSearched) this.onlySearched.delete(partition);
      else if (known === undefined) this.onlySearched.add(partition);
      if (isNewerPosition(mark, known?.mark)) this.#newest.set(partition, one);
    }
  }
}
