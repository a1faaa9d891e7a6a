/**
 * The entities of a partition's copy, by name. An entity is *awake* (objects in a slot), *packed*
 * (bytes in memory) or *cold* (bytes in the log). The last two are *stored*: they have a record in
 * the `PackedStore`, and wake on demand.
 *
 * Normally only eligible entities are stored, each with its summary. A replay from disk, however,
 * stores any entity's bytes without decoding them, and the store is *unread* until they are
 * checked. This lets a follower start sooner, as it needs few entities at first.
 */
import { assert } from "../../model/assert.ts";
import type { Chunked } from "../../model/chunked.ts";
import { bytesOf } from "../../model/cold-image.ts";
import type { EntitySummary } from "../../model/entity-summary.ts";
import { hashText } from "../../model/hash-text.ts";
import type { EntityName } from "../../model/ids.ts";
import type { HybridTime } from "../../model/time.ts";
import type { Commit, ImageEntity, StreamPosition } from "../../wire/replication-messages.ts";
import type { CallMemory } from "../primary/call-memory.ts";
import type { EntityFactory, ReplicatedEntity } from "../replicated-entity.ts";
import { limits } from "../timing.ts";
import { AwakeSlots } from "./awake-slots.ts";
import { decodeImage, PlacedImage, type ColdPort, type Place, type StoredEntity } from "./cold.ts";
import { addModulo, digestPart, withoutModulo } from "./copy-digest.ts";
import type { CopyMemory } from "./copy-memory.ts";
import { FrozenCopy, type FrozenCopyOptions } from "./frozen-copy.ts";
import type { Catalog, Keys } from "./keys.ts";
import { inlineBytesMax, PackedStore, type ImageRecord } from "./packed-store.ts";
import { Slot, touchedAfter, type Touched } from "./slot.ts";

/**
 * Computes the digest of an entity that consists of this one commit, without building the entity.
 * Returns `undefined` unless the entity is certainly *plain*: it holds state, and nothing that
 * needs background work.
 */
type PackedDigest = (commit: Commit) => number | undefined;

/**
 * A replay stacks at most this many records per entity, so that applying them later is quick, and
 * overwritten state takes little memory.
 */
const heightMax = { small: 16, large: 2 };
/** A replay leaves plain entities up to this size without a summary, as computing one is slow. */
const plainBytesMax = 512;
/** The estimated memory of an entity's name and its entry in a map. */
const nameBytes = 80;

/** What the slots need from their driver. A copy is given these once a replica adopts it. */
export interface StorePorts {
  cold?: ColdPort | undefined;
  /** Given only to a replay that leaves entities undecoded. */
  packedDigest?: PackedDigest | undefined;
  onPacking?: ((name: EntityName, summary: EntitySummary, isPacked: boolean) => void) | undefined;
}

export class KeyStore<E extends ReplicatedEntity<E>> implements Keys<E>, Catalog<E> {
  readonly awake = new AwakeSlots<E>();
  readonly #factory: EntityFactory<E>;
  readonly #calls: CallMemory<E>;
  readonly #ports: StorePorts;
  /** Each entity's slot or, if it is stored, the offset of its record. */
  readonly #entries = new Map<EntityName, Slot<E> | number>();
  /** No stored entity may be reaped up to this time. */
  #reapableAfter = Infinity;
  /** The packed entities, oldest first. Only a copy that evicts keeps this list. */
  #evictable: Set<EntityName> | undefined = undefined;
  #store = new PackedStore();
  /** The point-in-time views that backups or the journal are reading; usually none. */
  #frozen: readonly FrozenCopy<E>[] | undefined = undefined;
  #lastVersion = 0;
  #storedSum = 0;
  #isUnread = false;

  constructor(factory: EntityFactory<E>, calls: CallMemory<E>, ports: StorePorts) {
    this.#factory = factory;
    this.#calls = calls;
    this.#ports = ports;
  }

  get size(): number {
    return this.#entries.size;
  }
  get isFrozen(): boolean {
    return this.#frozen !== undefined;
  }
  get memory(): CopyMemory {
    const { packedBytes, evictingBytes, coldCount, coldBytes, overheadBytes } = this.#store;
    return {
      awakeKeys: this.awake.size,
      awakeBytes: this.awake.bytes,
      packedKeys: this.size - this.awake.size - coldCount,
      packedBytes,
      evictingBytes,
      coldKeys: coldCount,
      coldBytes,
      indexBytes: this.size * nameBytes + overheadBytes,
    };
  }

  names(): IterableIterator<EntityName> {
    return this.#entries.keys();
  }

  /** The entity's slot. This counts as a use, and wakes a stored entity. */
  load(name: EntityName): Slot<E> | undefined {
    const entry = this.#entries.get(name);
    if (typeof entry === "number") return this.#wake(name, entry);
    if (entry !== undefined) entry.idleRounds = 0;
    return entry;
  }

  /** The entity's slot; `undefined` unless it is awake. */
  peek(name: EntityName): Slot<E> | undefined {
    const entry = this.#entries.get(name);
    return typeof entry === "number" ? undefined : entry;
  }

  /** Adds the slot of an entity that is not here yet. */
  set(name: EntityName, slot: Slot<E>): void {
    this.#entries.set(name, slot);
    this.awake.add(name, slot);
  }

  /** Drops the entity if it is awake. */
  delete(name: EntityName): void {
    const slot = this.peek(name);
    if (slot === undefined) return;
    this.#entries.delete(name);
    this.awake.delete(name, slot);
  }

  /** Notes that the slot's committed state has changed. */
  changed(slot: Slot<E>): void {
    slot.idleRounds = 0;
    slot.clean = undefined;
    this.awake.weigh(slot);
  }

  /** The entity's committed state, for a brief read that does not wake it. */
  loadBriefly(name: EntityName): E | undefined {
    const entry = this.#entries.get(name);
    return typeof entry === "number" ? this.#build(name, entry) : entry?.committed;
  }

  /** The size of the entity's committed state. This does not wake it. */
  loadStateBytes(name: EntityName): number {
    return (this.#knownSummary(name) ?? this.loadBriefly(name))?.stateBytes ?? 0;
  }

  /**
   * The hash of the entity's committed state. It covers the live call records, which a summary's
   * hash does not. A cold entity with such records is read once for each set of them.
   */
  #loadStateHash(name: EntityName): number | undefined {
    const watermark = this.#calls.committed;
    const entry = this.#entries.get(name);
    if (typeof entry !== "number") return entry?.committed?.stateHash(watermark);
    const known = this.#store.stateHash(entry, watermark);
    if (known !== undefined) return known;
    const entity = this.#build(name, entry);
    const interim = { hash: entity.stateHash(watermark), until: entity.nextCallExpiry(watermark) };
    const cold = this.#coldImage(entry);
    if (cold !== undefined) this.#put(name, { ...cold, interim }, this.#store.touched(entry));
    return interim.hash;
  }

  /**
   * A checksum of the contents of the entities in bucket number `share`. Entity names are hashed
   * into `limits.contentShares` buckets.
   */
  loadContentSum(share: number): number {
    let sum = 0;
    for (const name of this.names()) {
      if (hashText(name) % limits.contentShares !== share) continue;
      const hash = this.#loadStateHash(name);
      if (hash !== undefined) sum = addModulo(sum, digestPart(name, hash));
    }
    return sum;
  }

  digest(): number {
    let sum = this.#storedSum;
    for (const [name, { committed }] of this.awake) {
      if (committed !== undefined) sum = addModulo(sum, digestPart(name, committed.digest));
    }
    return sum;
  }

  /** Takes a point-in-time view of the committed states. The catalog must be loaded. */
  freeze(options: Pick<FrozenCopyOptions<E>, "grew" | "isCurrent">): FrozenCopy<E> {
    const released = (): void => {
      const others = this.#frozen?.filter((other) => other !== frozen) ?? [];
      this.#frozen = others.length === 0 ? undefined : others;
    };
    const frozen = new FrozenCopy<E>({ ...options, factory: this.#factory, slots: this, released });
    this.#frozen = [...(this.#frozen ?? []), frozen];
    return frozen;
  }

  /** Lets every frozen view save the entity's committed state. Call this before changing it. */
  preserve(name: EntityName): void {
    if (this.#frozen !== undefined) for (const frozen of this.#frozen) frozen.preserve(name);
  }

  /** How many bytes must be decoded to wake the entity. */
  storedBytes(name: EntityName): number {
    const entry = this.#entries.get(name);
    return typeof entry === "number" ? this.#store.byteCount(entry) : 0;
  }

  isCold(name: EntityName): boolean {
    const entry = this.#entries.get(name);
    return typeof entry === "number" && this.#store.isCold(entry);
  }

  touched(name: EntityName): Touched | undefined {
    const entry = this.#entries.get(name);
    return typeof entry === "number" ? this.#store.touched(entry) : entry;
  }

  /** The entities that may have changed after a position. */
  *touchedAfter(at: StreamPosition): Generator<EntityName> {
    for (const [name, entry] of this.#entries) {
      const touched = typeof entry === "number" ? this.#store.touched(entry) : entry;
      if (touchedAfter(touched, at)) yield name;
    }
  }

  /** The summary of a stored entity, unless a replay has left it without one. */
  #knownSummary(name: EntityName): EntitySummary | undefined {
    const entry = this.#entries.get(name);
    return typeof entry === "number" ? this.#store.summary(entry) : undefined;
  }

  /** The summary of a stored entity. The store must have been read. */
  summary(name: EntityName): EntitySummary | undefined {
    const entry = this.#entries.get(name);
    if (typeof entry !== "number") return undefined;
    return this.#store.summary(this.#summarize(name, entry));
  }

  /** The summaries of the stored entities, except plain ones that a replay has left without one. */
  *summaries(): Generator<readonly [EntityName, EntitySummary]> {
    for (const [name, entry] of this.#entries) {
      const summary = typeof entry === "number" ? this.#store.summary(entry) : undefined;
      if (summary !== undefined) yield [name, summary];
    }
  }

  /** The stored entities that were deleted before `time`. It costs a pass only if there may be any. */
  reapable(time: HybridTime): (readonly [EntityName, EntitySummary])[] {
    if (time <= this.#reapableAfter) return [];
    const found = [];
    this.#reapableAfter = Infinity;
    for (const entry of this.summaries()) {
      const { reapableAfter } = entry[1];
      if (reapableAfter < time) found.push(entry);
      this.#reapableAfter = Math.min(this.#reapableAfter, reapableAfter);
    }
    return found;
  }

  /** The entity's committed state, encoded. This neither wakes it nor reads a cold image. */
  image(name: EntityName): ImageEntity["image"] | undefined {
    const entry = this.#entries.get(name);
    if (typeof entry !== "number") return entry?.committed?.encodeChunked();
    if (this.#store.commit(entry) === undefined) return this.#imageAt(entry);
    return this.#build(name, entry).encodeChunked();
  }

  /**
   * The images of the known-committed entities that changed after `from`, or of all if `from` is
   * `undefined`.
   * @param except entities to leave out
   */
  images(
    from: StreamPosition | undefined,
    except: ReadonlyMap<EntityName, unknown>,
  ): ImageEntity[] {
    const images = [];
    for (const name of from ? this.touchedAfter(from) : this.names()) {
      if (except.has(name)) continue;
      const image = this.image(name);
      if (image !== undefined) images.push({ name, image });
    }
    return images;
  }

  /** The entity for the journal, if it has a place there or can use one. */
  stored(name: EntityName): StoredEntity | undefined {
    const entry = this.#entries.get(name);
    if (typeof entry === "number") {
      const summary = this.#store.summary(entry);
      const placed = this.#placer(name, this.#store.version(entry));
      return summary && { name, image: this.#imageAt(entry), summary, placed };
    }
    if (entry?.clean === undefined) return undefined;
    const { version, summary, place } = entry.clean;
    const image = new PlacedImage(this.#ports.cold!, place);
    return { name, image, summary, placed: this.#placer(name, version) };
  }

  #placer(name: EntityName, version: number): (place: Place) => void {
    return (place) => {
      const entry = this.#entries.get(name);
      if (typeof entry !== "number") {
        if (entry?.clean?.version === version) entry.clean = { ...entry.clean, place };
      } else if (this.#store.version(entry) === version) {
        this.#store.setPlace(entry, place);
        if (this.#store.evictingBytes === 0) this.compact();
      }
    };
  }

  /**
   * Stores an image in place of what the entity held, which must not include pending commits. Only
   * a replay may leave out the summary.
   */
  put({ name, image, summary }: ImageEntity, touched: Touched): void {
    const version = ++this.#lastVersion;
    const contents =
      image instanceof PlacedImage ? { place: image.place } : { bytes: bytesOf(image) };
    this.#put(name, { version, summary, ...contents }, touched);
  }

  /**
   * Stores an awake entity and invalidates its slot, which must have no pending commits and no
   * separate `tip`. An entity that was cold and has not changed becomes cold again.
   */
  pack(name: EntityName, slot: Slot<E>): void {
    const entity = slot.committed!;
    const record = slot.clean ?? {
      version: ++this.#lastVersion,
      summary: entity.summary(),
      bytes: entity.encodeChunked(),
    };
    this.#put(name, record, slot);
    if (!this.#isUnread) this.#ports.onPacking?.(name, record.summary, true);
  }

  /**
   * Evicts packed entities, oldest first, until they add up to `bytesWanted`. Those without a place
   * are added to `unplaced`, and leave memory once they have one. The store must have been read.
   */
  evict(bytesWanted: number, unplaced: StoredEntity[]): number {
    let bytes = 0;
    this.#evictable ??= this.#packedByAge();
    for (const name of this.#evictable) {
      if (bytes >= bytesWanted) break;
      const offset = this.#summarize(name, this.#entries.get(name) as number);
      this.#evictable.delete(name);
      bytes += this.#store.byteCount(offset);
      this.#store.evict(offset);
      if (!this.#store.isCold(offset)) unplaced.push(this.stored(name)!);
    }
    this.compact();
    return bytes;
  }

  /** Makes the entities that still wait for a place evictable again. */
  abandonEvictions(): void {
    if (this.#store.evictingBytes === 0) return;
    for (const [, offset] of this.#records()) this.#store.abandonEviction(offset);
    this.#evictable = undefined;
  }

  #packedByAge(): Set<EntityName> {
    const store = this.#store;
    const packed = [...this.#records()].filter(([, offset]) => !store.isCold(offset));
    packed.sort(([, a], [, b]) => store.version(a) - store.version(b));
    return new Set(packed.map(([name]) => name));
  }

  /**
   * Stores an entity's next commit without decoding it, during a replay. Returns false if the caller
   * has to apply it instead.
   */
  stack(commit: Commit, touched: Touched): boolean {
    const { entity: name, delta } = commit;
    const entry = this.#entries.get(name);
    if (typeof entry === "object" || commit.kind !== undefined) return false;
    const below = typeof entry === "number" ? entry : undefined;
    const limit = delta.length > inlineBytesMax ? heightMax.large : heightMax.small;
    if (below !== undefined && this.#store.height(below) >= limit) return false;
    this.#entries.set(name, this.#store.putCommit(commit, touched, below));
    this.#isUnread = true;
    return true;
  }

  /** Checks the entities that a replay left undecoded, and wakes those that may not be stored. */
  loadCatalog(): this {
    if (!this.#isUnread) return this;
    const packedDigest = this.#ports.packedDigest!;
    let sum = 0;
    for (const [name, entry] of this.#entries) {
      if (typeof entry !== "number") continue;
      const digest = this.#knownDigest(name, entry, packedDigest) ?? this.#rebuild(name, entry);
      if (digest !== undefined) sum = addModulo(sum, digestPart(name, digest));
    }
    this.#storedSum = sum;
    this.#isUnread = false;
    this.tidy();
    return this;
  }

  /** The entity's digest, if its record can stay as it is. */
  #knownDigest(name: EntityName, offset: number, ofCommit: PackedDigest): number | undefined {
    const store = this.#store;
    if (store.hasSummary(offset)) return store.summary(offset)?.digest;
    if (store.height(offset) > 1 || store.byteCount(offset) > plainBytesMax) return undefined;
    const commit = store.commit(offset);
    if (commit !== undefined) return ofCommit({ entity: name, ...commit });
    const entity = this.#build(name, offset);
    return entity.isPlain ? entity.digest : undefined;
  }

  /** Wakes an entity. If it may be packed, packs it again and returns its digest. */
  #rebuild(name: EntityName, offset: number): number | undefined {
    const slot = this.#wake(name, offset);
    const entity = slot.committed!;
    if (!entity.mayBePacked) return undefined;
    this.pack(name, slot);
    return entity.digest;
  }

  /** Gives a plain entity its summary if it has none, and returns the offset of its record. */
  #summarize(name: EntityName, offset: number): number {
    if (this.#store.hasSummary(offset)) return offset;
    this.pack(name, this.#wake(name, offset));
    return this.#entries.get(name) as number;
  }

  /** Reclaims the room of freed records, if there is enough of it to pay for a pass. */
  compact(): void {
    const old = this.#store;
    if (!old.isSparse) return;
    this.#store = old.successor();
    for (const [name, offset] of this.#records()) {
      this.#entries.set(name, this.#store.take(old, offset));
    }
  }

  /** Compacts the store, and gives up the room that it has reserved for growth. */
  tidy(): void {
    this.compact();
    this.#store.trim();
  }

  *#records(): Generator<readonly [EntityName, number]> {
    for (const [name, entry] of this.#entries) if (typeof entry === "number") yield [name, entry];
  }

  #put(name: EntityName, record: ImageRecord, touched: Touched): void {
    this.#vacate(name);
    this.#entries.set(name, this.#store.putImage(record, touched));
    const { summary, bytes } = record;
    if (bytes !== undefined) this.#evictable?.add(name);
    if (summary === undefined) {
      this.#isUnread = true;
      return;
    }
    this.#calls.notePacked(summary.hashFrom);
    this.#storedSum = addModulo(this.#storedSum, digestPart(name, summary.digest));
    this.#reapableAfter = Math.min(this.#reapableAfter, summary.reapableAfter);
  }

  /** Releases the entity's slot or record, which is about to be replaced. */
  #vacate(name: EntityName): void {
    const entry = this.#entries.get(name);
    if (typeof entry === "number") {
      // An unread store computes its sum later, so nothing has to be decoded for it.
      const old = this.#isUnread ? undefined : (this.#knownSummary(name) ?? this.loadBriefly(name));
      this.#free(name, entry, old?.digest ?? 0);
    } else if (entry !== undefined) {
      assert(entry.pending === 0, "only committed state is stored");
      entry.committed = undefined;
      entry.endService();
      this.#calls.note(name, entry);
      this.awake.delete(name, entry);
    }
  }

  #free(name: EntityName, offset: number, digest: number): void {
    this.#store.free(offset);
    this.#evictable?.delete(name);
    this.#storedSum = withoutModulo(this.#storedSum, digestPart(name, digest));
  }

  #coldImage(offset: number): Slot<E>["clean"] {
    const store = this.#store;
    const summary = store.isCold(offset) ? store.summary(offset) : undefined;
    return summary && { version: store.version(offset), summary, place: store.place(offset) };
  }

  #imageAt(offset: number): Chunked | PlacedImage {
    return (
      this.#store.bytes(offset) ?? new PlacedImage(this.#ports.cold!, this.#store.place(offset))
    );
  }

  #build(name: EntityName, offset: number): E {
    const commit = this.#store.commit(offset);
    if (commit === undefined)
      return decodeImage(this.#factory, name, this.#imageAt(offset), this.#store.summary(offset));
    const below = this.#store.below(offset);
    const entity = below === undefined ? this.#factory.create(name) : this.#build(name, below);
    entity.apply({ entity: name, ...commit });
    return entity;
  }

  #wake(name: EntityName, offset: number): Slot<E> {
    const store = this.#store;
    // Reading comes first, so that a failure leaves the entity as it was.
    const entity = this.#build(name, offset);
    const { touchedIn, touchedAt } = store.touched(offset);
    const slot = new Slot<E>(touchedIn, touchedAt);
    slot.committed = entity;
    const summary = store.summary(offset);
    slot.clean = this.#coldImage(offset);
    this.#free(name, offset, entity.digest);
    this.#calls.catchUp(name, slot);
    this.set(name, slot);
    if (summary !== undefined && !this.#isUnread) this.#ports.onPacking?.(name, summary, false);
    return slot;
  }
}
