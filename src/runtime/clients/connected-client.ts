import type { Principal } from "../../model/principal.ts";

/** A client of this node, for as long as its connection lasts. */
export interface ConnectedClient {
  /** The number that identifies the client's connection on this node. */
  readonly link: number;
  /** The client's identity and grants, which can change when it renews its credentials. */
  readonly principal: Principal;
}
