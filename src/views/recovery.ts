/** What `forget` has done about the partitions that have lost all their owners, and its words. */
import { counted } from "./wording.ts";

/** A number of sends and events, and the functions that get them. */
export interface Deliveries {
  readonly count: number;
  readonly functions: readonly string[];
}

export interface Recovery {
  /** The number of partitions that have begun anew. */
  readonly refoundedCount: number;
  /** The time of the instant that they were loaded from. Absent if they began empty. */
  readonly savedAt?: string | undefined;
  readonly keyCount: number;
  /** The number of sends and events that may have arrived before, and are now listed as failed sends. */
  readonly doubtfulSendCount: number;
  /** The sends and events that may have arrived before too, but found no room there, and are delivered. */
  readonly overflow?: Deliveries;
  /** The number of unique values that two keys now have, and descriptions of the first few. */
  readonly duplicateCount: number;
  readonly duplicates: readonly string[];
  /** The numbers of the earlier releases whose code is lost. */
  readonly lostReleases?: readonly number[];
  /** The number of partitions that still have no owner. */
  readonly lostCount: number;
  /** The nodes that may hold those, and have not been forgotten. */
  readonly awaited: readonly string[];
  /** Whether nothing can be loaded, so that only `--start-empty` helps. */
  readonly needsConsent: boolean;
  readonly problem?: string | undefined;
  /** Whether the node keeps trying despite the problem. */
  readonly isRetrying?: boolean;
}

/** Says in sentences what was lost, and what is left to do. */
export function recoveryText(recovery: Recovery): string[] {
  return [...(recovery.refoundedCount > 0 ? lossesOf(recovery) : []), ...obstacleOf(recovery)];
}

function lossesOf(recovery: Recovery): string[] {
  const { refoundedCount, savedAt, keyCount, doubtfulSendCount, duplicateCount } = recovery;
  const start = `${counted(refoundedCount, "partition")} had lost all owners.`;
  const lines = [
    savedAt === undefined
      ? `${start} The keys there are lost, and can be created again.`
      : `${start} The bucket had ${counted(keyCount, "key")} there, whose changes since ${savedAt} may be lost, as may keys that were created since.`,
    "What the lost changes did to other keys stays, so transactions and sends may be half done.",
  ];
  if (savedAt === undefined)
    lines.push(
      "The timers, tasks and undelivered sends of those keys are lost too, and their onExpire does not run.",
    );
  else
    lines.push(
      "Timers and tasks that ran since then run again.",
      "Keys expire at the times that were saved, so onExpire may run early or again.",
    );
  lines.push("Events that were on their way through those partitions may be lost.");
  lines.push(
    "A send or event that was arriving there at the loss may run again, and repeat what its handler did to other keys.",
  );
  if (doubtfulSendCount > 0)
    lines.push(
      `${counted(doubtfulSendCount, "send")} may have arrived already: see latticework failed.`,
    );
  if (recovery.overflow !== undefined)
    lines.push(
      `Some sends and events that may have arrived already found no room among the failed sends. They are delivered, and may arrive twice: ${recovery.overflow.count}, on keys of ${recovery.overflow.functions.join(", ")}. Check those keys.`,
    );
  if (duplicateCount > 0)
    lines.push(
      `${counted(duplicateCount, "unique value")} had been taken by another key since, which the log lists too: ${recovery.duplicates.join("; ")}.`,
    );
  if (recovery.lostReleases !== undefined)
    lines.push(
      `The running release is kept, but the code of ${counted(recovery.lostReleases.length, "earlier release")} is lost (${recovery.lostReleases.join(", ")}): instead of a rollback, deploy that code again.`,
    );
  return lines;
}

function obstacleOf({ lostCount, awaited, needsConsent, problem, isRetrying }: Recovery): string[] {
  const lost = `No running node has a copy of ${counted(lostCount, "partition")}.`;
  if (problem !== undefined) {
    const start = lostCount > 0 ? lost : "Lost partitions cannot be looked for.";
    return [`${start} The obstacle: ${problem}.${isRetrying ? " The node keeps trying." : ""}`];
  }
  if (awaited.length > 0) return [`${lost} Restart or forget ${awaited.join(", ")} too.`];
  if (!needsConsent) return [];
  return [
    `${lost} There is no bucket to load from. Restart a former owner with its data folder, or give the keys up: latticework forget --start-empty`,
  ];
}
