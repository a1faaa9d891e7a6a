/**
 * Deletes a key without a handler, because its function has been removed or an export lacks it. The key
 * is overwritten by importing an empty state, which primaries of every version support.
 */
import { isRecord } from "../../definition/checks/options.ts";
import { adoptOperation, type AdoptInput } from "../../features/backup/adopt-operation.ts";
import { callPrimary } from "../../features/backup/call-primary.ts";
import { checkRemoved } from "../../features/jobs/step.ts";
import { LatticeError } from "../../model/error.ts";
import { entityName } from "../../model/ids.ts";
import { checkFunctionName, checkKey } from "../../model/names.ts";
import { hybridTicksPerMs } from "../../model/time.ts";
import type { Value } from "../../model/value.ts";
import type { LatticeNode } from "../../node/lattice-node.ts";
import type { Adoption } from "../../state/whole-state.ts";
import type { AdmittedRequest } from "../authorization.ts";
import { demandForKey } from "./deploy-route.ts";

/**
 * Deletes one key that has not changed since `replaceBefore`, or without that, one of a function that is no longer defined.
 * @param line `{"function":"cart","key":"alice"}`
 * @throws LatticeError `invalid_argument`; `failed_precondition` while a node defines the function;
 *   other errors are worth a retry
 */
export async function deleteKey(
  node: LatticeNode,
  request: AdmittedRequest,
  line: string,
  { isDryRun, replaceBefore }: { readonly isDryRun: boolean; readonly replaceBefore: number },
): Promise<Adoption> {
  const { functionName, key } = targetOf(line);
  const { parts } = node;
  demandForKey(node, request, functionName);
  if (replaceBefore === 0) checkRemoved(parts, functionName);
  const state = { fields: {}, changedAt: 0 };
  const input: AdoptInput = {
    state,
    before: replaceBefore === 0 ? Number.MAX_SAFE_INTEGER : replaceBefore * hybridTicksPerMs,
    isOneOfMany: false,
    isDryRun,
  };
  const name = entityName(functionName, key);
  return (await callPrimary(parts.caller, {
    name,
    operation: adoptOperation,
    input: input as unknown as Value,
    writes: !isDryRun,
  })) as Adoption;
}

function targetOf(line: string): { readonly functionName: string; readonly key: string } {
  let json: unknown;
  try {
    json = JSON.parse(line);
  } catch {
    json = undefined;
  }
  const { function: functionName, key } = isRecord(json) ? json : {};
  if (typeof functionName !== "string" || typeof key !== "string") {
    throw new LatticeError(
      "invalid_argument",
      'it must look like {"function":"cart","key":"alice"}',
    );
  }
  checkFunctionName(functionName);
  checkKey(key);
  return { functionName, key };
}
