/**
 * Collects the keys that have changed on this node, for the nodes that serve live pages. A query's
 * result can change although no indexed value does.
 */
import { splitEntityName, type EntityName, type NodeId } from "../../../model/ids.ts";

/** A list with more keys is dropped. That also ends the list of a node that has stopped asking. */
const keysMax = 4_096;

export class ChangedKeys {
  /** By function, the keys that each node has not been told yet. */
  readonly #untold = new Map<string, Map<NodeId, Set<string>>>();

  add(name: EntityName): void {
    if (this.#untold.size === 0) return;
    const { functionName, key } = splitEntityName(name);
    const byNode = this.#untold.get(functionName);
    if (byNode === undefined) return;
    for (const [node, keys] of byNode) if (keys.add(key).size > keysMax) byNode.delete(node);
    if (byNode.size === 0) this.#untold.delete(functionName);
  }

  /** Returns the keys that have changed since `node` last asked, or `undefined` if any may have. */
  take(functionName: string, node: NodeId): readonly string[] | undefined {
    const byNode = this.#untold.get(functionName) ?? new Map<NodeId, Set<string>>();
    const keys = byNode.get(node);
    this.#untold.set(functionName, byNode.set(node, new Set()));
    return keys && [...keys];
  }
}
