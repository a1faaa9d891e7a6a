/** Replaying any prefix of a journal yields a copy that this process once had (rule 22). */
import { compareTerms, type Term } from "../../model/term.ts";
import { Copy } from "./copy.ts";
import type { JournalEntry } from "./journal.ts";
import type { EntityFactory, ReplicatedEntity } from "../replicated-entity.ts";
import type { PackedDigest } from "./slots.ts";

/** The copy and the promised term of one partition, as read from disk. */
export interface Restored<E extends ReplicatedEntity<E>> {
  readonly copy: Copy<E> | undefined;
  readonly promised: Term | undefined;
}

/** Rebuilds a partition's copy from its journal entries. */
export class Replay<E extends ReplicatedEntity<E>> implements Restored<E> {
  readonly #factory: EntityFactory<E>;
  readonly #packedDigest: PackedDigest | undefined;
  copy: Copy<E> | undefined;
  promised: Term | undefined;

  /**
   * @param packedDigest if given, entities stay undecoded where possible, and `Copy.endReplay` must
   *   be called after the last entry
   */
  constructor(factory: EntityFactory<E>, packedDigest?: PackedDigest) {
    this.#factory = factory;
    this.#packedDigest = packedDigest;
  }

  take(entry: JournalEntry): void {
    switch (entry.type) {
      case "image":
        this.#note(entry.promised);
        if (this.copy === undefined && entry.image.from !== undefined) {
          // A partial image without its base would pass for a whole copy, and might win an
          // election.
          this.#note(entry.image.synced);
          return;
        }
        if (this.copy !== undefined) this.copy.install(entry.image);
        else
          this.copy = Copy.fromImage(this.#factory, entry.image, {
            packedDigest: this.#packedDigest,
          });
        return;
      case "position":
        this.copy?.replay(entry);
        return;
      case "begin":
        this.copy?.advance(entry.committed, []);
        this.copy?.inherit(entry.term, entry.owners);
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

  #note(promised: Term | undefined): void {
    if (compareTerms(promised, this.promised) > 0) this.promised = promised;
  }
}
