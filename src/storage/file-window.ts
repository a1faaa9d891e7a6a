/** A sliding in-memory window over a file that is read sequentially. */
import type { Folder } from "../platform/folder.ts";

const windowBytes = 8 * 1024 * 1024;

export interface StoredFile {
  readonly path: string;
  readonly bytes: number;
}

export class FileWindow {
  readonly #folder: Pick<Folder, "read">;
  #buffer = Buffer.alloc(0);
  #file: StoredFile = { path: "", bytes: 0 };
  /** The offset in the buffer of the first byte that has not been consumed. */
  #start = 0;
  #end = 0;
  /** The file offset at which the next read starts. */
  #readTo = 0;

  constructor(folder: Pick<Folder, "read">) {
    this.#folder = folder;
  }

  open(file: StoredFile, position: number): void {
    this.#file = file;
    this.#readTo = Math.min(position, file.bytes);
    this.#start = 0;
    this.#end = 0;
  }

  /** The buffered bytes that have not been consumed. The view is valid until the next `need`. */
  get bytes(): Buffer {
    return this.#buffer.subarray(this.#start, this.#end);
  }

  /** The file offset of the first byte that has not been consumed. */
  get position(): number {
    return this.#readTo - (this.#end - this.#start);
  }

  /** The number of bytes from `position` to the end of the file. */
  get restBytes(): number {
    return this.#file.bytes - this.position;
  }

  skip(count: number): void {
    this.#start += count;
  }

  /** Reads until at least `count` bytes are buffered, or the file ends. */
  async need(count: number): Promise<void> {
    const held = this.bytes;
    if (held.length >= Math.min(count, this.restBytes)) return;
    const size = Math.max(count, Math.min(windowBytes, this.restBytes));
    const buffer = size > this.#buffer.length ? Buffer.allocUnsafeSlow(size) : this.#buffer;
    buffer.set(held);
    const unread = this.#file.bytes - this.#readTo;
    const room = buffer.subarray(held.length, held.length + unread);
    const readBytes = await this.#folder.read(this.#file.path, this.#readTo, room);
    if (readBytes < room.length) throw new Error(`${this.#file.path} has become shorter`);
    this.#buffer = buffer;
    this.#start = 0;
    this.#end = held.length + readBytes;
    this.#readTo += readBytes;
  }
}
