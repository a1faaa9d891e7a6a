/** A folder that writes down what of it would outlast a power cut. */
import { statSync } from "node:fs";
import path from "node:path";
import type { AppendedFile, Folder, FolderEntry } from "../../../src/platform/folder.ts";
import { PowerRecord, type Note } from "./power-record.ts";

export interface RecordedFolderOptions {
  /** For the record; outside of the folder itself. */
  readonly record: string;
  /**
   * Syncs nothing and says that it has: what was written gets to the disk so much later, as by a system
   * that writes when it likes. For controls.
   */
  readonly lateMs?: number | undefined;
}

export class RecordedFolder implements Folder {
  readonly #folder: Folder;
  readonly #options: RecordedFolderOptions;
  #record: PowerRecord | undefined;

  constructor(folder: Folder, options: RecordedFolderOptions) {
    this.#folder = folder;
    this.#options = options;
  }

  get path(): string {
    return this.#folder.path;
  }

  async hold(): Promise<void> {
    await this.#folder.hold();
    this.#record ??= new PowerRecord(this.#options.record);
  }

  list(place: string): Promise<readonly FolderEntry[]> {
    return this.#folder.list(place);
  }

  async makeFolder(place: string): Promise<void> {
    await this.#folder.makeFolder(place);
    this.#held.note({ type: "folder", path: place });
  }

  async create(place: string): Promise<AppendedFile> {
    const file = await this.#folder.create(place);
    const recorded = this.#held.addFile(path.join(this.path, place), place);
    let bytes = 0;
    return {
      write: async (buffers) => {
        await file.write(buffers);
        for (const { length } of buffers) bytes += length;
      },
      sync: () => this.#sync({ type: "sync", file: recorded.number, bytes }, () => file.sync()),
      close: () => file.close(),
    };
  }

  async append(place: string, bytes: Uint8Array): Promise<number> {
    const size = await this.#folder.append(place, bytes);
    if (size === bytes.length) this.#held.addFile(path.join(this.path, place), place);
    return size;
  }

  read(place: string, position: number, into: Uint8Array): Promise<number> {
    return this.#folder.read(place, position, into);
  }

  readSync(place: string, position: number, into: Uint8Array): number {
    return this.#folder.readSync(place, position, into);
  }

  async syncFile(place: string): Promise<void> {
    const bytes = statSync(path.join(this.path, place)).size;
    const { number: file } = this.#held.fileAt(place);
    await this.#sync({ type: "sync", file, bytes }, () => this.#folder.syncFile(place));
  }

  async syncFolder(place: string): Promise<void> {
    await this.#sync({ type: "sync-folder", path: place }, () => this.#folder.syncFolder(place));
  }

  async rename(from: string, to: string): Promise<void> {
    await this.#folder.rename(from, to);
    this.#held.note({ type: "rename", path: from, to });
  }

  async remove(place: string): Promise<void> {
    await this.#folder.remove(place);
    this.#held.note({ type: "remove", path: place });
  }

  freeBytes(): Promise<number> {
    return this.#folder.freeBytes();
  }

  async close(): Promise<void> {
    this.#record?.close();
    this.#record = undefined;
    await this.#folder.close();
  }

  /** Written down before the caller knows, so that nothing is missing that anybody relied on. */
  async #sync(note: Note, sync: () => Promise<void>): Promise<void> {
    const { lateMs } = this.#options;
    const record = this.#held;
    if (lateMs === undefined) {
      await sync();
      record.note(note);
    } else {
      setTimeout(() => {
        record.note(note);
      }, lateMs).unref();
    }
  }

  get #held(): PowerRecord {
    if (this.#record === undefined) throw new Error("hold the folder first");
    return this.#record;
  }
}
