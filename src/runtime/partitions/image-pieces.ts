/**
 * The image of a partition can be larger than any message. It crosses a link in pieces, each short
 * enough to let commits of other partitions pass in between.
 *
 *   snapshot (whole) ──cut──▶ piece 0, piece 1, … piece n with the rest of the snapshot ──join──▶ snapshot (whole)
 *
 * The pieces of an image arrive in order or not at all. If one is missing, because a link broke or
 * a newer image replaced this one, the whole image counts as lost, which replication tolerates like
 * the loss of any message. An entity that is longer than a piece is cut into several consecutive
 * ones with the same name.
 */
import { concatBytes } from "../../codec/concat-bytes.ts";
import type { PartitionId, ProcessId } from "../../model/ids.ts";
import type {
  CopyImage,
  ImageMessage,
  ImagePiece,
  PartitionMessage,
  ReplicationMessage,
} from "../../wire/replication-messages.ts";

/** The approximate size of the pieces in which a partition image is sent. */
export const imagePieceBytes = 64 * 1024;
/** The maximum number of pieces in one image. More would mean a faulty sender. */
const imagePiecesMax = 65_536;
/** The estimated encoding overhead of one entity or commit. */
const itemBytes = 32;

/**
 * The first protocol version in which one entity may be split across several messages of a
 * partition snapshot.
 */
export const cutEntitiesSince = 8;

/** Whether a message carries the image of a partition. */
export function isImage(message: PartitionMessage): message is ImageMessage {
  return message.type === "snapshot" || message.type === "copy";
}

/** Estimates the encoded size of a partition image. */
export function imageBytes({ entities, log }: Pick<CopyImage, "entities" | "log">): number {
  let bytes = 0;
  for (const entity of entities) bytes += bytesOfEntity(entity);
  for (const commit of log) bytes += bytesOfCommit(commit);
  return bytes;
}

/**
 * Cuts an image message into pieces, unless it fits into `pieceBytes`.
 * @param image a number that identifies this image among the sender's
 * @param cutsEntities whether the receiver supports entities that are split across pieces
 */
export function cutImage(
  message: ImageMessage,
  image: number,
  pieceBytes: number,
  cutsEntities = true,
): readonly (ImageMessage | ImagePiece)[] {
  const { entities, log } = message.copy;
  if (imageBytes(message.copy) <= pieceBytes) return [message];
  const parts = cutsEntities
    ? entities.flatMap((entity) => cutEntity(entity, pieceBytes))
    : entities;
  const entityRuns = [...cutList(parts, bytesOfEntity, pieceBytes)];
  const logRuns = [...cutList(log, bytesOfCommit, pieceBytes)];
  const contents = [
    ...entityRuns.map((run) => ({ entities: run, log: [] })),
    ...logRuns.map((run) => ({ entities: [], log: run })),
  ];
  const rest: ImageMessage = { ...message, copy: { ...message.copy, entities: [], log: [] } };
  return contents.map((content, index) => ({
    type: "piece",
    image,
    index,
    ...content,
    rest: index === contents.length - 1 ? rest : undefined,
  }));
}

type Entry = ReplicationMessage["entries"][number];
export type ImageEntity = CopyImage["entities"][number];

/** Reassembles images that other processes send in pieces. */
export class ImageAssembly {
  readonly #begun = new Map<ProcessId, Map<PartitionId, ImagePiece[]>>();

  /**
   * Collects the pieces of an image, and returns the whole image with the last piece. Other
   * messages pass through unchanged.
   */
  take(from: ProcessId, { partition, message }: Entry): PartitionMessage | undefined {
    if (message.type === "piece") return this.#add(from, partition, message);
    // A whole image means that the sender has abandoned any unfinished one.
    if (isImage(message)) this.#forget(from, partition);
    return message;
  }

  /** Discards the partly received images from a process whose link has closed. */
  drop(from: ProcessId): void {
    this.#begun.delete(from);
  }

  #add(from: ProcessId, partition: PartitionId, piece: ImagePiece): ImageMessage | undefined {
    const known = this.#begun.get(from)?.get(partition) ?? [];
    const goesOn = known.length === piece.index && (known[0]?.image ?? piece.image) === piece.image;
    const pieces = goesOn ? known : [];
    if (pieces.length !== piece.index || piece.index >= imagePiecesMax) {
      this.#forget(from, partition);
      return undefined;
    }
    pieces.push(piece);
    if (piece.rest === undefined) {
      this.#keep(from, partition, pieces);
      return undefined;
    }
    this.#forget(from, partition);
    const { copy } = piece.rest;
    const entities = joinEntities(pieces.flatMap((one) => one.entities));
    const log = pieces.flatMap((one) => one.log);
    return { ...piece.rest, copy: { ...copy, entities, log } };
  }

  #keep(from: ProcessId, partition: PartitionId, pieces: ImagePiece[]): void {
    const ofProcess = this.#begun.get(from);
    if (ofProcess === undefined) this.#begun.set(from, new Map([[partition, pieces]]));
    else ofProcess.set(partition, pieces);
  }

  #forget(from: ProcessId, partition: PartitionId): void {
    const ofProcess = this.#begun.get(from);
    ofProcess?.delete(partition);
    if (ofProcess?.size === 0) this.#begun.delete(from);
  }
}

/** Cuts an entity into parts of the same name, each of at most `most` bytes. */
export function cutEntity({ name, image }: ImageEntity, most: number): readonly ImageEntity[] {
  const parts: ImageEntity[] = [];
  for (let from = 0; from === 0 || from < image.byteLength; from += most) {
    parts.push({ name, image: image.subarray(from, from + most) });
  }
  return parts;
}

/**
 * Rejoins entities that were cut into parts. An image contains each entity once, so consecutive
 * parts with the same name belong together.
 */
export function joinEntities(parts: readonly ImageEntity[]): readonly ImageEntity[] {
  const entities: ImageEntity[] = [];
  for (let from = 0, to = 0; from < parts.length; from = to) {
    const first = parts[from]!;
    while (to < parts.length && parts[to]!.name === first.name) to += 1;
    entities.push(to - from === 1 ? first : joinParts(first.name, parts.slice(from, to)));
  }
  return entities;
}

function joinParts(name: string, parts: readonly ImageEntity[]): ImageEntity {
  return { name, image: concatBytes(parts.map(({ image }) => image)) };
}

/**
 * Groups consecutive items into batches of at most `most` bytes. A larger item gets a batch of its
 * own.
 */
export function* cutList<T>(
  items: Iterable<T>,
  bytesOf: (item: T) => number,
  most: number,
): Generator<T[]> {
  let run: T[] = [];
  let bytes = 0;
  for (const item of items) {
    const own = bytesOf(item);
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

export function bytesOfEntity({ name, image }: ImageEntity): number {
  return itemBytes + name.length + image.byteLength;
}

export function bytesOfCommit({ commit }: CopyImage["log"][number]): number {
  return itemBytes + commit.entity.length + commit.delta.byteLength;
}
