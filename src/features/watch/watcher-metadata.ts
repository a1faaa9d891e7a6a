/**
 * The metadata of a watched query. One result is for all who watch it, unless the query looks at who
 * asks, itself or in what it asks of others: this notices that.
 */
import { plainMetadata, type CallMetadata } from "../../model/call-metadata.ts";

export interface WatcherMetadata extends CallMetadata {
  /** Somebody wanted to know the principal. */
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
