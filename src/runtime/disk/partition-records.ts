/**
 * Makes copies of the records of a log. They are sorted by partition first, and replayed one partition
 * after the other: what a later image replaces is never decoded, and the entities at hand fit into the
 * processor's cache. Most are not even built (`replication/copy/slots.ts`).
 */
import { ByteWriter } from "../../codec/byte-writer.ts";
import { Replay } from "../../replication/copy/replay.ts";
import { Entity } from "../../state/entity.ts";
import { packedDigestOf } from "../../state/encoding/first-commit.ts";
import type { RecordKind } from "../../storage/records.ts";
import { decodeEntries } from "./entry-codec.ts";

/** Records are kept in pieces of about this size: a writer that grows copies what was not taken. */
const pieceBytes = 2 * 1024;

/** Those of one partition, from its last whole image on. */
export class PartitionRecords {
  readonly #writer = new ByteWriter();
  #pieces: Uint8Array[] = [];

  add(bytes: Uint8Array, kind: RecordKind): void {
    if (kind === "image") {
      this.#pieces = [];
      this.#writer.truncate(0);
    }
    this.#writer.raw(bytes);
    if (this.#writer.length > pieceBytes) this.#pieces.push(this.#writer.take());
  }

  /** @throws if a record cannot be read */
  replay(): Replay<Entity> {
    const replay = new Replay(Entity, packedDigestOf);
    const take = replay.take.bind(replay);
    for (const piece of [...this.#pieces, this.#writer.take()]) decodeEntries(piece, take);
    replay.copy?.endReplay();
    return replay;
  }
}
