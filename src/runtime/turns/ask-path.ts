/**
 * The path of an ask, by which its key recognizes it when the asking handler runs again.
 *
 *     /parent/digest/repeat/ordinal/position/rank/runAt
 *
 * The first three parts say what is asked, and a record is found by them. The path of that record ends
 * with the position.
 */
import type { CallMetadata } from "../../model/call-metadata.ts";
import type { HybridTime } from "../../model/time.ts";

export interface AskPath {
  /**
   * Counts the handler's asks: `2.1` is the first ask nested in the second. It is `noPosition` unless the
   * call's id is made from it (`context/earlier-ids.ts`).
   */
  readonly position: string;
  /** Identifies the asking call, unless that is the root call. */
  readonly parent: string;
  /** The `callDigest` of the ask, as text. */
  readonly digest: string;
  /** Tells apart the asks of this key that have this digest (`context/journal/step-names.ts`). */
  readonly repeat: number;
  /** Counts the run's asks of this key, from 1. */
  readonly ordinal: number;
  /**
   * The ordinal without the asks that left no record. A key with this many records of the parent has one
   * that the run has not repeated. It is 0 if the ask is to run regardless of such records.
   */
  readonly rank: number;
  /**
   * When the asking run began. If it is 0, and left out of the path, that run keeps no journal of its
   * answers, so the key must record each of them.
   */
  readonly runAt: HybridTime;
}

/** Begins every full path, of an ask or of its record. */
export const askPrefix = "/";

export const noPosition = "-";

export function pathOf(path: AskPath): string {
  const start = `${recordPathOf(path)}/${path.rank}`;
  return path.runAt === 0 ? start : `${start}/${numberText(path.runAt)}`;
}

export function recordPathOf({ position, parent, digest, repeat, ordinal }: AskPath): string {
  return `/${parent}/${digest}/${repeat}/${ordinal}/${position}`;
}

export function hasFullPath({ path, chain }: CallMetadata): boolean {
  return path.startsWith(askPrefix) && chain.length > 0;
}

/** Reads a full path. That of a record gives the rank 0. */
export function parseAskPath(path: string): AskPath {
  const [, parent = "", digest = "", repeat, ordinal, position = "", rank = 0, runAt] =
    path.split("/");
  return {
    position,
    parent,
    digest,
    repeat: Number(repeat),
    ordinal: Number(ordinal),
    rank: Number(rank),
    runAt: runAt === undefined ? 0 : numberOf(runAt),
  };
}

/** Writes a digest or a time in two halves, because turning a large number into text is slow. */
export function numberText(number: number): string {
  return `${Math.floor(number / 2 ** 27).toString(32)}_${(number % 2 ** 27).toString(32)}`;
}

export function numberOf(text: string): number {
  return parseInt(text, 32) * 2 ** 27 + parseInt(text.slice(text.indexOf("_") + 1), 32);
}

/** Begins the paths of the records of all asks that one call has made. */
export function siblingPrefix({ parent }: AskPath): string {
  return `/${parent}/`;
}

/** Is the same in every run that makes the ask, and begins the path of its record. */
export function identityOf({ parent, digest, repeat }: AskPath): string {
  return `/${parent}/${digest}/${repeat}/`;
}
