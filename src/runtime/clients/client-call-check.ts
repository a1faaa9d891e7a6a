/**
 * What a client's call must not contain. Clients are not trusted: flags and names that only nodes
 * use would let a client pose as another entity's outbox or as another call.
 */
import { reserved } from "../operations.ts";
import { isInternalName } from "../registry/internal-name.ts";
import { oversizedInput } from "../../wire/codecs/call-codec.ts";
import type { CallMessage } from "../../wire/messages.ts";

/** The first character of an outbox's caller name, and of an idempotency key's dedupe name. */
const nodeMadeFirst = new Set(["@", "="]);
/**
 * Characters in the caller name of a call that was made inside a turn (`state/envelope/dedupe.ts`).
 */
const nodeMadeInside = /[\t\n]/;

/**
 * The key is checked elsewhere, when its address is made.
 *
 * @param trusted a caller that has passed before: usually all calls of a client have the same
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
  // With the number 0 it is an idempotency key, which may be any string.
  if (number > 0 && caller !== trusted && isNodeMade(caller)) {
    throw reserved(`the caller ${JSON.stringify(caller.slice(0, 64))}`);
  }
}

function isNodeMade(caller: string): boolean {
  return nodeMadeFirst.has(caller.slice(0, 1)) || nodeMadeInside.test(caller);
}
