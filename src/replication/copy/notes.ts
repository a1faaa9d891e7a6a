/**
 * The notes of a partition, as of its newest position (rule 39). A note holds open work of an entity
 * outside that entity, so that ending the work takes no commit.
 */
import type { EntityName } from "../../model/ids.ts";
import { isAbout, subjectOf } from "../../wire/notes.ts";
import type { Note, NoteChanges } from "../../wire/replication-messages.ts";

export class Notes {
  /** An id that no note of this copy has. */
  nextId = 0;
  /** Oldest first. Few are open at a time, and the oldest usually ends first. */
  #open: Note[] = [];

  /** The notes, oldest first. */
  get all(): readonly Note[] {
    return [...this.#open];
  }

  /** The notes of each entity that has any, oldest first. This reads every note. */
  get bySubject(): ReadonlyMap<EntityName, readonly Note[]> {
    return Map.groupBy(this.#open, subjectOf);
  }

  /** The notes of one entity, oldest first. This looks at every note, but decodes none. */
  of(name: EntityName): readonly Note[] {
    return this.#open.length === 0 ? [] : this.#open.filter(isAbout(name));
  }

  change({ added, dropped }: NoteChanges): void {
    if (dropped.length > 0) this.#drop(dropped);
    for (let at = 0; at < added.length; at++) {
      const note = added[at]!;
      this.#open.push(note);
      this.nextId = Math.max(this.nextId, note.id + 1);
    }
  }

  #drop(ids: readonly number[]): void {
    const open = this.#open;
    let count = 0;
    while (count < ids.length && open[count]?.id === ids[count]) count += 1;
    if (count === ids.length) this.#open = open.slice(count);
    else if (ids.length > 1) {
      const gone = new Set(ids);
      this.#open = open.filter(({ id }) => !gone.has(id));
    } else {
      // An intent ends long before the decisions that are ahead of it.
      let at = open.length - 1;
      while (at >= 0 && open[at]!.id !== ids[0]) at -= 1;
      if (at >= 0) open.splice(at, 1);
    }
  }

  replace(notes: readonly Note[]): void {
    this.#open = [];
    this.change({ added: notes, dropped: [] });
  }
}
