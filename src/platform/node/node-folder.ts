/**
 * Implements `Folder` on the real file system. The `node:fs` calls run in libuv's thread pool, so
 * only `readSync` blocks the event loop.
 */
import { mkdir, open, readdir, rename, rm, stat, statfs, type FileHandle } from "node:fs/promises";
import { constants } from "node:fs";
import path from "node:path";
import { setTimeout } from "node:timers/promises";
import type { AppendedFile, Folder, FolderEntry } from "../folder.ts";
import { fileModes } from "./file-modes.ts";
import { holdFolder, type FolderHold } from "./folder-hold.ts";
import { OpenFiles } from "./open-files.ts";

/**
 * Whether files are opened with `O_DSYNC`, so that every write also syncs. One system call instead
 * of two halves the latency and CPU time of small writes. On macOS the flag would leave data in the
 * disk's cache, and Node.js lacks it on Windows.
 */
const syncsItself = process.platform === "linux";
const createFlags =
  constants.O_WRONLY |
  constants.O_CREAT |
  constants.O_EXCL |
  constants.O_APPEND |
  (syncsItself ? constants.O_DSYNC : 0);

const heldCodes: ReadonlySet<string> = new Set(["EPERM", "EACCES", "EBUSY"]);
/**
 * The backoff step for retrying an operation on a locked file. Each pause is this much longer than
 * the last, and all pauses add up to about 2 s.
 */
const heldPauseMs = 10;
const heldAttemptsMax = 20;

/** The real folder at `root`, which is absolute or relative to the working directory. */
export function nodeFolder(root: string): Folder {
  return new NodeFolder(path.resolve(root));
}

class NodeFolder implements Folder {
  readonly path: string;
  readonly #files = new OpenFiles((file) => this.#at(file));
  #hold: FolderHold | undefined;

  constructor(root: string) {
    this.path = root;
  }

  async hold(): Promise<void> {
    if (this.#hold !== undefined) {
      if (await this.#hold.isGood()) return;
      throw Object.assign(new Error("the folder that was held is gone"), { code: "ENOENT" });
    }
    await makeFolders(this.path, fileModes.root);
    this.#hold = await holdFolder(this.path);
  }

  async list(folder: string): Promise<readonly FolderEntry[]> {
    const entries = await readdir(this.#at(folder), { withFileTypes: true });
    return Promise.all(
      entries.map(async (entry) => {
        const bytes = entry.isFile() ? (await stat(this.#at(`${folder}/${entry.name}`))).size : 0;
        return { name: entry.name, isFolder: entry.isDirectory(), bytes };
      }),
    );
  }

  async makeFolder(folder: string): Promise<void> {
    await mkdir(this.#at(folder), fileModes.folder);
  }

  async create(file: string): Promise<AppendedFile> {
    return new NodeFile(await open(this.#at(file), createFlags, fileModes.file));
  }

  async append(file: string, bytes: Uint8Array): Promise<number> {
    const handle = await open(this.#at(file), "a", fileModes.file);
    try {
      await handle.appendFile(bytes);
      return (await handle.stat()).size;
    } finally {
      await handle.close();
    }
  }

  read(file: string, position: number, into: Uint8Array): Promise<number> {
    return this.#files.read(file, position, into);
  }

  readSync(file: string, position: number, into: Uint8Array): number {
    return this.#files.readSync(file, position, into);
  }

  async syncFile(file: string): Promise<void> {
    // Windows can sync a file only if it is open for writing.
    const handle = await open(this.#at(file), "r+");
    try {
      await handle.datasync();
    } finally {
      await handle.close();
    }
  }

  syncFolder(folder: string): Promise<void> {
    return syncFolder(this.#at(folder));
  }

  async rename(from: string, to: string): Promise<void> {
    await this.#change(() => rename(this.#at(from), this.#at(to)));
  }

  async remove(entry: string): Promise<void> {
    await this.#change(() => rm(this.#at(entry), { recursive: true }));
  }

  async freeBytes(): Promise<number> {
    const { bavail, bsize } = await statfs(this.path);
    return bavail * bsize;
  }

  async close(): Promise<void> {
    this.#files.close();
    const hold = this.#hold;
    this.#hold = undefined;
    await hold?.end();
  }

  #change(change: () => Promise<void>): Promise<void> {
    return this.#files.closeDuring(() => outlastingScanners(change));
  }

  #at(relative: string): string {
    return path.join(this.path, relative);
  }
}

class NodeFile implements AppendedFile {
  readonly #handle: FileHandle;

  constructor(handle: FileHandle) {
    this.#handle = handle;
  }

  async write(buffers: readonly Uint8Array[]): Promise<void> {
    let rest = buffers;
    while (rest.length > 0) {
      const { bytesWritten } = await this.#handle.writev(rest);
      rest = after(rest, bytesWritten);
    }
  }

  async sync(): Promise<void> {
    if (!syncsItself) await this.#handle.datasync();
  }

  async close(): Promise<void> {
    await this.#handle.close();
  }
}

/** The buffers without their first `count` bytes, for resuming a partial write. */
function after(buffers: readonly Uint8Array[], count: number): readonly Uint8Array[] {
  let skipped = 0;
  for (const [index, buffer] of buffers.entries()) {
    if (skipped + buffer.length > count) {
      return [buffer.subarray(count - skipped), ...buffers.slice(index + 1)];
    }
    skipped += buffer.length;
  }
  return [];
}

/**
 * Flushes a folder's entries to disk. Does nothing on Windows and on file systems that do not
 * support this, which log their metadata instead.
 */
async function syncFolder(folder: string): Promise<void> {
  if (process.platform === "win32") return;
  const handle = await open(folder, "r");
  try {
    await handle.sync();
  } catch (error) {
    if (!["EINVAL", "ENOTSUP"].includes((error as NodeJS.ErrnoException).code ?? "")) throw error;
  } finally {
    await handle.close();
  }
}

/**
 * Creates a folder and its missing parents, and syncs each so that it survives a power cut. One
 * recursive `mkdir` would not do: on Windows it rejects a drive's root, and returns the created
 * path in a different form.
 */
async function makeFolders(folder: string, mode?: number): Promise<void> {
  const found = await stat(folder).catch(() => undefined);
  if (found?.isDirectory() === true) return;
  const parent = path.dirname(folder);
  if (parent !== folder) await makeFolders(parent);
  // With `recursive`, this does not fail if another node has just created the folder.
  await mkdir(folder, { recursive: true, mode });
  await syncFolder(parent);
}

/** Retries `change` on Windows, where virus scanners and indexers briefly lock new files. */
async function outlastingScanners(change: () => Promise<void>): Promise<void> {
  for (let attempt = 1; ; attempt++) {
    try {
      await change();
      return;
    } catch (error) {
      const isHeld = heldCodes.has((error as NodeJS.ErrnoException).code ?? "");
      if (process.platform !== "win32" || !isHeld || attempt === heldAttemptsMax) throw error;
    }
    await setTimeout(attempt * heldPauseMs);
  }
}
