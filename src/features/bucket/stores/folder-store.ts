/**
 * An `ObjectStore` in a folder, which several processes may share. Each object is a file.
 *
 * A write takes three steps, all within the staging folder but the last:
 *
 * 1. It syncs the bytes to a file with a unique name, in a new folder.
 * 2. It renames that folder to the key's lock. This fails while the lock contains a file.
 * 3. It checks its condition, and renames its file from the lock to the key. That one step both
 *    publishes the object and frees the lock.
 *
 * Anyone may break a lock by deleting the file in it, since its owner then has nothing to rename.
 * So safety does not depend on clocks or on knowing whether a process is dead: a writer that was
 * only slow fails, and never overwrites its successor. Deletions take no lock.
 */
import type { BigIntStats } from "node:fs";
import {
  mkdir,
  open,
  readdir,
  rename,
  rm,
  rmdir,
  stat,
  unlink,
  type FileHandle,
} from "node:fs/promises";
import path from "node:path";
import { fileURLToPath } from "node:url";
import { LatticeError } from "../../../model/error.ts";
import { fileModes } from "../../../platform/node/file-modes.ts";
import { nodeFolder } from "../../../platform/node/node-folder.ts";
import { sha256 } from "../../../platform/node/sha256.ts";
import { pause } from "../../../platform/pause.ts";
import type { Platform } from "../../../platform/platform.ts";
import { Attempts, type Attempt } from "./attempts.ts";
import { listedMax, type ByteRange, type ObjectStore, type StoredObject } from "./object-store.ts";

/** No key contains a tilde. */
const stagingName = ".staging~";
/** An operation fails after this time, plus the time for its bytes at `bytesPerMsMin`. */
const limitMs = 30_000;
const bytesPerMsMin = 128;
/** A lock is broken when it has had the same owner for this long. */
const staleLockMs = 3_000;
const lockPollMs = 10;
/** What killed writers left in the staging folder is removed at this age. */
const leftoverMs = 3_600_000;
const sweepEveryMs = 600_000;
/**
 * The version of an object up to this size is its hash, because small files are replaced faster
 * than their times change. Larger ones are known by inode, time and size.
 */
const hashedBytesMax = 64 * 1024;

/** What renaming a folder onto a held lock fails with; Windows uses the last. */
const heldCodes = ["ENOTEMPTY", "EEXIST", "EPERM"];
const deniedCodes = ["EACCES", "EPERM", "EROFS"];
const misplacedCodes = ["ENOTDIR", "EISDIR", "ELOOP", "ENAMETOOLONG", "EXDEV"];

type StorePlatform = Pick<Platform, "clock" | "timers" | "ids">;

export class FolderStore implements ObjectStore {
  readonly url: string;
  readonly #root: string;
  readonly #staging: string;
  readonly #platform: StorePlatform;
  readonly #attempts: Attempts;
  /**
   * A folder that has been seen, and whose absence means that the volume is gone. It is the staging
   * folder if possible, because the root may be a mount point, which stays.
   */
  #landmark: string | undefined;
  #sweptAt = -Infinity;

  constructor(url: string, platform: StorePlatform) {
    this.url = url;
    this.#root = fileURLToPath(url);
    this.#staging = path.join(this.#root, stagingName);
    this.#platform = platform;
    this.#attempts = new Attempts(platform.timers);
  }

  get(key: string, range?: ByteRange): Promise<StoredObject | undefined> {
    return this.#run(`reading ${this.url}/${key}`, (attempt) => this.#read(attempt, key, range));
  }

  async put(key: string, bytes: Uint8Array): Promise<void> {
    await this.#write(key, bytes, undefined);
  }

  swap(key: string, bytes: Uint8Array, expected: string | undefined): Promise<string | undefined> {
    return this.#write(key, bytes, { expected });
  }

  list(folder: string, after = ""): Promise<readonly string[]> {
    return this.#run(`listing ${this.url}/${folder}`, async (attempt) => {
      const reading = readdir(path.join(this.#root, folder), { withFileTypes: true });
      const entries = (await unless(["ENOENT"], reading)) ?? [];
      await this.#checkRoot(attempt);
      return entries
        .filter((entry) => entry.isFile() && /^[\w.-]+$/.test(entry.name))
        .map((entry) => folder + entry.name)
        .filter((key) => key > after)
        .sort()
        .slice(0, listedMax);
    });
  }

  delete(key: string): Promise<void> {
    return this.#run(`deleting ${this.url}/${key}`, async (attempt) => {
      const file = path.join(this.#root, key);
      const deleting = unlink(file).then(() => syncFolder(path.dirname(file)));
      await unless(["ENOENT"], deleting);
      await this.#checkRoot(attempt);
    });
  }

  close(): void {
    this.#attempts.abortAll();
  }

  #run<T>(what: string, work: (attempt: Attempt) => Promise<T>): Promise<T> {
    return this.#attempts.run(what, async (attempt) => {
      allowFor(attempt, 0);
      try {
        if (this.#landmark === undefined) await this.#findLandmark(attempt);
        return await work(attempt);
      } catch (error) {
        if (error instanceof LatticeError) throw error;
        if (codeOf(error) === "ENOENT") await this.#checkRoot(attempt);
        throw fileError(what, error);
      }
    });
  }

  /** Sets the landmark, unless the root has yet to be created. Its parent must exist. */
  async #findLandmark(attempt: Attempt): Promise<void> {
    const parent = path.dirname(this.#root);
    if ((await unless(["ENOENT"], stat(parent))) === undefined) {
      const problem = `${parent} does not exist; mount its volume, or create the folder`;
      throw new LatticeError("failed_precondition", `${attempt.what}: ${problem}`);
    }
    for (const folder of [this.#staging, this.#root])
      if (await unless(["ENOENT"], stat(folder))) this.#landmark ??= folder;
  }

  /** Creates the root and the staging folder. Only a write does, so that reading leaves no trace. */
  async #prepareWrites(): Promise<void> {
    if (this.#landmark === this.#staging) return;
    if (this.#landmark === undefined) {
      await unless(["EEXIST"], mkdir(this.#root, fileModes.root));
      await syncFolder(path.dirname(this.#root));
    }
    await unless(["EEXIST"], mkdir(this.#staging, fileModes.folder));
    this.#landmark = this.#staging;
  }

  async #checkRoot(attempt: Attempt): Promise<void> {
    try {
      if (this.#landmark !== undefined) await stat(this.#landmark);
    } catch (error) {
      if (codeOf(error) !== "ENOENT") throw fileError(attempt.what, error);
      const problem =
        `${this.#root} has vanished or was emptied; mount its volume again. If its files are ` +
        "lost, run latticework state backup before you stop any node";
      throw new LatticeError("failed_precondition", `${attempt.what}: ${problem}`);
    }
  }

  async #read(attempt: Attempt, key: string, range?: ByteRange): Promise<StoredObject | undefined> {
    const file = await unless(["ENOENT"], open(path.join(this.#root, key)));
    if (file === undefined) {
      await this.#checkRoot(attempt);
      return undefined;
    }
    try {
      const stats = await file.stat({ bigint: true });
      const size = Number(stats.size);
      const start = Math.min(range?.offset ?? 0, size);
      const end = Math.min(start + (range?.length ?? size), size);
      if (size <= hashedBytesMax) {
        const whole = await readPart(file, 0, size);
        return { bytes: whole.subarray(start, end), version: sha256(whole) };
      }
      allowFor(attempt, end - start);
      return { bytes: await readPart(file, start, end), version: largeVersion(stats) };
    } finally {
      await file.close();
    }
  }

  #write(
    key: string,
    bytes: Uint8Array,
    condition: { readonly expected: string | undefined } | undefined,
  ): Promise<string | undefined> {
    return this.#run(`writing ${this.url}/${key}`, async (attempt) => {
      allowFor(attempt, bytes.length);
      await this.#prepareWrites();
      await this.#sweep();
      const name = this.#platform.ids.unique();
      const own = path.join(this.#staging, `new-${name}`);
      const lock = path.join(this.#staging, `lock-${sha256(key)}`);
      const folders = foldersOf(this.#root, key);
      try {
        await mkdir(own, fileModes.folder);
        const version = await writeSynced(path.join(own, name), bytes);
        for (const folder of folders) await unless(["EEXIST"], mkdir(folder, fileModes.folder));
        await this.#lock(attempt, own, lock);
        if (condition !== undefined) {
          const current = await this.#read(attempt, key, { offset: 0, length: 0 });
          if (current?.version !== condition.expected) return undefined;
        }
        attempt.signal.throwIfAborted();
        await rename(path.join(lock, name), path.join(this.#root, key));
        await Promise.all([this.#root, ...folders].map(syncFolder));
        return version;
      } finally {
        // Whatever cannot be removed now is left to a later sweep.
        await Promise.allSettled([rm(own, { recursive: true }), unlink(path.join(lock, name))]);
        await Promise.allSettled([rmdir(lock)]);
      }
    });
  }

  async #lock(attempt: Attempt, own: string, lock: string): Promise<void> {
    const { clock, timers } = this.#platform;
    let seen: { readonly owner: string; readonly at: number } | undefined;
    for (;;) {
      attempt.signal.throwIfAborted();
      const locking = rename(own, lock).then(() => true);
      if (await unless(heldCodes, locking)) return;
      const [owner] = (await unless(["ENOENT"], readdir(lock))) ?? [];
      if (owner === undefined) {
        // Windows does not rename onto a folder even if it is empty.
        await unless(["ENOENT", ...heldCodes], rmdir(lock));
      } else if (owner !== seen?.owner) {
        seen = { owner, at: clock.now() };
      } else if (clock.now() - seen.at >= staleLockMs) {
        await unless(["ENOENT"], unlink(path.join(lock, owner)));
      }
      await pause(timers, lockPollMs, attempt.signal);
    }
  }

  /** Removes what killed writers left behind. If a writer is still alive, it merely fails. */
  async #sweep(): Promise<void> {
    const { clock } = this.#platform;
    if (clock.now() - this.#sweptAt < sweepEveryMs) return;
    this.#sweptAt = clock.now();
    const removals = (await readdir(this.#staging)).map(async (name) => {
      const entry = path.join(this.#staging, name);
      const { mtimeMs } = await stat(entry);
      if (clock.wallNow() - mtimeMs > leftoverMs) await rm(entry, { recursive: true });
    });
    await Promise.allSettled(removals);
  }
}

function allowFor(attempt: Attempt, byteCount: number): void {
  attempt.allow(limitMs + byteCount / bytesPerMsMin, "the file system");
}

/** The folders between the root and a key's file, outermost first. */
function foldersOf(root: string, key: string): string[] {
  const names = key.split("/").slice(0, -1);
  return names.map((_, index) => path.join(root, ...names.slice(0, index + 1)));
}

/** Writes a new file, and returns its version. */
async function writeSynced(name: string, bytes: Uint8Array): Promise<string> {
  const file = await open(name, "wx", fileModes.file);
  try {
    // `writeFile` would take a turn of the event loop for every half megabyte.
    for (let at = 0; at < bytes.length;) at += (await file.write(bytes, at)).bytesWritten;
    await file.sync();
    if (bytes.length <= hashedBytesMax) return sha256(bytes);
    return largeVersion(await file.stat({ bigint: true }));
  } finally {
    await file.close();
  }
}

async function readPart(file: FileHandle, start: number, end: number): Promise<Uint8Array> {
  const bytes = new Uint8Array(end - start);
  let count = 0;
  while (count < bytes.length) {
    const { bytesRead } = await file.read(bytes, count, bytes.length - count, start + count);
    if (bytesRead === 0) break;
    count += bytesRead;
  }
  return bytes.subarray(0, count);
}

function largeVersion({ ino, mtimeNs, size }: BigIntStats): string {
  return `${ino}-${mtimeNs}-${size}`;
}

function syncFolder(folder: string): Promise<void> {
  return nodeFolder(folder).syncFolder("");
}

/** Awaits a file operation, and returns `undefined` if it fails with one of the codes. */
async function unless<T>(codes: readonly string[], operation: Promise<T>): Promise<T | undefined> {
  try {
    return await operation;
  } catch (error) {
    if (codes.includes(codeOf(error))) return undefined;
    throw error;
  }
}

function fileError(what: string, cause: unknown): LatticeError {
  const code = codeOf(cause);
  const problem = `${what}: ${cause instanceof Error ? cause.message : code}`;
  if (deniedCodes.includes(code)) {
    const advice = "let this user read and write the folder";
    return new LatticeError("permission_denied", `${problem}; ${advice}`, { cause });
  }
  if (misplacedCodes.includes(code)) {
    const advice = "name a folder on one volume that is used for nothing else";
    return new LatticeError("failed_precondition", `${problem}; ${advice}`, { cause });
  }
  const advice = code === "ENOENT" ? "another writer has taken over" : "check the volume";
  return new LatticeError("unavailable", `${problem}; ${advice}`, { cause });
}

function codeOf(error: unknown): string {
  return (error as NodeJS.ErrnoException).code ?? "";
}
