/** The options of `connect` and their validation, which runs before any connection is opened. */
import { checkClusterName } from "../model/names.ts";
import { SessionPositions } from "../routing/session-positions.ts";
import { boolean, checkOptions, invalid, milliseconds } from "../definition/checks/options.ts";
import type { Credentials } from "./credentials.ts";
import type { OfflineOptions } from "./offline/offline-options.ts";

export interface ConnectOptions {
  /**
   * Addresses of one or more nodes of the cluster, `ws://host:port`. One that answers is enough;
   * the client finds the others through it. At most 64. An address with a path,
   * `wss://app.example.org/lattice`, is that of a proxy, or of an application to which a node is
   * attached. `http:` and `https:` stand for `ws:` and `wss:`.
   */
  readonly nodes: readonly string[];
  /**
   * The expected cluster name. Connecting to another cluster fails with `incompatible`.
   * @default the cluster of the first node that answers
   */
  readonly cluster?: string | undefined;
  /**
   * How long `connect` tries before it fails with `unavailable`, in milliseconds, 1 … 300,000.
   * Calls have their own limit: `.with({ timeoutMs })`.
   * @default 5000
   */
  readonly timeoutMs?: number | undefined;
  /**
   * Call every node directly, in one hop. With `false` the client uses one of `nodes`, which
   * forwards its calls: for clients behind a load balancer or NAT that hides the other nodes.
   * @default true, or false if an address in `nodes` has a path: nodes behind an application are hidden
   */
  readonly direct?: boolean | undefined;
  /**
   * Make retried calls take effect only once. `false` makes calls slightly smaller, but every
   * unknown outcome becomes an error, because a call that may have run is not retried.
   * @default true
   */
  readonly protection?: boolean | undefined;
  /**
   * Make the client one session: it reads its own writes and never sees an older state than before,
   * whichever node answers. If no reachable copy can guarantee that, calls fail with `unavailable`:
   * a session is never served without a majority.
   * @default false, or true if a `token` is given
   */
  readonly session?: boolean | undefined;
  /**
   * Calls of handlers settle only once this client's watches include their effects, as with
   * `.with({ awaitWatches: true })`. It costs a round trip for each call while watches are open.
   * @default false
   */
  readonly awaitWatches?: boolean | undefined;
  /**
   * The token that authenticates this client, or a function that returns one. The function is
   * called before every connection and before its token expires. `null` means signed out: no token
   * is sent, and the nodes decide whether to admit a guest. Browsers also send their cookies.
   */
  readonly auth?: string | null | (() => string | null | Promise<string | null>) | undefined;
  /**
   * A token from `client.token()` that continues its session: this client never sees older state
   * than that one did.
   */
  readonly token?: string | undefined;
  /**
   * In browsers: keep opened documents and calls of handlers in IndexedDB, so that they outlast a lost
   * connection and a reload. After its first success, `connect` then needs no node.
   */
  readonly offline?: OfflineOptions | undefined;
}

export interface ConnectSettings {
  readonly nodes: readonly string[];
  /** The required cluster name; "" accepts any. */
  readonly cluster: string;
  readonly timeoutMs: number;
  readonly direct: boolean;
  readonly protection: boolean;
  /** The log positions that the client's session has seen; `undefined` without a session. */
  readonly session: SessionPositions | undefined;
  readonly auth: Credentials | undefined;
  /** Whether `auth` is a fixed string, which cannot be refreshed if a node rejects it. */
  readonly hasFixedToken: boolean;
}

const maxJoinAddresses = 64;
const rules = {
  nodes: undefined,
  cluster: undefined,
  timeoutMs: { ...milliseconds(300_000), default: 5_000 },
  direct: {
    ...boolean,
    accepts: (value: unknown): value is boolean | null => value === null || boolean.accepts(value),
  },
  protection: { ...boolean, default: true },
  session: boolean,
  token: undefined,
  offline: undefined,
  awaitWatches: boolean,
  auth: {
    wanted: "a string that is not empty, or a function that returns one",
    accepts: (value: unknown): value is string | Credentials | null =>
      value === null || typeof value === "function" || (typeof value === "string" && value !== ""),
    // Only the type is shown, because the value may be a secret.
    got: (value: unknown) => typeof value,
  },
};

/**
 * Validates the options of `connect` and fills in defaults.
 * @throws LatticeError `invalid_argument` that names the option and its valid values
 */
export function checkConnectOptions(options: ConnectOptions): ConnectSettings {
  const checked = checkOptions("connect", options, rules, '{ nodes: ["ws://127.0.0.1:7400"] }');
  const { timeoutMs, protection, direct, session, auth } = checked;
  const cluster = options.cluster ?? "";
  if (cluster !== "") checkClusterName(cluster);
  const nodes = checkNodes(options.nodes);
  return {
    nodes,
    cluster,
    timeoutMs,
    protection,
    direct: direct ?? !nodes.some(hasPath),
    session: positionsOf(session, options.token),
    auth: typeof auth === "string" ? () => auth : (auth ?? undefined),
    hasFixedToken: typeof auth === "string",
  };
}

function positionsOf(session: boolean | undefined, token: string | undefined) {
  if (token === undefined) return session === true ? new SessionPositions("") : undefined;
  if (session === false)
    throw invalid("connect", "a token needs a session: leave out `session: false`");
  return new SessionPositions(token === "" ? "empty" : token);
}

export function checkNodes(nodes: unknown, where = "connect"): readonly string[] {
  if (!Array.isArray(nodes) || nodes.length === 0) {
    throw invalid(where, 'nodes must be a list of addresses, such as ["ws://127.0.0.1:7400"]');
  }
  if (nodes.length > maxJoinAddresses) {
    throw invalid(where, `nodes has at most ${maxJoinAddresses} addresses; a few are enough`);
  }
  return [...new Set(nodes.map((address) => checkAddress(address, where)))];
}

function hasPath(address: string): boolean {
  return address.indexOf("/", "wss://".length) > 0;
}

const addressForm = /^(ws|http)s?:\/\/[^\s/?#]+(\/[^\s?#]*)?$/;
/** A password with a slash looks like a port that is no number, followed by a path with an @. */
const slashInLogin = /^\w+:\/\/[^/@[:]*:(?!\d+\/)[^/@]*\/.*@/;

function checkAddress(address: unknown, where: string): string {
  if (typeof address === "string" && addressForm.test(address) && !slashInLogin.test(address)) {
    // A path stays as it is: a proxy may serve /grid/ and not /grid.
    return address.replace(/^http(s?):/, "ws$1:").replace(/(\/\/[^/]+)\/$/, "$1");
  }
  // The form is unknown, so anything before an @ may be a password.
  const text = typeof address === "string" ? address.replace(/^(\w+:\/\/)?.*@/s, "$1…@") : "";
  const shown = typeof address === "string" ? `'${text.slice(0, 128)}'` : typeof address;
  const advice = text.includes("@") ? ", and percent-encode a password" : "";
  throw invalid(where, `${shown} is not the address of a node; write ws://host:port${advice}`);
}
