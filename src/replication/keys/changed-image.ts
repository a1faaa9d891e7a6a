/** The state of a stored entity that is an older image plus the commits since. */
import type { Chunked } from "../../model/chunked.ts";
import { byteCountOf, isCold, type ColdImage } from "../../model/cold-image.ts";
import type { EntityName } from "../../model/ids.ts";
import type { EntityFactory, ReplicatedEntity } from "../replicated-entity.ts";
import { decodeImage, type OwnImage } from "./cold.ts";
import type { CommitRecord } from "./packed-store.ts";

/** Copies need not agree on these limits, so simulations change them to suit small entities. */
export const changeLimits = {
  /** The commits on an image take at most this share of its size. */
  shareMax: 1 / 4,
  bytesMax: 1024 * 1024,
  /**
   * Their number is at most this factor times the square root of the image's size: 17 for 20 KB, and
   * 279 for 5 MB. That balances applying them at every wake against rewriting the image.
   */
  countFactor: 1 / 8,
};

/** Whether so many commits of this total size may be kept on an image, in place of a new image. */
export function mayKeepChanges(imageBytes: number, count: number, bytes: number): boolean {
  const { shareMax, bytesMax, countFactor } = changeLimits;
  return (
    bytes <= Math.min(bytesMax, shareMax * imageBytes) &&
    count <= countFactor * Math.sqrt(imageBytes)
  );
}

interface Parts<E> {
  readonly factory: EntityFactory<E>;
  readonly name: EntityName;
  /** The older image. Only a replay leaves an entity without one. */
  readonly base: OwnImage | undefined;
  readonly commits: readonly CommitRecord[];
  /** Call records that expired before this time are left out of the new image. */
  readonly watermark: number;
}

export class ChangedImage<E extends ReplicatedEntity<E>> implements ColdImage {
  readonly #parts: Parts<E>;

  constructor(parts: Parts<E>) {
    this.#parts = parts;
  }

  /** An estimate, as the real size is known only after folding. */
  get byteCount(): number {
    const { base } = this.#parts;
    return (base ? byteCountOf(base.image) : 0) + this.#commitBytes;
  }
  /** The part of `byteCount` that is in memory. */
  get heldBytes(): number {
    return this.readsDisk ? this.#commitBytes : this.byteCount;
  }
  get readsDisk(): boolean {
    const { base } = this.#parts;
    return base !== undefined && isCold(base.image);
  }
  get #commitBytes(): number {
    return this.#parts.commits.reduce((sum, { delta }) => sum + delta.length, 0);
  }

  read(): Chunked {
    return this.load().encodeChunked();
  }

  load(onGrowth?: () => void): E {
    const { factory, name, base, commits, watermark } = this.#parts;
    const entity = base ? decodeImage(factory, base, onGrowth) : factory.create(name);
    for (const commit of commits) entity.apply({ entity: name, ...commit });
    if (entity.retryBytes > 0) entity.expireCalls(watermark);
    return entity;
  }
}
