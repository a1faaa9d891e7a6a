/** The grants that a client's searches need. Searches of nodes and functions have no principal. */
import { denial, isGranted, type Permission, type Principal } from "../../../model/principal.ts";

export function checkMayRead(
  principal: Principal,
  permission: Permission,
  functionName: string,
  keys: readonly string[],
): void {
  const denied = keys.find((key) => !isGranted(principal, permission, functionName, key));
  if (denied !== undefined) throw denial(principal, permission, functionName, denied);
}
