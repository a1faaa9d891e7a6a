/**
 * Splits a partition image, or a `whole` commit, into several records of the disk log. Requires
 * format version 10.
 */
import type { RecordKind } from "../../storage/records.ts";
import {
  contentsOfCommits,
  cutContents,
  type ImageContents,
  type ImageEntity,
} from "../partitions/image-contents.ts";
import { encodePart, type LongEntry } from "./entry-codec.ts";

/**
 * The target size of the parts in which a partition image (snapshot) is written to disk. A part
 * with a large commit or page can exceed this size.
 */
export const partBytes = 256 * 1024;

export interface LogRecord {
  readonly bytes: Uint8Array;
  readonly kind: RecordKind;
}

/**
 * Cuts an entry into two or more log records, each encoded on demand.
 * @param entities the entities of the image, in place of those in `entry`
 */
export function* cutIntoParts(
  entry: LongEntry,
  entities: Iterable<ImageEntity> = contentsOf(entry).entities,
): Generator<LogRecord, void> {
  // Only a full image replaces earlier records.
  const isWhole = entry.type === "image" && entry.image.from === undefined;
  const head = withContents(entry, { entities: [], log: [] });
  yield { bytes: encodePart({ type: "first", head }), kind: isWhole ? "image-begin" : "plain" };
  for (const run of cutContents(entities, contentsOf(entry).log, partBytes))
    yield { bytes: encodePart({ type: "middle", ...run }), kind: "plain" };
  yield { bytes: encodePart({ type: "last" }), kind: isWhole ? "image-end" : "plain" };
}

export function contentsOf(entry: LongEntry): ImageContents {
  return entry.type === "image" ? entry.image : contentsOfCommits([entry.commit!]);
}

/** Replaces the entities and commits of an entry. */
export function withContents(entry: LongEntry, { entities, log }: ImageContents): LongEntry {
  if (entry.type === "position") return { ...entry, commit: log[0]?.commit };
  return { ...entry, image: { ...entry.image, entities, log } };
}
