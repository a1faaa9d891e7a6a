/** The records of a node's log, which treats their contents as opaque bytes. */

/** The partition number for records that belong to the node as a whole. */
export const ofNode = -1;

/**
 * Whether a record is a change or belongs to an image, the full state of a partition. A complete
 * image makes the partition's earlier records unnecessary. It is one `image` record, or runs from
 * `image-begin` to `image-end`, with its parts and any changes as `plain` records in between. An
 * unfinished image never counts.
 */
export type RecordKind = (typeof recordKinds)[number];

/** The kinds of log records. Their indexes are stored on disk, so this list must not change. */
export const recordKinds = ["plain", "image", "image-begin", "image-end"] as const;

/**
 * Receives each record of the log, in the order in which they were appended.
 * @param partition a partition number, or `ofNode`
 * @param bytes valid only during the call, so copy what you keep
 * @param address the address of the first of these bytes, for `DiskLog.readSync`
 */
export type RecordVisitor = (
  partition: number,
  bytes: Uint8Array,
  kind: RecordKind,
  address: number,
) => void;

/** How reading a log ended. Except for `newer`, all records before any damage have been visited. */
export type ReadOutcome =
  /** No log was found: the disk is new, or its data was lost. */
  | { readonly type: "blank" }
  | { readonly type: "whole" }
  /**
   * A crash cut off the last write. This is normal: nothing that was reported as synced is missing.
   */
  | { readonly type: "torn" }
  /**
   * Synced data is missing, so replication cannot rely on this disk. The log starts empty, and its
   * old files are kept in the folder `aside`.
   */
  | { readonly type: "damaged"; readonly problem: string; readonly aside: string }
  /** A later release wrote the log. Nothing was read or changed, and nothing can be appended. */
  | { readonly type: "newer"; readonly version: number; readonly known: number };
