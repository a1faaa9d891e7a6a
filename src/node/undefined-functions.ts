/**
 * Finds state of functions that a node does not define. Such state is kept, but cannot be used on
 * that node.
 */
import { codeFunction } from "../features/deploy/code-store.ts";
import { relayFunction } from "../features/events/messages.ts";
import { listFunction } from "../features/jobs/starting-keys.ts";
import { cursorFunction } from "../features/search/cursor-keys/key-store.ts";
import { claimFunction } from "../features/unique/claims.ts";
import { splitEntityName } from "../model/ids.ts";
import { withPauses } from "../platform/pause.ts";
import { namesInSlices } from "../runtime/scheduler/names-in-slices.ts";
import type { NodeParts } from "./node-parts.ts";
import type { UndefinedFunction } from "./status.ts";

/** The names under which the cluster keeps its own keys. They have no definition. */
export const builtInFunctions = [relayFunction, codeFunction, claimFunction, cursorFunction];

/** Lists the functions for which this node has state but no definition, and lets calls run meanwhile. */
export function findUndefinedFunctions(parts: NodeParts): Promise<readonly UndefinedFunction[]> {
  const { walkPacer } = parts;
  return withPauses(countKeys(parts), () => walkPacer.mustWait() && walkPacer.wait(""));
}

/** Like `findUndefinedFunctions`, for a caller that cannot wait. It takes about 100 ms per million such keys. */
export function undefinedFunctionsOf(parts: NodeParts): readonly UndefinedFunction[] {
  const steps = countKeys(parts);
  for (;;) {
    const step = steps.next();
    if (step.done === true) return step.value;
  }
}

/** Scans only the partitions that have held such state. The result is sorted by name. */
function* countKeys({ registry, partitions }: NodeParts): Generator<void, UndefinedFunction[]> {
  const counts = new Map<string, number>();
  // The name prefix of the last defined function. Most entities share it, and are skipped quickly.
  let defined = "/";
  const isUndefined = (name: string): boolean =>
    !registry.has(name) && name !== listFunction && !builtInFunctions.includes(name);
  for (const [, replica] of partitions.held()) {
    if (replica.role !== "primary" || ![...replica.functionNames()].some(isUndefined)) continue;
    for (const names of namesInSlices(replica)) {
      yield;
      for (const name of names) {
        if (name.startsWith(defined)) continue;
        const { functionName } = splitEntityName(name);
        if (!isUndefined(functionName)) defined = `${functionName}/`;
        // A deleted key is remembered for a while.
        else if (replica.stateBytes(name) > 0)
          counts.set(functionName, (counts.get(functionName) ?? 0) + 1);
      }
    }
  }
  return [...counts]
    .map(([name, entities]) => ({ name, entities }))
    .sort((a, b) => (a.name < b.name ? -1 : 1));
}
