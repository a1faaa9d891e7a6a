/**
 * The path of an ask, by which its key recognizes it when the asking handler runs again.
 *
 * Its *position* counts the handler's asks: `2.1` is the first ask nested in the second. That is not
 * enough, because another run may make the same asks in another order: parallel work goes on as answers
 * arrive. So the path also says what is asked, and that is what a record is found by.
 *
 *     an ask       position/parent/digest/repeat/ordinal/rank
 *     its record   /parent/digest/repeat/ordinal/position
 *
 * Nodes of 0.6.0 and the calls within a transaction use the position alone.
 */
import type { CallMetadata } from "../../model/call-metadata.ts";

export interface AskPath {
  readonly position: string;
  /** Identifies the asking call, unless that is the root call. */
  readonly parent: string;
  /** The `callDigest` of the ask, in base 36. */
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

const askPattern = /^([\d.]+)\/(\w*)\/(\w+)\/(\d+)\/(\d+)\/(\d+)$/;

export function pathOf({ position, parent, digest, repeat, ordinal, rank }: AskPath): string {
  return `${position}/${parent}/${digest}/${repeat}/${ordinal}/${rank}`;
}

/** Returns `undefined` for a root call, and for an ask that has a position alone. */
export function parseAskPath({ path, chain }: CallMetadata): AskPath | undefined {
  const match = chain.length === 0 ? null : askPattern.exec(path);
  if (match === null) return undefined;
  return {
    position: match[1]!,
    parent: match[2]!,
    digest: match[3]!,
    repeat: Number(match[4]),
    ordinal: Number(match[5]),
    rank: Number(match[6]),
  };
}

/** Begins the paths of the records of all asks that have more than a position. */
export const askPrefix = "/";

/** Begins the paths of the records of all asks that one call has made. */
export function siblingPrefix({ parent }: AskPath): string {
  return `/${parent}/`;
}

/** Is the same in every run that makes the ask, and begins the path of its record. */
export function identityOf({ parent, digest, repeat }: AskPath): string {
  return `/${parent}/${digest}/${repeat}/`;
}

export function recordPathOf(ask: AskPath): string {
  return `${identityOf(ask)}${ask.ordinal}/${ask.position}`;
}

/** Returns `undefined` for the record of a call that has a position alone. */
export function parseRecordPath(path: string): Omit<AskPath, "rank"> | undefined {
  if (!path.startsWith(askPrefix)) return undefined;
  const [, parent = "", digest = "", repeat, ordinal, position = ""] = path.split("/");
  return { position, parent, digest, repeat: Number(repeat), ordinal: Number(ordinal) };
}
