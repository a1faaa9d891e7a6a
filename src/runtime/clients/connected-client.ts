import type { Principal } from "../../model/principal.ts";

/** A client of this node, for as long as its connection lasts. */
export interface ConnectedClient {
  /** Numbers the connection. */
  readonly link: number;
  /** Who it is; changes when it shows new credentials. */
  readonly principal: Principal;
  /** It cannot go to other nodes. */
  readonly isStaying: boolean;
}
