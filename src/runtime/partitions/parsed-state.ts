/**
 * A parsed document takes several times the memory of its bytes. Documents in use stay parsed; one
 * that nobody has used for a while is turned back into bytes. Costs time only for documents in use.
 */
import type { Timer, Timers } from "../../platform/platform.ts";
import type { DocumentSection } from "../../state/documents/document-section.ts";
import type { Entity } from "../../state/entity.ts";

/** A document that was not used for so long is released, at the latest after twice that. */
export const documentRestMs = 10_000;

export class DocumentsInUse {
  readonly #timers: Timers;
  /** Used since the last check, and between that and the one before. */
  #recent = new Set<DocumentSection>();
  #earlier = new Set<DocumentSection>();
  #look: Timer | undefined;

  constructor(timers: Timers) {
    this.#timers = timers;
  }

  /** Somebody is about to read or edit this entity. */
  note({ documentsIfAny }: Entity): void {
    if (documentsIfAny === undefined || this.#recent.has(documentsIfAny)) return;
    documentsIfAny.keep();
    this.#recent.add(documentsIfAny);
    this.#lookLater();
  }

  close(): void {
    this.#look?.cancel();
  }

  #lookLater(): void {
    this.#look ??= this.#timers.after(documentRestMs, () => {
      this.#look = undefined;
      for (const section of this.#earlier) {
        if (!this.#recent.has(section)) section.passivate();
      }
      this.#earlier = this.#recent;
      this.#recent = new Set();
      if (this.#earlier.size > 0) this.#lookLater();
    });
  }
}
