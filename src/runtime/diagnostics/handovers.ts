/**
 * Counts the partitions that this node takes over and gives up, for its log. A primary that goes on
 * serving without a majority has given up nothing, and takes nothing when the majority returns.
 */
import type { PartitionId } from "../../model/ids.ts";

export class Handovers {
  #takenCount = 0;
  #givenCount = 0;
  /** The partition that was last counted as given. If it turns degraded, that is the next event. */
  #lastGiven: PartitionId | undefined = undefined;
  /** The partitions that this node led, and now serves without a majority. */
  readonly #degraded = new Set<PartitionId>();
  /** The partitions that have just left `#degraded`. They count as given unless they are led again. */
  readonly #undecided = new Set<PartitionId>();

  /** Notes that this node leads a partition, and returns whether it has changed hands. */
  began(partition: PartitionId, term: number): boolean {
    // Term 1 is the bootstrap of the cluster.
    if (this.#undecided.delete(partition) || term === 1) return false;
    this.#takenCount += 1;
    return true;
  }

  ended(partition: PartitionId): void {
    this.#givenCount += 1;
    this.#lastGiven = partition;
  }

  degradedBegan(partition: PartitionId): void {
    if (partition !== this.#lastGiven) return;
    this.#lastGiven = undefined;
    this.#givenCount -= 1;
    this.#degraded.add(partition);
  }

  degradedEnded(partition: PartitionId): void {
    if (this.#degraded.delete(partition)) this.#undecided.add(partition);
  }

  /** Returns the counts since the last call. */
  takeCounts(): Record<"taken" | "given", number> {
    const counts = { taken: this.#takenCount, given: this.#givenCount + this.#undecided.size };
    this.#takenCount = 0;
    this.#givenCount = 0;
    this.#lastGiven = undefined;
    this.#undecided.clear();
    return counts;
  }
}
