/**
 * The entities of a partition's copy, whether awake, packed or cold (`README.md`).
 *
 * Only the members whose names begin with `load` may read the disk. They block while they do. If a
 * read fails, they throw and leave the entity as it was.
 */
import type { EntitySummary } from "../../model/entity-summary.ts";
import type { EntityName } from "../../model/ids.ts";
import type { HybridTime } from "../../model/time.ts";
import type { ImageEntity } from "../../wire/replication-messages.ts";
import type { Place } from "./cold.ts";
import type { CopyMemory } from "./copy-memory.ts";
import type { Slot, Touched } from "./slot.ts";

export interface Keys<E> {
  readonly size: number;
  readonly memory: CopyMemory;
  /** The names of all entities, including those that have only uncommitted changes. */
  names(): IterableIterator<EntityName>;
  /** The entity's slot; `undefined` unless it is awake. */
  peek(name: EntityName): Slot<E> | undefined;
  /** Whether loading the entity reads the disk. */
  isCold(name: EntityName): boolean;
  /** Whether the entity is cold, or was woken from there and can go back without a write. */
  isBackedByLog(name: EntityName): boolean;
  /** The image that loading a cold entity reads. */
  placeOf(name: EntityName): Place | undefined;
  /** How many bytes must be decoded to wake the entity. */
  storedBytes(name: EntityName): number;
  touched(name: EntityName): Touched | undefined;
  /** The entity's committed state, encoded. A cold image is read only when its holder asks. */
  image(name: EntityName): ImageEntity["image"] | undefined;
  /** Asserts the invariants of the store. This costs a pass, and is meant for tests. */
  check(): void;

  /** The entity's slot. This counts as a use, and wakes a packed or cold entity. */
  load(name: EntityName): Slot<E> | undefined;
  /** The entity's committed state, for a brief read that does not wake it. */
  loadBriefly(name: EntityName): E | undefined;
  /** The size of the entity's committed state. This reads only before the catalog is loaded. */
  loadStateBytes(name: EntityName): number;
  /** Only the first call after a replay does any work: it checks what the replay left undecoded. */
  loadCatalog(): Catalog<E>;
}

/** What is known of all entities without reading the disk. */
export interface Catalog<E> extends Pick<Keys<E>, "peek"> {
  readonly awake: Iterable<readonly [EntityName, Slot<E>]> & {
    /** The deleted and expired ones, or a slice of them. */
    ended(): Iterable<readonly [EntityName, Slot<E>]>;
  };
  /** The summary of a packed or cold entity. */
  summary(name: EntityName): EntitySummary | undefined;
  /** Like `summary`, but it may leave out an entity that holds only state, which saves decoding it. */
  knownSummary(name: EntityName): EntitySummary | undefined;
  /** The summaries of the packed and cold entities. It may leave out those that hold only state. */
  summaries(): Iterable<readonly [EntityName, EntitySummary]>;
  /** The packed and cold entities that were deleted before `time`. */
  reapable(time: HybridTime): Iterable<readonly [EntityName, EntitySummary]>;
  /** An order-independent checksum of the committed entities, equal for equal sets of commits. */
  digest(): number;
}
