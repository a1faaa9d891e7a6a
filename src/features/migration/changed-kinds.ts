/**
 * Finds fields that are stored as another kind than the running code declares, and so look empty. A
 * deploy refuses such code, but a restart cannot know of it.
 */
import { splitEntityName } from "../../model/ids.ts";
import type { Runtime } from "../../runtime/feature.ts";
import type { RegisteredFunction } from "../../runtime/registry/registry.ts";
import { walkNames } from "../../runtime/scheduler/walk-keys.ts";
import { describedKind, describedTag, tagOf } from "../../state/crdt/field-tag.ts";
import type { Entity } from "../../state/entity.ts";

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

function* changedIn({ contents }: Entity, { name, shape }: RegisteredFunction): Generator<string> {
  for (const [stored] of contents.entries(false)) {
    const tag = stored.slice(0, stored.indexOf("/"));
    const field = stored.slice(tag.length + 1);
    const kind = Object.hasOwn(shape, field) ? shape[field] : undefined;
    if (kind !== undefined && tagOf(kind, field) !== tag)
      yield `${name}.state.${field} is declared as ${describedKind(kind)}, which hides ${describedTag(tag)} that keys have stored`;
  }
}
