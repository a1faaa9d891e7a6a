/**
 * The image of a partition can be larger than any message. It crosses a link in pieces, each short
 * enough to let commits of other partitions pass in between.
 *
 *   snapshot (whole) ──cut──▶ piece 0, piece 1, … piece n with the rest of the snapshot ──join──▶ snapshot (whole)
 *
 * The pieces of an image arrive in order or not at all. If one is missing, because a link broke or
 * a newer image replaced this one, the whole image counts as lost, which replication tolerates like
 * the loss of any message. A `delta` or `forked` that carries a whole entity with tables (rule 20)
 * is cut in the same way.
 */
import type { PartitionId, ProcessId } from "../../model/ids.ts";
import type {
  ImageMessage,
  ImagePiece,
  LongMessage,
  PartitionMessage,
  ReplicationMessage,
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

/**
 * The first protocol version in which one entity may be split across several messages of a
 * partition snapshot.
 */
export const cutEntitiesSince = 8;

/** Whether a message carries the image of a partition. */
function isImage(message: PartitionMessage): message is ImageMessage {
  return message.type === "snapshot" || message.type === "copy";
}

/** Whether a message may be too large to be sent in one piece. */
export function mayBeLong(message: PartitionMessage): message is LongMessage {
  if (message.type === "delta") return message.commit?.chunks !== undefined;
  if (message.type === "forked") return message.commits.some(({ chunks }) => chunks !== undefined);
  return isImage(message);
}

/**
 * Cuts a message into pieces, unless it fits into `pieceBytes`.
 * @param image a number that identifies this image among the sender's
 * @param cutsEntities whether the receiver supports entities that are split across pieces
 */
export function cutImage(
  message: LongMessage,
  image: number,
  pieceBytes: number,
  cutsEntities = true,
): readonly (LongMessage | ImagePiece)[] {
  const { entities, log } = contentsOf(message);
  if (imageBytes({ entities, log }) <= pieceBytes) return [message];
  const contents = [
    ...cutContents(entities, log, pieceBytes, cutsEntities ? pieceBytes : Infinity),
  ];
  const rest = withContents(message, { entities: [], log: [] });
  return contents.map((content, index) => ({
    type: "piece",
    image,
    index,
    ...content,
    rest: index === contents.length - 1 ? rest : undefined,
  }));
}

type Entry = ReplicationMessage["entries"][number];

/** An image of which some pieces have arrived. */
interface Begun {
  readonly image: number;
  readonly contents: JoinedContents;
  pieceCount: number;
}

/** Reassembles images that other processes send in pieces. */
export class ImageAssembly {
  readonly #begun = new Map<ProcessId, Map<PartitionId, Begun>>();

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

  #add(from: ProcessId, partition: PartitionId, piece: ImagePiece): LongMessage | undefined {
    const { image, index, rest } = piece;
    if (index === 0)
      this.#keep(from, partition, { image, contents: new JoinedContents(), pieceCount: 0 });
    const begun = this.#begun.get(from)?.get(partition);
    if (begun?.image !== image || begun.pieceCount !== index || index >= imagePiecesMax) {
      this.#forget(from, partition);
      return undefined;
    }
    begun.contents.add(piece);
    begun.pieceCount += 1;
    if (rest === undefined) return undefined;
    this.#forget(from, partition);
    return withContents(rest, begun.contents);
  }

  #keep(from: ProcessId, partition: PartitionId, begun: Begun): void {
    const ofProcess = this.#begun.get(from);
    if (ofProcess === undefined) this.#begun.set(from, new Map([[partition, begun]]));
    else ofProcess.set(partition, begun);
  }

  #forget(from: ProcessId, partition: PartitionId): void {
    const ofProcess = this.#begun.get(from);
    ofProcess?.delete(partition);
    if (ofProcess?.size === 0) this.#begun.delete(from);
  }
}

function contentsOf(message: LongMessage): ImageContents {
  if (isImage(message)) return message.copy;
  return contentsOfCommits(message.type === "forked" ? message.commits : [message.commit!]);
}

function withContents(message: LongMessage, { entities, log }: ImageContents): LongMessage {
  if (isImage(message)) return { ...message, copy: { ...message.copy, entities, log } };
  const commits = log.map(({ commit }) => commit);
  return message.type === "forked" ? { ...message, commits } : { ...message, commit: commits[0] };
}
