/** Who makes a request, and whether they may do what it asks for. */
import { denial, isGranted, type Permission, type Principal } from "../model/principal.ts";
import { anybody, type Access } from "../runtime/clients/access.ts";
import type { HttpRequest } from "../transport/http.ts";
import type { RoutedRequest } from "./router.ts";

/** A request whose sender is known. */
export interface AdmittedRequest extends RoutedRequest {
  readonly principal: Principal;
}

/**
 * Whoever an application passes on while the cluster knows nobody: the cluster itself is none of
 * their business.
 */
const passedOn: Principal = { id: "" };

/** @throws LatticeError `unauthenticated`, `unavailable` */
export function principalOf(access: Access, http: HttpRequest): Principal | Promise<Principal> {
  const { headers, remoteAddress } = http;
  if (access.isOpen) return remoteAddress === "" ? passedOn : anybody;
  return access.admit({ token: tokenIn(headers), headers, remoteAddress });
}

export function tokenIn(headers: HttpRequest["headers"]): string | undefined {
  return /^Bearer +(\S+) *$/i.exec(String(headers["authorization"]))?.[1];
}

/** @throws LatticeError `permission_denied` */
export function demand(
  { principal }: AdmittedRequest,
  permission: Permission,
  functionName?: string,
  key?: string,
): void {
  if (isGranted(principal, permission, functionName, key)) return;
  throw denial(principal, permission, functionName, key);
}
