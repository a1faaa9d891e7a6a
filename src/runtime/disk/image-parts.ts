/**
 * Splits a partition image into several records of the disk log, and reassembles them. Requires
 * format version 10.
 */
import type { ImageEntry } from "../../replication/copy/journal.ts";
import type { RecordKind } from "../../storage/records.ts";
import {
  bytesOfCommit,
  bytesOfEntity,
  cutEntity,
  cutList,
  joinEntities,
  type ImageEntity,
} from "../partitions/image-pieces.ts";
import { encodePart, type ImagePart } from "./entry-codec.ts";

/**
 * The target size of the parts in which a partition image (snapshot) is written to disk. Commits
 * are never split, so a part with a large commit can exceed this size.
 */
export const partBytes = 256 * 1024;

export interface LogRecord {
  readonly bytes: Uint8Array;
  readonly kind: RecordKind;
}

/**
 * Cuts a partition image into two or more log records, each encoded on demand.
 * @param entities the entities of the image, in place of those in `entry`
 */
export function* cutIntoParts(
  entry: ImageEntry,
  entities: Iterable<ImageEntity>,
): Generator<LogRecord, void> {
  // An image of differences replaces no earlier records.
  const isWhole = entry.image.from === undefined;
  const head = { ...entry, image: { ...entry.image, entities: [], log: [] } };
  yield { bytes: encodePart({ type: "first", head }), kind: isWhole ? "image-begin" : "plain" };
  for (const run of cutList(slicesOf(entities), bytesOfEntity, partBytes))
    yield { bytes: encodePart({ type: "middle", entities: run, log: [] }), kind: "plain" };
  for (const run of cutList(entry.image.log, bytesOfCommit, partBytes))
    yield { bytes: encodePart({ type: "middle", entities: [], log: run }), kind: "plain" };
  yield { bytes: encodePart({ type: "last" }), kind: isWhole ? "image-end" : "plain" };
}

/** Reassembles the image entry that `cutIntoParts` split. */
export function joinParts(parts: readonly ImagePart[]): ImageEntry {
  const { head } = parts.find((part) => part.type === "first")!;
  const middle = parts.filter((part) => part.type === "middle");
  const entities = joinEntities(middle.flatMap((part) => part.entities));
  return { ...head, image: { ...head.image, entities, log: middle.flatMap((part) => part.log) } };
}

function* slicesOf(entities: Iterable<ImageEntity>): Generator<ImageEntity> {
  for (const entity of entities) yield* cutEntity(entity, partBytes);
}
