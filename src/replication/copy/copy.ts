/**
 * One process's copy of a partition: the known-committed part of every entity, and above it the
 * *log* of uncommitted entries, whose position is known but not their fate. Watchers and replica
 * reads see the committed part, degraded service starts from it, and a new primary takes both.
 *
 *   entities ──────────────▶ committed (a count) ── log ──▶ position
 *
 * For partial images the copy remembers in which stream and where each entity was touched last, and
 * through which streams (*lineage*) its history ran.
 */
import { hashText } from "../../model/hash-text.ts";
import type { EntityName, ProcessId } from "../../model/ids.ts";
import { sameTerm, type Term } from "../../model/term.ts";
import type {
  Commit,
  CopyImage,
  Watermark,
  Owners,
  StreamPosition,
  LogEntry,
} from "../../wire/replication-messages.ts";
import { addModulo, digestPart } from "./copy-digest.ts";
import { FrozenCopy } from "./frozen-copy.ts";
import { Lineage } from "./lineage.ts";
import type { Journal, JournalEntry, LazyImage } from "./journal.ts";
import { withoutCommittedSets, withoutSetsUpTo } from "../owner-sets.ts";
import { CallMemory } from "../primary/call-memory.ts";
import type { AnyEntity, EntityFactory, ReplicatedEntity } from "../replicated-entity.ts";
import { Slot, touchedAfter, type Touched } from "./slot.ts";
import { Slots, type PackedDigest } from "./slots.ts";
import { limits } from "../timing.ts";

/** An entry of the log with the place of its entity, so that it is looked up once. */
export interface Logged<E> extends LogEntry {
  readonly slot: Slot<E>;
}

export class Copy<E extends ReplicatedEntity<E> = AnyEntity> {
  readonly #factory: EntityFactory<E>;
  readonly #lineage: Lineage;
  readonly calls = new CallMemory<E>();
  #journal: Journal | undefined;
  /** What has not been touched since may be packed. */
  #idleSince: StreamPosition | undefined = undefined;
  #genesis: string;
  #slots: Slots<E>;
  /** Only if it comes from a disk. */
  #packedDigest: PackedDigest | undefined = undefined;
  #isReplaying = false;
  /** The one that was touched last. */
  #latest: Touched | undefined = undefined;
  #log: Logged<E>[] = [];
  #logHead = 0;
  #synced: Term;
  #position = 0;
  #committed = 0;
  #owners: Owners;
  #newIncarnation = 0;
  /** Holds until more is committed: a pass over a million entities takes seconds. */
  #digested: { readonly committed: number; readonly sum: number } | undefined = undefined;
  /** Earlier states that are being read; usually none. */
  #frozen: readonly FrozenCopy<E>[] | undefined = undefined;

  /** An empty copy at the start of a partition's first term (rule 19). */
  constructor(factory: EntityFactory<E>, genesis: string, term: Term, owner: ProcessId) {
    this.#factory = factory;
    this.#slots = new Slots(factory, this.calls);
    this.#genesis = genesis;
    this.#synced = term;
    this.#owners = { processes: [owner], position: 0, previous: [] };
    this.#lineage = new Lineage(term, 0);
  }

  /** @param packedDigest with it, a replay lasts until `endReplay` and leaves what it packs unread */
  static fromImage<E extends ReplicatedEntity<E>>(
    factory: EntityFactory<E>,
    image: CopyImage,
    packedDigest?: PackedDigest,
  ): Copy<E> {
    const copy = new Copy(factory, image.genesis, image.synced, image.synced.process);
    copy.#packedDigest = packedDigest;
    copy.#isReplaying = packedDigest !== undefined;
    copy.install(image);
    return copy;
  }

  /** From now on every change is written down. */
  keepIn(journal: Journal | undefined): void {
    this.#journal = journal;
  }

  get genesis(): string {
    return this.#genesis;
  }
  /**
   * The term that this copy belongs to: it has installed the snapshot that this term started from.
   */
  get synced(): Term {
    return this.#synced;
  }
  /** Last stream position applied; 0 is the snapshot that the term started from. */
  get position(): number {
    return this.#position;
  }
  /** Positions below it are known to be committed; 0: not even the snapshot. */
  get committed(): number {
    return this.#committed;
  }
  get owners(): Owners {
    return this.#owners;
  }
  /** See `CopyImage.newIncarnation`. */
  get newIncarnation(): number {
    return this.#newIncarnation;
  }
  /** Where this copy stands. */
  get at(): StreamPosition {
    return { synced: this.#synced, position: this.#position };
  }
  /** Commits that are not known to be committed. */
  get logLength(): number {
    return this.#log.length - this.#logHead;
  }
  get isEmpty(): boolean {
    return this.#slots.size === 0;
  }
  /** All of it is known to be committed. */
  get isFullyCommitted(): boolean {
    return this.#committed > this.#position && this.#owners.previous.length === 0;
  }
  get entityCount(): number {
    return this.#slots.size;
  }
  /** See `Slot.prefetch`: of its first, middle and last fields. */
  prefetch(): number {
    return this.calls.retryBytes + this.#logHead + this.#synced.number + this.#committed;
  }
  /** Everything that has a commit, committed or not. */
  entityNames(): IterableIterator<EntityName> {
    return this.#slots.names();
  }
  /** The known-committed form; never to be written by others. */
  entity(name: EntityName): E | undefined {
    return this.#slots.get(name)?.committed;
  }
  /** Of its known-committed form; wakes nobody. */
  stateBytes(name: EntityName): number {
    return this.#slots.stateBytes(name);
  }
  /** The known-committed form, to be read and let go; wakes nobody. */
  glance(name: EntityName): E | undefined {
    return this.#slots.glance(name);
  }
  /** The place of an entity that has a commit, committed or not. */
  slot(name: EntityName): Slot<E> | undefined {
    return this.#slots.get(name);
  }
  /** The same, unless it is packed. */
  peek(name: EntityName): Slot<E> | undefined {
    return this.#slots.peek(name);
  }
  /** The same, made for an entity that has none. */
  place(name: EntityName): Slot<E> {
    let slot = this.#slots.get(name);
    if (slot === undefined) {
      slot = new Slot(this.#synced, this.#position);
      this.#slots.set(name, slot);
    }
    return slot;
  }
  /** To be read without unpacking anything. */
  slots(): Pick<Slots<E>, "peek" | "packedBytes" | typeof Symbol.iterator> {
    this.readPacked();
    return this.#slots;
  }
  /** The known-committed form of every entity that is not packed. */
  *awake(): IterableIterator<E> {
    for (const [, { committed }] of this.slots()) if (committed !== undefined) yield committed;
  }
  /** Not known to be committed, in stream order. */
  log(): readonly Logged<E>[] {
    return this.#logHead === 0 ? this.#log : this.#log.slice(this.#logHead);
  }

  /**
   * The newest state of a primary's copy, log included, as it stays until it is released. Costs a pass
   * over the log.
   * @param grew is told the bytes that it takes as the copy moves on
   */
  freeze(grew: (bytes: number) => void): FrozenCopy<E> {
    const frozen = this.#freezeCommitted(grew);
    const ahead = new Map(this.log().map(({ commit, slot }) => [commit.entity, slot]));
    for (const [name, slot] of ahead) frozen.set(name, slot.newest);
    return frozen;
  }

  #freezeCommitted(grew: (bytes: number) => void): FrozenCopy<E> {
    this.readPacked();
    const latest = this.#latest;
    const touchedAt = latest?.touchedAt;
    const frozen = new FrozenCopy<E>({
      factory: this.#factory,
      slots: this.#slots,
      grew,
      isCurrent: () => this.#latest === latest && latest?.touchedAt === touchedAt,
      released: () => {
        const others = this.#frozen?.filter((other) => other !== frozen) ?? [];
        this.#frozen = others.length === 0 ? undefined : others;
      },
    });
    this.#frozen = [...(this.#frozen ?? []), frozen];
    return frozen;
  }

  /** Comes before any change of an entity's known-committed form. */
  #preserve(name: EntityName): void {
    if (this.#frozen !== undefined) for (const frozen of this.#frozen) frozen.preserve(name);
  }

  #advanceCalls(count: number): void {
    if (this.#frozen !== undefined) {
      for (const name of this.calls.aboutToForget(count)) this.#preserve(name);
    }
    this.calls.advance(count);
  }

  /** Order-free sum over the known-committed entities; equal for equal sets of commits. */
  digest(): number {
    if (this.#digested?.committed === this.#committed) return this.#digested.sum;
    this.readPacked();
    let sum = this.#slots.packedSum;
    for (const [name, { committed }] of this.#slots) {
      if (committed !== undefined) sum = addModulo(sum, digestPart(name, committed.digest));
    }
    this.#digested = { committed: this.#committed, sum };
    return sum;
  }

  /** The same of what is in them, for those whose names fall into one of `contentShares` shares. */
  contentOf(share: number): number {
    let sum = 0;
    for (const name of this.#slots.names()) {
      if (hashText(name) % limits.contentShares !== share) continue;
      const entity = this.glance(name);
      if (entity === undefined) continue;
      sum = addModulo(sum, digestPart(name, entity.stateHash(this.calls.committed)));
    }
    return sum;
  }

  /**
   * Packs the entities that were not touched since the last call, some at a time.
   * Costs one pass.
   * @param isBusy whether somebody works on this entity
   * @param unite see `Tips`
   */
  passivate(isBusy: (name: EntityName) => boolean, unite: (name: EntityName) => void): void {
    this.readPacked();
    const since = this.#idleSince;
    this.#idleSince = this.at;
    const countMax = Math.max(limits.passivated, this.#slots.size / 8);
    let count = 0;
    for (const [name, slot] of this.#slots) {
      if (since === undefined || count >= countMax) break;
      if (slot.pending > 0 || touchedAfter(slot, since)) continue;
      if (slot.committed?.mayBePacked !== true || isBusy(name)) continue;
      unite(name);
      this.#slots.passivate(name, slot);
      count += 1;
    }
    this.#slots.tidy();
  }

  /** Packs what the replay has had to build. */
  endReplay(): void {
    this.#isReplaying = false;
    for (const [name, slot] of this.#slots) {
      if (slot.pending === 0 && slot.committed?.mayBePacked === true)
        this.#slots.passivate(name, slot);
    }
    this.#slots.tidy();
  }

  /**
   * Looks into what a replay has left unread, as whoever asks about all entities does first. Costs one
   * pass, once.
   */
  readPacked(): void {
    if (this.#packedDigest !== undefined) this.#slots.read(this.#packedDigest);
  }

  /** Whether a replay has put this commit into the packed store, so that it need not be applied. */
  #stacks(commit: Commit, touched: Touched): boolean {
    if (!this.#isReplaying || commit.kind !== undefined) return false;
    return this.#slots.stack(commit.entity, commit, touched);
  }

  /**
   * Takes the next position for a commit; it stays in the log until `advance` passes it.
   * @param slot the place of its entity
   */
  append(commit: Commit, slot?: Slot<E>): void {
    this.#position++;
    if (commit.parts === undefined) this.#enter(commit, slot);
    else for (const part of commit.parts) this.#enter(part);
    this.#note(commit, undefined, undefined);
  }

  #enter(commit: Commit, slot: Slot<E> = this.place(commit.entity)): void {
    this.#touch(slot);
    slot.pending++;
    this.#log.push({ position: this.#position, commit, slot });
  }

  /**
   * Takes the next position for a commit that is committed by being there, as is all before it. If
   * it cannot be applied, this throws, and nothing has changed. Not for transactions.
   */
  appendCommitted(commit: Commit): void {
    const { entity: name } = commit;
    const known = this.#slots.get(name);
    const slot = known ?? new Slot<E>(this.#synced, this.#position + 1);
    if (commit.kind === "reap") {
      this.#position++;
      this.#reap(name, slot, this.#position);
      this.#slots.delete(name);
      this.#committed = this.#position + 1;
      this.#note(commit, undefined, undefined);
      return;
    }
    this.appendCommittedTo(slot, commit);
    if (known === undefined) this.#slots.set(name, slot);
  }

  /** The same for an entity whose slot is known. */
  appendCommittedTo(slot: Slot<E>, commit: Commit): void {
    this.#applyTo(slot, commit);
    this.#position++;
    this.#touch(slot);
    this.#committed = this.#position + 1;
    this.#note(commit, undefined, undefined);
  }

  /**
   * Takes the next position without a change: what comes later in time comes later in the stream.
   */
  appendBarrier(): number {
    this.#position++;
    this.#note(undefined, undefined, undefined);
    return this.#position;
  }

  /** Takes the next position for a later watermark. */
  appendWatermark({ time, deliveryDeadline }: Watermark): void {
    this.#position++;
    this.calls.set({ time, deliveryDeadline, position: this.#position });
    this.#note(undefined, undefined, { time, deliveryDeadline });
  }

  /** Takes the next position for a change of the owner set. */
  appendOwners(owners: Owners): void {
    this.#position++;
    this.#owners = owners;
    this.#note(undefined, owners, undefined);
  }

  /** Owner sets that were replaced up to this position do not count any more (rule 27). */
  settle(upTo: number): void {
    const owners = withoutSetsUpTo(this.#owners, upTo);
    if (owners === this.#owners) return;
    this.#owners = owners;
    this.#journal?.write({ type: "sets-dropped", position: upTo });
  }

  /** Takes a position that was written down. */
  replay({
    committed,
    commit,
    owners,
    watermark,
  }: Extract<JournalEntry, { type: "position" }>): void {
    if (commit !== undefined) {
      const isCommitted = committed > this.#position + 1 && this.#committed > this.#position;
      if (isCommitted && commit.parts === undefined) {
        this.#replayCommitted(commit);
        return;
      }
      this.append(commit);
    } else if (owners !== undefined) this.appendOwners(owners);
    else if (watermark !== undefined) this.appendWatermark(watermark);
    else this.appendBarrier();
    this.advance(committed, []);
  }

  #replayCommitted(commit: Commit): void {
    const touched = { touchedIn: this.#synced, touchedAt: this.#position + 1 };
    if (!this.#stacks(commit, touched)) {
      this.appendCommitted(commit);
      return;
    }
    this.#latest = touched;
    this.#position++;
    this.#committed = this.#position + 1;
  }

  #note(
    commit: Commit | undefined,
    owners: Owners | undefined,
    watermark: Watermark | undefined,
  ): void {
    if (this.#journal === undefined) return;
    const committed = this.#committed;
    this.#journal.write({ type: "position", committed, commit, owners, watermark });
  }

  /**
   * Positions below `count` are committed now; adds what that touched to `touched`. If a commit
   * cannot be applied, this throws, and the copy stands where it stood.
   */
  advance(count: number, touched: EntityName[]): void {
    if (count <= this.#committed) return;
    this.#applyLog(count, touched);
    if (this.#committed === 0) this.#lineage.inheritedIsCommitted();
    this.#committed = count;
    this.#owners = withoutCommittedSets(this.#owners, count);
    this.#advanceCalls(count);
  }

  /**
   * Becomes the snapshot that a new term starts from (rule 7); the log is uncommitted again, at
   * position 0.
   */
  inherit(term: Term, owners: Owners): void {
    const committed = this.#committed;
    this.#digested = undefined;
    this.#lineage.begin(term, this.#position, this.#committed);
    this.#log = this.log().map(({ commit, slot }) => ({ position: 0, commit, slot }));
    this.#logHead = 0;
    this.#synced = term;
    this.#position = 0;
    this.#committed = 0;
    this.#owners = owners;
    this.calls.set({ ...this.calls.watermark, position: 0 });
    this.#journal?.write({ type: "begin", committed, term, owners });
  }

  /** The image that brings a copy at `have` up to date; a full one when `have` is not known. */
  image(have: StreamPosition | undefined): CopyImage {
    const from = have && this.#lineage.sharedWith(have, this.#committed);
    const latest = this.#latest;
    // Usually nothing was touched since, and then this costs no pass.
    const hasNews = from === undefined || (latest !== undefined && touchedAfter(latest, from));
    return this.#imageWith(hasNews ? this.#slots.images(from) : [], from);
  }

  /** A whole image for the journal, which can be read while this copy moves on. */
  lazyImage(promised: Term | undefined): LazyImage {
    const frozen = this.#freezeCommitted(() => undefined);
    return {
      head: { type: "image", image: this.#imageWith([], undefined), promised },
      entities: frozen.takeImages([...this.#slots.names()]),
      release: () => frozen.release(),
    };
  }

  #imageWith(entities: CopyImage["entities"], from: CopyImage["from"]): CopyImage {
    return {
      genesis: this.#genesis,
      synced: this.#synced,
      position: this.#position,
      committed: this.#committed,
      owners: this.#owners,
      newIncarnation: this.#newIncarnation,
      watermark: this.calls.watermark,
      entities,
      log: this.log().map(({ position, commit }) => ({ position, commit })),
      from,
    };
  }

  /** Whether the image can be applied on top of this copy. */
  canInstall({ from, synced }: CopyImage): boolean {
    if (from === undefined) return true;
    if (!sameTerm(this.#synced, from.synced) || this.#position < from.position) return false;
    return sameTerm(synced, from.synced) || !this.#isPast(from);
  }

  /**
   * What an image can be built on that replaces this one, which could not be installed; `undefined`:
   * nothing.
   */
  basisFor({ from }: CopyImage): StreamPosition | undefined {
    return from !== undefined && this.#isPast(from) ? undefined : this.at;
  }

  /** It comes from a disk, and others went on without the last of it, which cannot be taken back. */
  #isPast({ position }: StreamPosition): boolean {
    return this.#committed > position + 1;
  }

  /**
   * Replaces this copy by an image (rule 2): an entity that differs becomes the sender's, one that the
   * sender lacks is dropped. Adds what changed to `touched`, or returns true when anything may have.
   * @param promised if it is above the image's term: on disk a whole image replaces earlier promises
   */
  install(image: CopyImage, touched: EntityName[] = [], promised?: Term): boolean {
    const { from } = image;
    // First what may throw: bytes that this version cannot read must not leave half a copy.
    const slots = from === undefined ? new Slots(this.#factory, this.calls) : this.#slots;
    const decoded = this.#decode(image, slots);
    this.#digested = undefined;
    const mayHaveEmpty = this.logLength > 0;
    const goesOn = sameTerm(this.#synced, image.synced);
    const known = goesOn ? Math.max(this.#committed, image.committed) : image.committed;
    if (from === undefined) {
      this.#slots = slots;
      // They keep the old slots, which nothing changes any more.
      this.#frozen = undefined;
      this.#idleSince = undefined;
      this.calls.clear();
      this.#lineage.restart(image.synced, image.position);
    } else {
      this.#applyLog(from.committed, touched);
      if (!goesOn) this.#lineage.begin(image.synced, from.position, from.committed);
      if (!goesOn && image.committed > 0) this.#lineage.inheritedIsCommitted();
    }
    this.#genesis = image.genesis;
    this.#synced = image.synced;
    this.#position = image.position;
    this.#committed = image.committed;
    this.#owners = image.owners;
    this.#newIncarnation = image.newIncarnation;
    this.calls.set(image.watermark);
    for (const { slot } of this.log()) slot.pending--;
    for (const { name, entity } of decoded) {
      const slot = this.place(name);
      this.#touch(slot);
      this.#preserve(name);
      slot.committed = entity;
      this.calls.note(name, slot);
      touched.push(name);
    }
    this.#log = image.log.map(({ position, commit }) => {
      const slot = this.place(commit.entity);
      this.#touch(slot);
      slot.pending++;
      return { position, commit, slot };
    });
    this.#logHead = 0;
    if (mayHaveEmpty) this.#dropEmptySlots();
    this.#journal?.write({ type: "image", image, promised });
    this.#advanceCalls(image.committed);
    this.advance(known, touched);
    return from === undefined;
  }

  /** The entities of an image. Those of a whole image that may be packed go into `slots` instead. */
  #decode(
    { entities, from, synced, position }: CopyImage,
    slots: Slots<E>,
  ): { readonly name: EntityName; readonly entity: E }[] {
    const decoded = [];
    const touched = { touchedIn: synced, touchedAt: position };
    for (const { name, image } of entities) {
      const bytes = { writer: 0, sequence: 0, delta: image };
      if (from === undefined && this.#isReplaying && slots.stack(name, bytes, touched)) continue;
      const entity = this.#factory.decode(name, image);
      if (from !== undefined || !entity.mayBePacked) decoded.push({ name, entity });
      else slots.pack(name, entity, image, touched);
    }
    if (from === undefined) slots.tidy();
    return decoded;
  }

  /** Drops entities whose only commits were discarded. */
  #dropEmptySlots(): void {
    for (const [name, slot] of this.#slots) if (isEmpty(slot)) this.#slots.delete(name);
  }

  #touch(slot: Slot<E>): void {
    slot.touchedAt = this.#position;
    // Mostly it is the same term, and then a write less into an old object.
    if (slot.touchedIn !== this.#synced) slot.touchedIn = this.#synced;
    this.#latest = slot;
  }

  /** The log is only shortened at the end: what was applied before a failure can be applied again. */
  #applyLog(count: number, touched: EntityName[]): void {
    const log = this.#log;
    let end = this.#logHead;
    for (; end < log.length; end++) {
      const { position, commit, slot } = log[end]!;
      if (position >= count) break;
      const isInTip = slot.isTipBrief && slot.pending === 1;
      if (commit.kind === "reap") this.#reap(commit.entity, slot, position);
      else if (!isInTip && !this.#stacks(commit, slot)) this.#applyTo(slot, commit);
      touched.push(commit.entity);
    }
    for (; this.#logHead < end; this.#logHead++) {
      const { commit, slot } = log[this.#logHead]!;
      this.#leaveLog(commit.entity, slot);
    }
    if (end === log.length) {
      log.length = 0;
      this.#logHead = 0;
    } else if (end > 1024) {
      log.splice(0, end);
      this.#logHead = 0;
    }
  }

  #applyTo(slot: Slot<E>, commit: Commit): void {
    this.#preserve(commit.entity);
    slot.committed ??= this.#factory.create(commit.entity);
    addCommit(slot.committed, commit);
    this.calls.note(commit.entity, slot);
  }

  #leaveLog(name: EntityName, slot: Slot<E>): void {
    slot.pending--;
    if (slot.isTipBrief && slot.pending === 0) this.#adoptTip(name, slot);
    if (isEmpty(slot)) this.#slots.delete(name);
  }

  #adoptTip(name: EntityName, slot: Slot<E>): void {
    this.#preserve(name);
    slot.committed = slot.tip;
    slot.tip = undefined;
    slot.isTipBrief = false;
    this.calls.note(name, slot);
  }

  /**
   * Forgets an entity. A partial image names what was touched, not what is gone, so it cannot be
   * applied to a copy that may still hold this entity.
   */
  #reap(name: EntityName, slot: Slot<E>, position: number): void {
    this.#preserve(name);
    this.#newIncarnation = Math.max(this.#newIncarnation, (slot.committed?.incarnation ?? 0) + 1);
    slot.committed = undefined;
    this.calls.note(name, slot);
    slot.endService();
    this.#lineage.restart(this.#synced, position);
  }
}

/** Adds a commit, whichever kind it is, to an entity; false when it brought nothing new. */
export function addCommit<E extends ReplicatedEntity<E>>(entity: E, commit: Commit): boolean {
  return commit.kind === "whole" ? entity.join(commit.delta) : entity.apply(commit);
}

/**
 * A fork's commit, adapted to the present state of `entity`: the state that it was made on may be
 * gone (`ReplicatedEntity.refit`).
 */
export function refitCommit<E extends ReplicatedEntity<E>>(
  entity: E | undefined,
  commit: Commit,
): Commit {
  const delta = entity?.refit(commit);
  if (delta === undefined) return commit;
  const { entity: name, writer, sequence, kind } = commit;
  const refitted = { entity: name, writer, sequence, delta };
  return kind === undefined ? refitted : { ...refitted, kind };
}

/** It has no commit, committed or not. */
function isEmpty<E>({ committed, pending }: Slot<E>): boolean {
  return committed === undefined && pending === 0;
}
