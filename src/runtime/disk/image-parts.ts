/**
 * Splits a partition image, an eviction or a `whole` commit into several records of the disk log.
 */
import type { Chunked } from "../../model/chunked.ts";
import { byteCountOf } from "../../model/cold-image.ts";
import { summaryBytes } from "../../model/entity-summary.ts";
import type { Eviction } from "../../replication/keys/cold.ts";
import type { RecordKind } from "../../storage/records.ts";
import {
  bytesOfEntity,
  contentsOfCommits,
  cutContents,
  cutList,
  type ImageContents,
  type ImageEntity,
} from "../partitions/image-contents.ts";
import { encodePart, type LongEntry } from "./entry-codec.ts";
import { encodeStored, type Placement } from "./stored-codec.ts";

/**
 * The target size of the parts in which a partition image (snapshot) is written to disk. A part
 * with a large commit or page can exceed this size.
 */
export const partBytes = 256 * 1024;
/** The least that an entity counts as in a part, because many small ones take long to encode. */
const entityBytesMin = 512;
/**
 * Without cold keys, only entities of these sizes, with their names, are written with summaries. One would
 * add over half to a smaller one, and a larger one may be a table whose pages must stay apart.
 */
const summarizedBytes = { min: 2 * summaryBytes, max: 60 * 1024 };

export interface LogRecord {
  readonly bytes: Chunked;
  readonly kind: RecordKind;
  readonly placements?: readonly Placement[];
}

/**
 * Cuts an entry into two or more log records, each encoded on demand.
 * @param entities the entities of the image, in place of those in `entry`
 * @param hasColdKeys whether all entities with a summary must be readable singly
 */
export function* cutIntoParts(
  entry: LongEntry,
  entities: Iterable<ImageEntity> = contentsOf(entry).entities,
  hasColdKeys = false,
): Generator<LogRecord, void> {
  // Only a full image replaces earlier records.
  const isWhole = entry.type === "image" && entry.image.from === undefined;
  const head = withContents(entry, { entities: [], log: [] });
  yield { bytes: encodePart({ type: "first", head }), kind: isWhole ? "image-begin" : "plain" };
  for (const run of runsOf(entities)) {
    const stored = run.filter((entity) => keepsSummary(entity, hasColdKeys));
    const others = run.filter((entity) => !keepsSummary(entity, hasColdKeys));
    if (stored.length > 0) yield { ...encodeStored({ type: "stored" }, stored), kind: "plain" };
    yield* middleParts(others, []);
  }
  yield* middleParts([], contentsOf(entry).log);
  yield { bytes: encodePart({ type: "last" }), kind: isWhole ? "image-end" : "plain" };
}

/** Cuts an eviction into records, each of which is valid without the others. */
export function* cutEviction({ committed, entities }: Eviction): Generator<LogRecord, void> {
  for (const run of runsOf(entities))
    yield { ...encodeStored({ type: "evicted", committed }, run), kind: "plain" };
}

/** Whether an entity of an image is written in one piece with its summary, so that a start need not decode it. */
export function keepsSummary({ name, summary, image }: ImageEntity, hasColdKeys: boolean): boolean {
  if (summary === undefined) return false;
  const bytes = name.length + byteCountOf(image);
  return hasColdKeys || (bytes >= summarizedBytes.min && bytes <= summarizedBytes.max);
}

function runsOf(entities: Iterable<ImageEntity>): Iterable<ImageEntity[]> {
  return cutList(entities, (entity) => Math.max(entityBytesMin, bytesOfEntity(entity)), partBytes);
}

function* middleParts(
  entities: Iterable<ImageEntity>,
  log: ImageContents["log"],
): Generator<LogRecord, void> {
  for (const run of cutContents(entities, log, partBytes))
    yield { bytes: encodePart({ type: "middle", ...run }), kind: "plain" };
}

export function contentsOf(entry: LongEntry): ImageContents {
  return entry.type === "image" ? entry.image : contentsOfCommits([entry.commit!]);
}

/** Replaces the entities and commits of an entry. */
export function withContents(entry: LongEntry, { entities, log }: ImageContents): LongEntry {
  if (entry.type === "position") return { ...entry, commit: log[0]?.commit };
  return { ...entry, image: { ...entry.image, entities, log } };
}
