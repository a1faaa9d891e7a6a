/** The internal calls with which imports and restores reach a key's primary. */
import { LatticeError } from "../../model/error.ts";
import type { EntityName } from "../../model/ids.ts";
import type { Value } from "../../model/value.ts";
import type { NodeCaller } from "../../runtime/calls/node-caller.ts";

interface PrimaryCall {
  readonly name: EntityName;
  readonly operation: string;
  readonly input: Value;
  /** Whether the call may change the key. If not, its failure is never indeterminate. */
  readonly writes: boolean;
  readonly timeoutMs?: number;
}

/**
 * Makes a call that is safe to repeat without deduplication. Its errors are shown to users, so they
 * name the key, but not the internal operation.
 */
export async function callPrimary(
  caller: Pick<NodeCaller, "change">,
  { name, operation, input, writes, ...options }: PrimaryCall,
): Promise<unknown> {
  try {
    return await caller.change(name, operation, input, { isProtected: false, ...options });
  } catch (error) {
    if (!(error instanceof LatticeError)) throw error;
    const code = error.code === "indeterminate" && !writes ? "unavailable" : error.code;
    const message = error.message.replaceAll(`${name} ${operation}`, () => name);
    const { reason, retryAfterMs, node, key, data } = error;
    const details = { reason, retryAfterMs, node, function: error.function, key, data };
    const indeterminate = writes && error.indeterminate;
    throw new LatticeError(code, message, { ...details, indeterminate, cause: error });
  }
}
