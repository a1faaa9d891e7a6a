/**
 * Packs the entities of a large image while its pieces arrive, or while a start reads them. If the
 * image is a full one, a copy adopts them as they are, so installing it takes little time.
 */
import { byteCountOf } from "../../model/cold-image.ts";
import type { ImageBulk, ImageEntity } from "../../wire/replication-messages.ts";
import { recentLimits } from "../copy/recent-commits.ts";
import { DedupeRetention } from "../primary/dedupe-retention.ts";
import type { EntityFactory, ReplicatedEntity } from "../replicated-entity.ts";
import { KeyStore } from "./key-store.ts";
import { onArrival } from "./packed-store.ts";

export class Arrivals<E extends ReplicatedEntity<E>> implements ImageBulk {
  readonly store: KeyStore<E>;
  readonly #isReplay: boolean;

  /** @param isReplay whether entities without a summary are taken too, to be checked later */
  constructor(factory: EntityFactory<E>, isReplay = false) {
    this.store = new KeyStore(factory, new DedupeRetention<E>(), {});
    this.#isReplay = isReplay;
  }

  get count(): number {
    return this.store.size;
  }

  /** Returns false for an entity that must be awake, or whose tables need their recent commits. */
  add(entity: ImageEntity): boolean {
    if (entity.summary === undefined && !this.#isReplay) return false;
    if (byteCountOf(entity.image) >= recentLimits.tableBytesMin) return false;
    this.store.put(entity, onArrival);
    return true;
  }

  *entities(): Generator<ImageEntity> {
    for (const [name, summary] of this.store.summaries())
      yield { name, image: this.store.image(name)!, summary };
  }
}
