/**
 * Describes functions by their names and settings, for clients and nodes that lack the definitions.
 */
import type { WhenSplit } from "../../model/acks.ts";

/**
 * A function's entry in the routing table that nodes send to clients. See the wire type
 * `CatalogueEntry`.
 */
export interface FunctionListing {
  readonly name: string;
  /** The names of the handlers that clients can call. */
  readonly handlers: readonly string[];
  readonly queries: readonly string[];
  readonly whenSplit: WhenSplit;
  /**
   * The number of copies that a call waits for: 0 if it is answered before replication, 255 for all
   * owners.
   */
  readonly acks: number;
  readonly deadlineMs: number;
  readonly stateless: boolean;
  /** The handlers of a stateless function that need their key's primary. */
  readonly keyed?: readonly string[];
}

/** The description of a function that nodes send to each other. */
export interface FunctionOfNode extends FunctionListing {
  /** The names of the handlers and queries that functions can call but clients cannot. */
  readonly internal: readonly string[];
}
