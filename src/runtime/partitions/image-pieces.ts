/**
 * The image of a partition can be larger than any message. It crosses a link in pieces, each short
 * enough to let commits of other partitions pass in between.
 *
 *   snapshot (whole) ──cut──▶ piece 0, piece 1, … piece n with the rest of the snapshot ──join──▶ snapshot (whole)
 *
 * The pieces of an image arrive in order or not at all. If one is missing, because a link broke or
 * a newer image replaced this one, the whole image counts as lost, which replication tolerates like
 * the loss of any message. A `delta` that carries a whole entity with tables
 * is cut in the same way.
 */
import type { Chunked } from "../../model/chunked.ts";
import { bytesOf, isCold } from "../../model/cold-image.ts";
import type { EntitySummary } from "../../model/entity-summary.ts";
import type { EntityName, PartitionId, ProcessId } from "../../model/ids.ts";
import type {
  ImageBulk,
  ImageEntity,
  ImageMessage,
  ImagePiece,
  LongMessage,
  PartitionMessage,
} from "../../wire/replication-messages.ts";
import {
  contentsOfCommits,
  cutContents,
  imageBytes,
  JoinedContents,
  type ImageContents,
} from "./image-contents.ts";

/** The approximate size of the pieces in which a partition image is sent. */
export const imagePieceBytes = 64 * 1024;
/** The maximum number of pieces in one image. More would mean a faulty sender. */
const imagePiecesMax = 65_536;

/** Whether a message carries the image of a partition. */
function isImage(message: PartitionMessage): message is ImageMessage {
  return message.type === "snapshot" || message.type === "copy";
}

/** Whether a message may be too large to be sent in one piece. */
export function mayBeLong(message: PartitionMessage): message is LongMessage {
  if (message.type === "delta") return message.commit?.chunks !== undefined;
  return isImage(message);
}

export function fitsOnePiece(message: LongMessage, pieceBytes: number): boolean {
  return imageBytes(contentsOf(message)) <= pieceBytes;
}

/** Whether a message may have entities whose bytes are still to be read from the log. */
export function hasCold(message: LongMessage): boolean {
  const { entities, bulk } = contentsOf(message);
  return bulk !== undefined || entities.some(({ image }) => isCold(image));
}

/**
 * Cuts a message into pieces on demand. Cold entities are read as their pieces come up.
 * @param image a number that identifies this image among the sender's
 */
export function* cutImage(
  message: LongMessage,
  image: number,
  pieceBytes: number,
): Generator<ImagePiece, undefined> {
  const contents = contentsOf(message);
  const [entities, log] = [entitiesOf(contents), contents.log];
  const nothing: ImageContents = { entities: [], log: [] };
  let index = 0;
  let last = nothing;
  for (const run of cutContents(entities, log, pieceBytes)) {
    if (last !== nothing) yield { type: "piece", image, index: index++, ...last, rest: undefined };
    last = run;
  }
  yield { type: "piece", image, index, ...last, rest: withContents(message, nothing) };
}

function* entitiesOf({ entities, bulk }: ImageContents): Generator<ImageEntity> {
  yield* entities;
  for (const { name, image } of bulk?.entities() ?? []) yield { name, image };
}

interface Entry {
  readonly partition: PartitionId;
  readonly message: PartitionMessage | ImagePiece;
}

/** Returns the summary of an entity that may be installed packed, and otherwise `undefined`. */
type Summarize = (name: EntityName, image: Chunked) => EntitySummary | undefined;

/** Where the entities of a large image are kept as they arrive. */
interface Bulks {
  /** How many entities an image has before it needs a bulk. */
  readonly sliceKeys: number;
  create(): ImageBulk & { add(entity: ImageEntity): boolean };
}

/** An image of which some pieces have arrived. */
interface Begun {
  readonly partition: PartitionId;
  readonly image: number;
  readonly contents: JoinedContents;
  pieceCount: number;
  summarizedCount: number;
  bulk?: ReturnType<Bulks["create"]>;
}

/**
 * Reassembles images that other processes send in pieces. Each entity is summarized as it arrives,
 * because decoding them all at the end would block the event loop.
 */
export class ImageAssembly {
  /** The unfinished image of each sender. A process sends one image after the other. */
  readonly #begun = new Map<ProcessId, Begun>();
  readonly #summarize: Summarize | undefined;
  readonly #bulks: Bulks | undefined;

  constructor(summarize?: Summarize, bulks?: Bulks) {
    this.#bulks = bulks;
    this.#summarize = summarize;
  }

  /**
   * Collects the pieces of an image, and returns the whole image with the last piece. Other
   * messages pass through unchanged.
   */
  take(from: ProcessId, { partition, message }: Entry): PartitionMessage | undefined {
    if (message.type === "piece") return this.#add(from, partition, message);
    // A whole image means that the sender has abandoned any unfinished one.
    if (isImage(message) && this.#begun.get(from)?.partition === partition) this.drop(from);
    return message;
  }

  /** Discards the partly received image from a process whose link has closed. */
  drop(from: ProcessId): void {
    this.#begun.delete(from);
  }

  #add(from: ProcessId, partition: PartitionId, piece: ImagePiece): LongMessage | undefined {
    const { image, index, rest } = piece;
    if (index === 0) {
      const counts = { pieceCount: 0, summarizedCount: 0 };
      this.#begun.set(from, { partition, image, contents: new JoinedContents(), ...counts });
    }
    const begun = this.#begun.get(from);
    if (begun?.image !== image || begun.pieceCount !== index || index >= imagePiecesMax) {
      this.drop(from);
      return undefined;
    }
    begun.contents.add(piece);
    begun.pieceCount += 1;
    // The last entity may continue in the next piece.
    this.#summarizeUpTo(begun, begun.contents.entities.length - (rest === undefined ? 1 : 0));
    if (rest === undefined) return undefined;
    this.drop(from);
    const { entities, log } = begun.contents;
    return withContents(rest, { entities, log, ...(begun.bulk && { bulk: begun.bulk }) });
  }

  #summarizeUpTo(begun: Begun, count: number): void {
    const { entities } = begun.contents;
    const bulks = this.#bulks;
    const unfinished = entities.splice(Math.max(count, begun.summarizedCount));
    for (const { name, image } of entities.splice(begun.summarizedCount)) {
      const summary = this.#summarize?.(name, bytesOf(image));
      const entity = summary === undefined ? { name, image } : { name, image, summary };
      const isLarge = bulks !== undefined && entities.length >= bulks.sliceKeys;
      if (!isLarge || !(begun.bulk ??= bulks.create()).add(entity)) entities.push(entity);
    }
    begun.summarizedCount = entities.length;
    entities.push(...unfinished);
  }
}

export function contentsOf(message: LongMessage): ImageContents {
  if (isImage(message)) return message.copy;
  return contentsOfCommits([message.commit!]);
}

function withContents(message: LongMessage, contents: ImageContents): LongMessage {
  if (isImage(message)) {
    const { bulk: _, ...head } = message.copy;
    return { ...message, copy: { ...head, ...contents } };
  }
  return { ...message, commit: contents.log[0]?.commit };
}
