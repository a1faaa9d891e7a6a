/**
 * Packs the small entities of a large image while its pieces arrive. If the image turns out to be a
 * full one, a copy adopts them as they are, so installing it takes little time.
 */
import { byteCountOf } from "../../model/cold-image.ts";
import type { ImageBulk, ImageEntity } from "../../wire/replication-messages.ts";
import { CallMemory } from "../primary/call-memory.ts";
import type { EntityFactory, ReplicatedEntity } from "../replicated-entity.ts";
import { KeyStore } from "./key-store.ts";
import { inlineBytesMax } from "./packed-store.ts";
import type { Touched } from "./slot.ts";

/** Stands for the image's position, which arrives with the last piece. */
const unknown: Touched = { touchedIn: { number: 0, process: "" }, touchedAt: 0 };

export class Arrivals<E extends ReplicatedEntity<E>> implements ImageBulk {
  readonly store: KeyStore<E>;

  constructor(factory: EntityFactory<E>) {
    this.store = new KeyStore(factory, new CallMemory<E>(), {});
  }

  get count(): number {
    return this.store.size;
  }

  /** Returns false for an entity that must be awake, or is large enough to hold tables. */
  add(entity: ImageEntity): boolean {
    if (entity.summary === undefined || byteCountOf(entity.image) > inlineBytesMax) return false;
    this.store.put(entity, unknown);
    return true;
  }

  *entities(): Generator<ImageEntity> {
    for (const [name, summary] of this.store.summaries())
      yield { name, image: this.store.image(name)!, summary };
  }
}
