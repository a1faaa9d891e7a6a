/** The options of `startNode` that say where a node is, and who may reach it. */
import { checkKnownNames } from "../definition/checks/known-names.ts";
import {
  boolean,
  checkOption,
  hidden,
  integer,
  invalid,
  isRecord,
  type Checked,
} from "../definition/checks/options.ts";
import type { LatticeError } from "../model/error.ts";
import { linkSecretOption, type WithLinkSecret } from "../model/link-secret.ts";
import { checkNodeId } from "../model/names.ts";
import { parseAddress } from "../transport/address.ts";
import { hostDefault } from "../transport/binding.ts";
import type { CertificateSource } from "../transport/node/certificate.ts";

export interface NetworkOptions {
  /** The node's name, which must be unique in the cluster. @default the advertised `host:port` */
  readonly nodeId?: string | undefined;
  readonly listen?:
    | {
        /**
         * The address to listen on. Any but loopback requires `secret` or `insecure`.
         * @default "127.0.0.1"
         */
        readonly host?: string | undefined;
        /** The port to listen on; 0 picks a free one. @default 7400 */
        readonly port?: number | undefined;
        /**
         * The descriptor of a TCP socket that the parent process has bound, as with socket
         * activation. It replaces `host` and `port`, and the rules for `host` apply to its address.
         */
        readonly fd?: number | undefined;
      }
    | undefined;
  /**
   * A second port, on the same host and under the same rules, that serves only the application's routes and
   * webhooks. There the routes get every path, also those of the node. 0 picks a free port.
   * @default none
   */
  readonly routesPort?: number | undefined;
  /**
   * The host or `wss://host:port` at which others reach this node, if that differs from the bound
   * address, as it does behind NAT or in a container.
   */
  readonly advertise?: string | undefined;
  /**
   * The addresses of other nodes, which are retried indefinitely: `ws://host:port`,
   * `wss://host:port` if they have a secret and are on other machines, or
   * `dns+srv://_latticework._tcp.example.org`. A name may stand for several nodes. Without a
   * bucket, the node creates a cluster only if the list includes itself, and more than half of the
   * listed nodes are running and have none.
   * @default none: creates a cluster
   */
  readonly join?: readonly string[] | undefined;
  /**
   * The secret that all nodes of the cluster share: at least 32 random bytes as text, such as
   * `openssl rand -base64 32` prints. Nodes prove that they know it without sending it. To rotate
   * it, pass `[new, old]`.
   * @default none: a node with `auth` stays alone, and any process that reaches another can join
   */
  readonly secret?: string | readonly [string, string] | undefined;
  /**
   * The certificate that clients see at `wss:` and `https:`, as PEM texts or as files, which are
   * reloaded when they change. Links between nodes need no certificate.
   */
  readonly tls?: CertificateSource | undefined;
  /**
   * Origins of other web pages and apps that may call this node: `https://app.example.org`,
   * `https://*.example.org`, `capacitor://localhost`.
   * @default only pages served from this machine, or from the host that they are calling
   */
  readonly allowedOrigins?: readonly string[] | undefined;
  /**
   * Serves other machines even without `secret` or `auth`. Use it only on trusted networks: without
   * `secret`, traffic between nodes is not encrypted. Nodes with `auth` still need a secret to link.
   * @default false
   */
  readonly insecure?: boolean | undefined;
}

/** The network options after validation, with their defaults filled in. */
export interface NetworkSettings {
  readonly nodeId: string | undefined;
  readonly host: string;
  readonly port: number;
  readonly fd: number | undefined;
  readonly routesPort: number | undefined;
  readonly advertise: string | undefined;
  readonly join: readonly string[];
  /** The cluster's secrets, the current one first. The list is empty if there is no secret. */
  readonly secrets: readonly string[];
  /**
   * What peers must prove to a node that has `auth` and no `secret`. Unlike a secret, it neither opens
   * the node to other machines nor marks its bucket.
   */
  readonly linkSecret?: string | undefined;
  readonly tls: CertificateSource | undefined;
  readonly allowedOrigins: readonly string[];
  readonly insecure: boolean;
}

/**
 * The minimum length of a cluster secret, in characters. It is the length of 32 bytes in base64url,
 * the shortest of the usual encodings.
 */
const secretLengthMin = 43;
const secretLengthMax = 1_024;
const secretsMax = 2;

/**
 * The validation rules of the network options. `checkNetworkOptions` checks the options that have
 * no rule here.
 */
export const networkRules = {
  nodeId: undefined,
  listen: undefined,
  routesPort: integer(0, 65_535),
  advertise: undefined,
  join: {
    wanted: 'a list of addresses, such as ["ws://127.0.0.1:7400"]',
    accepts: (value: unknown): value is readonly string[] => Array.isArray(value),
    got: hidden,
  },
  secret: {
    wanted:
      "at least 32 random bytes as text without white space, or two of them, " +
      "[new, old]: make one with `openssl rand -base64 32`",
    accepts: (value: unknown): value is string | readonly string[] =>
      Array.isArray(value) ? areSecrets(value) : areSecrets([value]),
    // The value stays out of the error message, which may be logged.
    got: hidden,
  },
  tls: undefined,
  allowedOrigins: {
    wanted: 'a list such as ["https://app.example.org", "capacitor://localhost"], without paths',
    accepts: (value: unknown): value is readonly string[] =>
      Array.isArray(value) && value.every(isOrigin),
    got: hidden,
  },
  insecure: { ...boolean, default: false },
};
const hostRule = {
  wanted: "a string",
  accepts: (value: unknown): value is string => typeof value === "string",
  default: hostDefault,
};
const portRule = { ...integer(0, 65_535), default: 7_400 };

/** Validates the network options and fills in defaults. @throws LatticeError `invalid_argument` */
export function checkNetworkOptions(
  {
    nodeId,
    listen = {},
    advertise,
    tls,
    [linkSecretOption]: linkSecret,
  }: NetworkOptions & WithLinkSecret,
  {
    join = [],
    secret = [],
    allowedOrigins = [],
    insecure,
    routesPort,
  }: Checked<typeof networkRules>,
): NetworkSettings {
  if (!isRecord(listen)) throw refusal("listen must be an object such as { port: 7400 }");
  checkKnownNames("startNode: listen", "option", Object.keys(listen), ["host", "port", "fd"]);
  if (nodeId !== undefined) checkNodeId(nodeId);
  for (const address of join) checkJoinAddress(address);
  if (advertise !== undefined) checkAdvertised(advertise);
  const port = checkOption("startNode", "listen.port", listen.port, portRule);
  if (listen.fd === undefined) checkPortsDiffer(port, routesPort);
  return {
    nodeId,
    advertise,
    join,
    allowedOrigins,
    insecure,
    host: checkOption("startNode", "listen.host", listen.host, hostRule),
    port,
    routesPort,
    fd: checkOption("startNode", "listen.fd", listen.fd, integer(0)),
    secrets: typeof secret === "string" ? [secret] : secret,
    linkSecret,
    tls: checkCertificate(tls),
  };
}

function checkPortsDiffer(port: number, routesPort: number | undefined): void {
  if (routesPort === port && port !== 0)
    throw refusal(`routesPort must differ from the node's own port, ${port}`);
}

function areSecrets(values: readonly unknown[]): boolean {
  return (
    values.length >= 1 &&
    values.length <= secretsMax &&
    values.every(
      (value) =>
        typeof value === "string" &&
        value.length >= secretLengthMin &&
        value.length <= secretLengthMax &&
        !/\s/.test(value),
    )
  );
}

/**
 * Whether a value may be listed as an origin. `null` may not, because any page can get that origin
 * from a sandboxed frame.
 */
function isOrigin(value: unknown): boolean {
  return typeof value === "string" && /^([a-z][a-z\d+.-]*:\/\/[^/\s]+|file:\/\/)$/i.test(value);
}

/** Validates the `tls` option. Errors never quote its value, which may be the private key. */
function checkCertificate(tls: unknown): CertificateSource | undefined {
  if (tls === undefined) return undefined;
  if (isRecord(tls)) {
    checkKnownNames("startNode: tls", "option", Object.keys(tls), ["key", "cert"]);
    const { key, cert } = tls;
    if (typeof key === "string" && typeof cert === "string") return { key, cert };
  }
  throw refusal('tls must have PEM texts or files, such as { key: "key.pem", cert: "cert.pem" }');
}

/** Accepts `ws://host:port`, `wss://host:port` and `dns+srv://name`, without a path. */
function checkJoinAddress(address: unknown): void {
  const text = typeof address === "string" ? address : "";
  const parsed = parseAddress(text);
  if (parsed?.scheme !== undefined && parsed.port !== undefined) return;
  if (/^dns\+srv:\/\/[\w.-]+$/.test(text)) return;
  throw refusal(`join: ${JSON.stringify(address)} is not an address like ws://127.0.0.1:7400`);
}

function checkAdvertised(address: unknown): void {
  if (typeof address === "string" && parseAddress(address) !== undefined) return;
  const examples = "an address like ws://127.0.0.1:7400 or a host like node-1.example.org";
  throw refusal(`advertise: ${JSON.stringify(address)} is not ${examples}`);
}

function refusal(what: string): LatticeError {
  return invalid("startNode", what);
}
