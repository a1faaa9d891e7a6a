/** A file of a `PowerRecord`: the bytes are on the real disk, and so much of them is synced. */
import { closeSync, ftruncateSync, openSync, readSync, statSync, writeSync } from "node:fs";
import type { Random } from "../../../src/model/random.ts";
import { tear, type StoredEntry } from "../../../src/platform/virtual/virtual-disk.ts";

export class RecordedFile implements StoredEntry {
  readonly number: number;
  readonly path: string;
  #syncedBytes = 0;

  constructor(number: number, path: string) {
    this.number = number;
    this.path = path;
  }

  get byteCount(): number {
    return statSync(this.path).size;
  }

  sync(bytes: number): void {
    this.#syncedBytes = Math.max(this.#syncedBytes, bytes);
  }

  /** Cuts the file itself somewhere behind what was synced. */
  losePower(random: Random): void {
    const rest = new Uint8Array(this.byteCount - this.#syncedBytes);
    const descriptor = openSync(this.path, "r+");
    readSync(descriptor, rest, 0, rest.length, this.#syncedBytes);
    const left = tear(rest, random);
    ftruncateSync(descriptor, this.#syncedBytes + left.length);
    writeSync(descriptor, left, 0, left.length, this.#syncedBytes);
    closeSync(descriptor);
  }
}
