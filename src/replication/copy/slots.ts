/**
 * The entities of a copy by name. Packed ones (`packed-store.ts`) get their slot when it is asked for.
 *
 * The store holds only entities that may be packed, except while it is *unread*: a replay stacks
 * there what the disk says without looking into it, since a follower serves sooner that way and
 * needs few of them at first.
 */
import type { EntityName } from "../../model/ids.ts";
import type { Commit, CopyImage, StreamPosition } from "../../wire/replication-messages.ts";
import type { CallMemory } from "../primary/call-memory.ts";
import { addModulo, digestPart, withoutModulo } from "./copy-digest.ts";
import type { EntityFactory, ReplicatedEntity } from "../replicated-entity.ts";
import { PackedStore, type PackedPart } from "./packed-store.ts";
import { Slot, touchedAfter, type Touched } from "./slot.ts";

/** The digest of an entity that has only this commit, if it is sure that it may be packed. */
export type PackedDigest = (commit: Commit) => number | undefined;

/** What is stacked of one entity is applied in microseconds, and takes little memory until then. */
const stackedPartsMax = 16;
const stackedPartBytesMax = 1024;

export class Slots<E extends ReplicatedEntity<E>> {
  readonly #factory: EntityFactory<E>;
  readonly #calls: CallMemory<E>;
  /** A number is an offset in the packed store. */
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
  /** What the packed entities add to `Copy.digest`, once the store is read. */
  get packedSum(): number {
    return this.#packedSum;
  }
  get packedBytes(): number {
    return this.#store?.byteCount ?? 0;
  }

  names(): IterableIterator<EntityName> {
    return this.#places.keys();
  }

  /** Without the packed ones. */
  *[Symbol.iterator](): IterableIterator<readonly [EntityName, Slot<E>]> {
    for (const [name, place] of this.#places) if (typeof place !== "number") yield [name, place];
  }

  /** Unpacks it if it is packed. */
  get(name: EntityName): Slot<E> | undefined {
    const place = this.#places.get(name);
    return typeof place === "number" ? this.#unpack(name, place) : place;
  }

  /** `undefined` also if it is packed. */
  peek(name: EntityName): Slot<E> | undefined {
    const place = this.#places.get(name);
    return typeof place === "number" ? undefined : place;
  }

  /** For a name that has no place. */
  set(name: EntityName, slot: Slot<E>): void {
    this.#places.set(name, slot);
  }

  /** Drops its slot; a packed entity stays. */
  delete(name: EntityName): void {
    if (this.peek(name) !== undefined) this.#places.delete(name);
  }

  /** The known-committed form, to be read and let go: wakes nobody. */
  glance(name: EntityName): E | undefined {
    const place = this.#places.get(name);
    if (typeof place === "number") return this.#store!.entity(name, place);
    return place?.committed;
  }

  /** Of its known-committed form; wakes nobody. */
  stateBytes(name: EntityName): number {
    const place = this.#places.get(name);
    if (typeof place === "number") return this.#store!.stateBytes(name, place);
    return place?.committed?.stateBytes ?? 0;
  }

  /** The encoded known-committed form. A packed entity stays packed. */
  image(name: EntityName): Uint8Array | undefined {
    const place = this.#places.get(name);
    return typeof place === "number" ? this.#store!.image(name, place) : place?.committed?.encode();
  }

  /** The known-committed forms of those that were touched after `from`; without it, of all. */
  images(from: StreamPosition | undefined): CopyImage["entities"] {
    const images = [];
    for (const [name, place] of this.#places) {
      const isPacked = typeof place === "number";
      if (from && !touchedAfter(isPacked ? this.#store!.touched(place) : place, from)) continue;
      const image = isPacked ? this.#store!.image(name, place) : place.committed?.encode();
      if (image !== undefined) images.push({ name, image });
    }
    return images;
  }

  /** For an entity that may be packed, and has no slot or an empty one. Call `tidy` after the last. */
  pack(name: EntityName, entity: E, image: Uint8Array, touched: Touched): void {
    const bytes = { writer: 0, sequence: 0, delta: image, stateBytes: entity.stateBytes };
    this.#store ??= new PackedStore(this.#factory);
    this.#places.set(name, this.#store.put(bytes, touched));
    this.#packedSum = addModulo(this.#packedSum, digestPart(name, entity.digest));
  }

  /** The same for one that has a slot, with no tip and nothing in the log. */
  passivate(name: EntityName, slot: Slot<E>): void {
    const entity = slot.committed!;
    this.pack(name, entity, entity.encode(), slot);
    slot.committed = undefined;
    slot.endService();
    this.#calls.note(name, slot);
  }

  /**
   * Puts an entity's next bytes into the store unread, in place of a slot that waits for nothing else.
   * False if they have to be applied instead. Call `tidy` after the last.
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

  /** Reads an unread store, and unpacks the entities that may not stay packed. */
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

  /** Makes an entity of its parts, and puts it back as one image if it may be packed: then its digest. */
  #rebuild(name: EntityName, offset: number): number | undefined {
    const slot = this.#unpack(name, offset);
    const entity = slot.committed!;
    if (!entity.mayBePacked) return undefined;
    this.passivate(name, slot);
    return entity.digest;
  }

  /** Gives back memory that the store does not need. */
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
