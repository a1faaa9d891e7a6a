/**
 * The call metadata of a watched query's run, which also records what the run has shown about the
 * query. If it uses no principal, by reading it or by calling other keys, all watchers share one result.
 */
import { plainMetadata, type CallMetadata } from "../../model/call-metadata.ts";
import type { Turn } from "../../runtime/turns/turn.ts";
import type { ReadTag } from "./tracking/read-tags.ts";

interface WatcherMetadata extends CallMetadata {
  /** Whether the query has read its caller's principal. */
  isPersonal: boolean;
  /** Whether the query was aborted while it waited for something other than its reads. */
  isStuck: boolean;
}

export function watcherMetadata(principal: string, readTag: ReadTag): WatcherMetadata {
  return {
    ...plainMetadata,
    readTag,
    isPersonal: false,
    isStuck: false,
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

/** Records how a run has ended. Returns false if the turn is no run, but one of its reads. */
export function noteEndOfRun({ request, hasRun, wasStuck }: Turn): boolean {
  const metadata: CallMetadata | WatcherMetadata = request.metadata;
  if (!("isStuck" in metadata)) return false;
  if (!hasRun) forgetPrincipalReads(metadata);
  metadata.isStuck = wasStuck;
  return true;
}
