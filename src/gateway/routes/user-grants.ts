/** Applies to `ctx.as(principal)` the checks that a node applies to that user's own client. */
import { decodeValue, encodeValue } from "../../codec/value-bytes.ts";
import { eventStream, type HandleCall, type HandleWatch } from "../../definition/calling/handle.ts";
import { checkReader } from "../../features/events/operations.ts";
import { bindWatcher } from "../../features/search/live-searches.ts";
import { checkWatchAccess } from "../../features/watch/check-watch.ts";
import { noBytes } from "../../model/empty.ts";
import { LatticeError } from "../../model/error.ts";
import type { Principal } from "../../model/principal.ts";
import { broadcastsOperation, searchOperation } from "../../model/readings.ts";
import { checkValue } from "../../model/value-check.ts";
import type { LatticeNode } from "../../node/lattice-node.ts";
import { stagesOf } from "../../runtime/calls/piped-call.ts";
import { seesAllState } from "../../runtime/clients/state-access.ts";
import { isInternalName } from "../../runtime/registry/internal-name.ts";

/** @throws LatticeError unless the user may make this call or search */
export function checkCall(node: LatticeNode, call: HandleCall, user: Principal): void {
  const { calls, hooks, registry } = node.parts;
  checkUnexpired(node, user);
  if (isInternalName(call.operation))
    return hooks.operations.authorize({ ...call, input: bytesOf(call) }, user);
  const later = call.laterStages === undefined ? [] : stagesOf({ input: bytesOf(call) }).stages;
  for (const stage of [call, ...later]) {
    registry.checkForClients(stage.functionName, stage.operation);
    calls.checkGrant(stage, user);
  }
}

/**
 * Returns the watch that the node must run for a user.
 * @throws LatticeError unless the user may begin it
 */
export function permittedWatch(
  node: LatticeNode,
  watch: HandleWatch,
  user: Principal,
): HandleWatch {
  const { registry, hooks } = node.parts;
  const { functionName, key, query } = watch;
  checkUnexpired(node, user);
  if (query === eventStream) {
    checkReader(registry, watch, user);
    return watch;
  }
  const input = bytesOf(watch);
  const message = { functionName, key, input, field: query ?? "", query: query !== undefined };
  checkWatchAccess({ registry, operations: hooks.operations }, message, user);
  if (query === broadcastsOperation && seesAllState(user))
    return { ...watch, principal: undefined };
  if (query !== searchOperation) return watch;
  return { ...watch, principal: user.id, input: decodeValue(bindWatcher(input, user)) };
}

function checkUnexpired({ parts }: LatticeNode, { id, expiresAt = Infinity }: Principal): void {
  if (expiresAt > parts.foundation.platform.clock.wallNow()) return;
  throw new LatticeError("unauthenticated", `the credentials of ${id} have expired`);
}

function bytesOf({ input }: { readonly input: unknown }): Uint8Array {
  return input === undefined ? noBytes : encodeValue(checkValue(input, "input"));
}
