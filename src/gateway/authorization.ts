/** Authenticates and authorizes HTTP requests. */
import { nodeAuthorizationHeader } from "../model/address-login.ts";
import { denial, isGranted, type Permission, type Principal } from "../model/principal.ts";
import { anybody, type Access } from "../runtime/clients/access.ts";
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
const passedOn: Principal = { id: "" };

/** Authenticates a request. @throws LatticeError `unauthenticated`, `unavailable` */
export function principalOf(access: Access, http: HttpRequest): Principal | Promise<Principal> {
  const { headers, remoteAddress } = http;
  if (access.isOpen) return remoteAddress === "" ? passedOn : anybody;
  return access.admit({ token: tokenIn(headers), headers, remoteAddress });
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
