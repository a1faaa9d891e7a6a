/**
 * The parts of an entity. They are fields of the entity itself, because a separate object would
 * cost one more memory access per call. Anybody may read them; only commits and merges change them,
 * through this interface, which only the core files of this layer use.
 */
import type { EntityName } from "../model/ids.ts";
import type { HybridTime } from "../model/time.ts";
import type { CausalVector } from "./crdt/causal-vector.ts";
import type { Contents } from "./crdt/contents.ts";
import type { DedupeTable } from "./envelope/dedupe.ts";
import type { DocumentSection } from "./documents/document-section.ts";
import type { Outbox } from "./envelope/outbox.ts";
import type { Postponed } from "./postponed.ts";

/** The parts that are stored. */
export interface StoredParts {
  /** Generation × 2, + 1 if deleted: one number that can be compared directly. */
  incarnation: number;
  /** Of the newest commit. */
  readonly hybridTime: HybridTime;
  /** The commits that are included. */
  readonly context: CausalVector;
  /** The scalar fields. */
  contents: Contents;
  /** Most entities have few of these. */
  dedupeIfAny: DedupeTable | undefined;
  outboxIfAny: Outbox | undefined;
  feedIfAny: Contents | undefined;
  documentsIfAny: DocumentSection | undefined;
  postponed: Postponed | undefined;
}

export interface EntityParts extends StoredParts {
  readonly name: EntityName;
  /** Makes the hybrid time at least `time`. */
  raiseTime(time: HybridTime): void;
}
