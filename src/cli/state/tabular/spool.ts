/** Sets items aside, to read them again in order. Beyond a few megabytes, they go to a temporary file. */
import { randomUUID } from "node:crypto";
import { open, rm, type FileHandle } from "node:fs/promises";
import { tmpdir } from "node:os";
import path from "node:path";
import { deflateRawSync, inflateRawSync } from "node:zlib";

/** @typeParam T JSON data */
export class Spool<T> {
  readonly #inMemory: Buffer[] = [];
  /** The lengths of the items in the file, which follow those in memory. */
  readonly #lengths: number[] = [];
  #roomBytes: number;
  #file: FileHandle | undefined;

  constructor(memoryBytesMax = 16 * 1024 * 1024) {
    this.#roomBytes = memoryBytesMax;
  }

  /** @throws if the temporary file cannot be written */
  async add(item: T): Promise<void> {
    const bytes = deflateRawSync(JSON.stringify(item), { level: 1 });
    this.#roomBytes -= bytes.length;
    // A short result is a view of a larger buffer.
    if (this.#roomBytes >= 0) return void this.#inMemory.push(Buffer.from(bytes));
    this.#file ??= await openNameless();
    await this.#file.appendFile(bytes);
    this.#lengths.push(bytes.length);
  }

  async *items(): AsyncGenerator<T> {
    const itemOf = (bytes: Buffer): T => JSON.parse(inflateRawSync(bytes).toString()) as T;
    for (const bytes of this.#inMemory) yield itemOf(bytes);
    let position = 0;
    for (const length of this.#lengths) {
      yield itemOf((await this.#file!.read(Buffer.alloc(length), 0, length, position)).buffer);
      position += length;
    }
  }

  async close(): Promise<void> {
    await this.#file?.close();
  }
}

/** Opens a file and removes its name, so that no data stays behind however the process ends. */
async function openNameless(): Promise<FileHandle> {
  const name = path.join(tmpdir(), `latticework-${randomUUID()}`);
  const file = await open(name, "ax+", 0o600);
  await rm(name);
  return file;
}
