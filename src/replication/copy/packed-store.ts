/**
 * Packed entities: those that have not changed for a while, and those that arrived in bulk, from a
 * disk or in a full image. They are stored as bytes, side by side in one buffer: as objects they
 * would take three times the memory, burden the garbage collector and dominate startup time.
 *
 * An entity is a stack of parts, each an image or a commit, and is identified by the offset of its
 * top part. In the bottom part, `below` is the part's own offset.
 *
 *     touched at f64 · writer f64 (0: an image) · sequence f64 · touched in u32 · below u32 · length u32 ·
 *     state bytes i32 (−1: not known) · bytes
 */
import type { EntityName } from "../../model/ids.ts";
import type { Term } from "../../model/term.ts";
import type { Commit } from "../../wire/replication-messages.ts";
import type { EntityFactory, ReplicatedEntity } from "../replicated-entity.ts";
import type { Touched } from "./slot.ts";

/**
 * One part of an entity that is stored as bytes. It is a commit, unless `writer` is 0, in which
 * case `delta` holds the whole encoded entity.
 */
export interface PackedPart extends Pick<Commit, "writer" | "sequence" | "delta"> {
  /**
   * The estimated size of the whole entity's user state, if it has been decoded.
   * @default `notKnown`
   */
  readonly stateBytes?: number;
}

const writerAt = 8;
const sequenceAt = 16;
const termAt = 24;
const belowAt = 28;
const lengthAt = 32;
const stateBytesAt = 36;
const headBytes = 40;
const notKnown = -1;
/**
 * The buffer's growth factor. It is large because allocating is slow, and `trim` soon frees the
 * excess.
 */
const growth = 4;

export class PackedStore<E extends ReplicatedEntity<E>> {
  readonly #factory: EntityFactory<E>;
  readonly #terms: Term[] = [];
  #bytes = new Uint8Array(0);
  #view = new DataView(this.#bytes.buffer);
  #end = 0;
  #freedBytes = 0;

  constructor(factory: EntityFactory<E>) {
    this.#factory = factory;
  }

  get byteCount(): number {
    return this.#bytes.length;
  }

  /**
   * Whether more than a quarter of the stored bytes have been freed, so that compacting is
   * worthwhile.
   */
  get isSparse(): boolean {
    return this.#freedBytes > this.#end / 4;
  }

  /**
   * Stores one part of an entity, and returns its offset.
   * @param below the offset of the entity's previous part, to which this commit applies
   */
  put(
    { writer, sequence, delta, stateBytes = notKnown }: PackedPart,
    { touchedIn, touchedAt }: Touched,
    below?: number,
  ): number {
    const offset = this.#end;
    const end = offset + headBytes + delta.length;
    if (end > this.#bytes.length) this.#resize(growth * end);
    if (this.#terms.at(-1) !== touchedIn) this.#terms.push(touchedIn);
    const view = this.#view;
    view.setFloat64(offset, touchedAt);
    view.setFloat64(offset + writerAt, writer);
    view.setFloat64(offset + sequenceAt, sequence);
    view.setUint32(offset + termAt, this.#terms.length - 1);
    view.setUint32(offset + belowAt, below ?? offset);
    view.setUint32(offset + lengthAt, delta.length);
    view.setInt32(offset + stateBytesAt, stateBytes);
    this.#bytes.set(delta, offset + headBytes);
    this.#end = end;
    return offset;
  }

  /** Shrinks the buffer to its contents, after a batch of `put` calls. */
  trim(): void {
    if (this.#end < this.#bytes.length) this.#resize(this.#end);
  }

  free(offset: number): void {
    this.#freedBytes += headBytes + this.#view.getUint32(offset + lengthAt);
    const below = this.#below(offset);
    if (below !== undefined) this.free(below);
  }

  /** The number of stored parts (snapshot and commits) that make up the entity at `offset`. */
  height(offset: number): number {
    const below = this.#below(offset);
    return below === undefined ? 1 : 1 + this.height(below);
  }

  get(offset: number): PackedPart {
    const view = this.#view;
    const start = offset + headBytes;
    return {
      writer: view.getFloat64(offset + writerAt),
      sequence: view.getFloat64(offset + sequenceAt),
      delta: this.#bytes.subarray(start, start + view.getUint32(offset + lengthAt)),
      stateBytes: view.getInt32(offset + stateBytesAt),
    };
  }

  stateBytes(name: EntityName, offset: number): number {
    const known = this.#view.getInt32(offset + stateBytesAt);
    return known === notKnown ? this.entity(name, offset).stateBytes : known;
  }

  touched(offset: number): Touched {
    const touchedIn = this.#terms[this.#view.getUint32(offset + termAt)]!;
    return { touchedIn, touchedAt: this.#view.getFloat64(offset) };
  }

  entity(name: EntityName, offset: number): E {
    const { writer, sequence, delta } = this.get(offset);
    if (writer === 0) return this.#factory.decode(name, delta);
    const below = this.#below(offset);
    const entity = below === undefined ? this.#factory.create(name) : this.entity(name, below);
    entity.apply({ entity: name, writer, sequence, delta });
    return entity;
  }

  image(name: EntityName, offset: number): Uint8Array {
    const { writer, delta } = this.get(offset);
    return writer === 0 ? delta : this.entity(name, offset).encode();
  }

  #below(offset: number): number | undefined {
    const below = this.#view.getUint32(offset + belowAt);
    return below === offset ? undefined : below;
  }

  #resize(byteCount: number): void {
    const bytes = new Uint8Array(byteCount);
    bytes.set(this.#bytes.subarray(0, this.#end));
    this.#bytes = bytes;
    this.#view = new DataView(bytes.buffer);
  }
}
