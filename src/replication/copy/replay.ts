/** Replaying any prefix of a journal yields a copy that this process once had (rule 22). */
import { compareTerms, type Term } from "../../model/term.ts";
import { Copy, type ReplayOptions } from "./copy.ts";
import type { ImageEntry, JournalEntry } from "./journal.ts";
import type { EntityFactory, ReplicatedEntity } from "../replicated-entity.ts";

/** The copy and the promised term of one partition, as read from disk. */
export interface Restored<E extends ReplicatedEntity<E>> {
  readonly copy: Copy<E> | undefined;
  readonly promised: Term | undefined;
}

/** Rebuilds a partition's copy from its journal entries. */
export class Replay<E extends ReplicatedEntity<E>> implements Restored<E> {
  readonly #factory: EntityFactory<E>;
  readonly #options: ReplayOptions;
  copy: Copy<E> | undefined;
  promised: Term | undefined;

  constructor(factory: EntityFactory<E>, options: ReplayOptions = {}) {
    this.#factory = factory;
    this.#options = options;
  }

  take(entry: JournalEntry): void {
    switch (entry.type) {
      case "image":
        this.#install(entry);
        return;
      case "position":
        this.copy?.replay(entry);
        return;
      case "evicted":
        this.copy?.replayEviction(entry);
        return;
      case "begin":
        if (this.copy === undefined) return;
        this.copy.advance(entry.committed, []);
        this.copy.inherit(entry.term, entry.owners);
        return;
      case "sets-dropped":
        this.copy?.dropSets(entry.position);
        return;
      case "dropped":
        this.#note(entry.promised);
        this.copy = undefined;
        return;
      case "promised":
        this.#note(entry.term);
    }
  }

  #install({ image, promised }: ImageEntry): void {
    this.#note(promised);
    if (this.copy !== undefined) this.copy.install(image);
    else if (image.from === undefined)
      this.copy = Copy.fromImage(this.#factory, image, this.#options);
    // A partial image without its base would pass for a whole copy, and might win an election.
    else this.#note(image.synced);
  }

  #note(promised: Term | undefined): void {
    if (compareTerms(promised, this.promised) > 0) this.promised = promised;
  }
}
