/** Functions as their names, for whoever has no definitions. */
import type { WhenSplit } from "../../model/acks.ts";

/** A function in the routing table that nodes send to clients; see `CatalogueEntry` of the wire. */
export interface FunctionListing {
  readonly name: string;
  /** Those that clients can call. */
  readonly handlers: readonly string[];
  readonly queries: readonly string[];
  readonly whenSplit: WhenSplit;
  /** 0 where calls are answered before replication, 255 for all owners. */
  readonly acks: number;
  readonly deadlineMs: number;
  readonly stateless: boolean;
}

/** A function as nodes tell each other of it. */
export interface FunctionOfNode extends FunctionListing {
  /** Handlers and queries that only functions can call. */
  readonly internal: readonly string[];
}
