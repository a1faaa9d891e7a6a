/** The image of an entity with large tables, which is read from this node's log in blocks. */

/** A part of an image, with the CRC-32 of its bytes. */
export interface Block {
  readonly offset: number;
  readonly byteCount: number;
  readonly crc: number;
}

/** Lists the blocks of an image. `state/encoding/page-directory.ts` builds and reads it. */
export interface PageDirectory {
  /** Everything but the rows of tables. */
  readonly head: Block;
  /** The encoded list of the other blocks. */
  readonly branches: Uint8Array;
}

/** Unlike a `ColdImage`, this needs no pin: it stays readable for as long as anything holds it. */
export interface PagedImage {
  readonly directory: PageDirectory;
  /** Whether the whole image had to be loaded, because the log no longer keeps it. */
  readonly isInMemory: boolean;
  /** Returns bytes that the caller may keep. Throws if they cannot be read or are damaged. */
  read(block: Block): Uint8Array;
  /** Reports that an entity keeps more of the image in memory than before. */
  grew(): void;
}
