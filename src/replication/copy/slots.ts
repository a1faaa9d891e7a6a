/**
 * The entities of a copy by name. Those on its shelf (`shelf.ts`) get their slot when it is asked for.
 *
 * A shelf holds only entities that may rest, except while it is *unread*: a replay stacks there what the
 * disk says without looking into it, since a follower serves sooner that way and needs few of them at first.
 */
import type { EntityName } from "../../model/ids.ts";
import type { Commit, CopyImage, StreamPosition } from "../../wire/replication-messages.ts";
import type { CallMemory } from "../primary/call-memory.ts";
import { addModulo, digestPart, withoutModulo } from "./copy-digest.ts";
import type { EntityFactory, ReplicatedEntity } from "../replicated-entity.ts";
import { Shelf, type Shelved } from "./packed-store.ts";
import { Slot, touchedAfter, type Touched } from "./slot.ts";

/** The digest of an entity that has only this commit, if it is sure that it may rest. */
export type RestingDigest = (commit: Commit) => number | undefined;

/** What is stacked of one entity is applied in microseconds, and takes little memory until then. */
const stackedPartsMax = 16;
const stackedPartBytesMax = 1024;

export class Slots<E extends ReplicatedEntity<E>> {
  readonly #factory: EntityFactory<E>;
  readonly #calls: CallMemory<E>;
  /** A number is an offset on the shelf. */
  readonly #places = new Map<EntityName, Slot<E> | number>();
  #shelf: Shelf<E> | undefined = undefined;
  #shelfDigest = 0;
  #isUnread = false;

  constructor(factory: EntityFactory<E>, calls: CallMemory<E>) {
    this.#factory = factory;
    this.#calls = calls;
  }

  get size(): number {
    return this.#places.size;
  }
  /** What the entities on the shelf add to `Copy.digest`, once it is read. */
  get shelfDigest(): number {
    return this.#shelfDigest;
  }
  get shelfBytes(): number {
    return this.#shelf?.byteCount ?? 0;
  }

  names(): IterableIterator<EntityName> {
    return this.#places.keys();
  }

  /** Without what is on the shelf. */
  *[Symbol.iterator](): IterableIterator<readonly [EntityName, Slot<E>]> {
    for (const [name, place] of this.#places) if (typeof place !== "number") yield [name, place];
  }

  /** Takes it off the shelf if it is there. */
  get(name: EntityName): Slot<E> | undefined {
    const place = this.#places.get(name);
    return typeof place === "number" ? this.#takeOff(name, place) : place;
  }

  /** `undefined` also if it is on the shelf. */
  peek(name: EntityName): Slot<E> | undefined {
    const place = this.#places.get(name);
    return typeof place === "number" ? undefined : place;
  }

  /** For a name that has no place. */
  set(name: EntityName, slot: Slot<E>): void {
    this.#places.set(name, slot);
  }

  /** Drops its slot; what has gone onto the shelf stays. */
  delete(name: EntityName): void {
    if (this.peek(name) !== undefined) this.#places.delete(name);
  }

  /** The known-committed form, to be read and let go: wakes nobody. */
  glance(name: EntityName): E | undefined {
    const place = this.#places.get(name);
    if (typeof place === "number") return this.#shelf!.entity(name, place);
    return place?.committed;
  }

  /** Of its known-committed form; wakes nobody. */
  stateBytes(name: EntityName): number {
    const place = this.#places.get(name);
    if (typeof place === "number") return this.#shelf!.stateBytes(name, place);
    return place?.committed?.stateBytes ?? 0;
  }

  /** The known-committed forms of those that were touched after `from`; without it, of all. */
  images(from: StreamPosition | undefined): CopyImage["entities"] {
    const images = [];
    for (const [name, place] of this.#places) {
      const isShelved = typeof place === "number";
      if (from && !touchedAfter(isShelved ? this.#shelf!.touched(place) : place, from)) continue;
      const image = isShelved ? this.#shelf!.image(name, place) : place.committed?.encode();
      if (image !== undefined) images.push({ name, image });
    }
    return images;
  }

  /** For an entity that may rest, and has no slot or an empty one. Call `tidy` after the last. */
  shelve(name: EntityName, entity: E, image: Uint8Array, touched: Touched): void {
    const bytes = { writer: 0, sequence: 0, delta: image, stateBytes: entity.stateBytes };
    this.#shelf ??= new Shelf(this.#factory);
    this.#places.set(name, this.#shelf.put(bytes, touched));
    this.#shelfDigest = addModulo(this.#shelfDigest, digestPart(name, entity.digest));
  }

  /** The same for one that has a slot, with no tip and nothing in the log. */
  layToRest(name: EntityName, slot: Slot<E>): void {
    const entity = slot.committed!;
    this.shelve(name, entity, entity.encode(), slot);
    slot.committed = undefined;
    slot.endService();
    this.#calls.note(name, slot);
  }

  /**
   * Puts an entity's next bytes onto the shelf unread, in place of a slot that waits for nothing else.
   * False if they have to be applied instead. Call `tidy` after the last.
   */
  stack(name: EntityName, bytes: Shelved, touched: Touched): boolean {
    if (bytes.delta.length > stackedPartBytesMax) return false;
    const place = this.#places.get(name);
    if (typeof place === "object" && (place.pending > 1 || place.committed !== undefined)) {
      return false;
    }
    const shelf = (this.#shelf ??= new Shelf(this.#factory));
    const below = typeof place === "number" ? place : undefined;
    if (below !== undefined && shelf.height(below) === stackedPartsMax) return false;
    this.#places.set(name, shelf.put(bytes, touched, below));
    this.#isUnread = true;
    return true;
  }

  /** Takes off an unread shelf all that may not rest. */
  read(restingDigest: RestingDigest): void {
    if (!this.#isUnread) return;
    let sum = 0;
    for (const [name, place] of this.#places) {
      if (typeof place !== "number") continue;
      const digest = this.#digestAtRest(name, place, restingDigest) ?? this.#rebuild(name, place);
      if (digest !== undefined) sum = addModulo(sum, digestPart(name, digest));
    }
    this.#shelfDigest = sum;
    this.#isUnread = false;
    this.tidy();
  }

  #digestAtRest(name: EntityName, offset: number, ofCommit: RestingDigest): number | undefined {
    const shelf = this.#shelf!;
    if (shelf.height(offset) > 1) return undefined;
    const { writer, sequence, delta } = shelf.get(offset);
    if (writer !== 0) return ofCommit({ entity: name, writer, sequence, delta });
    const entity = this.#factory.decode(name, delta);
    return entity.mayRest ? entity.digest : undefined;
  }

  /** Makes an entity of its parts, and puts it back as one image if it may rest: then its digest. */
  #rebuild(name: EntityName, offset: number): number | undefined {
    const slot = this.#takeOff(name, offset);
    const entity = slot.committed!;
    if (!entity.mayRest) return undefined;
    this.layToRest(name, slot);
    return entity.digest;
  }

  /** Gives back memory that the shelf does not need. */
  tidy(): void {
    const old = this.#shelf;
    if (old?.isSparse === true && !this.#isUnread) {
      this.#shelf = undefined;
      for (const [name, place] of this.#places) {
        if (typeof place !== "number") continue;
        this.#shelf ??= new Shelf(this.#factory);
        this.#places.set(name, this.#shelf.put(old.get(place), old.touched(place)));
      }
    }
    this.#shelf?.trim();
  }

  #takeOff(name: EntityName, offset: number): Slot<E> {
    const shelf = this.#shelf!;
    const { touchedIn, touchedAt } = shelf.touched(offset);
    const slot = new Slot<E>(touchedIn, touchedAt);
    const entity = shelf.entity(name, offset);
    slot.committed = entity;
    shelf.free(offset);
    this.#shelfDigest = withoutModulo(this.#shelfDigest, digestPart(name, entity.digest));
    this.#places.set(name, slot);
    this.#calls.catchUp(name, slot);
    return slot;
  }
}
