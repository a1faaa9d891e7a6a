/** The size limits of tables, and how much of them one turn has used in all tables of its key. */
import { DataError } from "../../model/data-error.ts";

const mebi = 1024 * 1024;

export const tableLimits = {
  /** The encoded size of all tables of one key. */
  storedBytesMax: 64 * mebi,
  /** The rows that one turn writes. */
  writtenBytesMax: mebi,
  /** The rows that a turn writes if it runs `migrate`, which may copy a full list. */
  migratedBytesMax: 8 * mebi,
  /** The writes and deletes of one turn together, whose commit must fit in one message. */
  changedBytesMax: 12 * mebi,
  /** The rows that one `range` returns. Decoding them blocks the node. */
  rangeBytesMax: 8 * mebi,
} as const;

/**
 * Refuses a row that no query could return. `migrate` and imports could otherwise write one.
 * @throws DataError `too_large`
 */
export function checkRowSize(valueBytes: number, place: string): void {
  if (valueBytes > tableLimits.writtenBytesMax)
    throw new DataError(
      "too_large",
      place,
      "a row may take 1 MiB; split its value over several rows",
    );
}

export class TableBudget {
  readonly #entityName: string;
  #writtenBytesMax: number = tableLimits.writtenBytesMax;
  #writtenBytes = 0;
  #changedBytes = 0;

  constructor(entityName: string) {
    this.#entityName = entityName;
  }

  get writtenBytes(): number {
    return this.#writtenBytes;
  }

  allowMigration(): void {
    this.#writtenBytesMax = tableLimits.migratedBytesMax;
  }

  /**
   * Counts a change, or with negative amounts takes one back.
   * @throws DataError `too_large`; the change is then not counted
   */
  spend(writtenBytes: number, changedBytes: number): void {
    if (this.#writtenBytes + writtenBytes > this.#writtenBytesMax) {
      const rule = `one call may write ${this.#writtenBytesMax / mebi} MiB of rows`;
      throw this.#tooLarge(`${rule}; write them in several calls, and split a larger value`);
    }
    if (this.#changedBytes + changedBytes > tableLimits.changedBytesMax) {
      const rule = `the row keys that one call deletes may take ${tableLimits.changedBytesMax / mebi} MiB`;
      throw this.#tooLarge(`${rule}; delete the rows in several calls, or use clear()`);
    }
    this.#writtenBytes += writtenBytes;
    this.#changedBytes += changedBytes;
  }

  /**
   * Refuses a turn that grows the key's tables past their limit. A merge may have left them above
   * it, so a turn that does not grow them always passes.
   * @param growth computes how many bytes the turn adds; it is called only near the limit
   * @throws DataError `too_large`
   */
  checkStored(storedBytes: number, growth: () => number): void {
    const most = tableLimits.storedBytesMax;
    // A row counts at least 13 bytes when written, and takes at most 32 more when stored.
    if (this.#writtenBytes === 0 || storedBytes + 4 * this.#writtenBytes <= most) return;
    const bytes = storedBytes + growth();
    if (bytes <= Math.max(most, storedBytes)) return;
    const sizes = `${bytes.toLocaleString("en-US")} of ${most.toLocaleString("en-US")} bytes`;
    throw this.#tooLarge(
      `its tables would take ${sizes}; delete rows, or spread them over more keys`,
    );
  }

  #tooLarge(problem: string): DataError {
    return new DataError("too_large", this.#entityName, problem);
  }
}
