/**
 * What of a folder would outlast a power cut, written down by the process that uses it. A kill leaves
 * what the system has in its memory, and so this record too: whoever reads it then knows what a power
 * cut would have left (`cut-power.ts`).
 *
 *   notes       a line of JSON for everything that was changed or synced
 *   files/N     another name of each file, so that one that was removed can come back
 */
import {
  closeSync,
  existsSync,
  linkSync,
  mkdirSync,
  openSync,
  readFileSync,
  truncateSync,
  writeSync,
} from "node:fs";
import path from "node:path";
import { StoredFolder } from "../../../src/platform/virtual/virtual-disk.ts";
import { RecordedFile } from "./recorded-file.ts";

export type Note =
  | { readonly type: "file"; readonly path: string; readonly file: number }
  | { readonly type: "folder"; readonly path: string }
  | { readonly type: "rename"; readonly path: string; readonly to: string }
  | { readonly type: "remove"; readonly path: string }
  /** So many bytes of a file are on the disk. */
  | { readonly type: "sync"; readonly file: number; readonly bytes: number }
  /** The names in a folder are. */
  | { readonly type: "sync-folder"; readonly path: string };

export class PowerRecord {
  readonly root = new StoredFolder();
  readonly #folder: string;
  readonly #notes: string;
  readonly #files = new Map<number, RecordedFile>();
  #descriptor: number | undefined;

  /** Goes on with what is in this folder, which is made if it is missing. */
  constructor(folder: string) {
    this.#folder = folder;
    this.#notes = path.join(folder, "notes");
    mkdirSync(path.join(folder, "files"), { recursive: true });
    if (!existsSync(this.#notes)) return;
    const text = readFileSync(this.#notes, "utf8");
    // A kill may have left a part of the last line.
    const whole = text.slice(0, text.lastIndexOf("\n") + 1);
    truncateSync(this.#notes, Buffer.byteLength(whole));
    for (const line of whole.split("\n").slice(0, -1)) this.#apply(JSON.parse(line) as Note);
  }

  /** @param file where it is, @param place its path in the folder */
  addFile(file: string, place: string): RecordedFile {
    const number = this.#files.size + 1;
    linkSync(file, this.#pathOf(number));
    this.note({ type: "file", path: place, file: number });
    return this.#files.get(number)!;
  }

  fileAt(place: string): RecordedFile {
    const file = this.root.find(place);
    if (file instanceof RecordedFile) return file;
    throw new Error(`the record has no file ${place}`);
  }

  note(note: Note): void {
    this.#apply(note);
    this.#descriptor ??= openSync(this.#notes, "a");
    writeSync(this.#descriptor, `${JSON.stringify(note)}\n`);
  }

  close(): void {
    if (this.#descriptor !== undefined) closeSync(this.#descriptor);
    this.#descriptor = undefined;
  }

  #apply(note: Note): void {
    switch (note.type) {
      case "file": {
        const file = new RecordedFile(note.file, this.#pathOf(note.file));
        this.#files.set(note.file, file);
        this.#folderOf(note.path).add(path.posix.basename(note.path), file);
        break;
      }
      case "folder":
        this.#folderOf(note.path).add(path.posix.basename(note.path), new StoredFolder());
        break;
      case "rename": {
        const [from, to] = [note.path, note.to].map((one) => path.posix.basename(one));
        this.#folderOf(note.path).rename(from!, to!);
        break;
      }
      case "remove":
        this.#folderOf(note.path).remove(path.posix.basename(note.path));
        break;
      case "sync":
        this.#files.get(note.file)?.sync(note.bytes);
        break;
      case "sync-folder": {
        const folder = this.root.find(note.path);
        if (folder instanceof StoredFolder) folder.sync();
      }
    }
  }

  #folderOf(place: string): StoredFolder {
    const parent = path.posix.dirname(place);
    const folder = this.root.find(parent === "." ? "" : parent);
    if (folder instanceof StoredFolder) return folder;
    throw new Error(`the record has no folder for ${place}`);
  }

  #pathOf(file: number): string {
    return path.join(this.#folder, "files", String(file));
  }
}
