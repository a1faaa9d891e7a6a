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
import { checkNodeId } from "../model/names.ts";
import { parseAddress } from "../transport/address.ts";
import { hostDefault } from "../transport/binding.ts";
import type { CertificateSource } from "../transport/node/certificate.ts";

export interface NetworkOptions {
  /** @default the advertised `host:port` */
  readonly nodeId?: string | undefined;
  readonly listen?:
    | {
        /** Other than loopback only with `secret` or `insecure`. @default "127.0.0.1" */
        readonly host?: string | undefined;
        /** 0 picks a free port. @default 7400 */
        readonly port?: number | undefined;
        /**
         * Instead of both: the descriptor of a TCP socket that the parent process has bound, as with
         * socket activation. The same rules apply to its address.
         */
        readonly fd?: number | undefined;
      }
    | undefined;
  /**
   * Where others reach this node, if not as bound, such as behind NAT or in a container: a host, or
   * `wss://host:port`.
   */
  readonly advertise?: string | undefined;
  /**
   * Where other nodes are, tried for ever: `ws://host:port`, `wss://host:port` if they have a secret
   * and are on other machines, or `dns+srv://_latticework._tcp.example.org`. A name may stand for
   * several nodes.
   * @default none: creates a cluster
   */
  readonly join?: readonly string[] | undefined;
  /**
   * What all nodes of the cluster know and nobody else: at least 32 random bytes as text, such as
   * `openssl rand -base64 32` prints. Nodes prove it to each other, and it never travels. While you
   * change it, `[new, old]`.
   * @default none: whoever reaches the port can join
   */
  readonly secret?: string | readonly [string, string] | undefined;
  /**
   * The certificate that clients see at `wss:` and `https:`: PEM texts, or files, which are used anew
   * when they change. Nodes need none for each other.
   */
  readonly tls?: CertificateSource | undefined;
  /**
   * Origins of other web pages and apps that may call this node: `https://app.example.org`,
   * `https://*.example.org`, `capacitor://localhost`.
   * @default only pages of this machine, and of the host that they call
   */
  readonly allowedOrigins?: readonly string[] | undefined;
  /**
   * Serve other machines although `secret` or `auth` is missing: for networks that keep strangers out
   * by themselves. Without `secret` nothing is encrypted between nodes.
   * @default false
   */
  readonly insecure?: boolean | undefined;
}

/** The same, checked. */
export interface NetworkSettings {
  readonly nodeId: string | undefined;
  readonly host: string;
  readonly port: number;
  readonly fd: number | undefined;
  readonly advertise: string | undefined;
  readonly join: readonly string[];
  /** The present one first; empty without any. */
  readonly secrets: readonly string[];
  readonly tls: CertificateSource | undefined;
  readonly allowedOrigins: readonly string[];
  readonly insecure: boolean;
}

/** 32 bytes in base64url; other ways to write so many bytes are longer. */
const secretLengthMin = 43;
const secretLengthMax = 1_024;
const secretsMax = 2;

/** How `startNode` checks them, but for those that have parts. */
export const networkRules = {
  nodeId: undefined,
  listen: undefined,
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
    // Error messages are logged.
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

/** @throws LatticeError `invalid_argument` */
export function checkNetworkOptions(
  { nodeId, listen = {}, advertise, tls }: NetworkOptions,
  { join = [], secret = [], allowedOrigins = [], insecure }: Checked<typeof networkRules>,
): NetworkSettings {
  if (!isRecord(listen)) throw refusal("listen must be an object such as { port: 7400 }");
  checkKnownNames("startNode: listen", "option", Object.keys(listen), ["host", "port", "fd"]);
  if (nodeId !== undefined) checkNodeId(nodeId);
  for (const address of join) checkJoinAddress(address);
  if (advertise !== undefined) checkAdvertised(advertise);
  return {
    nodeId,
    advertise,
    join,
    allowedOrigins,
    insecure,
    host: checkOption("startNode", "listen.host", listen.host, hostRule),
    port: checkOption("startNode", "listen.port", listen.port, portRule),
    fd: checkOption("startNode", "listen.fd", listen.fd, integer(0)),
    secrets: typeof secret === "string" ? [secret] : secret,
    tls: checkCertificate(tls),
  };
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

/** Not `null`, which any page can give itself by a sandboxed frame. */
function isOrigin(value: unknown): boolean {
  return typeof value === "string" && /^([a-z][a-z\d+.-]*:\/\/[^/\s]+|file:\/\/)$/i.test(value);
}

/** Never repeats what it was given, which may be the key itself. */
function checkCertificate(tls: unknown): CertificateSource | undefined {
  if (tls === undefined) return undefined;
  if (isRecord(tls)) {
    checkKnownNames("startNode: tls", "option", Object.keys(tls), ["key", "cert"]);
    const { key, cert } = tls;
    if (typeof key === "string" && typeof cert === "string") return { key, cert };
  }
  throw refusal('tls must have PEM texts or files, such as { key: "key.pem", cert: "cert.pem" }');
}

/** `ws://host:port`, without a path. */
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
