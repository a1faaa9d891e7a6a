/**
 * One process's access to a simulated disk. Operations take virtual time, and never complete if the
 * process is killed.
 */
import { randomBelow } from "../../model/random.ts";
import type { AppendedFile, Folder, FolderEntry } from "../folder.ts";
import { StoredFile, StoredFolder, type StoredEntry, type VirtualDisk } from "./virtual-disk.ts";
import type { VirtualNode } from "./virtual-node.ts";

/** The error codes that make writes fail but still allow reads. */
const writeProblems: ReadonlySet<string> = new Set(["ENOSPC", "EACCES", "EROFS"]);

export class VirtualFolder implements Folder {
  readonly path = "/data";
  readonly process: VirtualNode;
  readonly #disk: VirtualDisk;

  constructor(disk: VirtualDisk, process: VirtualNode) {
    this.#disk = disk;
    this.process = process;
  }

  hold(): Promise<void> {
    return this.#change(() => {
      const { holder } = this.#disk;
      if (holder !== undefined && holder !== this && holder.process.state !== "stopped") {
        throw fault("EBUSY");
      }
      this.#disk.holder = this;
    });
  }

  list(path: string): Promise<readonly FolderEntry[]> {
    return this.#look(() =>
      Array.from(this.#folder(path).names, ([name, entry]) => ({
        name,
        isFolder: entry instanceof StoredFolder,
        bytes: entry instanceof StoredFolder ? 0 : entry.byteCount,
      })),
    );
  }

  makeFolder(path: string): Promise<void> {
    return this.#change(() => {
      this.#add(path, new StoredFolder());
    });
  }

  create(path: string): Promise<AppendedFile> {
    return this.#change(() => {
      const file = new StoredFile();
      this.#add(path, file);
      return {
        write: (buffers) => this.#write(file, buffers),
        sync: () => this.#sync(file),
        close: () => this.#look(() => {}),
      };
    });
  }

  async append(path: string, bytes: Uint8Array): Promise<number> {
    const file = await this.#change(() => {
      if (this.#disk.root.find(path) === undefined) this.#add(path, new StoredFile());
      return this.#file(path);
    });
    await this.#write(file, [bytes]);
    return file.byteCount;
  }

  read(path: string, position: number, into: Uint8Array): Promise<number> {
    return this.#look(() => this.readSync(path, position, into));
  }

  readSync(path: string, position: number, into: Uint8Array): number {
    this.#failCall(true);
    const bytes = this.#file(path).bytes.subarray(position, position + into.length);
    into.set(bytes);
    return bytes.length;
  }

  async syncFile(path: string): Promise<void> {
    await this.#sync(await this.#look(() => this.#file(path)));
  }

  syncFolder(path: string): Promise<void> {
    return this.#change(() => {
      this.#failSync();
      this.#folder(path).sync();
    });
  }

  rename(from: string, to: string): Promise<void> {
    return this.#change(() => {
      const [folder, name] = this.#place(from);
      if (!folder.names.has(name)) throw fault("ENOENT");
      const [toFolder, toName] = this.#place(to);
      if (toFolder !== folder) throw fault("EXDEV");
      if (folder.names.get(toName) instanceof StoredFolder) throw fault("EEXIST");
      folder.rename(name, toName);
    });
  }

  remove(path: string): Promise<void> {
    return this.#change(() => {
      const [folder, name] = this.#place(path);
      if (!folder.names.has(name)) throw fault("ENOENT");
      folder.remove(name);
    });
  }

  freeBytes(): Promise<number> {
    return this.#look(() => this.#freeBytes);
  }

  close(): Promise<void> {
    if (this.#disk.holder === this) this.#disk.holder = undefined;
    return Promise.resolve();
  }

  get #freeBytes(): number {
    return Math.max(0, this.#disk.bytesMax - this.#disk.root.byteCount);
  }

  /** Appends to a file in two steps, so that a process killed in between leaves a torn write. */
  async #write(file: StoredFile, buffers: readonly Uint8Array[]): Promise<void> {
    const bytes = new Uint8Array(buffers.reduce((sum, { length }) => sum + length, 0));
    let length = 0;
    for (const buffer of buffers) {
      bytes.set(buffer, length);
      length += buffer.length;
    }
    const first = Math.min(randomBelow(this.#disk.random, length + 1), this.#freeBytes);
    if (this.#disk.problem === undefined) file.append(bytes.subarray(0, first));
    await this.#change(() => {
      const rest = bytes.subarray(first);
      const free = this.#freeBytes;
      file.append(rest.subarray(0, free));
      if (rest.length > free) throw fault("ENOSPC");
    });
  }

  async #sync(file: StoredFile): Promise<void> {
    const { length } = file.bytes;
    await this.#change(() => {
      if (this.#disk.failsNextSync) file.failSync();
      this.#failSync();
      file.sync(length);
    });
  }

  #failSync(): void {
    if (!this.#disk.failsNextSync) return;
    this.#disk.failsNextSync = false;
    throw fault("EIO");
  }

  #change<T>(run: () => T): Promise<T> {
    return this.#call(run, false);
  }

  #look<T>(run: () => T): Promise<T> {
    return this.#call(run, true);
  }

  async #call<T>(run: () => T, isLook: boolean): Promise<T> {
    const disk = this.#disk;
    const { powerCuts } = disk;
    await new Promise<void>((resolve) => {
      const begin = (): void => {
        const delayMs = disk.random() * disk.callMsMax + (isLook ? 0 : disk.changeDelayMs);
        this.process.input.after(delayMs, () => {
          if (disk.powerCuts === powerCuts) resolve();
        });
      };
      if (isLook) begin();
      else disk.whenWorking(begin);
    });
    this.#failCall(isLook);
    return run();
  }

  #failCall(isLook: boolean): void {
    const { problem } = this.#disk;
    if (problem !== undefined && !(isLook && writeProblems.has(problem))) throw fault(problem);
  }

  #add(path: string, entry: StoredEntry): void {
    const [folder, name] = this.#place(path);
    if (folder.names.has(name)) throw fault("EEXIST");
    folder.add(name, entry);
  }

  #place(path: string): [folder: StoredFolder, name: string] {
    const slash = path.lastIndexOf("/");
    return [this.#folder(path.slice(0, Math.max(0, slash))), path.slice(slash + 1)];
  }

  #folder(path: string): StoredFolder {
    const found = this.#find(path);
    if (!(found instanceof StoredFolder)) throw fault("ENOTDIR");
    return found;
  }

  #file(path: string): StoredFile {
    const found = this.#find(path);
    if (!(found instanceof StoredFile)) throw fault("EISDIR");
    return found;
  }

  #find(path: string): StoredEntry {
    const found = this.#disk.root.find(path);
    if (found === undefined) throw fault("ENOENT");
    return found;
  }
}

function fault(code: string): Error {
  return Object.assign(new Error(`${code}: simulated`), { code });
}
