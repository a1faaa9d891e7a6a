/**
 * A copy as it was at one position, to be read while it moves on. It is copy-on-write: the copy says
 * which entity it is about to change, and that entity's image is set aside. It takes no part in the
 * protocol, and stays readable whatever becomes of the copy.
 */
import type { EntityName } from "../../model/ids.ts";
import type { EntityFactory, ReplicatedEntity } from "../replicated-entity.ts";
import type { Slots } from "./slots.ts";

/** What an image takes in memory besides its bytes. */
const imageOverheadBytes = 200;

export interface FrozenCopyOptions<E extends ReplicatedEntity<E>> {
  readonly factory: EntityFactory<E>;
  readonly slots: Pick<Slots<E>, "names" | "glance" | "image">;
  /** Whether the copy has taken no commit since. */
  readonly isCurrent: () => boolean;
  /** Is told the estimated bytes of each image that is set aside. */
  readonly grew: (bytes: number) => void;
  readonly released: () => void;
}

export class FrozenCopy<E extends ReplicatedEntity<E>> {
  readonly #options: FrozenCopyOptions<E>;
  /** Of the entities that have changed; `undefined` for those that did not exist. */
  readonly #images = new Map<EntityName, Uint8Array | undefined>();

  constructor(options: FrozenCopyOptions<E>) {
    this.#options = options;
  }

  /** Whether the copy has taken no commit since it was frozen. */
  get isCurrent(): boolean {
    return this.#options.isCurrent();
  }

  /** Of all its entities, and of some that were created later. */
  names(): ReadonlySet<EntityName> {
    return new Set([...this.#options.slots.names(), ...this.#images.keys()]);
  }

  /** To be read at once and let go: it may be the entity of the copy. */
  glance(name: EntityName): E | undefined {
    const { slots, factory } = this.#options;
    if (!this.#images.has(name)) return slots.glance(name);
    const image = this.#images.get(name);
    return image && factory.decode(name, image);
  }

  /** Encodes these entities one by one. Each is forgotten once it is read, and never set aside again. */
  *takeImages(names: readonly EntityName[]): Generator<{ name: EntityName; image: Uint8Array }> {
    for (const name of names) {
      const image = this.#images.has(name)
        ? this.#images.get(name)
        : this.#options.slots.image(name);
      this.#images.set(name, undefined);
      if (image !== undefined) yield { name, image };
    }
  }

  /** For the copy: this entity is about to change. */
  preserve(name: EntityName): void {
    if (!this.#images.has(name)) this.set(name, this.#options.slots.glance(name));
  }

  /** For the copy: this is the entity at the frozen position. */
  set(name: EntityName, entity: E | undefined): void {
    // A view would keep the whole buffer of the encoder alive.
    const image = entity?.encode().slice();
    this.#images.set(name, image);
    this.#options.grew(imageOverheadBytes + name.length + (image?.length ?? 0));
  }

  /** Nobody reads it any more. */
  release(): void {
    this.#options.released();
  }
}
