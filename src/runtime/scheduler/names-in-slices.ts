import type { EntityName } from "../../model/ids.ts";
import { limits } from "../../replication/timing.ts";

/** A replica, or `undefined` if this node has none of the partition. */
export type Copy = { entityNames(): Iterable<EntityName> } | undefined;

/** Yields the names that a copy has at the first step, in slices. This is for work that paces itself. */
export function* namesInSlices(
  copy: Copy,
  size: number = limits.sliceKeys,
): Generator<EntityName[], void> {
  const names = [...(copy?.entityNames() ?? [])];
  for (let from = 0; from < names.length; from += size) yield names.slice(from, from + size);
}
