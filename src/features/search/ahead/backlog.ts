/** Notices when keys are written faster than they are indexed, since a search then waits as for a build. */
export class Backlog {
  /** How many changed keys of led partitions have been indexed so far. */
  doneCount = 0;
  #looked = { leftCount: 0, doneCount: 0 };
  /** `doneCount` at the last look that found no key waiting since the one before. */
  #doneWhenCurrent: number | undefined;

  /** Call it every second, with the number of changed keys that wait. */
  look(leftCount: number): void {
    const { doneCount } = this;
    const before = this.#looked;
    const isBehind = leftCount > 0 && doneCount - before.doneCount < before.leftCount;
    this.#doneWhenCurrent = isBehind ? (this.#doneWhenCurrent ?? before.doneCount) : undefined;
    this.#looked = { leftCount, doneCount };
  }

  /** How much of the backlog is done, or 1 if there is none. */
  shareWith(leftCount: number): number {
    if (this.#doneWhenCurrent === undefined || leftCount === 0) return 1;
    const doneCount = this.doneCount - this.#doneWhenCurrent;
    return doneCount / (doneCount + leftCount);
  }
}
