/**
 * What a client's call must not contain. Clients are not trusted: flags and names that only nodes
 * use would let a client pose as another entity's outbox or as another call.
 */
import { reserved } from "../operations.ts";
import { isInternalName } from "../registry/internal-name.ts";
import { oversizedInput } from "../../wire/codecs/call-codec.ts";
import type { CallMessage } from "../../wire/messages.ts";

/**
 * The first characters of caller names that only nodes may use: `@` for outboxes, `=` for
 * idempotency keys.
 */
const nodeMadeFirst = new Set(["@", "="]);
/**
 * Matches characters that are reserved for the caller names of calls made by handlers
 * (`state/envelope/dedupe.ts`).
 */
const nodeMadeInside = /[\t\n]/;

/**
 * Rejects a client's call that is too large or uses flags and names reserved for nodes. The key is
 * checked later, when its address is created.
 * @param trusted a caller name that has already passed this check
 * @throws LatticeError `invalid_argument`, `too_large`
 */
export function checkClientCall(call: CallMessage, trusted: string): void {
  const oversized = oversizedInput(call);
  if (oversized !== undefined) throw oversized;
  const { caller, number, outbox, chain } = call.metadata;
  if (outbox) throw reserved("the flag `outbox`");
  if (chain.length > 0) throw reserved("a chain of calls");
  if (call.piped && isInternalName(call.operation))
    throw reserved(`the operation ${call.operation.slice(0, 64)}`);
  // With the number 0, the caller is an idempotency key, which may be any string.
  if (number > 0 && caller !== trusted && isNodeMade(caller)) {
    throw reserved(`the caller ${JSON.stringify(caller.slice(0, 64))}`);
  }
}

function isNodeMade(caller: string): boolean {
  return nodeMadeFirst.has(caller.slice(0, 1)) || nodeMadeInside.test(caller);
}
