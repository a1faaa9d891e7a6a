/**
 * The parts of an entity. They are fields of the entity itself, because a separate object would
 * cost one more memory access per call. Any code may read them. Only commits and merges change
 * them, through this interface, which only the core files of this layer use.
 */
import type { EntityName } from "../model/ids.ts";
import type { HybridTime } from "../model/time.ts";
import type { CausalVector } from "./crdt/causal-vector.ts";
import type { Contents } from "./crdt/contents.ts";
import type { DedupeTable } from "./envelope/dedupe.ts";
import type { DocumentSection } from "./documents/document-section.ts";
import type { Outbox } from "./envelope/outbox.ts";
import type { Postponed } from "./postponed.ts";

/** The parts of an entity that its encoded form contains. */
export interface StoredParts {
  /**
   * The entity's generation (which rises each time it is recreated) × 2, plus 1 if it is deleted.
   * In a merge, the higher incarnation wins.
   */
  incarnation: number;
  /** The timestamp of the entity's newest commit. */
  readonly hybridTime: HybridTime;
  /** The version vector of the commits that the entity includes. */
  readonly context: CausalVector;
  /** The entity's fields, except texts, lists and documents. */
  contents: Contents;
  /** The entity's call records. The table is created on first use, to keep entities small. */
  dedupeIfAny: DedupeTable | undefined;
  outboxIfAny: Outbox | undefined;
  feedIfAny: Contents | undefined;
  /** The entity's open transactions (`envelope/ledger.ts`). It is never empty. */
  ledgerIfAny: Contents | undefined;
  documentsIfAny: DocumentSection | undefined;
  postponed: Postponed | undefined;
}

export interface EntityParts extends StoredParts {
  readonly name: EntityName;
  /** Advances the entity's hybrid timestamp to `time`, unless it is already later. */
  raiseTime(time: HybridTime): void;
}
