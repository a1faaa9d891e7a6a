/**
 * Call metadata that records whether a watched query uses its caller's principal, by reading it or
 * by calling other keys. If it does not, all watchers share one result.
 */
import { plainMetadata, type CallMetadata } from "../../model/call-metadata.ts";
import type { ReadTag } from "./tracking/requests.ts";

interface WatcherMetadata extends CallMetadata {
  /** Whether the query has read its caller's principal. */
  isPersonal: boolean;
}

export function watcherMetadata(principal: string, readTag: ReadTag): WatcherMetadata {
  return {
    ...plainMetadata,
    readTag,
    isPersonal: false,
    get principal() {
      this.isPersonal = true;
      return principal;
    },
  };
}

/** Forgets the reads from before the query runs, such as those of the backlog on a busy node. */
export function forgetPrincipalReads(metadata: CallMetadata | WatcherMetadata): void {
  if ("isPersonal" in metadata) metadata.isPersonal = false;
}
