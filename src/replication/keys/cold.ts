/** What a copy and its driver exchange about cold entities, whose images are only in the log. */
import type { Chunked } from "../../model/chunked.ts";
import { bytesOf, type ColdImage } from "../../model/cold-image.ts";
import type { EntitySummary } from "../../model/entity-summary.ts";
import type { EntityName } from "../../model/ids.ts";
import type { PagedImage } from "../../model/paged-image.ts";
import type { ImageEntity } from "../../wire/replication-messages.ts";
import type { EntityFactory } from "../replicated-entity.ts";

/** Where an image lies in the log on disk. */
export interface Place {
  readonly address: number;
  readonly byteCount: number;
  readonly crc: number;
}

/** Reads images from the log. The driver implements it. */
export interface ColdPort {
  /** Throws if the bytes cannot be read or are damaged. */
  read(place: Place): Chunked;
  /**
   * Opens an image to read it in blocks. Returns `undefined` unless it has large tables.
   * @param onGrowth called whenever more of the image has come into memory
   */
  open?(place: Place, onGrowth?: () => void): PagedImage | undefined;
}

export class PlacedImage implements ColdImage {
  readonly #port: ColdPort;
  readonly place: Place;

  constructor(port: ColdPort, place: Place) {
    this.#port = port;
    this.place = place;
  }

  get byteCount(): number {
    return this.place.byteCount;
  }

  read(): Chunked {
    return this.#port.read(this.place);
  }

  open(onGrowth?: () => void): PagedImage | undefined {
    return this.#port.open?.(this.place, onGrowth);
  }
}

/** An image that this node has stored, with the summary of that very image. */
export interface OwnImage {
  readonly name: EntityName;
  readonly image: Chunked | ColdImage;
  readonly summary: EntitySummary | undefined;
}

/** @param onGrowth called whenever more of the entity's tables has come into memory */
export function decodeImage<E>(
  factory: EntityFactory<E>,
  { name, image, summary }: OwnImage,
  onGrowth?: () => void,
): E {
  const options = { stateBytes: summary?.stateBytes };
  const paged = image instanceof PlacedImage ? image.open(onGrowth) : undefined;
  return (
    (paged && factory.open?.(name, paged, options)) ?? factory.decode(name, bytesOf(image), options)
  );
}

/** An entity on its way to or from the journal. */
export interface StoredEntity extends ImageEntity {
  /**
   * Tells the copy where the image lies, once it is synced. This replaces any earlier place, and
   * has no effect if the entity has changed in the meantime.
   */
  readonly placed?: ((place: Place) => void) | undefined;
}

/** The committed state of entities that leave memory, each with its summary. */
export interface Eviction {
  /** All positions below this number were known to be committed, and are part of the images. */
  readonly committed: number;
  readonly entities: readonly StoredEntity[];
}
