/** Authenticates and authorizes HTTP requests. */
import { nodeAuthorizationHeader } from "../model/address-login.ts";
import { noop } from "../model/empty.ts";
import { LatticeError } from "../model/error.ts";
import { denial, isGranted, type Permission, type Principal } from "../model/principal.ts";
import type { LatticeNode } from "../node/lattice-node.ts";
import type { Timer } from "../platform/platform.ts";
import { anybody, type Access, type Credentials } from "../runtime/clients/access.ts";
import { StandingLogin } from "../runtime/clients/standing-login.ts";
import type { HttpRequest } from "../transport/http.ts";
import type { RoutedRequest } from "./router.ts";

/** A request whose sender has been authenticated. */
export interface AdmittedRequest extends RoutedRequest {
  readonly principal: Principal;
}

/**
 * The principal of requests that an application forwards to a node without `auth`. It may use
 * functions, but not administer the cluster.
 */
export const passedOn: Principal = { id: "", grants: [{ may: ["call", "query", "watch"] }] };

/** Authenticates a request. @throws LatticeError `unauthenticated`, `unavailable` */
export function principalOf(access: Access, http: HttpRequest): Principal | Promise<Principal> {
  if (access.isOpen) return http.remoteAddress === "" ? passedOn : anybody;
  return access.admit(credentialsOf(http));
}

export function credentialsOf({
  headers,
  remoteAddress,
}: Pick<HttpRequest, "headers" | "remoteAddress">): Credentials {
  return { token: tokenIn(headers), headers, remoteAddress };
}

/** The longest delay that a timer supports, about 25 days. No stream lasts that long. */
const timerMsMax = 2 ** 31 - 1;

/**
 * Ends a stream when its reader must present its credentials anew: when they expire, or when `auth`
 * no longer answers as it did.
 * @returns a function to call when the stream has ended
 */
export function endWithLogin(
  node: LatticeNode,
  credentials: Credentials,
  principal: Principal,
  ended: (error: LatticeError) => void,
): () => void {
  const { access, parts } = node;
  if (access.isOpen) return noop;
  const { timers } = parts.foundation.platform;
  const standing = new StandingLogin({ access, timers, credentials, principal, ended });
  const expiry = atExpiry(node, principal, ended);
  return () => {
    standing.stop();
    expiry?.cancel();
  };
}

/** Sets a timer for the moment at which a principal expires, if it does. */
export function atExpiry(
  { parts }: LatticeNode,
  principal: Principal,
  ended: (error: LatticeError) => void,
): Timer | undefined {
  const { clock, timers } = parts.foundation.platform;
  const leftMs = Math.max(0, (principal.expiresAt ?? Infinity) - clock.wallNow());
  const expire = (): void =>
    ended(new LatticeError("unauthenticated", "your credentials have expired"));
  return leftMs > timerMsMax ? undefined : timers.after(leftMs, expire);
}

export function tokenIn(headers: HttpRequest["headers"]): string | undefined {
  const authorization = headers[nodeAuthorizationHeader] ?? headers["authorization"];
  return /^Bearer +(\S+) *$/i.exec(String(authorization))?.[1];
}

/**
 * Checks that the request's principal has a permission.
 * @throws LatticeError `permission_denied`
 */
export function demand(
  { principal }: AdmittedRequest,
  permission: Permission,
  functionName?: string,
  key?: string,
): void {
  if (isGranted(principal, permission, functionName, key)) return;
  throw denial(principal, permission, functionName, key);
}
