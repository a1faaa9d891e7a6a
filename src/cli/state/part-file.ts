/**
 * An output file that has the suffix `.part` until it is complete. After an interruption, writing
 * can resume after its last complete line.
 */
import { open, rename, type FileHandle } from "node:fs/promises";
import { fileModes } from "../../platform/node/file-modes.ts";
import { UsageError } from "../usage-error.ts";
import { lastLineIn } from "./last-line.ts";

export class PartFile {
  readonly #path: string;
  readonly #file: FileHandle;
  #bytes: number;

  private constructor(path: string, file: FileHandle, bytes: number) {
    this.#path = path;
    this.#file = file;
    this.#bytes = bytes;
  }

  /** Creates an empty `.part` file, replacing any existing one. */
  static async create(path: string): Promise<PartFile> {
    return new PartFile(path, await openFile(`${path}.part`, "w"), 0);
  }

  /**
   * Reopens a `.part` file after its last complete line, and returns that line, or "" if there is
   * none.
   */
  static async resume(path: string): Promise<{ file: PartFile; lastLine: string }> {
    const file = await openFile(`${path}.part`, "r+");
    const { text, end } = await lastLineIn(file);
    await file.truncate(end);
    return { file: new PartFile(path, file, end), lastLine: text };
  }

  /** The file's size in bytes. */
  get size(): number {
    return this.#bytes;
  }

  /**
   * Appends lines to the partly written file.
   * @throws UsageError if another process is writing to the same file
   */
  async append(lines: Buffer): Promise<void> {
    const { size } = await this.#file.stat();
    if (size !== this.#bytes) throw this.#taken();
    for (let at = 0; at < lines.length;) {
      const { bytesWritten } = await this.#file.write(lines, at, lines.length - at, this.#bytes);
      at += bytesWritten;
      this.#bytes += bytesWritten;
    }
  }

  /** Syncs the file to disk, and gives it its final name. */
  async finish(): Promise<void> {
    await this.#file.sync();
    await this.#file.close();
    await rename(`${this.#path}.part`, this.#path);
  }

  async close(): Promise<void> {
    await this.#file.close();
  }

  #taken(): UsageError {
    return new UsageError(
      `another process writes to ${this.#path}.part: stop it, or name another file`,
    );
  }
}

async function openFile(path: string, flags: "w" | "r+"): Promise<FileHandle> {
  try {
    return await open(path, flags, fileModes.file);
  } catch (error) {
    const { code, message } = error as NodeJS.ErrnoException;
    if (code === "ENOENT" && flags === "r+")
      throw new UsageError(`there is no ${path} to resume: omit --resume`);
    throw new UsageError(`${path} cannot be written: ${message}`);
  }
}
