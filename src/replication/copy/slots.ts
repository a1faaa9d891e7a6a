/**
 * The entities of a partition's copy, by name. Idle entities are *packed*: stored as bytes
 * (`packed-store.ts`), and decoded into a slot on demand.
 *
 * Normally only eligible entities are packed. A replay from disk, however, stores any entity's
 * bytes without decoding them, and the store is *unread* until they are checked. This lets a
 * follower start sooner, as it needs few entities at first.
 */
import type { Chunked } from "../../model/chunked.ts";
import type { EntityName } from "../../model/ids.ts";
import type { Commit, CopyImage, StreamPosition } from "../../wire/replication-messages.ts";
import type { CallMemory } from "../primary/call-memory.ts";
import { addModulo, digestPart, withoutModulo } from "./copy-digest.ts";
import type { EntityFactory, ReplicatedEntity } from "../replicated-entity.ts";
import { PackedStore, type PackedPart } from "./packed-store.ts";
import { Slot, touchedAfter, type Touched } from "./slot.ts";

/**
 * Computes the digest of an entity that consists of this one commit, without building the entity.
 * Returns `undefined` unless it is certain that the entity can be kept as bytes.
 */
export type PackedDigest = (commit: Commit) => number | undefined;

/**
 * A replay stores at most this many unapplied parts per entity, so that applying them later takes
 * only microseconds.
 */
const stackedPartsMax = 16;
const stackedPartBytesMax = 1024;

export class Slots<E extends ReplicatedEntity<E>> {
  readonly #factory: EntityFactory<E>;
  readonly #calls: CallMemory<E>;
  /** Each entity's slot or, if the entity is stored as bytes, its offset in the `PackedStore`. */
  readonly #places = new Map<EntityName, Slot<E> | number>();
  #store: PackedStore<E> | undefined = undefined;
  #packedSum = 0;
  #isUnread = false;

  constructor(factory: EntityFactory<E>, calls: CallMemory<E>) {
    this.#factory = factory;
    this.#calls = calls;
  }

  get size(): number {
    return this.#places.size;
  }
  /**
   * The part of `Copy.digest` that comes from packed entities (those stored as bytes). After a
   * replay from disk, it is valid only once `read` has run.
   */
  get packedSum(): number {
    return this.#packedSum;
  }
  get packedBytes(): number {
    return this.#store?.byteCount ?? 0;
  }

  names(): IterableIterator<EntityName> {
    return this.#places.keys();
  }

  /** Iterates over the entities' slots, skipping entities that are stored as bytes. */
  *[Symbol.iterator](): IterableIterator<readonly [EntityName, Slot<E>]> {
    for (const [name, place] of this.#places) if (typeof place !== "number") yield [name, place];
  }

  /** The entity's slot. An entity stored as bytes is decoded first. */
  get(name: EntityName): Slot<E> | undefined {
    const place = this.#places.get(name);
    return typeof place === "number" ? this.#unpack(name, place) : place;
  }

  /** The entity's slot; `undefined` if the entity is missing or stored as bytes. */
  peek(name: EntityName): Slot<E> | undefined {
    const place = this.#places.get(name);
    return typeof place === "number" ? undefined : place;
  }

  /** Adds the slot of an entity, which must not be stored here yet. */
  set(name: EntityName, slot: Slot<E>): void {
    this.#places.set(name, slot);
  }

  /** Drops the entity's slot. Does nothing if the entity is stored as bytes. */
  delete(name: EntityName): void {
    if (this.peek(name) !== undefined) this.#places.delete(name);
  }

  /**
   * The entity's committed state, for a brief read. An entity stored as bytes stays in that form.
   */
  glance(name: EntityName): E | undefined {
    const place = this.#places.get(name);
    if (typeof place === "number") return this.#store!.entity(name, place);
    return place?.committed;
  }

  /** The size of the entity's committed state. An entity stored as bytes stays in that form. */
  stateBytes(name: EntityName): number {
    const place = this.#places.get(name);
    if (typeof place === "number") return this.#store!.stateBytes(name, place);
    return place?.committed?.stateBytes ?? 0;
  }

  /** The entity's committed state, encoded. An entity stored as bytes stays in that form. */
  image(name: EntityName): Chunked | undefined {
    const place = this.#places.get(name);
    return typeof place === "number"
      ? this.#store!.image(name, place)
      : place?.committed?.encodeChunked();
  }

  /**
   * Encodes the known-committed entities that changed after `from`, or all if `from` is
   * `undefined`.
   * @param except entities to leave out
   */
  images(
    from: StreamPosition | undefined,
    except: ReadonlyMap<EntityName, unknown>,
  ): CopyImage["entities"] {
    const images = [];
    for (const [name, place] of this.#places) {
      const isPacked = typeof place === "number";
      if (from && !touchedAfter(isPacked ? this.#store!.touched(place) : place, from)) continue;
      if (except.has(name)) continue;
      const image = isPacked ? this.#store!.image(name, place) : place.committed?.encodeChunked();
      if (image !== undefined) images.push({ name, image });
    }
    return images;
  }

  /**
   * Stores a packable entity as bytes, replacing its slot if it has one. Call `tidy` after a batch.
   */
  pack(name: EntityName, entity: E, image: Uint8Array, touched: Touched): void {
    const bytes = { writer: 0, sequence: 0, delta: image, stateBytes: entity.stateBytes };
    this.#store ??= new PackedStore(this.#factory);
    this.#places.set(name, this.#store.put(bytes, touched));
    this.#packedSum = addModulo(this.#packedSum, digestPart(name, entity.digest));
  }

  /**
   * Stores an entity as bytes and invalidates its slot. The slot must have no pending commits and
   * no separate newest state (`tip`).
   */
  passivate(name: EntityName, slot: Slot<E>): void {
    const entity = slot.committed!;
    this.pack(name, entity, entity.encode(), slot);
    slot.committed = undefined;
    slot.endService();
    this.#calls.note(name, slot);
  }

  /**
   * Stores an entity's next commit or image without decoding it, during a replay. Returns false if
   * the caller has to apply it instead. Call `tidy` after a batch.
   */
  stack(name: EntityName, bytes: PackedPart, touched: Touched): boolean {
    if (bytes.delta.length > stackedPartBytesMax) return false;
    const place = this.#places.get(name);
    if (typeof place === "object" && (place.pending > 1 || place.committed !== undefined)) {
      return false;
    }
    const store = (this.#store ??= new PackedStore(this.#factory));
    const below = typeof place === "number" ? place : undefined;
    if (below !== undefined && store.height(below) === stackedPartsMax) return false;
    this.#places.set(name, store.put(bytes, touched, below));
    this.#isUnread = true;
    return true;
  }

  /**
   * Computes the digests of the entities that a replay from disk left as bytes, and decodes those
   * that cannot stay in that form.
   */
  read(packedDigest: PackedDigest): void {
    if (!this.#isUnread) return;
    let sum = 0;
    for (const [name, place] of this.#places) {
      if (typeof place !== "number") continue;
      const digest =
        this.#digestIfPackable(name, place, packedDigest) ?? this.#rebuild(name, place);
      if (digest !== undefined) sum = addModulo(sum, digestPart(name, digest));
    }
    this.#packedSum = sum;
    this.#isUnread = false;
    this.tidy();
  }

  #digestIfPackable(name: EntityName, offset: number, ofCommit: PackedDigest): number | undefined {
    const store = this.#store!;
    if (store.height(offset) > 1) return undefined;
    const { writer, sequence, delta } = store.get(offset);
    if (writer !== 0) return ofCommit({ entity: name, writer, sequence, delta });
    const entity = this.#factory.decode(name, delta);
    return entity.mayBePacked ? entity.digest : undefined;
  }

  /**
   * Builds an entity from its stored parts. If it can be kept as bytes, stores it again as a single
   * part and returns its digest.
   */
  #rebuild(name: EntityName, offset: number): number | undefined {
    const slot = this.#unpack(name, offset);
    const entity = slot.committed!;
    if (!entity.mayBePacked) return undefined;
    this.passivate(name, slot);
    return entity.digest;
  }

  /** Frees unused memory in the buffer of encoded entities, compacting it if it is sparse. */
  tidy(): void {
    const old = this.#store;
    if (old?.isSparse === true && !this.#isUnread) {
      this.#store = undefined;
      for (const [name, place] of this.#places) {
        if (typeof place !== "number") continue;
        this.#store ??= new PackedStore(this.#factory);
        this.#places.set(name, this.#store.put(old.get(place), old.touched(place)));
      }
    }
    this.#store?.trim();
  }

  #unpack(name: EntityName, offset: number): Slot<E> {
    const store = this.#store!;
    const { touchedIn, touchedAt } = store.touched(offset);
    const slot = new Slot<E>(touchedIn, touchedAt);
    const entity = store.entity(name, offset);
    slot.committed = entity;
    store.free(offset);
    this.#packedSum = withoutModulo(this.#packedSum, digestPart(name, entity.digest));
    this.#places.set(name, slot);
    this.#calls.catchUp(name, slot);
    return slot;
  }
}
