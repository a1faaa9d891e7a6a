/**
 * Keeps the directories of the log's images with large tables, and keeps such an image readable
 * while any entity has unread pages in it. Clones, drafts and forks share those pages, and none of
 * them says when it is done, so open images are held weakly.
 *
 * An open image follows its bytes when cleaning copies them. If its key has changed, they are not
 * copied, and the image is loaded into memory just before its segment is deleted.
 */
import type { LatticeError } from "../../model/error.ts";
import type { Block, PageDirectory, PagedImage } from "../../model/paged-image.ts";
import type { Place } from "../../replication/keys/cold.ts";

/** Loading lets the event loop run after this many bytes. */
const stepBytes = 4 * 1024 * 1024;

export interface PagedImagesHost {
  /** Reads bytes that are needed now. A failure stops the node. */
  read(place: Place): Uint8Array;
  /** Reads bytes that may never be needed. A failure only throws. */
  preload(place: Place): Uint8Array;
  /** Stops the node. */
  failed(error: LatticeError): void;
  countBranch(): void;
  pause(): Promise<void>;
}

export class PagedImages {
  readonly #host: PagedImagesHost;
  /** Both maps are keyed by the address of an image. */
  readonly #directories = new Map<number, PageDirectory>();
  readonly #opened = new Map<number, { byteCount: number; image: WeakRef<OpenImage> }>();

  constructor(host: PagedImagesHost) {
    this.#host = host;
  }

  /**
   * Notes the directory of a synced image.
   * @param from the address from which the image was copied, if any
   */
  add(place: Place, directory: PageDirectory, from = -1): void {
    this.#directories.set(place.address, directory);
    const opened = this.#opened.get(from);
    if (opened === undefined) return;
    this.#opened.delete(from);
    this.#opened.set(place.address, opened);
    const image = opened.image.deref();
    if (image !== undefined) image.place = place;
  }

  /** The bytes that are read to wake the entity whose image is at `place`. */
  headOf(place: Place): Place {
    const directory = this.#directories.get(place.address);
    return directory === undefined ? place : placeOf(directory.head, place);
  }

  /** Implements `ColdPort.open`. */
  open(place: Place, onGrowth?: () => void): PagedImage | undefined {
    const { address, byteCount } = place;
    const directory = this.#directories.get(address);
    if (directory === undefined) return undefined;
    let image = this.#opened.get(address)?.image.deref();
    if (image === undefined) {
      image = new OpenImage(this.#host, place, directory);
      this.#opened.set(address, { byteCount, image: new WeakRef(image) });
    }
    if (onGrowth !== undefined) image.grew = onGrowth;
    return image;
  }

  /** Gives up the part of the log below an address, which is about to be deleted. */
  async release(below: number): Promise<void> {
    for (const address of this.#directories.keys())
      if (address < below) this.#directories.delete(address);
    let bytes = 0;
    for (const [address, { byteCount, image }] of this.#opened) {
      if (address >= below) continue;
      this.#opened.delete(address);
      image.deref()?.load();
      // Collected images count too, so that a simulation does not depend on the garbage collector.
      bytes += byteCount;
      if (bytes < stepBytes) continue;
      bytes = 0;
      await this.#host.pause();
    }
  }
}

class OpenImage implements PagedImage {
  readonly #host: PagedImagesHost;
  #bytes: Uint8Array | undefined;
  /** A failure is final, so that an entity which it has left half-changed can never be encoded. */
  #failure: LatticeError | undefined;
  readonly directory: PageDirectory;
  place: Place;
  grew = (): void => {};

  constructor(host: PagedImagesHost, place: Place, directory: PageDirectory) {
    this.#host = host;
    this.place = place;
    this.directory = directory;
  }

  get isInMemory(): boolean {
    return this.#bytes !== undefined;
  }

  read(block: Block): Uint8Array {
    if (this.#failure !== undefined) {
      this.#host.failed(this.#failure);
      throw this.#failure;
    }
    if (block !== this.directory.head) this.#host.countBranch();
    try {
      const loaded = this.#bytes?.slice(block.offset, block.offset + block.byteCount);
      return loaded ?? this.#host.read(placeOf(block, this.place));
    } catch (error) {
      this.#failure = error as LatticeError;
      throw error;
    }
  }

  /** Loads the whole image. It may be garbage already, so a failure waits for the next read. */
  load(): void {
    try {
      this.#bytes = this.#host.preload(this.place);
    } catch (error) {
      this.#failure = error as LatticeError;
    }
    this.grew();
  }
}

function placeOf({ offset, byteCount, crc }: Block, image: Place): Place {
  return { address: image.address + offset, byteCount, crc };
}
