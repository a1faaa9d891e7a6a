/** What the coordinator, which is the primary of partition 0, asks of every node. */
import type { NodeId, PartitionId, ProcessId } from "../../model/ids.ts";
import type { RequestName } from "../../runtime/operations.ts";
import type { StreamPosition } from "../../wire/replication-messages.ts";
import type { Plan, Uploaded } from "./saving/next-instant.ts";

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

/** Makes a node begin no more long work, such as task steps, and returns whether all of it has ended. */
export const drainRequest: RequestName<null, boolean> = "(bucket-drain)";

/** Makes a node refuse calls for good, and returns whether those that had begun have ended. */
export const shutDownRequest: RequestName<null, boolean> = "(bucket-shut-down)";

/** Asks the coordinator to save all that has happened so far, and where it has. Other nodes refuse. */
export const saveRequest: RequestName<{ mayBeAside: boolean }, "prefix" | "aside"> =
  "(bucket-save)";

/** Asks whether a node leads partition 0, or else stands in for its primary before this process does. */
export const outranksRequest: RequestName<ProcessId, boolean> = "(bucket-outranks)";

/** Asks which copies a node holds, in any role. */
export const copiesRequest: RequestName<CopiesQuery, HeldCopies> = "(bucket-copies)";

/** Lets calls go on after `copiesRequest` has frozen a cut, and says whose copies were chosen. */
export const goOnRequest: RequestName<{ cut: string; holders: readonly NodeId[] }, null> =
  "(bucket-go-on)";

export const newsRequest: RequestName<News, null> = "(bucket-news)";

/** Lets a held copy go. The coordinator answers once the bucket says so too. */
export const resumeRequest: RequestName<null, null> = "(bucket-resume)";

export interface UploadOrder extends Plan {
  readonly cut: string;
  readonly generation: number;
  /** The partitions of the cut that the node holds. */
  readonly partitions: readonly number[];
  /** Whether the cluster has lost its prefix or its majority, and saves its state aside. */
  readonly isAside: boolean;
  /** The folder below `aside/`, if the state is saved aside. */
  readonly asideName?: string;
}

export interface CopiesQuery extends Pick<Plan, "since"> {
  /** The id under which the node is to freeze its copies and pause its calls, or "". */
  readonly cut: string;
}

export interface HeldCopies {
  readonly process: ProcessId;
  readonly copies: readonly HeldCopy[];
}

export interface HeldCopy {
  readonly partition: PartitionId;
  readonly at: StreamPosition;
  readonly owners: readonly ProcessId[];
  /** The earlier owner sets that still count. */
  readonly replaced: readonly (readonly ProcessId[])[];
  readonly isPrimary: boolean;
  /** Whether the node is no owner, so that its copy may be older than the last instant. */
  readonly isLeftover: boolean;
  /** Whether the node serves the partition as its primary, and reaches half of its owners. */
  readonly isLed: boolean;
  /** Whether the node serves the partition without a majority. */
  readonly isCutOff: boolean;
  readonly forkCommits: number;
  /** Whether the copy or its fork has changed since the position in the query. */
  readonly hasChanged: boolean;
  /** Whether it has changed, and is not merely behind that position. */
  readonly isBeyond: boolean;
}

/** The state of the bucket, which every node shows. Times are milliseconds, or 0 for none. */
export interface News {
  readonly generation: number;
  readonly oldestAt: number;
  readonly newestAt: number;
  /** The cluster time at which the bucket was last known to hold all of the cluster's state. */
  readonly currentAt: number;
  readonly bytes: number;
  /** Why the last attempt to save has failed; "" if it has not. */
  readonly problem: string;
  /** Whether the nodes save aside, for lack of a majority. `problem` then says where. */
  readonly isAside?: boolean;
  /** Whether none of the nodes owns a partition. */
  readonly isStranded?: boolean;
  /** Set in the last message: the last state is saved, or saved only aside, or the nodes must fail. */
  readonly end: "" | "closed" | "aside" | "taken";
}

/** How long the coordinator waits for an answer that needs no work. */
export const answerMs = 5_000;
/** How long a node waits for an answer that it can do without. */
export const glanceMs = 2_000;

/** Asks whether a node saves to the bucket with this URL. */
export const sameBucketRequest: RequestName<string, boolean> = "(bucket-same)";
