/**
 * Cuts the entities and commits of an image into runs that fit a message or a log record, and joins
 * them again. A long entity becomes consecutive entities of the same name, and a commit in chunks
 * is followed by commits of kind `continued`.
 *
 * The pages of a table stay separate chunks all the way, so no step copies a whole entity.
 */
import { chunksOf, type Chunked } from "../../model/chunked.ts";
import { byteCountOf, bytesOf } from "../../model/cold-image.ts";
import type { Commit, CopyImage, LogEntry } from "../../wire/replication-messages.ts";
import { deltaBytesOf, withDelta } from "../../wire/transaction.ts";

export type ImageContents = Pick<CopyImage, "entities" | "log" | "bulk">;
export type ImageEntity = CopyImage["entities"][number];

/** The estimated encoding overhead of one entity or commit. */
const itemBytes = 32;
/** The assumed size of an entity that is not encoded yet. */
const bulkEntityBytes = 256;
/** Chunks up to this size are not cut, so that even a page with one huge row arrives whole. */
const chunkBytesMax = 2 * 1024 * 1024;

/** Cuts entities and a log into runs of about `runBytes`, on demand. */
export function* cutContents(
  entities: Iterable<ImageEntity>,
  log: readonly LogEntry[],
  runBytes: number,
): Generator<ImageContents> {
  for (const run of cutList(cutEntities(entities, runBytes), bytesOfEntity, runBytes))
    yield { entities: run, log: [] };
  for (const run of cutList(log.flatMap(cutCommit), bytesOfCommit, runBytes))
    yield { entities: [], log: run };
}

/** Joins the runs of `cutContents` as they arrive. */
export class JoinedContents implements ImageContents {
  readonly entities: ImageEntity[] = [];
  readonly log: LogEntry[] = [];
  /** The chunks of the last entity or commit that was continued. */
  #chunks: Uint8Array[] = [];

  add({ entities, log }: ImageContents): void {
    for (const entity of entities) {
      const { name, image } = entity;
      const begun = this.entities.at(-1)?.name === name ? this.entities.pop() : undefined;
      this.entities.push(
        begun ? { ...begun, image: this.#extend(bytesOf(begun.image), bytesOf(image)) } : entity,
      );
    }
    for (const entry of log) {
      const begun = entry.commit.kind === "continued" ? this.log.pop() : undefined;
      this.log.push(begun ? this.#continue(begun, entry.commit) : entry);
    }
  }

  #continue({ position, commit }: LogEntry, { delta }: Commit): LogEntry {
    const chunks = this.#extend(commit.chunks ?? commit.delta, delta);
    return { position, commit: withDelta(commit, chunks) };
  }

  #extend(begun: Chunked, more: Chunked): Chunked {
    if (begun !== this.#chunks) this.#chunks = [...chunksOf(begun)];
    // A page needs memory of its own. Copying it now spreads that work over the transfer.
    for (const chunk of chunksOf(more)) this.#chunks.push(new Uint8Array(chunk));
    return this.#chunks;
  }
}

/** Wraps commits that belong to no image, so that they can be cut like the log of one. */
export function contentsOfCommits(commits: readonly Commit[]): ImageContents {
  return { entities: [], log: commits.map((commit) => ({ position: 0, commit })) };
}

/** Estimates the encoded size of a partition image. */
export function imageBytes({ entities, log, bulk }: ImageContents): number {
  let bytes = (bulk?.count ?? 0) * bulkEntityBytes;
  for (const entity of entities) bytes += bytesOfEntity(entity);
  for (const commit of log) bytes += bytesOfCommit(commit);
  return bytes;
}

export function bytesOfEntity({ name, image }: ImageEntity): number {
  return itemBytes + name.length + byteCountOf(image);
}

function bytesOfCommit({ commit }: LogEntry): number {
  return itemBytes + commit.entity.length + deltaBytesOf(commit);
}

function* cutEntities(entities: Iterable<ImageEntity>, most: number): Generator<ImageEntity> {
  for (const entity of entities) {
    const image = bytesOf(entity.image);
    for (const slice of slicesOf(image, image instanceof Uint8Array ? most : chunkBytesMax))
      yield { ...entity, image: slice };
  }
}

function cutCommit(entry: LogEntry): readonly LogEntry[] {
  const { entity, writer, sequence, chunks } = entry.commit;
  if (chunks === undefined) return [entry];
  return slicesOf(chunks, chunkBytesMax).map((delta, index) => ({
    position: entry.position,
    commit: { entity, writer, sequence, delta, kind: index === 0 ? "whole" : "continued" },
  }));
}

function slicesOf(bytes: Chunked, most: number): readonly Uint8Array[] {
  const slices = [];
  for (const chunk of chunksOf(bytes)) {
    if (chunk.length <= most) slices.push(chunk);
    else for (let at = 0; at < chunk.length; at += most) slices.push(chunk.subarray(at, at + most));
  }
  return slices;
}

/**
 * Groups consecutive items into batches of at most `most` bytes. A larger item gets a batch of its
 * own.
 */
export function* cutList<T>(
  items: Iterable<T>,
  sizeOf: (item: T) => number,
  most: number,
): Generator<T[]> {
  let run: T[] = [];
  let bytes = 0;
  for (const item of items) {
    const own = sizeOf(item);
    if (run.length > 0 && bytes + own > most) {
      yield run;
      run = [];
      bytes = 0;
    }
    run.push(item);
    bytes += own;
  }
  if (run.length > 0) yield run;
}
