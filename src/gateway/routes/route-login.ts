/** A user whom `ctx.authenticate` has admitted. The login is checked again for as long as the request lasts. */
import type { LatticeError } from "../../model/error.ts";
import type { Principal } from "../../model/principal.ts";
import type { LatticeNode } from "../../node/lattice-node.ts";
import type { Timer } from "../../platform/platform.ts";
import type { Credentials } from "../../runtime/clients/access.ts";
import { StandingLogin } from "../../runtime/clients/standing-login.ts";
import { atExpiry } from "../authorization.ts";

/**
 * Credentials that note whether `auth` has found anything in them. Whoever has shown something may have signed out
 * since, and would then look just like a guest. Only `auth` knows which headers count.
 */
export class ShownCredentials {
  readonly given: Credentials;
  isAnonymous: boolean;

  constructor(credentials: Credentials) {
    this.isAnonymous = credentials.token === undefined;
    this.given = this.isAnonymous
      ? { ...credentials, headers: this.#noting(credentials) }
      : credentials;
  }

  #noting({ headers }: Credentials): Credentials["headers"] {
    const noting = {};
    for (const [name, value] of Object.entries(headers)) {
      const get = (): unknown => ((this.isAnonymous = false), value);
      Object.defineProperty(noting, name, { get, enumerable: true, configurable: true });
    }
    return noting;
  }
}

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
    { given: credentials, isAnonymous }: ShownCredentials,
    principal: Principal,
    ended: (error: LatticeError) => void,
  ) {
    this.#node = node;
    this.#principal = principal;
    this.#ended = (error) => ended((this.failure ??= error));
    this.#standing = new StandingLogin({
      access: node.access,
      timers: node.parts.foundation.platform.timers,
      credentials,
      principal,
      ended: this.#ended,
      isBrief: true,
      mayBeGuest: isAnonymous,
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
