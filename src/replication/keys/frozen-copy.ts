/**
 * A snapshot of a partition's copy at one position, readable while the copy keeps changing. It is
 * copy-on-write: an entity's image is saved just before the entity changes. It takes no part in the
 * protocol, and stays readable whatever happens to the copy. Of cold entities it keeps only the
 * places, so its reader must pin the log.
 */
import { byteCountOf, bytesOf, isCold } from "../../model/cold-image.ts";
import type { EntityName } from "../../model/ids.ts";
import type { EntityFactory, ReplicatedEntity } from "../replicated-entity.ts";
import { ChangedImage } from "./changed-image.ts";
import type { StoredEntity } from "./cold.ts";
import type { Keys } from "./keys.ts";
import type { RecordReader, Snapshot } from "./record-reader.ts";

/** The estimated memory that a saved entity image takes in addition to its own bytes. */
const imageOverheadBytes = 200;
/** It costs more to note that all smaller images were taken than to save some of them in vain. */
const notedBytesMin = 512;

export interface FrozenCopyOptions<E extends ReplicatedEntity<E>> {
  readonly factory: EntityFactory<E>;
  readonly slots: Keys<E>;
  readonly reader: RecordReader<E>;
  /** Whether the copy has received no commit since it was frozen. */
  readonly isCurrent: () => boolean;
  /** Called with the estimated size of each entity image that the frozen copy saves. */
  readonly grew: (bytes: number) => void;
  readonly released: () => void;
}

export class FrozenCopy<E extends ReplicatedEntity<E>> {
  readonly #options: FrozenCopyOptions<E>;
  /**
   * The encoded state at the time of the snapshot, for each entity that has changed since. A value
   * is `undefined` if the entity did not exist then, or `takeImages` has already returned it. An
   * entity with tables is kept as a clone, which shares its pages with the original.
   */
  readonly #images = new Map<EntityName, Snapshot<E> | { readonly clone: E } | undefined>();

  constructor(options: FrozenCopyOptions<E>) {
    this.#options = options;
  }

  /** Whether the copy has taken no commit since it was frozen. */
  get isCurrent(): boolean {
    return this.#options.isCurrent();
  }

  /** The names of all entities at the time of the freeze, and of some that were created later. */
  names(): readonly EntityName[] {
    const { slots } = this.#options;
    const gone = [...this.#images.keys()].filter((name) => slots.touched(name) === undefined);
    return [...slots.names()].concat(gone);
  }

  /**
   * The entity as it was at the freeze. Do not keep it: it may be the live object, which can
   * change.
   */
  glance(name: EntityName): E | undefined {
    const { slots, factory } = this.#options;
    if (!this.#images.has(name)) return slots.loadBriefly(name);
    const saved = this.#images.get(name);
    if (saved === undefined || "clone" in saved) return saved?.clone;
    const { image } = saved;
    return image instanceof ChangedImage ? image.load() : factory.decode(name, bytesOf(image));
  }

  /**
   * Encodes the named entities one by one, as they were at the freeze. Each can be read only once.
   */
  *takeImages(names: readonly EntityName[]): Generator<StoredEntity> {
    for (const name of names) {
      const isSaved = this.#images.has(name);
      const entity = isSaved ? this.#saved(name) : this.#current(name);
      if (isSaved || (entity && byteCountOf(entity.image) > notedBytesMin))
        this.#images.set(name, undefined);
      if (entity !== undefined) yield entity;
    }
  }

  #saved(name: EntityName): StoredEntity | undefined {
    const saved = this.#images.get(name);
    return saved && "clone" in saved ? { name, image: saved.clone.encodeChunked() } : saved?.load();
  }

  #current(name: EntityName): StoredEntity | undefined {
    const { slots, reader } = this.#options;
    const stored = reader.snapshot(name);
    if (stored !== undefined) return stored.load();
    const image = slots.image(name);
    return image && { name, image };
  }

  /**
   * Saves the entity's state, unless it is already saved. The live copy calls this before changing
   * the entity.
   */
  preserve(name: EntityName): void {
    if (this.#images.has(name)) return;
    const { slots, reader } = this.#options;
    // An entity may keep its place through the change, so it must learn of a new one.
    const stored = reader.snapshot(name);
    if (stored === undefined) this.set(name, slots.loadBriefly(name));
    else this.#save(name, stored);
  }

  /** Records `entity` as this snapshot's version of the entity `name`. */
  set(name: EntityName, entity: E | undefined): void {
    if (entity !== undefined && entity.tableBytes > 0) {
      this.#images.set(name, { clone: entity.clone() });
      this.#options.grew(imageOverheadBytes + name.length + entity.stateBytes - entity.tableBytes);
      return;
    }
    // A view would keep the whole buffer of the encoder alive.
    const image = entity?.encode().slice();
    this.#save(name, image && { image, load: () => ({ name, image }) });
  }

  #save(name: EntityName, saved: Snapshot<E> | undefined): void {
    this.#images.set(name, saved);
    // An awake entity shares the pages of its tables with its image.
    const sharedBytes = this.#options.slots.peek(name)?.committed?.tableBytes ?? 0;
    const bytes = saved ? Math.max(0, heldBytesOf(saved.image) - sharedBytes) : 0;
    this.#options.grew(imageOverheadBytes + name.length + bytes);
  }

  /** Ends the freeze, so that the live copy stops saving old states. */
  release(): void {
    this.#options.released();
  }
}

function heldBytesOf(image: StoredEntity["image"]): number {
  if (image instanceof ChangedImage) return image.heldBytes;
  return isCold(image) ? 0 : byteCountOf(image);
}
