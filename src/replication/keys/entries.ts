/**
 * Maps each entity's name to its slot or record, and keeps the totals and queues that follow from
 * the records. Those leave out the record that an awake entity keeps.
 */
import { assert } from "../../model/assert.ts";
import { splitEntityName, type EntityName } from "../../model/ids.ts";
import { limits } from "../timing.ts";
import { flags, PackedStore } from "./packed-store.ts";
import type { Slot } from "./slot.ts";

/** A compaction moves on by one entity whenever this many bytes are freed, and so keeps ahead. */
const freedBytesPerMove = 16;

/** `CopyMemory` explains these figures. */
class Totals {
  packedBytes = 0;
  evictingBytes = 0;
  changeBytes = 0;
  coldKeys = 0;
  coldBytes = 0;
  /** The part of `packedBytes` that lies in the buffer of the records. */
  inlineBytes = 0;

  add(records: PackedStore, top: number, sign: 1 | -1): void {
    const base = records.base(top);
    const baseBytes = sign * records.byteCount(base);
    const commitBytes = sign * records.stackedBytes(top);
    if (records.is(base, flags.cold)) {
      this.coldKeys += sign;
      this.coldBytes += baseBytes;
    } else this.packedBytes += baseBytes;
    if (records.is(base, flags.evicting)) this.evictingBytes += baseBytes;
    if (records.is(base, flags.inline)) this.inlineBytes += baseBytes;
    this.packedBytes += commitBytes;
    if (records.is(top, flags.writing)) this.evictingBytes += commitBytes;
    else if (records.is(base, flags.placed)) this.changeBytes += commitBytes;
  }
}

export class Entries<E> {
  /** Each entity's slot or, if it is stored, the offset of its top record. */
  readonly byName = new Map<EntityName, Slot<E> | number>();
  /** The functions of all entities that were ever added. */
  readonly functionNames = new Set<string>();
  /** How the name of the last new entity began. Most names begin like the one before. */
  #prefix = "/";
  readonly totals = new Totals();
  /** The stored entities that count in `changeBytes`, least recently used first. */
  readonly changed = new Set<EntityName>();
  /** Compacting changes the offsets of these records, so do not keep one. */
  readonly records = new PackedStore();
  /** Tells how many entities the first step of a compaction visits. */
  pace: { readonly sliceKeys: number } = limits;
  #evictable: Set<EntityName> | undefined = undefined;
  /** The entities that the compaction under way has yet to visit. */
  #unmoved: Iterator<[EntityName, Slot<E> | number], undefined> | undefined = undefined;
  /** How many bytes were free after the last step of that compaction. */
  #freedBytes = 0;

  get isCompacting(): boolean {
    return this.#unmoved !== undefined;
  }

  /** The packed entities, least recently used first. The list is kept from the first call on. */
  listEvictable(): ReadonlySet<EntityName> {
    if (this.#evictable !== undefined) return this.#evictable;
    const packed = [...this.stored()].filter(([, top]) => this.#isEvictable(top));
    return (this.#evictable = new Set(packed.map(([name]) => name)));
  }

  *stored(): Generator<readonly [EntityName, number]> {
    for (const [name, entry] of this.byName) if (typeof entry === "number") yield [name, entry];
  }

  slotOf(name: EntityName): Slot<E> | undefined {
    const entry = this.byName.get(name);
    return typeof entry === "number" ? undefined : entry;
  }

  /** The top record of an entity, whether it is stored or awake. */
  recordOf(name: EntityName): number | undefined {
    const entry = this.byName.get(name);
    return typeof entry === "number" ? entry : entry?.record;
  }

  set(name: EntityName, entry: Slot<E> | number): void {
    const { size } = this.byName;
    if (this.byName.set(name, entry).size === size || name.startsWith(this.#prefix)) return;
    const { functionName } = splitEntityName(name);
    this.functionNames.add(functionName);
    this.#prefix = `${functionName}/`;
  }

  /** Makes an entity that is missing or awake a stored one. */
  add(name: EntityName, top: number): void {
    this.set(name, top);
    this.totals.add(this.records, top, 1);
    if (this.#evictable) include(this.#evictable, name, this.#isEvictable(top));
    include(this.changed, name, this.#isChanged(top));
  }

  /** Stops counting a stored entity, whose entry is about to be replaced. */
  withdraw(name: EntityName, top: number): void {
    this.totals.add(this.records, top, -1);
    this.#evictable?.delete(name);
    this.changed.delete(name);
  }

  /** Changes an entity's records, if it has any. `change` returns the new top record. */
  update(name: EntityName, change: (records: PackedStore, top: number) => number): void {
    const entry = this.byName.get(name);
    if (typeof entry === "number") {
      this.totals.add(this.records, entry, -1);
      this.add(name, change(this.records, entry));
    } else if (entry?.record !== undefined) entry.record = change(this.records, entry.record);
  }

  dropRecord(slot: Slot<E>): void {
    if (slot.record !== undefined) this.records.free(slot.record);
    slot.record = undefined;
  }

  /**
   * Reclaims the room of freed records, if there is enough of it to pay for a pass. The first step
   * of that pass is a slice, and each later one matches what was freed since the last.
   * @param countMin how many entities this step visits in any case
   */
  compact(countMin = 0): void {
    const { records } = this;
    if (this.isCompacting) {
      this.#move(countMin + (records.freedBytes - this.#freedBytes) / freedBytesPerMove);
    } else if (records.isSparse) {
      records.beginCompaction();
      this.#unmoved = this.byName.entries();
      this.#move(this.pace.sliceKeys);
    }
  }

  #move(count: number): void {
    const { records } = this;
    for (let left = count; left > 0; left--) {
      const next = this.#unmoved!.next().value;
      if (next === undefined) {
        this.#unmoved = undefined;
        return records.endCompaction();
      }
      const [name, entry] = next;
      if (typeof entry === "number") this.byName.set(name, records.move(entry));
      else if (entry.record !== undefined) entry.record = records.move(entry.record);
    }
    this.#freedBytes = records.freedBytes;
  }

  /** Asserts that the totals, the queues and the buffer agree with the entries. */
  check(): void {
    const totals = new Totals();
    for (const [, top] of this.stored()) totals.add(this.records, top, 1);
    assert(JSON.stringify(totals) === JSON.stringify(this.totals), "the totals match the records");
    this.#checkQueue(this.changed, (top) => this.#isChanged(top));
    if (this.#evictable) this.#checkQueue(this.#evictable, (top) => this.#isEvictable(top));
    this.records.check([...this.byName.keys()].flatMap((name) => this.recordOf(name) ?? []));
  }

  #checkQueue(queue: ReadonlySet<EntityName>, belongs: (top: number) => boolean): void {
    const due = [...this.stored()].filter(([, top]) => belongs(top));
    const isSame = due.length === queue.size && due.every(([name]) => queue.has(name));
    assert(isSame, "a queue holds exactly the entities that belong in it");
  }

  #isEvictable(top: number): boolean {
    const base = this.records.base(top);
    return !this.records.is(base, flags.cold) && !this.records.is(base, flags.evicting);
  }

  #isChanged(top: number): boolean {
    const base = this.records.base(top);
    return (
      base !== top && this.records.is(base, flags.placed) && !this.records.is(top, flags.writing)
    );
  }
}

/** An entity that is in the queue already keeps its turn. */
function include(queue: Set<EntityName>, name: EntityName, belongs: boolean): void {
  if (belongs) queue.add(name);
  else if (queue.size > 0) queue.delete(name);
}
