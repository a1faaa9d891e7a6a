/**
 * Call metadata that records whether a watched query reads its principal, directly or by asking
 * other keys. If it does not, all watchers share one result.
 */
import { plainMetadata, type CallMetadata } from "../../model/call-metadata.ts";

export interface WatcherMetadata extends CallMetadata {
  /** Whether the query has read its caller's principal. */
  isPersonal: boolean;
}

export function watcherMetadata(principal: string): WatcherMetadata {
  return {
    ...plainMetadata,
    isPersonal: false,
    get principal() {
      this.isPersonal = true;
      return principal;
    },
  };
}
