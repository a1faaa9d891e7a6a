/**
 * The path of an ask, by which its key recognizes it when the asking handler runs again.
 *
 * Its *position* counts the handler's asks: `2.1` is the first ask nested in the second. That is not
 * enough, because another run may make the same asks in another order: parallel work goes on as answers
 * arrive. So the path also says what is asked, and that is what a record is found by.
 *
 *     /parent/digest/repeat/ordinal/position/rank
 *
 * The path of its record lacks the rank. The calls within a transaction use the position alone.
 */
import type { CallMetadata } from "../../model/call-metadata.ts";

export interface AskPath {
  readonly position: string;
  /** Identifies the asking call, unless that is the root call. */
  readonly parent: string;
  /** The `callDigest` of the ask, as text. */
  readonly digest: string;
  /** Counts the run's asks of this key that have this digest, from 1. */
  readonly repeat: number;
  /** Counts the run's asks of this key, from 1. */
  readonly ordinal: number;
  /**
   * The ordinal without the asks that have failed. A key with this many records of the parent has one
   * that the run has not repeated. It is 0 if the ask is to run regardless of such records.
   */
  readonly rank: number;
}

/** Begins every full path, of an ask or of its record. */
export const askPrefix = "/";

export function pathOf({ position, parent, digest, repeat, ordinal, rank }: AskPath): string {
  return `/${parent}/${digest}/${repeat}/${ordinal}/${position}/${rank}`;
}

export function hasFullPath({ path, chain }: CallMetadata): boolean {
  return path.startsWith(askPrefix) && chain.length > 0;
}

/** Reads a full path. That of a record gives the rank 0. */
export function parseAskPath(path: string): AskPath {
  const [, parent = "", digest = "", repeat, ordinal, position = "", rank = 0] = path.split("/");
  return {
    position,
    parent,
    digest,
    repeat: Number(repeat),
    ordinal: Number(ordinal),
    rank: Number(rank),
  };
}

/** Writes a digest in two halves, because turning a large number into text is slow. */
export function digestText(digest: number): string {
  return `${Math.floor(digest / 2 ** 27).toString(32)}_${(digest % 2 ** 27).toString(32)}`;
}

/** Begins the paths of the records of all asks that one call has made. */
export function siblingPrefix({ parent }: AskPath): string {
  return `/${parent}/`;
}

/** Is the same in every run that makes the ask, and begins the path of its record. */
export function identityOf({ parent, digest, repeat }: AskPath): string {
  return `/${parent}/${digest}/${repeat}/`;
}

export function recordPathOf(fullPath: string): string {
  return fullPath.slice(0, fullPath.lastIndexOf("/"));
}
