/**
 * The terms of a watched query. One result is for all who watch it, unless the query looks at who
 * asks, itself or in what it asks of others: this notices that.
 */
import { plainTerms, type CallTerms } from "../../model/call-metadata.ts";

export interface WatcherTerms extends CallTerms {
  /** Somebody wanted to know the principal. */
  isPersonal: boolean;
}

export function watcherTerms(principal: string): WatcherTerms {
  return {
    ...plainTerms,
    isPersonal: false,
    get principal() {
      this.isPersonal = true;
      return principal;
    },
  };
}
