/** What the parts of this feature need from each other. */
import type { Commitment } from "../../commitment/commitment.ts";
import type { Runtime } from "../../runtime/feature.ts";
import type { EntityAddress } from "../../runtime/turns/entity-address.ts";
import type { Ask } from "../../runtime/turns/ports.ts";
import type { Branches } from "./branches.ts";
import type { PartAnswer, PartRequest } from "./messages.ts";
import type { Places } from "./places.ts";

export interface Services {
  readonly runtime: Runtime;
  readonly branches: Branches;
  readonly commitment: Commitment;
  readonly places: Places;
  /** Runs a call within a transaction on this node. `done` may be called before this returns. */
  serve(address: EntityAddress, request: PartRequest, done: (answer: PartAnswer) => void): Ask;
}
