/**
 * Who may come in: turns the credentials of a client into a principal, by the application's own
 * function. Without one, everybody may do everything.
 */
import { LatticeError } from "../../model/error.ts";
import type { NodeId } from "../../model/ids.ts";
import { checkPrincipal, permissions, type Principal } from "../../model/principal.ts";
import type { Platform } from "../../platform/platform.ts";
import type { HttpHeaders } from "../../transport/http.ts";
import { RefusalLog } from "../links/refusal-log.ts";

/** What a client shows of itself. */
export interface Credentials {
  /**
   * What it gave as `connect({ auth })`, or in the header `Authorization: Bearer …`; `undefined` for
   * none.
   */
  readonly token: string | undefined;
  /** Of the request by which it came, with names in lower case: `cookie`, for instance. */
  readonly headers: HttpHeaders;
  /** `host:port`, or "" if it is not known. */
  readonly remoteAddress: string;
}

/**
 * Says who a client is, or `undefined` to refuse it. What it throws is logged, and refuses too; the
 * client is told the message of a `LatticeError` with the code `unauthenticated`. After a network
 * error, or a `LatticeError` such as `unavailable`, the client is told to try again.
 */
export type Authenticate = (
  credentials: Credentials,
) => Principal | undefined | Promise<Principal | undefined>;

/** The principal of everybody where there is no authentication. */
export const anybody: Principal = { id: "", grants: [{ may: permissions }] };

/** The principal of nodes, which watch for the programs that they run in: nothing is kept from them. */
export const ofNodes: Principal = { id: "", grants: [{ may: permissions }] };

/** For the application's function. */
const patienceMs = 5_000;

export class Access {
  readonly #authenticate: Authenticate | undefined;
  readonly #platform: Pick<Platform, "clock" | "logger" | "timers">;
  readonly #outages: RefusalLog;
  /** With this the node's own watches come in, here and on its peers. */
  readonly ownToken: string;
  readonly #peerTokens = new Map<NodeId, string>();
  /** Clients that were refused since the start. */
  refusedCount = 0;

  constructor(
    authenticate: Authenticate | undefined,
    platform: Pick<Platform, "clock" | "ids" | "logger" | "timers">,
  ) {
    this.ownToken = `${platform.ids.unique()}${platform.ids.unique()}`;
    this.#authenticate = authenticate;
    this.#platform = platform;
    this.#outages = new RefusalLog(platform.clock, platform.logger);
  }

  /** Everybody is `anybody`. */
  get isOpen(): boolean {
    return this.#authenticate === undefined;
  }

  /** A linked node has told its token. */
  trust(peer: NodeId, token: string): void {
    this.#peerTokens.set(peer, token);
  }

  #isOfNode(token: string | undefined): boolean {
    if (token === undefined) return false;
    return token === this.ownToken || [...this.#peerTokens.values()].includes(token);
  }

  /** @throws LatticeError `unauthenticated`; `unavailable` if it cannot tell at present */
  async admit(credentials: Credentials): Promise<Principal> {
    if (this.#isOfNode(credentials.token)) return ofNodes;
    if (this.#authenticate === undefined) return anybody;
    try {
      const principal = await this.#ask(this.#authenticate, credentials);
      if (principal === undefined) throw refusal(credentials);
      checkPrincipal(principal);
      if ((principal.expiresAt ?? Infinity) > this.#platform.clock.wallNow()) return principal;
      throw new LatticeError("unauthenticated", "these credentials have expired: get new ones");
    } catch (error) {
      this.refusedCount += 1;
      if (error instanceof LatticeError && error.code === "unauthenticated") throw error;
      if (isPassing(error)) throw this.#tryAgain(error);
      this.#platform.logger.error("the function `auth` failed", { error });
      throw new LatticeError("unauthenticated", "who you are could not be found out");
    }
  }

  #tryAgain(error: unknown): LatticeError {
    const isOwn = error instanceof LatticeError && error.code === "unavailable";
    this.#outages.warn("credentials cannot be checked: clients are told to try again", "", {
      error,
      ...(isOwn && error.cause !== undefined ? { cause: error.cause } : {}),
    });
    if (isOwn) return error;
    return new LatticeError("unavailable", "your credentials cannot be checked now: try again");
  }

  #ask(authenticate: Authenticate, credentials: Credentials): ReturnType<Authenticate> {
    return new Promise((resolve, reject) => {
      const timer = this.#platform.timers.after(patienceMs, () => {
        const message = `who you are was not found out in ${patienceMs} ms: try again`;
        reject(new LatticeError("unavailable", message, { retryAfterMs: patienceMs }));
      });
      Promise.resolve()
        .then(() => authenticate(credentials))
        .then(resolve, reject)
        .finally(() => {
          timer.cancel();
        });
    });
  }
}

/** Codes and names of errors that say nothing about the credentials: of sockets, DNS and `fetch`. */
const passingErrors =
  /^(ECONN(REFUSED|RESET|ABORTED)|E(HOST|NET)UNREACH|ETIMEDOUT|EPIPE|ENOTFOUND|EAI_AGAIN|UND_ERR_(SOCKET|\w+_TIMEOUT)|ERR_JWKS_TIMEOUT|TimeoutError)$/;
const causesMax = 4;

/** Any other error refuses for good, since libraries throw for a bad token. */
function isPassing(error: unknown, depth = 0): boolean {
  if (error instanceof LatticeError) return error.retryable || error.code === "deadline_exceeded";
  if (typeof error !== "object" || error === null || depth > causesMax) return false;
  const { code, name, cause } = error as { code?: unknown; name?: unknown; cause?: unknown };
  const isKnown = [code, name].some((word) => typeof word === "string" && passingErrors.test(word));
  return isKnown || isPassing(cause, depth + 1);
}

function refusal({ token }: Credentials): LatticeError {
  const advice = "pass what identifies you: connect({ auth }), or the header Authorization";
  return new LatticeError(
    "unauthenticated",
    token === undefined ? `this cluster has to know who you are: ${advice}` : "unknown credentials",
  );
}
