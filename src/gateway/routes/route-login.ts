/** A user whom `ctx.authenticate` has admitted. The login is checked again for as long as the response lasts. */
import type { LatticeError } from "../../model/error.ts";
import type { Principal } from "../../model/principal.ts";
import type { LatticeNode } from "../../node/lattice-node.ts";
import type { Credentials } from "../../runtime/clients/access.ts";
import { StandingLogin } from "../../runtime/clients/standing-login.ts";

export class RouteLogin {
  /** Why the login has ended, if it has. */
  failure: LatticeError | undefined;
  /** The functions that end the user's watches. */
  readonly watches = new Set<(error: LatticeError) => void>();
  readonly #standing: StandingLogin;

  constructor({ access, parts }: LatticeNode, credentials: Credentials, principal: Principal) {
    const { timers } = parts.foundation.platform;
    const ended = (error: LatticeError): void => {
      this.failure = error;
      for (const end of this.watches) end(error);
    };
    this.#standing = new StandingLogin({
      access,
      timers,
      credentials,
      principal,
      ended,
      isBrief: true,
    });
  }

  stop(): void {
    this.#standing.stop();
  }
}
