/** Reads files synchronously, and keeps the most recently used ones open. */
import { closeSync, openSync, readSync } from "node:fs";

/** This stays well below the usual limits on open files, which connections count against too. */
const openCountMax = 64;

export class OpenFiles {
  readonly #resolve: (file: string) => string;
  /** The descriptor of each open file, least recently used first. */
  readonly #descriptors = new Map<string, number>();
  #changeCount = 0;

  /** @param resolve returns the absolute path of a file */
  constructor(resolve: (file: string) => string) {
    this.#resolve = resolve;
  }

  read(file: string, position: number, into: Uint8Array): number {
    const descriptor = this.#descriptors.get(file) ?? openSync(this.#resolve(file), "r");
    this.#descriptors.delete(file);
    this.#descriptors.set(file, descriptor);
    this.#keep(openCountMax);
    let count = 0;
    while (count < into.length) {
      const bytesRead = readSync(descriptor, into, count, into.length - count, position + count);
      if (bytesRead === 0) break;
      count += bytesRead;
    }
    if (this.#changeCount > 0) this.close();
    return count;
  }

  /**
   * Keeps all files closed while `change` renames or removes some. An open file would keep its old
   * contents and its disk space, and Windows would refuse the change.
   */
  async closeDuring(change: () => Promise<void>): Promise<void> {
    this.close();
    this.#changeCount += 1;
    try {
      await change();
    } finally {
      this.#changeCount -= 1;
    }
  }

  close(): void {
    this.#keep(0);
  }

  #keep(countMax: number): void {
    for (const [file, descriptor] of this.#descriptors) {
      if (this.#descriptors.size <= countMax) return;
      this.#descriptors.delete(file);
      closeSync(descriptor);
    }
  }
}
