/**
 * A folder on a disk, with the operations that an append-only log needs: files are created,
 * appended to, read and removed, but never overwritten. Paths are relative to the folder and use
 * `/`; "" is the folder itself.
 *
 * A file's bytes survive a power cut up to its last `sync`, provided that its folder was synced
 * after the file was created. Everything else may be lost or corrupted.
 *
 * Methods reject with the error codes of Node.js: `ENOSPC` and `EDQUOT` (full), `EACCES` and
 * `EPERM` (no permission), `EROFS` (read-only), `ENOENT` (missing), `EEXIST`, `EIO`, …
 */
export interface Folder {
  /** The folder's path, for use in messages. */
  readonly path: string;
  /**
   * Creates the folder if it is missing, and locks it until `close` or the end of this process.
   * Rejects immediately with `EBUSY` if it is locked elsewhere. Rejects with `ENOENT` if this
   * object holds the lock but the path now leads to another folder, as after a volume was
   * unmounted.
   */
  hold(): Promise<void>;
  /** Lists the entries of a folder, in no particular order. */
  list(path: string): Promise<readonly FolderEntry[]>;
  makeFolder(path: string): Promise<void>;
  /** Creates a file for appending. Rejects with `EEXIST` if it already exists. */
  create(path: string): Promise<AppendedFile>;
  /** Appends to a file without a sync, and creates it if it is missing. Resolves to its new size. */
  append(path: string, bytes: Uint8Array): Promise<number>;
  /**
   * Reads a file into `into`, starting at `position`. Resolves to the number of bytes read, which
   * falls short only at the end of the file.
   */
  read(path: string, position: number, into: Uint8Array): Promise<number>;
  /** Reads like `read`, but blocks the event loop until it is done, and throws on failure. */
  readSync(path: string, position: number, into: Uint8Array): number;
  /** Flushes to disk everything that any process has written to the file. */
  syncFile(path: string): Promise<void>;
  /** Flushes a folder's directory entries to disk. */
  syncFolder(path: string): Promise<void>;
  /** Renames a file or folder within its parent folder. A file replaces any file named `to`. */
  rename(from: string, to: string): Promise<void>;
  /** Removes a file, or a folder with all its contents. */
  remove(path: string): Promise<void>;
  /** The disk space that is still available to this process. */
  freeBytes(): Promise<number>;
  /** Releases the lock on the folder. */
  close(): Promise<void>;
}

export interface FolderEntry {
  readonly name: string;
  readonly isFolder: boolean;
  /** The file's size, or 0 for a folder. */
  readonly bytes: number;
}

/** A file that is open for appending. Each call must finish before the next starts. */
export interface AppendedFile {
  /** Appends the buffers in full. They must not be modified until the promise settles. */
  write(buffers: readonly Uint8Array[]): Promise<void>;
  /** Flushes the written data to disk (`fdatasync`). */
  sync(): Promise<void>;
  close(): Promise<void>;
}
