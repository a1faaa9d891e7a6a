/**
 * Wakes and packs the entities of a partition's copy (`README.md`). Packed and cold entities are
 * *stored*: they have records in the `PackedStore`, but no slot.
 *
 * Normally only eligible entities are stored, each with its summary. A replay from disk, however,
 * stores any entity's bytes without decoding them, and the store is *unread* until they are
 * checked. This lets a follower start sooner, as it needs few entities at first.
 */
import { assert } from "../../model/assert.ts";
import { byteCountOf, bytesOf } from "../../model/cold-image.ts";
import type { EntitySummary } from "../../model/entity-summary.ts";
import type { EntityName } from "../../model/ids.ts";
import type { HybridTime } from "../../model/time.ts";
import type { Commit, ImageEntity, StreamPosition } from "../../wire/replication-messages.ts";
import type { DedupeRetention } from "../primary/dedupe-retention.ts";
import type { EntityFactory, ReplicatedEntity } from "../replicated-entity.ts";
import { limits } from "../timing.ts";
import { AwakeSlots } from "./awake-slots.ts";
import { mayKeepChanges } from "./changed-image.ts";
import type { Checksum } from "./checksum.ts";
import { PlacedImage, type ColdPort, type Place } from "./cold.ts";
import { addModulo, digestPart, withoutModulo } from "./copy-digest.ts";
import type { CopyMemory } from "./copy-memory.ts";
import { Entries } from "./entries.ts";
import { FrozenCopy, type FrozenCopyOptions } from "./frozen-copy.ts";
import type { Catalog, Keys } from "./keys.ts";
import {
  flags,
  inlineBytesMax,
  ownedCommit,
  type NewCommit,
  type PackedStore,
  type ReplayedCommit,
} from "./packed-store.ts";
import { RecordReader } from "./record-reader.ts";
import { Slot, touchedAfter, type Touched } from "./slot.ts";
import { WriteBack } from "./write-back.ts";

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
/**
 * With cold keys, a replay stacks up to this much for the time being. An eviction later in the log
 * often replaces such a *tall* stack, whose commits then need not be applied at all.
 */
const tallMax = { height: 8_192, bytes: 16 * 1024 * 1024 };
/** A replay leaves plain entities up to this size without a summary, as computing one is slow. */
const plainBytesMax = 512;
/** The estimated memory of an entity's name and its entry in a map. */
const nameBytes = 80;

/** What the store needs from its driver. A copy is given these once a replica adopts it. */
export interface StorePorts<E> {
  cold?: ColdPort | undefined;
  /** @default limits.sliceKeys */
  sliceKeys?: number | undefined;
  onGrowth?: ((bytes: number) => void) | undefined;
  /** Given only to a replay that leaves entities undecoded. */
  packedDigest?: PackedDigest | undefined;
  onPacking?: ((name: EntityName, summary: EntitySummary, isPacked: boolean) => void) | undefined;
  onPackedChange?(this: void, entity: E): void;
  onChange?: ((name: EntityName) => void) | undefined;
}

export class KeyStore<E extends ReplicatedEntity<E>> implements Keys<E>, Catalog<E> {
  readonly awake = new AwakeSlots<E>();
  readonly #factory: EntityFactory<E>;
  readonly #calls: DedupeRetention<E>;
  readonly #ports: StorePorts<E>;
  readonly #entries: Entries<E>;
  readonly #byName: Entries<E>["byName"];
  readonly reader: RecordReader<E>;
  readonly writeBack: WriteBack<E>;
  /** The latest checksum, which must learn of changes while it is summing. */
  checksum: Checksum | undefined = undefined;
  /**
   * About how many of the stored entities a start would have to rebuild, because they were packed
   * after the journal's last full image. An entity counts each time that it is encoded.
   */
  rebuildCount = 0;
  #tall: Set<EntityName> | undefined = undefined;
  /** The stored entities that will be reaped some day, each with its `reapableAfter`. */
  #deleted: Map<EntityName, HybridTime> | undefined = undefined;
  /** No stored entity may be reaped up to this time. */
  #reapableAfter = Infinity;
  /** The point-in-time views that backups or the journal are reading; usually none. */
  #frozen: readonly FrozenCopy<E>[] | undefined = undefined;
  #lastVersion = 0;
  #storedSum = 0;
  #isUnread = false;

  constructor(
    factory: EntityFactory<E>,
    calls: DedupeRetention<E>,
    ports: StorePorts<E>,
    entries = new Entries<E>(),
  ) {
    this.#factory = factory;
    this.#calls = calls;
    this.#ports = ports;
    this.#entries = entries;
    entries.pace = this;
    this.#byName = entries.byName;
    this.reader = new RecordReader(entries, factory, calls, ports);
    this.writeBack = new WriteBack(entries, (name) => {
      this.#summarize(name);
      return this.reader.snapshot(name)!.load();
    });
  }

  /** Moves all entities, which must be packed, to a store for a copy. They count as changed at `touched`. */
  handOver(calls: DedupeRetention<E>, ports: StorePorts<E>, touched: Touched): KeyStore<E> {
    const store = new KeyStore(this.#factory, calls, ports, this.#entries);
    store.#lastVersion = this.#lastVersion;
    store.#storedSum = this.#storedSum;
    store.#deleted = this.#deleted;
    store.#reapableAfter = this.#reapableAfter;
    store.#isUnread = this.#isUnread;
    store.writeBack.hasNews = true;
    calls.notePacked(this.#calls.packedUntil);
    this.#records.arrivedAt = touched;
    return store;
  }

  get size(): number {
    return this.#byName.size;
  }
  /** How many entities one step of freeing memory may visit. */
  get sliceKeys(): number {
    return this.#ports.sliceKeys ?? limits.sliceKeys;
  }
  get functionNames(): ReadonlySet<string> {
    return this.#entries.functionNames;
  }
  get memory(): CopyMemory {
    const { packedBytes, evictingBytes, changeBytes, coldKeys, coldBytes, inlineBytes } =
      this.#entries.totals;
    const overheadBytes = Math.max(0, this.#records.bufferBytes - inlineBytes - changeBytes);
    return {
      awakeKeys: this.awake.size,
      awakeBytes: this.awake.bytes,
      packedKeys: this.size - this.awake.size - coldKeys,
      packedBytes,
      evictingBytes,
      changeBytes,
      coldKeys,
      coldBytes,
      indexBytes: this.size * nameBytes + overheadBytes,
    };
  }
  get #records(): PackedStore {
    return this.#entries.records;
  }

  names(): IterableIterator<EntityName> {
    return this.#byName.keys();
  }

  load(name: EntityName): Slot<E> | undefined {
    const entry = this.#byName.get(name);
    if (typeof entry === "number") return this.#wake(name, entry);
    if (entry !== undefined) entry.idleRounds = 0;
    return entry;
  }

  peek(name: EntityName): Slot<E> | undefined {
    const entry = this.#byName.get(name);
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
    this.#byName.delete(name);
    this.awake.delete(name, slot);
  }

  /**
   * Notes that the slot's committed state has changed.
   * @param commit the commit that was applied; none if the state was replaced
   */
  changed(name: EntityName, slot: Slot<E>, commit?: Commit): void {
    slot.idleRounds = 0;
    this.awake.changed(name, slot);
    if (slot.record === undefined) return;
    if (commit && commit.kind === undefined && this.#mayKeep(slot.record, commit))
      slot.record = this.#putCommit(ownedCommit(commit), slot, slot.record);
    else this.#entries.dropRecord(slot);
  }

  loadBriefly(name: EntityName): E | undefined {
    const entry = this.#byName.get(name);
    return typeof entry === "number" ? this.reader.load(name, entry) : entry?.committed;
  }

  loadStateBytes(name: EntityName): number {
    return (this.knownSummary(name) ?? this.loadBriefly(name))?.stateBytes ?? 0;
  }

  /**
   * Lets `checksum` begin with the committed states as they are now. The catalog must be loaded.
   * @param digest their digest, if it is known
   */
  beginChecksum(digest?: number): void {
    this.checksum!.begin({
      digest: digest ?? this.#storedSum,
      undigested: digest === undefined ? [...this.awake.names()] : [],
      names: () => this.names(),
      digestOf: (name) => (this.peek(name)?.committed ?? this.knownSummary(name))?.digest,
      loadHash: (name) => this.reader.loadStateHash(name),
      watermark: () => (this.#calls.time === this.#calls.committed ? this.#calls.time : undefined),
    });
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
    const frozen = new FrozenCopy<E>({
      ...options,
      factory: this.#factory,
      slots: this,
      reader: this.reader,
      released,
    });
    this.#frozen = [...(this.#frozen ?? []), frozen];
    return frozen;
  }

  /** The images that these entities have now, encoded on demand. The catalog must be loaded. */
  bulk(names: readonly EntityName[]) {
    const frozen = this.freeze({ grew: () => undefined, isCurrent: () => false });
    const entities = () => frozen.takeImages(names);
    return { count: names.length, entities, release: () => frozen.release() };
  }

  /** Lets the frozen views and the checksum save an entity's state. Call this before changing it. */
  preserve(name: EntityName): void {
    this.checksum?.preserve(name);
    if (this.#frozen !== undefined) for (const frozen of this.#frozen) frozen.preserve(name);
  }

  storedBytes(name: EntityName): number {
    const entry = this.#byName.get(name);
    if (typeof entry !== "number") return 0;
    return this.#records.byteCount(this.#records.base(entry)) + this.#records.stackedBytes(entry);
  }

  isCold(name: EntityName): boolean {
    return this.peek(name) === undefined && this.isBackedByLog(name);
  }

  isBackedByLog(name: EntityName): boolean {
    const top = this.#entries.recordOf(name);
    return top !== undefined && this.#records.is(this.#records.base(top), flags.cold);
  }

  placeOf(name: EntityName): Place | undefined {
    if (!this.isCold(name)) return undefined;
    return this.#records.place(this.#records.base(this.#entries.recordOf(name)!));
  }

  touched(name: EntityName): Touched | undefined {
    const entry = this.#byName.get(name);
    return typeof entry === "number" ? this.#records.touched(entry) : entry;
  }

  /** The entities that may have changed after a position. */
  touchedAfter(at: StreamPosition): EntityName[] {
    const names: EntityName[] = [];
    this.#byName.forEach((entry, name) => {
      const touched = typeof entry === "number" ? this.#records.touched(entry) : entry;
      if (touchedAfter(touched, at)) names.push(name);
    });
    return names;
  }

  /** The summary of a stored entity, unless a replay has left it without one. */
  knownSummary(name: EntityName): EntitySummary | undefined {
    const entry = this.#byName.get(name);
    return typeof entry === "number" ? this.#records.summary(entry) : undefined;
  }

  summary(name: EntityName): EntitySummary | undefined {
    this.#summarize(name);
    return this.knownSummary(name);
  }

  /** The summaries of the stored entities, except plain ones that a replay has left without one. */
  *summaries(): Generator<readonly [EntityName, EntitySummary]> {
    for (const [name, entry] of this.#byName) {
      const summary = typeof entry === "number" ? this.#records.summary(entry) : undefined;
      if (summary !== undefined) yield [name, summary];
    }
  }

  /** The stored entities that were deleted before `time`. No entity may be stored meanwhile. */
  *reapable(time: HybridTime): Generator<readonly [EntityName, EntitySummary]> {
    if (time <= this.#reapableAfter) return;
    let first = Infinity;
    for (const [name, after] of this.#deleted ?? []) {
      first = Math.min(first, after);
      if (after < time) yield [name, this.knownSummary(name)!];
    }
    this.#reapableAfter = first;
  }

  image(name: EntityName): ImageEntity["image"] | undefined {
    return this.reader.image(name);
  }

  /** The committed state of an entity without tables, as a follower can store it without decoding it. */
  ship(name: EntityName): ImageEntity | undefined {
    const entity = this.peek(name)?.committed;
    if (entity === undefined) {
      const image = this.image(name);
      return image && { name, image: bytesOf(image), summary: this.knownSummary(name) };
    }
    if (!entity.mayBePacked) return { name, image: entity.encode(), summary: undefined };
    const { bytes, summary } = entity.pack(false);
    return { name, image: bytes, summary };
  }

  /** The images of those of the named entities that have a committed state. */
  images(names: readonly EntityName[]): ImageEntity[] {
    const images = [];
    for (const name of names) {
      const image = this.image(name);
      if (image !== undefined) images.push({ name, image });
    }
    return images;
  }

  /**
   * Stores an image in place of what the entity held, which must not include pending commits. Only
   * a replay may leave out the summary.
   */
  put({ name, image, summary }: ImageEntity, touched: Touched): void {
    const place = image instanceof PlacedImage ? image.place : undefined;
    const bytes = place === undefined ? bytesOf(image) : undefined;
    const entry = this.#byName.get(name);
    if (typeof entry === "number") {
      // An unread store computes its sum later, so nothing has to be decoded for it.
      const old = this.#isUnread
        ? undefined
        : (this.knownSummary(name) ?? this.reader.load(name, entry));
      this.#withdraw(name, entry, old?.digest ?? 0);
      this.#records.free(entry);
    } else if (entry !== undefined) {
      this.#entries.dropRecord(entry);
      this.#close(name, entry);
    }
    const record = { version: ++this.#lastVersion, summary, place, bytes };
    this.#add(name, this.#records.putImage(record, touched), summary);
  }

  /**
   * Stores an awake entity and invalidates its slot, which must have no pending commits and no
   * separate `tip`. An entity that has kept its records is not encoded again.
   */
  pack(name: EntityName, slot: Slot<E>): void {
    const records = this.#records;
    const entity = slot.committed!;
    let top = slot.record;
    if (top === undefined && slot.dayBytes > 0) {
      // Records that were given up for lack of memory must not be packed.
      this.preserve(name);
      this.#calls.catchUp(name, slot);
    }
    if (top === undefined || !records.hasSummary(top)) {
      this.#ports.onPackedChange?.(entity);
      top =
        top === undefined ? this.#encode(entity, slot) : records.summarize(top, entity.summary());
    }
    const summary = records.summary(top)!;
    this.#close(name, slot);
    // Only a copy that can evict pays for remembering the order.
    if (this.#ports.cold !== undefined) this.#entries.listEvictable();
    this.#add(name, records.touch(top, slot), summary);
    if (!this.#isUnread) this.#ports.onPacking?.(name, summary, true);
  }

  /** Stores a new image of an entity, and returns its record. */
  #encode(entity: E, touched: Touched): number {
    // The hash of a cold key would later take a read from the disk.
    const packed = entity.pack(this.#ports.cold !== undefined);
    const top = this.#records.putImage({ version: ++this.#lastVersion, ...packed }, touched);
    const isSmall = this.#records.byteCount(top) <= plainBytesMax;
    if (!(isSmall && entity.hasOneCommit && entity.isPlain)) this.rebuildCount += 1;
    return top;
  }

  /**
   * Stores an entity's next commit without decoding it, during a replay. Returns false if the caller
   * has to apply it instead.
   */
  stack(commit: ReplayedCommit, touched: Touched): boolean {
    const { entity: name, delta } = commit;
    const below = this.#byName.get(name);
    if (typeof below === "object" || commit.kind !== undefined) return false;
    if (below !== undefined) {
      const height = this.#records.height(below) + 1;
      const limit = byteCountOf(delta) > inlineBytesMax ? heightMax.large : heightMax.small;
      if (height >= limit && !this.#mayKeep(below, commit)) {
        const isTooTall = height > tallMax.height || this.storedBytes(name) > tallMax.bytes;
        if (this.#ports.cold === undefined || isTooTall) return false;
        (this.#tall ??= new Set()).add(name);
      }
      this.#entries.withdraw(name, below);
    }
    this.#add(name, this.#putCommit(commit, touched, below), undefined);
    return true;
  }

  /** Wakes an entity on which a replay has left a tall stack. Returns false if there is none. */
  loadTall(): boolean {
    const [name] = this.#tall ?? [];
    return name !== undefined && this.load(name) !== undefined;
  }

  /** Ends a replay: applies the tall stacks, and reads the deltas of the others. */
  loadStacks(): void {
    while (this.loadTall());
    this.#records.loadDeltas();
  }

  /** Checks the entities that a replay left undecoded, and wakes those that may not be stored. */
  loadCatalog(): this {
    if (this.#isUnread) for (const _ of this.loadCatalogInSteps());
    return this;
  }

  /** Like `loadCatalog`, but yields after each slice. Nothing else may use the store meanwhile. */
  *loadCatalogInSteps(): Generator<void, void> {
    if (!this.#isUnread) return;
    let [sum, count] = [0, 0];
    for (const [name, top] of this.#byName) {
      if (++count % limits.sliceKeys === 0) yield;
      if (typeof top !== "number") continue;
      const digest = this.#knownDigest(name, top) ?? this.#rebuild(name, top);
      if (digest !== undefined) sum = addModulo(sum, digestPart(name, digest));
    }
    this.#storedSum = sum;
    this.#isUnread = false;
    this.tidy();
  }

  /** The entity's digest, if its records can stay as they are. */
  #knownDigest(name: EntityName, top: number): number | undefined {
    const records = this.#records;
    if (records.hasSummary(top)) return records.summary(top)?.digest;
    if (records.height(top) > 0 || records.byteCount(top) > plainBytesMax) return undefined;
    const [commit] = records.commits(top);
    if (commit !== undefined) return this.#ports.packedDigest!({ entity: name, ...commit });
    const entity = this.reader.load(name, top);
    return entity.isPlain ? entity.digest : undefined;
  }

  /** Wakes an entity. If it may be packed, packs it again and returns its digest. */
  #rebuild(name: EntityName, top: number): number | undefined {
    const slot = this.#wake(name, top);
    const entity = slot.committed!;
    if (!entity.mayBePacked) return undefined;
    this.pack(name, slot);
    return entity.digest;
  }

  /** Gives a stored entity its summary, if a replay has left it without one. */
  #summarize(name: EntityName): void {
    const top = this.#byName.get(name);
    if (typeof top === "number" && !this.#records.hasSummary(top)) this.#rebuild(name, top);
  }

  compact(): void {
    this.#entries.compact();
  }

  get isCompacting(): boolean {
    return this.#entries.isCompacting;
  }

  /** Compacts a slice of the records, and gives up the room that was reserved for more. */
  tidy(): void {
    this.#entries.compact(this.sliceKeys);
    if (!this.isCompacting && !this.awake.isAging) this.#records.trim();
  }

  check(): void {
    this.#entries.check();
    const stored = [...this.#entries.stored()];
    assert(stored.length + this.awake.size === this.size, "an entity is either awake or stored");
    for (const [name, slot] of this.awake) {
      assert(this.peek(name) === slot, "an awake entity has one slot");
      const kept = slot.record === undefined ? undefined : this.#records.summary(slot.record);
      assert(!kept || kept.digest === slot.committed?.digest, "a kept record is up to date");
    }
    if (this.#isUnread) return;
    let sum = 0;
    for (const [name, top] of stored) {
      const base = this.#records.base(top);
      assert(base === top || this.#records.is(base, flags.placed), "commits lie on a placed image");
      sum = addModulo(sum, digestPart(name, this.#knownDigest(name, top)!));
    }
    assert(sum === this.#storedSum, "the digest covers exactly the stored entities");
  }

  /** Whether a stack, with `next` on top if given, may stand in for a new image. */
  #mayKeep(top: number, next?: NewCommit): boolean {
    const records = this.#records;
    const base = records.base(top);
    if (!records.is(base, flags.placed)) return false;
    const bytes = records.stackedBytes(top) + (next ? byteCountOf(next.delta) : 0);
    return mayKeepChanges(records.byteCount(base), records.height(top) + (next ? 1 : 0), bytes);
  }

  #putCommit(commit: NewCommit, touched: Touched, below: number | undefined): number {
    // The commit raises its entity's version, which later images must exceed.
    this.#lastVersion += 1;
    return this.#records.putCommit(commit, touched, below);
  }

  #add(name: EntityName, top: number, summary: EntitySummary | undefined): void {
    this.#entries.add(name, top);
    if (!this.#records.is(top, flags.placed)) this.writeBack.hasNews = true;
    if (summary === undefined) {
      this.#isUnread = true;
      return;
    }
    this.#calls.notePacked(summary.hashFrom);
    this.#storedSum = addModulo(this.#storedSum, digestPart(name, summary.digest));
    this.#reapableAfter = Math.min(this.#reapableAfter, summary.reapableAfter);
    if (summary.reapableAfter < Infinity)
      (this.#deleted ??= new Map()).set(name, summary.reapableAfter);
  }

  #withdraw(name: EntityName, top: number, digest: number): void {
    this.#entries.withdraw(name, top);
    this.#tall?.delete(name);
    this.#deleted?.delete(name);
    this.#storedSum = withoutModulo(this.#storedSum, digestPart(name, digest));
  }

  /** Invalidates the slot of an entity that is being stored. */
  #close(name: EntityName, slot: Slot<E>): void {
    assert(slot.pending === 0, "only committed state is stored");
    slot.committed = undefined;
    slot.record = undefined;
    slot.endService();
    this.#calls.note(name, slot);
    this.awake.delete(name, slot);
  }

  #reweigh(name: EntityName): void {
    const slot = this.peek(name);
    if (slot === undefined) return;
    const before = slot.heapBytes;
    this.awake.weigh(slot);
    if (slot.heapBytes > before) this.#ports.onGrowth?.(slot.heapBytes - before);
  }

  #wake(name: EntityName, top: number): Slot<E> {
    const records = this.#records;
    const summary = records.summary(top);
    // Reading comes first, so that a failure leaves the entity as it was.
    const entity = this.reader.load(name, top, summary, () => this.#reweigh(name));
    const { digest, retryBytes } = entity;
    assert(!summary || summary.digest === digest, "an entity wakes as it was stored");
    const { touchedIn, touchedAt } = records.touched(top);
    const slot = new Slot<E>(touchedIn, touchedAt);
    slot.committed = entity;
    this.#withdraw(name, top, digest);
    this.#calls.catchUp(name, slot);
    // Packing an entity anew is what frees the memory of its expired call records.
    const isCurrent = summary !== undefined && entity.retryBytes === retryBytes;
    if (isCurrent || this.#mayKeep(top)) slot.record = records.clear(top, flags.evicting);
    else records.free(top);
    this.set(name, slot);
    if (summary !== undefined && !this.#isUnread) this.#ports.onPacking?.(name, summary, false);
    return slot;
  }
}
