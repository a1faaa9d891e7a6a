/**
 * The notes of a partition, as of its newest position (rule 39). A note holds open work of an entity
 * outside that entity, so that ending the work takes no commit.
 */
import type { EntityName } from "../../model/ids.ts";
import { subjectOf } from "../../wire/notes.ts";
import type { Note, NoteChanges } from "../../wire/replication-messages.ts";

export class Notes {
  /** An id that no note of this copy has. */
  nextId = 0;
  readonly #byId = new Map<number, Note>();

  /** The notes, oldest first. */
  get all(): readonly Note[] {
    return [...this.#byId.values()];
  }

  /** The notes of each entity that has any, oldest first. This reads every note. */
  get bySubject(): ReadonlyMap<EntityName, readonly Note[]> {
    return Map.groupBy(this.#byId.values(), subjectOf);
  }

  change({ added, dropped }: NoteChanges): void {
    for (const id of dropped) this.#byId.delete(id);
    for (const note of added) {
      this.#byId.set(note.id, note);
      this.nextId = Math.max(this.nextId, note.id + 1);
    }
  }

  replace(notes: readonly Note[]): void {
    this.#byId.clear();
    this.change({ added: notes, dropped: [] });
  }
}
