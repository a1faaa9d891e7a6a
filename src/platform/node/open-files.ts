/** Reads files, and keeps the most recently used ones open. */
import { closeSync, openSync, read, readSync } from "node:fs";
import { promisify } from "node:util";

const readInBackground = promisify(read);

/** This stays well below the usual limits on open files, which connections count against too. */
const openCountMax = 64;

interface OpenFile {
  readonly descriptor: number;
  /** The number of the last read that used this file. */
  lastRead: number;
  /** How many hold the descriptor: the list of open files, and each read in the background. */
  userCount: number;
}

export class OpenFiles {
  readonly #resolve: (file: string) => string;
  readonly #open = new Map<string, OpenFile>();
  #readCount = 0;
  #changeCount = 0;

  /** @param resolve returns the absolute path of a file */
  constructor(resolve: (file: string) => string) {
    this.#resolve = resolve;
  }

  async read(file: string, position: number, into: Uint8Array): Promise<number> {
    const open = this.#use(file);
    open.userCount += 1;
    if (this.#changeCount > 0) this.close();
    try {
      let count = 0;
      while (count < into.length) {
        const rest = { buffer: into, offset: count, position: position + count };
        const { bytesRead } = await readInBackground(open.descriptor, rest);
        if (bytesRead === 0) break;
        count += bytesRead;
      }
      return count;
    } finally {
      release(open);
    }
  }

  readSync(file: string, position: number, into: Uint8Array): number {
    const { descriptor } = this.#use(file);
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
    for (const entry of this.#open) this.#close(entry);
  }

  #use(file: string): OpenFile {
    const open = this.#open.get(file) ?? this.#add(file);
    open.lastRead = ++this.#readCount;
    return open;
  }

  #add(file: string): OpenFile {
    if (this.#open.size >= openCountMax)
      this.#close([...this.#open].reduce((a, b) => (a[1].lastRead < b[1].lastRead ? a : b)));
    const open = { descriptor: openSync(this.#resolve(file), "r"), lastRead: 0, userCount: 1 };
    this.#open.set(file, open);
    return open;
  }

  #close([file, open]: readonly [string, OpenFile]): void {
    this.#open.delete(file);
    release(open);
  }
}

function release(open: OpenFile): void {
  if (--open.userCount === 0) closeSync(open.descriptor);
}
