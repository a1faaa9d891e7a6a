/**
 * Tells when files were saved. It watches their folders, because editors often replace a file instead
 * of writing to it.
 */
import { watch, type FSWatcher } from "node:fs";
import path from "node:path";

/**
 * How long to debounce file events. One save causes several, and some editors save several files at
 * once.
 */
const quietMs = 50;

export class FileWatch {
  readonly #saved: () => void;
  readonly #failed: (error: Error) => void;
  readonly #watchers: FSWatcher[] = [];
  #files: ReadonlySet<string> = new Set();
  #timer: NodeJS.Timeout | undefined;

  /** @param failed receives the error if a folder cannot be watched */
  constructor(saved: () => void, failed: (error: Error) => void) {
    this.#saved = saved;
    this.#failed = failed;
  }

  /** Watches these files from now on, and no others. */
  follow(files: readonly string[]): void {
    this.#files = new Set(files);
    const folders = new Set(files.map((file) => path.dirname(file)));
    // Replace all watchers, because a watcher gets no events from a folder that was deleted and
    // recreated.
    const before = this.#watchers.splice(0);
    for (const folder of folders) this.#watch(folder);
    for (const watcher of before) watcher.close();
  }

  #watch(folder: string): void {
    try {
      const watcher = watch(folder, (_, name) => {
        if (name !== null && this.#files.has(path.join(folder, name))) this.soon();
      });
      watcher.on("error", this.#failed);
      this.#watchers.push(watcher);
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== "ENOENT") this.#failed(error as Error);
    }
  }

  close(): void {
    clearTimeout(this.#timer);
    this.follow([]);
  }

  /** Schedules the `saved` callback as if a file had been saved. */
  soon(): void {
    clearTimeout(this.#timer);
    this.#timer = setTimeout(this.#saved, quietMs);
  }
}
