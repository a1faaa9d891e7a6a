/**
 * Rebuilds partition replicas from the records of a log. The records are grouped by partition and
 * replayed one partition at a time. This way, records that a later image supersedes are never
 * decoded, and the entities in use fit into the processor's cache. Most entities stay encoded as
 * bytes (`replication/copy/slots.ts`).
 */
import { ByteWriter } from "../../codec/byte-writer.ts";
import { Replay } from "../../replication/copy/replay.ts";
import { Entity } from "../../state/entity.ts";
import { packedDigestOf } from "../../state/encoding/first-commit.ts";
import type { RecordKind } from "../../storage/records.ts";
import { JoinedContents } from "../partitions/image-contents.ts";
import { decodeEntries, decodePart, type ImagePart, type LongEntry } from "./entry-codec.ts";
import { withContents } from "./image-parts.ts";

/**
 * Records are buffered in pieces of about this size, because growing one large buffer would copy it
 * repeatedly.
 */
const pieceBytes = 2 * 1024;
/** A replay pauses after this many bytes of entries, and after an image of several parts. */
const stepBytes = 64 * 1024;

/** The log records of one partition, starting with its last full image. */
export class PartitionRecords {
  readonly #writer = new ByteWriter();
  /**
   * The partition's data read from the log so far: encoded entries, and images reassembled from
   * their parts.
   */
  #pieces: (Uint8Array | LongEntry)[] = [];
  /** The multi-part image being reassembled: what was read so far, and its index in `#pieces`. */
  #begun:
    | { readonly head: LongEntry; readonly contents: JoinedContents; readonly at: number }
    | undefined;

  add(bytes: Uint8Array, kind: RecordKind): void {
    const part = decodePart(bytes);
    if (part !== undefined) {
      this.#addPart(part);
      return;
    }
    if (kind === "image") {
      this.#begun = undefined;
      this.#pieces = [];
      this.#writer.truncate(0);
    }
    this.#writer.raw(bytes);
    if (this.#writer.length > pieceBytes) this.#pieces.push(this.#writer.take());
  }

  /**
   * Collects one part of an image. The completed image is placed where its first part was, ahead of
   * the entries between its parts.
   */
  #addPart(part: ImagePart): void {
    if (part.type === "first") {
      this.#pieces.push(this.#writer.take());
      this.#begun = { head: part.head, contents: new JoinedContents(), at: this.#pieces.length };
    }
    // The first part is not in this log, so a later image replaces this one.
    if (this.#begun === undefined) return;
    const { head, contents, at } = this.#begun;
    if (part.type === "middle") contents.add(part);
    if (part.type !== "last") return;
    this.#begun = undefined;
    const entry = withContents(head, contents);
    if (entry.type === "image" && entry.image.from === undefined) this.#pieces.splice(0, at, entry);
    else this.#pieces.splice(at, 0, entry);
  }

  /**
   * Rebuilds the partition's copy from its records.
   * @param pause lets the event loop run
   * @throws if a record cannot be read
   */
  async replay(pause: () => Promise<void>): Promise<Replay<Entity>> {
    const replay = new Replay(Entity, packedDigestOf);
    const take = replay.take.bind(replay);
    let bytes = 0;
    for (const piece of [...this.#pieces, this.#writer.take()]) {
      if (piece instanceof Uint8Array) decodeEntries(piece, take);
      else take(piece);
      bytes += piece instanceof Uint8Array ? piece.length : stepBytes;
      if (bytes < stepBytes) continue;
      bytes = 0;
      await pause();
    }
    replay.copy?.endReplay();
    return replay;
  }
}
