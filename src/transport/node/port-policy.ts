/**
 * Who may reach a node's port, and how:
 *
 *   this machine      as `http:` and `ws:`, if Host is a loopback name (`../loopback.ts`); with `auth`
 *                     or `insecure` under any name, as a proxy passes it on
 *   other machines    only if the node listens to them, over TLS: nodes, which have to prove the
 *                     cluster's secret, and clients if the node tells them apart (`auth`)
 *   with `insecure`   clients of other machines too, with and without TLS
 *
 * A web page may come from this machine, from an allowed origin, or from the host that it calls
 * (`../origins.ts`). With `auth`, the application's routes take requests from every page.
 */
import type { IncomingHttpHeaders, IncomingMessage } from "node:http";
import { TLSSocket } from "node:tls";
import { proofHeader, type ClusterSecret } from "../../platform/node/cluster-secret.ts";
import {
  isLoopbackAddress,
  isLoopbackHost,
  isLoopbackHostHeader,
  isLoopbackOrigin,
} from "../loopback.ts";
import { foreignPageText, isOwnPage, isTrustedPage, type AllowedOrigins } from "../origins.ts";
import type { Certificate } from "./certificate.ts";

export interface PortPolicy {
  readonly secret?: ClusterSecret | undefined;
  /** Whether the secret only keeps strangers from linking, and the port otherwise acts as without one. */
  readonly isSecretForLinks?: boolean | undefined;
  /** Whether to serve other machines even without TLS or authentication. */
  readonly insecure?: boolean | undefined;
  /** The certificate for clients that connect over TLS. Links between nodes need none. */
  readonly certificate?: Certificate | undefined;
  /** Whether the port accepts clients from other machines. */
  readonly servesClients?: boolean | undefined;
  readonly allowedOrigins?: AllowedOrigins | undefined;
  /** Called for every refused request, with the text of the response. */
  readonly onRefused?: ((headers: IncomingHttpHeaders, text: string) => void) | undefined;
}

/** Whether a port on this host speaks TLS with other machines. */
export function isEncrypted(host: string, policy: PortPolicy): boolean {
  return !isLoopbackHost(host) && encryptsLinks(policy);
}

export function encryptsLinks({ secret, isSecretForLinks }: PortPolicy = {}): boolean {
  return secret !== undefined && isSecretForLinks !== true;
}

export interface Refusal {
  readonly status: string;
  readonly text: string;
}

const foreignHost: Refusal = {
  status: "403 Forbidden",
  text:
    "Without the option auth, this node serves this machine only: Host must be 127.0.0.1, " +
    "localhost or [::1]. Behind a proxy, start it with auth.\n",
};
const unencrypted: Refusal = {
  status: "426 Upgrade Required",
  text: "This node speaks TLS with other machines: use wss:// or https://.\n",
};
const noClients: Refusal = {
  status: "403 Forbidden",
  text: "This node serves no clients of other machines: start it with the option auth.\n",
};
const foreignPage: Refusal = { status: "403 Forbidden", text: foreignPageText };

/**
 * Where a request arrived: the host address of the listener, and whether the request opens a node's
 * or client's WebSocket.
 */
interface Place {
  /** The host address that the port is bound to. */
  readonly host: string;
  /**
   * Whether the request is a WebSocket upgrade of `/`, on which a node can prove the cluster's
   * secret.
   */
  readonly isLink: boolean;
  /** Whether the request is for the application's routes, which have their own rules for web pages. */
  readonly isOfRoutes?: boolean;
}

/**
 * Returns a refusal if the port's policy forbids the request's sender or origin. This runs before
 * any handler.
 */
export function refusalOf(
  request: IncomingMessage,
  place: Place,
  policy: PortPolicy,
): Refusal | undefined {
  const takesAllPages = place.isOfRoutes === true && policy.servesClients === true;
  const refusal =
    senderRefusal(request, place, policy) ??
    (takesAllPages ? undefined : pageRefusal(request, policy));
  if (refusal !== undefined) policy.onRefused?.(request.headers, refusal.text);
  return refusal;
}

function senderRefusal(
  { socket, headers }: IncomingMessage,
  place: Place,
  policy: PortPolicy,
): Refusal | undefined {
  if (policy.insecure === true) return undefined;
  if (socket instanceof TLSSocket) return isServed(headers, place, policy) ? undefined : noClients;
  if (!isLoopbackAddress(socket.remoteAddress ?? "")) return unencrypted;
  const isHere = isLoopbackHostHeader(headers.host);
  return isHere || policy.servesClients === true ? undefined : foreignHost;
}

/**
 * Returns a refusal for a request from a web page that may not call this node. Other programs send
 * no Origin header, and pass.
 */
function pageRefusal(
  { headers, socket, url }: IncomingMessage,
  policy: PortPolicy,
): Refusal | undefined {
  const { origin, host } = headers;
  if (origin === undefined || isLoopbackOrigin(origin) || isEventSender(origin, url))
    return undefined;
  if (policy.allowedOrigins?.has(origin) === true) return undefined;
  // Anybody can point a name of theirs here (DNS rebinding), but has neither a certificate of this
  // node for it nor the credentials of its users.
  const mayBeOwn =
    socket instanceof TLSSocket
      ? !origin.startsWith("http:")
      : policy.servesClients === true || isLoopbackHostHeader(host);
  return mayBeOwn && isOwnPage(headers) ? undefined : foreignPage;
}

/**
 * Whether a request comes from a sender of CloudEvents 1.0 webhooks, which puts its bare domain
 * name in the Origin header. A web page cannot imitate this, because its origin always has a scheme
 * or is "null".
 */
function isEventSender(origin: string, url = ""): boolean {
  return url.startsWith("/webhooks/") && origin.includes(".") && !origin.includes(":");
}

function isServed(headers: IncomingHttpHeaders, place: Place, policy: PortPolicy): boolean {
  const isNode = place.isLink && policy.secret !== undefined && headers[proofHeader] !== undefined;
  return isNode || policy.servesClients === true || isLoopbackHost(place.host);
}

/**
 * Applies the port's policy to a request that came through an application's own server. Browsers
 * may send that application's cookies along, so only its own pages and allowed origins may call.
 */
export function refusalThrough(
  { socket, headers, url }: IncomingMessage,
  policy: PortPolicy,
): Refusal | undefined {
  const isOpen = policy.servesClients === true || policy.insecure === true;
  const isHere = (): boolean =>
    isLoopbackAddress(socket.remoteAddress ?? "") && isLoopbackHostHeader(headers.host);
  let refusal: Refusal | undefined;
  if (!isOpen && !isHere()) refusal = noClients;
  else if (
    headers.origin !== undefined &&
    !isEventSender(headers.origin, url) &&
    !isTrustedPage(headers, policy.allowedOrigins)
  ) {
    refusal = foreignPage;
  }
  if (refusal !== undefined) policy.onRefused?.(headers, refusal.text);
  return refusal;
}

const relayHeaders = ["origin", "forwarded", "x-forwarded-for", "x-forwarded-host", "via"];

/**
 * Whether a connection to the node's own port came from a web page or through a proxy, and so only
 * appears to be local. This matters because a node without a secret trusts peers solely for being
 * local.
 */
export function isRelayed({ headers }: IncomingMessage, policy: PortPolicy): boolean {
  if (policy.insecure === true) return false;
  return !isLoopbackHostHeader(headers.host) || hasRelayHeader(headers);
}

export function hasRelayHeader(headers: IncomingHttpHeaders): boolean {
  return relayHeaders.some((name) => name in headers);
}
