/** A user whom `ctx.authenticate` has admitted. The login is checked again for as long as the request lasts. */
import type { LatticeError } from "../../model/error.ts";
import type { Principal } from "../../model/principal.ts";
import type { LatticeNode } from "../../node/lattice-node.ts";
import type { Timer } from "../../platform/platform.ts";
import type { Credentials } from "../../runtime/clients/access.ts";
import { StandingLogin } from "../../runtime/clients/standing-login.ts";
import { atExpiry } from "../authorization.ts";

export class RouteLogin {
  /** Why the login has ended, if it has. */
  failure: LatticeError | undefined;
  readonly #node: LatticeNode;
  readonly #principal: Principal;
  readonly #ended: (error: LatticeError) => void;
  readonly #standing: StandingLogin;
  #expiry: Timer | undefined;

  constructor(
    node: LatticeNode,
    credentials: Credentials,
    principal: Principal,
    ended: (error: LatticeError) => void,
  ) {
    this.#node = node;
    this.#principal = principal;
    this.#ended = (error) => ended((this.failure ??= error));
    const { token, headers } = credentials;
    this.#standing = new StandingLogin({
      access: node.access,
      timers: node.parts.foundation.platform.timers,
      credentials,
      principal,
      ended: this.#ended,
      isBrief: true,
      // Whoever has shown credentials may have signed out since, and would then look just like a guest.
      mayBeGuest: (token ?? headers["cookie"] ?? headers["authorization"]) === undefined,
    });
  }

  /** Follows the login closely from now on, because a watch or a socket depends on it. */
  attend(): void {
    this.#expiry ??= atExpiry(this.#node, this.#principal, this.#ended);
    this.#standing.turnsOutLong();
  }

  stop(): void {
    this.#standing.stop();
    this.#expiry?.cancel();
  }
}
