/** What one node writes down of a partition: nothing is safe before it is synced. */
import type { BootId } from "../../../src/model/ids.ts";
import type { Journal, JournalEntry } from "../../../src/replication/copy/journal.ts";
import { Replay } from "../../../src/replication/copy/replay.ts";
import { commitSets, type CommitSet } from "./commit-set.ts";

export class Disk implements Journal {
  /** The lives of the node that wrote it. */
  readonly lives = new Set<BootId>();
  #entries: JournalEntry[] = [];
  #synced = 0;
  #isAsked = false;

  write(entry: JournalEntry): void {
    this.#entries.push(entry);
  }

  mark(): number {
    this.#isAsked = true;
    return this.#entries.length;
  }

  get isSynced(): boolean {
    return this.#synced === this.#entries.length && !this.#isAsked;
  }

  /** @returns the mark of all that was written */
  sync(): number {
    this.#isAsked = false;
    this.#synced = this.#entries.length;
    return this.#synced;
  }

  /** The node has died: of what was not synced only a beginning is there. */
  cut(random: () => number): void {
    const tail = this.#entries.length - this.#synced;
    this.#entries.length = this.#synced + Math.floor(random() * (tail + 1));
    this.sync();
  }

  read(): Replay<CommitSet> {
    const replay = new Replay(commitSets);
    for (const entry of this.#entries.slice(0, this.#synced)) replay.take(entry);
    return replay;
  }
}
