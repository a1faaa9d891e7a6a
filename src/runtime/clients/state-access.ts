/** Decides who may read a key's whole state and its rows, rather than only what queries return. */
import { denial, isGranted, type Principal } from "../../model/principal.ts";
import type { Registry } from "../registry/registry.ts";
import { anybody } from "./access.ts";

/**
 * Whether the principal has the grants for an export, and so sees all state. Without `auth`, nothing
 * tells operators from users, so `watchState: false` holds for all.
 */
export function seesAllState(principal: Principal): boolean {
  return (
    principal !== anybody && isGranted(principal, "operate") && isGranted(principal, "observe")
  );
}

/** @throws LatticeError `permission_denied` */
export function checkStateReader(
  registry: Registry,
  { functionName, key }: { readonly functionName: string; readonly key: string },
  principal: Principal,
): void {
  if (seesAllState(principal)) return;
  if (!isGranted(principal, "watch", functionName, key)) {
    throw denial(principal, "watch", functionName, key);
  }
  registry.checkStateForClients(functionName);
}
