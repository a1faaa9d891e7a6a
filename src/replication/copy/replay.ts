/** Replaying any prefix of a journal yields a copy that this process once had (rule 22). */
import { assert } from "../../model/assert.ts";
import { isCold } from "../../model/cold-image.ts";
import { compareTerms, type Term } from "../../model/term.ts";
import type { Commit } from "../../wire/replication-messages.ts";
import type { ReplayedCommit } from "../keys/packed-store.ts";
import type { Eviction } from "../keys/cold.ts";
import type { StorePorts } from "../keys/key-store.ts";
import { Copy } from "./copy.ts";
import { pack } from "./eviction.ts";
import type { ImageEntry, JournalEntry } from "./journal.ts";
import type { EntityFactory, ReplicatedEntity } from "../replicated-entity.ts";

interface Position extends Omit<Extract<JournalEntry, { readonly type: "position" }>, "commit"> {
  readonly commit: ReplayedCommit | undefined;
}
export type ReplayedEntry = Exclude<JournalEntry, Position> | Position;

/** The copy and the promised term of one partition, as read from disk. */
export interface Restored<E extends ReplicatedEntity<E>> {
  readonly copy: Copy<E> | undefined;
  readonly promised: Term | undefined;
}

/** Rebuilds a partition's copy from its journal entries. */
export class Replay<E extends ReplicatedEntity<E>> implements Restored<E> {
  readonly #factory: EntityFactory<E>;
  readonly #ports: StorePorts<E>;
  /**
   * Positions that wait for a later entry to say that they are committed. A commit that enters the
   * copy's log wakes its entity, whereas a committed one can stay undecoded.
   */
  readonly #held: Position[] = [];
  copy: Copy<E> | undefined;
  promised: Term | undefined;

  /** With `ports.packedDigest`, entities stay undecoded where possible, and `end` must be called. */
  constructor(factory: EntityFactory<E>, ports: StorePorts<E> = {}) {
    this.#factory = factory;
    this.#ports = ports;
  }

  take(entry: ReplayedEntry): void {
    if (entry.type === "position") {
      this.#held.push(entry);
      if (entry.notes !== undefined) this.copy?.notes.change(entry.notes);
    }
    if ("committed" in entry) this.#applyCommitted(entry.committed);
    const mayWait = entry.type === "position" || entry.type === "evicted";
    if (!mayWait || this.copy?.isReplaying !== true) this.#applyHeld();
    if (entry.type !== "position") this.#apply(entry);
  }

  /** Completes the copy, and packs the entities that had to be decoded. */
  end(): void {
    const { copy } = this;
    if (copy === undefined) return;
    this.#applyHeld();
    copy.store.loadStacks();
    copy.isReplaying = false;
    pack(copy, Infinity);
    copy.store.tidy();
  }

  /** Applies the held positions below `count`, which are committed. */
  #applyCommitted(count: number): void {
    const { copy } = this;
    if (copy === undefined) return;
    while (this.#held.length > 0 && count > copy.position + 1) {
      copy.advance(copy.position + 1, []);
      const entry = this.#held.shift()!;
      const { commit } = entry;
      if (commit === undefined || commit.parts !== undefined) append(copy, entry);
      else if (!copy.tryAppendUndecoded(commit)) copy.appendCommitted(loaded(commit));
    }
    if (count > copy.committed) copy.advance(count, []);
  }

  #applyHeld(): void {
    for (const entry of this.#held.splice(0)) if (this.copy) append(this.copy, entry);
  }

  #apply(entry: Exclude<JournalEntry, Position>): void {
    switch (entry.type) {
      case "image":
        this.#install(entry);
        return;
      case "evicted":
        if (this.copy) replaceEvicted(this.copy, entry);
        return;
      case "begin":
        this.copy?.inherit(entry.term, entry.owners);
        return;
      case "sets-dropped":
        this.copy?.dropSets(entry.position);
        return;
      case "dropped":
        // The promise is lower only if the node has given way to another cluster (rule 20).
        this.promised = entry.promised;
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
      this.copy = Copy.fromImage(this.#factory, image, this.#ports);
    // A partial image without its base would pass for a whole copy, and might win an election.
    else this.#note(image.synced);
  }

  #note(promised: Term | undefined): void {
    if (compareTerms(promised, this.promised) > 0) this.promised = promised;
  }
}

function append(copy: Copy, { commit, owners, watermark }: Position): void {
  if (commit !== undefined) copy.append(loaded(commit));
  else if (owners !== undefined) copy.appendOwners(owners);
  else if (watermark !== undefined) copy.appendWatermark(watermark);
  else copy.appendBarrier();
}

function loaded(commit: ReplayedCommit): Commit {
  return (isCold(commit.delta) ? { ...commit, delta: commit.delta.read() } : commit) as Commit;
}

/** Replaces entities with the images that an eviction wrote at this point of the journal. */
function replaceEvicted({ store, history }: Copy, { entities }: Eviction): void {
  for (const entity of entities) {
    const touched = store.touched(entity.name);
    assert(touched !== undefined, "only an entity of the copy is evicted");
    store.put(entity, touched);
    history.dropCommits(entity.name);
  }
  store.compact();
}
