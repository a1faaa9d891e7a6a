/** Finds fields that are stored as another kind than the running code declares, for `doctor`. */
import { splitEntityName } from "../../model/ids.ts";
import type { Runtime } from "../../runtime/feature.ts";
import type { RegisteredFunction } from "../../runtime/registry/registry.ts";
import { walkNames } from "../../runtime/scheduler/walk-keys.ts";
import { stateShape } from "../../state/drafts/state-shape.ts";
import type { Entity } from "../../state/entity.ts";
import { changeOf, storedOtherwise } from "../../state/other-kinds.ts";

/** A node looks at this many keys of each function. */
const sampleSize = 100;

/** Describes each such field in a sample of the keys that this node leads. */
export async function changedKindsOf(runtime: Runtime): Promise<string[]> {
  const { partitions, registry } = runtime;
  const found = new Set<string>();
  const counts = new Map<string, number>();
  const isWanted = (name: string): boolean =>
    registry.has(name) && (counts.get(name) ?? 0) < sampleSize;
  for (const [, replica] of partitions.held()) {
    if (replica.role !== "primary" || ![...replica.functionNames()].some(isWanted)) continue;
    for await (const name of walkNames(runtime, replica)) {
      const { functionName } = splitEntityName(name);
      if (!isWanted(functionName) || replica.stateBytes(name) === 0) continue;
      counts.set(functionName, (counts.get(functionName) ?? 0) + 1);
      const entity = replica.glance(name);
      if (entity) for (const one of changedIn(entity, registry.find(functionName))) found.add(one);
    }
  }
  return [...found];
}

function* changedIn(entity: Entity, { name, shape }: RegisteredFunction): Generator<string> {
  for (const field of stateShape(shape).fields) {
    const stored = storedOtherwise(entity, field);
    if (stored !== undefined)
      yield `${name}.${changeOf(field, stored)} in some keys, which cannot use it`;
  }
}
