import type { HybridTime } from "./time.ts";

/**
 * What a node knows of a packed or cold entity without decoding it. It depends only on the entity's
 * contents, never on the deployed code. Times are cluster milliseconds, unless typed otherwise.
 */
export interface EntitySummary {
  readonly digest: number;
  /** The entity's `stateHash` at every watermark from `hashFrom` on; `NaN` if it is unknown. */
  readonly hash: number;
  /** The least watermark at which all of the entity's call records have expired. */
  readonly hashFrom: number;
  readonly stateBytes: number;
  readonly feedBytes: number;
  /** When the entity expires; `Infinity` for never. */
  readonly expireAt: number;
  /** When a commit marked the entity as expired; 0 if none has. */
  readonly lapsedAt: HybridTime;
  /** When the next timer, sleeping task or expiry is due; `Infinity` if there is none. */
  readonly wakeAt: number;
  /** When the entity was deleted; `Infinity` if it was not, or is still needed. */
  readonly reapableAfter: HybridTime;
  /** The number of timers that are due before the entity expires. */
  readonly timerCount: number;
  readonly eventCount: number;
  readonly missedEventCount: number;
  /** When the oldest event in the feed was emitted; `Infinity` if there is none. */
  readonly oldestEventAt: HybridTime;
  readonly isDeleted: boolean;
  /** Whether the entity has sleeping, waiting or failed tasks. */
  readonly hasTasks: boolean;
  /** Whether the entity keeps failed sends for an operator. */
  readonly hasFailedSends: boolean;
  readonly hasPendingSends: boolean;
  /** Whether a restore or an import has yet to fill the entity. */
  readonly isReserved: boolean;
}

/** The summary of an entity that holds nothing. Most entities differ from it in few fields. */
export const blankSummary: EntitySummary = {
  digest: 0,
  hash: 0,
  hashFrom: 0,
  stateBytes: 0,
  feedBytes: 0,
  expireAt: Infinity,
  lapsedAt: 0,
  wakeAt: Infinity,
  reapableAfter: Infinity,
  timerCount: 0,
  eventCount: 0,
  missedEventCount: 0,
  oldestEventAt: Infinity,
  isDeleted: false,
  hasTasks: false,
  hasFailedSends: false,
  hasPendingSends: false,
  isReserved: false,
};

/** The size of an encoded summary. The encoding is a stored format. */
export const summaryBytes = 75;

const flags = {
  isDeleted: 1,
  hasTasks: 2,
  hasFailedSends: 4,
  hasPendingSends: 8,
  isReserved: 16,
} as const;

export function writeSummary(view: DataView, at: number, summary: EntitySummary): void {
  const { isDeleted } = summary;
  view.setFloat64(at, summary.digest, true);
  view.setFloat64(at + 8, summary.hash, true);
  view.setFloat64(at + 16, summary.hashFrom, true);
  view.setFloat64(at + 24, summary.expireAt, true);
  view.setFloat64(at + 32, summary.wakeAt, true);
  // A deleted entity has no expiry, so these two times share a field.
  view.setFloat64(at + 40, isDeleted ? summary.reapableAfter : summary.lapsedAt, true);
  view.setFloat64(at + 48, summary.oldestEventAt, true);
  view.setUint32(at + 56, summary.stateBytes, true);
  view.setUint32(at + 60, summary.feedBytes, true);
  view.setUint32(at + 64, summary.eventCount, true);
  view.setUint32(at + 68, Math.min(summary.missedEventCount, 0xffff_ffff), true);
  view.setUint16(at + 72, summary.timerCount, true);
  view.setUint8(
    at + 74,
    (isDeleted ? flags.isDeleted : 0) |
      (summary.hasTasks ? flags.hasTasks : 0) |
      (summary.hasFailedSends ? flags.hasFailedSends : 0) |
      (summary.hasPendingSends ? flags.hasPendingSends : 0) |
      (summary.isReserved ? flags.isReserved : 0),
  );
}

export function readSummary(view: DataView, at: number): EntitySummary {
  const bits = view.getUint8(at + 74);
  const isDeleted = (bits & flags.isDeleted) !== 0;
  const endedAt = view.getFloat64(at + 40, true);
  return {
    digest: view.getFloat64(at, true),
    hash: view.getFloat64(at + 8, true),
    hashFrom: view.getFloat64(at + 16, true),
    stateBytes: view.getUint32(at + 56, true),
    feedBytes: view.getUint32(at + 60, true),
    expireAt: view.getFloat64(at + 24, true),
    lapsedAt: isDeleted ? 0 : endedAt,
    wakeAt: view.getFloat64(at + 32, true),
    // Versions up to 0.8.0 have stored a time even for a key with refused sends.
    reapableAfter: isDeleted && (bits & flags.hasFailedSends) === 0 ? endedAt : Infinity,
    timerCount: view.getUint16(at + 72, true),
    eventCount: view.getUint32(at + 64, true),
    missedEventCount: view.getUint32(at + 68, true),
    oldestEventAt: view.getFloat64(at + 48, true),
    isDeleted,
    hasTasks: (bits & flags.hasTasks) !== 0,
    hasFailedSends: (bits & flags.hasFailedSends) !== 0,
    hasPendingSends: (bits & flags.hasPendingSends) !== 0,
    isReserved: (bits & flags.isReserved) !== 0,
  };
}
