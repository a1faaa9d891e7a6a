/** Finds the nodes that hold a key, as far as this node knows. */
import type { NodeId, PartitionId } from "../model/ids.ts";
import { checkKey } from "../model/names.ts";
import { partitionOf } from "../ring/partition.ts";

export interface KeyPlace {
  readonly function: string;
  readonly key: string;
  readonly partition: number;
  /** The node that runs the key's calls, or "" while its partition has no primary. */
  readonly primary: string;
  /** The nodes that should hold a copy of the key. */
  readonly owners: readonly string[];
}

/**
 * The components of a node that are needed to locate a key. The full `NodeParts` type is avoided
 * because it would make the public types of `latticework/node` depend on the `yjs` types, which
 * require the DOM types.
 */
interface Knowing {
  readonly registry: { find(functionName: string): unknown };
  readonly routes: {
    primaryOf(partition: PartitionId): NodeId;
    ownersOf(partition: PartitionId): readonly NodeId[];
  };
  readonly settings: { readonly partitionCount: number };
}

/**
 * Finds the partition, primary and owners of a key.
 * @throws LatticeError `not_found` for an unknown function, `invalid_argument` for an invalid key
 */
export function whereIs(
  { registry, routes, settings }: Knowing,
  functionName: string,
  key: string,
): KeyPlace {
  registry.find(functionName);
  checkKey(key);
  const partition = partitionOf(functionName, key, settings.partitionCount);
  const primary = routes.primaryOf(partition);
  return { function: functionName, key, partition, primary, owners: routes.ownersOf(partition) };
}
