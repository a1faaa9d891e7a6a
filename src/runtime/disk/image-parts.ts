/**
 * Splits a partition image, an eviction or a `whole` commit into several records of the disk log.
 */
import type { Chunked } from "../../model/chunked.ts";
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
import { encodeStored, type Placement, type StoredHead } from "./stored-codec.ts";

/**
 * The target size of the parts in which a partition image (snapshot) is written to disk. A part
 * with a large commit or page can exceed this size.
 */
export const partBytes = 256 * 1024;
/** The least that an entity counts as in a part, because many small ones take long to encode. */
const entityBytesMin = 512;

export interface LogRecord {
  readonly bytes: Chunked;
  readonly kind: RecordKind;
  readonly placements?: readonly Placement[];
}

/**
 * Cuts an entry into two or more log records, each encoded on demand.
 * @param entities the entities of the image, in place of those in `entry`
 * @param mayGoCold whether entities with a summary are written so that they can be read singly
 */
export function* cutIntoParts(
  entry: LongEntry,
  entities: Iterable<ImageEntity> = contentsOf(entry).entities,
  mayGoCold = false,
): Generator<LogRecord, void> {
  // Only a full image replaces earlier records.
  const isWhole = entry.type === "image" && entry.image.from === undefined;
  const head = withContents(entry, { entities: [], log: [] });
  yield { bytes: encodePart({ type: "first", head }), kind: isWhole ? "image-begin" : "plain" };
  for (const run of runsOf(entities))
    yield* mayGoCold ? storedParts({ type: "stored" }, run) : middleParts(run, []);
  yield* middleParts([], contentsOf(entry).log);
  yield { bytes: encodePart({ type: "last" }), kind: isWhole ? "image-end" : "plain" };
}

/** Cuts an eviction into records, each of which is valid without the others. */
export function* cutEviction({ committed, entities }: Eviction): Generator<LogRecord, void> {
  for (const run of runsOf(entities)) yield* storedParts({ type: "evicted", committed }, run);
}

function runsOf(entities: Iterable<ImageEntity>): Iterable<ImageEntity[]> {
  return cutList(entities, (entity) => Math.max(entityBytesMin, bytesOfEntity(entity)), partBytes);
}

/** Entities with a summary are never split. The others become ordinary parts. */
function* storedParts(head: StoredHead, run: readonly ImageEntity[]): Generator<LogRecord, void> {
  const stored = run.filter(({ summary }) => summary !== undefined);
  const others = run.filter(({ summary }) => summary === undefined);
  if (stored.length > 0) yield { ...encodeStored(head, stored), kind: "plain" };
  yield* middleParts(others, []);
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
