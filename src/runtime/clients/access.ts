/**
 * Authentication: turns a client's credentials into a principal, using the application's `auth`
 * function. Without that function, every client may do everything.
 */
import type { AuthContext } from "../../definition/node-client.ts";
import { LatticeError } from "../../model/error.ts";
import type { NodeId } from "../../model/ids.ts";
import { wellFormed } from "../../model/names.ts";
import {
  checkPrincipal,
  grantsAdvice,
  isGranted,
  permissions,
  type Principal,
} from "../../model/principal.ts";
import type { Platform, Timer } from "../../platform/platform.ts";
import type { HttpHeaders } from "../../transport/http.ts";
import { RefusalLog } from "../links/refusal-log.ts";

/** The information by which a client is authenticated. */
export interface Credentials {
  /**
   * The token that the client passed to `connect({ auth })` or in the header `Authorization: Bearer
   * …`, if any.
   */
  readonly token: string | undefined;
  /** The headers of the client's HTTP request, with lower-case names such as `cookie`. */
  readonly headers: HttpHeaders;
  /** The client's address as `host:port`, or "" if it is unknown. */
  readonly remoteAddress: string;
}

/**
 * Returns the principal for a client's credentials, or `undefined` to refuse the client. Throwing
 * refuses it too: the client receives the message of a `LatticeError` with the code
 * `unauthenticated`, and other errors are logged. After a network error, or a retryable
 * `LatticeError` such as `unavailable`, the client is asked to try again. For a principal
 * without `expiresAt`, the function is called again every minute. With `ctx` it can read the cluster,
 * and if the cluster cannot answer, a client that it refuses is asked to try again too.
 */
export type Authenticate = (
  credentials: Credentials,
  ctx: AuthContext,
) => Principal | undefined | Promise<Principal | undefined>;

/** An `auth` function as options take it: `null` means signed out, like `undefined`. */
export type AuthOption = (
  credentials: Credentials,
  ctx: AuthContext,
) => Principal | null | undefined | Promise<Principal | null | undefined>;

/** An `auth` function that has been given its context. */
export type BoundAuth = (credentials: Credentials) => ReturnType<AuthOption>;

/** @param isCutOff whether every read of the cluster is to fail */
export type BindAuth = (auth: AuthOption, isCutOff: boolean) => BoundAuth;

/** The principal of every client when authentication is off. It has all permissions. */
export const anybody: Principal = { id: "", grants: [{ may: permissions }] };

/** The principal that nodes use for their own watches. It has all permissions. */
export const ofNodes: Principal = { id: "", grants: [{ may: permissions }] };

/** The principal of a test cluster's own client. It has all permissions. */
export const ofTests: Principal = { id: "", grants: [{ may: permissions }] };

/** Whether a principal is one of the three above, which no `auth` of an application has returned. */
export function isBuiltIn(principal: Principal): boolean {
  return principal === anybody || principal === ofNodes || principal === ofTests;
}

/** The timeout of the application's `auth` function. */
export const patienceMs = 5_000;

const ofCluster = ["observe", "operate", "deploy"] as const;

/** Marks the tokens of nodes, which are never passed to the application's `auth` function. */
const nodeTokenPrefix = "latticework-peer.";

/** The refusal of credentials for which `auth` has thrown an error of an unknown kind. */
export class AuthFailure extends LatticeError {}

/** Asks an `auth` that is no longer in force. Resolves with `undefined` if it refuses or fails. */
export type FormerAuth = (credentials: Credentials) => Promise<Principal | undefined>;

/** How many logins are checked at a time after a deploy, so that the services behind `auth` are not flooded. */
const rechecksAtOnce = 16;

export class Access {
  /** The functions that check open connections again. They get the former `auth` if that was another. */
  readonly rechecks = new Set<(former: FormerAuth | undefined) => void>();
  /** The checks that `pace` has yet to begin. */
  readonly #waitingChecks = new Set<() => Promise<void>>();
  #runningCheckCount = 0;
  /** The `auth` that the node was started with. */
  readonly #own: AuthOption | undefined;
  readonly #bind: BindAuth;
  /** The `auth` that was last put in force. */
  #used: AuthOption | undefined;
  /** The `auth` in force, or why nobody is admitted for now. */
  #current: BoundAuth | string | undefined;
  readonly #platform: Pick<Platform, "clock" | "logger" | "timers">;
  readonly #outages: RefusalLog;
  /** The token that authenticates this node's own watches, here and on its peers. */
  readonly ownToken: string;
  readonly #peerTokens = new Map<NodeId, string>();

  constructor(
    own: AuthOption | undefined,
    platform: Pick<Platform, "clock" | "ids" | "logger" | "timers">,
    bind: BindAuth,
  ) {
    this.ownToken = `${nodeTokenPrefix}${platform.ids.unique()}${platform.ids.unique()}`;
    this.#own = this.#used = own;
    this.#bind = bind;
    this.#current = own && bind(own, false);
    this.#platform = platform;
    this.#outages = new RefusalLog(platform.clock, platform.logger);
  }

  /** Whether authentication is off, so that every client has all permissions. */
  get isOpen(): boolean {
    return this.#own === undefined;
  }

  /**
   * Puts the `auth` of a release in force, and has open connections checked again. A node that was started
   * without `auth` stays open.
   * @param auth defaults to the one that the node was started with
   */
  use(auth = this.#own): void {
    if (this.isOpen) return;
    this.#current = this.#bind(auth!, false);
    const former = this.#used === auth ? undefined : this.#asker(this.#used!);
    this.#used = auth;
    for (const recheck of this.rechecks) recheck(former);
  }

  /** Runs the check of a login when it is its turn. A check that already waits keeps its place. */
  pace(check: () => Promise<void>): void {
    this.#waitingChecks.add(check);
    if (this.#runningCheckCount < rechecksAtOnce) void this.#runChecks();
  }

  async #runChecks(): Promise<void> {
    this.#runningCheckCount += 1;
    for (const check of this.#waitingChecks) {
      this.#waitingChecks.delete(check);
      await check();
    }
    this.#runningCheckCount -= 1;
  }

  #asker(auth: AuthOption): FormerAuth {
    const bound = this.#bind(auth, false);
    return (credentials) => this.#principalBy(bound, credentials).catch(() => undefined);
  }

  /**
   * Admits only operators, and only to operate, until `use` is called. Everybody else is asked to try again.
   * @param auth defaults to the one that the node was started with
   */
  useForOperators(why: string, auth = this.#own): void {
    if (this.isOpen) return;
    const ask = this.#asker(auth!);
    this.#used = auth;
    this.#current = async (credentials) => {
      const found = await ask(credentials);
      const may = ofCluster.filter((permission) => found && isGranted(found, permission));
      if (found === undefined || may.length === 0) throw new LatticeError("unavailable", why);
      return { id: found.id, grants: [{ may }], expiresAt: found.expiresAt };
    };
  }

  /**
   * Asks all clients to try again, until `use` is called.
   * @param last the `auth` that was in force before the node restarted
   */
  withhold(why: string, last = this.#used): void {
    if (this.isOpen) return;
    this.#current = why;
    this.#used = last;
  }

  /** Asks the `auth` that was last in force, even while that admits nobody. The node must not be open. */
  askLast(credentials: Credentials): Promise<Principal | undefined> {
    return this.#asker(this.#used!)(credentials);
  }

  /**
   * Returns why an `auth` would not let a client deploy while every read of the cluster fails, or "" if it would.
   * @param auth defaults to the one that the node was started with
   */
  async lockoutOf(credentials: Credentials, auth = this.#own): Promise<string> {
    if (this.isOpen) return "";
    try {
      const principal = await this.#principalBy(this.#bind(auth!, true), credentials);
      const lacking = (["deploy", "observe"] as const).find((may) => !isGranted(principal, may));
      return lacking === undefined ? "" : `it does not give ${principal.id} the grant ${lacking}`;
    } catch (error) {
      if (isPassing(error)) return "it cannot check your credentials without the cluster, or now";
      const isRefusal = error instanceof LatticeError && error.code === "unauthenticated";
      if (!isRefusal) this.#platform.logger.error("the function `auth` failed", { error });
      return isRefusal ? "it refuses your credentials" : "it throws, and the node's log says why";
    }
  }

  /** Accepts a linked node's token as credentials from now on. */
  trust(peer: NodeId, token: string): void {
    this.#peerTokens.set(peer, token);
  }

  #isOfNode(token: string | undefined): boolean {
    if (token === undefined) return false;
    return token === this.ownToken || [...this.#peerTokens.values()].includes(token);
  }

  /**
   * Authenticates a client and returns its principal.
   * @throws LatticeError `unauthenticated`, or `unavailable` if the credentials cannot be checked
   *   now
   */
  async admit(credentials: Credentials): Promise<Principal> {
    if (this.#isOfNode(credentials.token)) return ofNodes;
    const auth = this.#current;
    if (auth === undefined) return anybody;
    checkNotOfNode(credentials);
    if (typeof auth === "string") throw new LatticeError("unavailable", auth);
    try {
      const principal = await this.#principalBy(auth, credentials);
      if (auth === this.#current) return principal;
    } catch (error) {
      if (error instanceof LatticeError && error.code === "unauthenticated") throw error;
      if (isPassing(error)) throw this.#tryAgain(error);
      this.#platform.logger.error("the function `auth` failed", { error });
      throw new AuthFailure(
        "unauthenticated",
        "authentication failed: the node's `auth` function failed, and its log says why",
      );
    }
    // A deploy has replaced `auth` meanwhile, too early to have this client checked again.
    return this.admit(credentials);
  }

  async #principalBy(auth: BoundAuth, credentials: Credentials): Promise<Principal> {
    const principal = await this.#ask(auth, credentials);
    if (principal === undefined || principal === null) throw refusal(credentials);
    if (principal !== ofTests) checkAdmitted(principal);
    if ((principal.expiresAt ?? Infinity) > this.#platform.clock.wallNow())
      return withWellFormedId(principal);
    throw new LatticeError("unauthenticated", "these credentials have expired: get new ones");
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

  #ask(authenticate: BoundAuth, credentials: Credentials): ReturnType<AuthOption> {
    const answer = Promise.resolve(authenticate(credentials));
    return new Promise((resolve, reject) => {
      let timer: Timer | undefined;
      let isOver = false;
      const end = (): void => {
        isOver = true;
        timer?.cancel();
      };
      answer.then(resolve, reject);
      answer.then(end, end);
      // Most answers are ready at once, and need no timer.
      void Promise.resolve().then(() => {
        if (isOver) return;
        timer = this.#platform.timers.after(patienceMs, () => {
          const message = `authentication did not finish in ${patienceMs} ms: try again`;
          reject(new LatticeError("unavailable", message, { retryAfterMs: patienceMs }));
        });
      });
    });
  }
}

/**
 * Matches the codes and names of transient socket, DNS and `fetch` errors, which say nothing about
 * the credentials.
 */
const passingErrors =
  /^(ECONN(REFUSED|RESET|ABORTED)|E(HOST|NET)UNREACH|ETIMEDOUT|EPIPE|ENOTFOUND|EAI_AGAIN|UND_ERR_(SOCKET|\w+_TIMEOUT)|ERR_JWKS_TIMEOUT|TimeoutError)$/;
const causesMax = 4;

/**
 * Whether an error from the `auth` function is transient, so that the client should retry. All
 * other errors refuse the client for good, because throwing is how authentication libraries report
 * an invalid token.
 */
export function isPassing(error: unknown, depth = 0): boolean {
  if (error instanceof LatticeError) return error.retryable || error.code === "deadline_exceeded";
  if (typeof error !== "object" || error === null || depth > causesMax) return false;
  const { code, name, cause } = error as { code?: unknown; name?: unknown; cause?: unknown };
  const isKnown = [code, name].some((word) => typeof word === "string" && passingErrors.test(word));
  return isKnown || isPassing(cause, depth + 1);
}

/** A missing lookup, as for a suspended user, is no defect of `auth`, so the client is told of it. */
function checkAdmitted(principal: Partial<Principal>): void {
  if (typeof principal.id === "string" && principal.grants === undefined) {
    const message = `the node's \`auth\` has returned ${principal.id} without grants: ${grantsAdvice}`;
    throw new LatticeError("unauthenticated", message);
  }
  checkPrincipal(principal);
}

/** A peer's watches may arrive before its link does, and `auth` might admit them as a guest's. */
function checkNotOfNode({ token = "" }: Credentials): void {
  if (token.startsWith(nodeTokenPrefix))
    throw new LatticeError("unavailable", "this node is not linked to yours yet: try again");
}

/** Gives a principal the id that other nodes and the disk will have for it. */
function withWellFormedId(principal: Principal): Principal {
  const { id, grants, expiresAt } = principal;
  return wellFormed(id) === id ? principal : { id: wellFormed(id), grants, expiresAt };
}

function refusal({ token }: Credentials): LatticeError {
  const advice = "pass credentials with connect({ auth }) or in the header Authorization";
  return new LatticeError(
    "unauthenticated",
    token === undefined
      ? `this cluster requires authentication: ${advice}; without a token, you are signed out`
      : "unknown credentials",
  );
}
