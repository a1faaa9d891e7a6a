/** What the coordinator, which is the primary of partition 0, asks of every node. */
import type { RequestName } from "../../runtime/operations.ts";
import type { StreamPosition } from "../../wire/replication-messages.ts";
import type { Plan, Uploaded } from "./next-instant.ts";

/** Asks how many partitions a node leads that have not changed since these positions. */
export const unchangedRequest: RequestName<readonly StreamPosition[], number> =
  "(bucket-unchanged)";

/** Asks a node to upload its part of a cut. */
export const uploadRequest: RequestName<UploadOrder, Uploaded> = "(bucket-upload)";

/** Asks whether a node is leaving and has finished its work, so that it only waits for the last instant. */
export const closingRequest: RequestName<null, boolean> = "(bucket-closing)";

/**
 * Makes a node stop running calls, so that none is answered after the last instant, and returns
 * whether it has. Unless the input is `true`, only a node that is closing does so.
 */
export const sealRequest: RequestName<boolean, boolean> = "(bucket-seal)";

export const newsRequest: RequestName<News, null> = "(bucket-news)";

/** Lets a held copy go. The coordinator answers once the bucket says so too. */
export const resumeRequest: RequestName<null, null> = "(bucket-resume)";

export interface UploadOrder extends Plan {
  readonly cut: string;
  readonly generation: number;
  /** The partitions of the cut that the node holds. */
  readonly partitions: readonly number[];
  /** Whether the cluster has lost its prefix, and saves its last state aside. */
  readonly isAside: boolean;
}

/** The state of the bucket, which every node shows. Times are cluster milliseconds, or 0 for none. */
export interface News {
  readonly generation: number;
  readonly oldestAt: number;
  readonly newestAt: number;
  /** When the bucket was last known to hold all of the cluster's state. */
  readonly currentAt: number;
  readonly bytes: number;
  /** Why the last attempt to save has failed; "" if it has not. */
  readonly problem: string;
  /** Set in the last message: the cluster has stopped in order, or has lost its prefix. */
  readonly end: "" | "closed" | "taken";
}

/** How long the coordinator waits for an answer that needs no work. */
export const answerMs = 5_000;

/** Asks whether a node saves to the bucket with this URL. */
export const sameBucketRequest: RequestName<string, boolean> = "(bucket-same)";
