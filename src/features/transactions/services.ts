/** What the parts of this feature need from each other. */
import type { Runtime } from "../../runtime/feature.ts";
import type { EntityAddress } from "../../runtime/turns/entity-address.ts";
import type { Ask } from "../../runtime/turns/ports.ts";
import type { Branches } from "./branches.ts";
import type { Decisions } from "./decisions.ts";
import type { PartAnswer, PartRequest } from "./messages.ts";

export interface Services {
  readonly runtime: Runtime;
  readonly branches: Branches;
  readonly decisions: Decisions;
  /** Runs a call within a transaction on this node. `done` may be called before this returns. */
  serve(address: EntityAddress, request: PartRequest, done: (answer: PartAnswer) => void): Ask;
}
