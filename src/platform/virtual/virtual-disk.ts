/**
 * A simulated disk. It outlives the processes that use it (`VirtualFolder`), and has the faults of
 * real disks: it can be slow, full, broken or missing, hang, or lose power.
 *
 * A power cut preserves only what `Folder` promises, although real file systems often preserve
 * more. A random subset of a folder's unsynced changes survives. So does a random prefix of a
 * file's unsynced bytes, in which any sector may be garbage.
 */
import { randomBelow, type Random } from "../../model/random.ts";
import type { VirtualNode } from "./virtual-node.ts";

/** The size of a sector, the unit in which a simulated power cut corrupts data. */
const sectorBytes = 512;

export class VirtualDisk {
  readonly random: Random;
  readonly root = new StoredFolder();
  /** The current holder of the disk's lock, if any. */
  holder: { readonly process: VirtualNode } | undefined;
  /** The maximum duration of a simulated disk write or sync, in milliseconds. */
  callMsMax = 2;
  /** The time that each write, sync or other change takes on top of that. Reads are not delayed. */
  changeDelayMs = 0;
  bytesMax = Infinity;
  /** An error code to inject, such as `EROFS`. While set, every operation that it affects fails. */
  problem: string | undefined;
  /**
   * Makes the next sync fail with `EIO`, so that the file's unsynced bytes never become durable.
   */
  failsNextSync = false;
  #powerCuts = 0;
  /** While the disk hangs, the changes that wait for it. */
  #waiting: (() => void)[] | undefined;

  constructor(random: Random) {
    this.random = random;
  }

  /** The number of power cuts so far. An operation in progress during a cut never completes. */
  get powerCuts(): number {
    return this.#powerCuts;
  }

  get isHanging(): boolean {
    return this.#waiting !== undefined;
  }

  /** From now until `resume`, writes, syncs and other changes neither end nor fail. */
  hang(): void {
    this.#waiting ??= [];
  }

  resume(): void {
    const waiting = this.#waiting ?? [];
    this.#waiting = undefined;
    for (const begin of waiting) begin();
  }

  /** Begins a change at once, or when the disk no longer hangs. */
  whenWorking(begin: () => void): void {
    if (this.#waiting === undefined) begin();
    else this.#waiting.push(begin);
  }

  /** Simulates a power cut. The caller must also stop the processes that use the disk. */
  cutPower(): void {
    this.#powerCuts += 1;
    this.holder = undefined;
    this.root.losePower(this.random);
  }
}

/** A file or folder on a simulated disk. */
export interface StoredEntry {
  readonly byteCount: number;
  /** Simulates a power cut, which keeps the synced data and a random part of the rest. */
  losePower(random: Random): void;
}

export class StoredFile implements StoredEntry {
  #bytes = new Uint8Array(256);
  #length = 0;
  #syncedLength = 0;
  /** The offset from which bytes never become durable because a sync failed, or `Infinity`. */
  #lostFrom = Infinity;

  get bytes(): Uint8Array {
    return this.#bytes.subarray(0, this.#length);
  }

  get byteCount(): number {
    return this.#length;
  }

  append(bytes: Uint8Array): void {
    const length = this.#length + bytes.length;
    if (length > this.#bytes.length) {
      const grown = new Uint8Array(2 * length);
      grown.set(this.bytes);
      this.#bytes = grown;
    }
    this.#bytes.set(bytes, this.#length);
    this.#length = length;
  }

  /** Marks the file's first `length` bytes as durable, except those lost by a failed sync. */
  sync(length: number): void {
    this.#syncedLength = Math.max(this.#syncedLength, Math.min(length, this.#lostFrom));
  }

  /**
   * Simulates a failed sync. Unsynced bytes stay readable until a power cut, and later syncs
   * succeed without making them durable.
   */
  failSync(): void {
    this.#lostFrom = Math.min(this.#lostFrom, this.#syncedLength);
  }

  losePower(random: Random): void {
    const synced = this.#syncedLength;
    this.#length = synced + tear(this.bytes.subarray(synced), random).length;
    this.#syncedLength = this.#length;
    this.#lostFrom = Infinity;
  }
}

/** Simulates a torn write: returns a random prefix of `bytes`, possibly corrupted in place. */
export function tear(bytes: Uint8Array, random: Random): Uint8Array {
  const left = bytes.subarray(0, randomBelow(random, bytes.length + 1));
  const garbageShare = random() < 0.5 ? 0 : random();
  for (let at = 0; at < left.length; at += sectorBytes) {
    if (random() < garbageShare) {
      left.subarray(at, at + sectorBytes).fill(randomBelow(random, 256));
    }
  }
  return left;
}

type Names = Map<string, StoredEntry>;

export class StoredFolder implements StoredEntry {
  readonly names: Names = new Map();
  readonly #syncedNames: Names = new Map();
  /** The changes to the folder's entries since its last sync, oldest first. */
  #changes: ((names: Names) => void)[] = [];

  get byteCount(): number {
    let count = 0;
    for (const entry of this.names.values()) count += entry.byteCount;
    return count;
  }

  /** Looks up an entry by its `/`-separated relative path. "" is this folder. */
  find(path: string): StoredEntry | undefined {
    const slash = path.indexOf("/");
    const name = slash === -1 ? path : path.slice(0, slash);
    if (name === "") return this;
    const entry = this.names.get(name);
    if (slash === -1) return entry;
    return entry instanceof StoredFolder ? entry.find(path.slice(slash + 1)) : undefined;
  }

  add(name: string, entry: StoredEntry): void {
    this.#change((names) => names.set(name, entry));
  }

  remove(name: string): void {
    this.#change((names) => names.delete(name));
  }

  rename(from: string, to: string): void {
    this.#change((names) => {
      const entry = names.get(from);
      if (entry === undefined) return;
      names.delete(from);
      names.set(to, entry);
    });
  }

  sync(): void {
    for (const change of this.#changes) change(this.#syncedNames);
    this.#changes = [];
  }

  losePower(random: Random): void {
    this.#changes = this.#changes.filter(() => random() < 0.5);
    this.sync();
    this.names.clear();
    for (const [name, entry] of this.#syncedNames) {
      this.names.set(name, entry);
      entry.losePower(random);
    }
  }

  #change(change: (names: Names) => void): void {
    change(this.names);
    this.#changes.push(change);
  }
}
