/**
 * Reads synced bytes of the log by their address, and postpones the deletion of segments that a
 * reader has pinned.
 *
 * An address counts bytes as if all groups that this process has read or appended formed one file.
 * So a record has its address before its segment is chosen. Addresses are never stored on disk.
 */
import { crc32 } from "node:zlib";
import { assert } from "../model/assert.ts";
import type { Folder } from "../platform/folder.ts";
import { readFailure } from "./failure.ts";
import { groupHeaderBytes, partEnding, segmentHeaderBytes, segmentNameOf } from "./format.ts";

interface SyncedSegment {
  /** The name of the log's folder. */
  readonly log: string;
  readonly name: string;
  readonly path: string;
  /** The address of the segment's first record. */
  readonly address: number;
}

interface Sized {
  readonly bytes: number;
}

/** Files that only pinned readers still need. */
interface Retired {
  /** Once the files are deleted, nothing below this address can be read. */
  readonly below: number;
  readonly files: readonly Sized[];
  readonly remove: () => Promise<void>;
}

export class SyncedSegments {
  readonly #folder: Folder;
  /** The readable segments in the order of their addresses, including those of replaced logs. */
  #segments: SyncedSegment[] = [];
  #retired: Retired[] = [];
  readonly #pins = new Set<{ readonly from: number }>();
  /** The lowest address that is not retired. */
  #from = 0;
  /** The address after the last byte that was reported as synced. */
  end = 0;

  constructor(folder: Folder) {
    this.#folder = folder;
  }

  /** The oldest readable segment that has bytes at or after `address`. */
  firstFrom(address: number): SyncedSegment | undefined {
    if (address >= this.end) return undefined;
    return this.#segments.findLast((segment) => segment.address <= address) ?? this.#segments[0];
  }

  /** Registers a segment that has its final file name. */
  add(log: string, firstGroup: number, address: number): void {
    // A segment that begins by repeating the only group of the last one has replaced its file.
    if (this.#segments.at(-1)?.address === address) return;
    this.#segments.push(segmentIn(log, segmentNameOf(firstGroup), address));
  }

  rename(log: string, to: string): void {
    this.#segments = this.#segments.map((segment) =>
      segment.log === log ? segmentIn(to, segment.name, segment.address) : segment,
    );
  }

  /**
   * Forgets the segments of an incomplete log, and cancels pending deletions: the next complete log
   * retires all others.
   */
  restart(): void {
    this.#segments = this.#segments.filter(({ log }) => !log.endsWith(partEnding));
    this.#retired = [];
  }

  /** Whether any segment in the folder `log` may still be read. */
  uses(log: string): boolean {
    return this.#segments.some((segment) => segment.log === log);
  }

  holds(address: number): boolean {
    return this.#from <= address && address < this.end;
  }

  readSync(address: number, byteCount: number, crc: number): Uint8Array {
    const { path, position } = this.#locate(address);
    const bytes = new Uint8Array(byteCount);
    try {
      if (this.#folder.readSync(path, position, bytes) < byteCount)
        throw new Error("the file has become shorter");
      if (crc32(bytes) !== crc) throw new Error("its checksum is wrong, so the file is damaged");
    } catch (error) {
      throw readFailure(`${this.#folder.path}/${path}`, position, error);
    }
    return bytes;
  }

  async tryRead(address: number, byteCount: number, crc: number): Promise<Uint8Array | undefined> {
    try {
      const { path, position } = this.#locate(address);
      const bytes = new Uint8Array(byteCount);
      const count = await this.#folder.read(path, position, bytes);
      return count === byteCount && crc32(bytes) === crc ? bytes : undefined;
    } catch {
      return undefined;
    }
  }

  /** Keeps every segment that is not yet retired, until the returned function is called. */
  pin(): () => void {
    const pin = { from: this.#from };
    this.#pins.add(pin);
    return () => this.#pins.delete(pin);
  }

  /** Retires the oldest segments of the current log, which have the given sizes. */
  retireOldest(files: readonly Sized[]): void {
    if (files.length === 0) return;
    const live = this.#segments.filter(({ address }) => address >= this.#from);
    for (const [index, { log, path }] of live.slice(0, files.length).entries()) {
      this.retire(live[index + 1]!.address, [files[index]!], async () => {
        await this.#folder.remove(path);
        await this.#folder.syncFolder(log);
      });
    }
  }

  /** Retires everything below an address. `remove` deletes its files. */
  retire(below: number, files: readonly Sized[], remove: () => Promise<void>): void {
    this.#from = below;
    this.#retired.push({ below, files, remove });
  }

  /** The retired segments that are still on disk. */
  get retired(): readonly Sized[] {
    return this.#retired.flatMap(({ files }) => files);
  }

  /** Whether there are retired files that no pin protects. */
  get mayRemove(): boolean {
    const oldest = this.#retired[0];
    return oldest !== undefined && [...this.#pins].every(({ from }) => from >= oldest.below);
  }

  /** Deletes unpinned retired files, oldest first, so that a power cut leaves no gap in the log. */
  async removeRetired(before?: (below: number) => Promise<void>): Promise<void> {
    while (this.mayRemove) {
      const { below, remove } = this.#retired.shift()!;
      if (before !== undefined) await before(below);
      this.#segments = this.#segments.filter(({ address }) => address >= below);
      await remove();
    }
  }

  #locate(address: number): { readonly path: string; readonly position: number } {
    const segment = this.#segmentAt(address);
    const position = segmentHeaderBytes + groupHeaderBytes + address - segment.address;
    return { path: segment.path, position };
  }

  #segmentAt(address: number): SyncedSegment {
    let [low, high] = [0, this.#segments.length];
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (this.#segments[middle]!.address <= address) low = middle + 1;
      else high = middle;
    }
    assert(low > 0, "a deleted part of the log is read");
    assert(address < this.end, "a part of the log is read before it is synced");
    return this.#segments[low - 1]!;
  }
}

function segmentIn(log: string, name: string, address: number): SyncedSegment {
  return { log, name, path: `${log}/${name}`, address };
}
