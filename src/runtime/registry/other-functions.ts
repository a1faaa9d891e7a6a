/**
 * What other nodes say of their functions. During a deploy they run other code than this node: what they
 * have and it lacks is not a mistake of whoever calls it, and works once all run the same.
 */
import type { NodeId } from "../../model/ids.ts";
import type { FunctionOfNode } from "./function-listing.ts";

interface Told {
  readonly functions: readonly FunctionOfNode[];
  /** The same as text. */
  readonly text: string;
}

export class OtherFunctions {
  readonly #byNode = new Map<NodeId, Told>();

  /** Different ones: in a cluster that is not being deployed all nodes have the same. */
  get lists(): ReadonlySet<readonly FunctionOfNode[]> {
    return new Set([...this.#byNode.values()].map(({ functions }) => functions));
  }

  get nodes(): Iterable<NodeId> {
    return this.#byNode.keys();
  }

  learn(node: NodeId, functions: readonly FunctionOfNode[]): void {
    const text = JSON.stringify(functions);
    // One list for all that have the same, because a large cluster would keep hundreds.
    const same = [...this.#byNode.values()].find((told) => told.text === text);
    this.#byNode.set(node, same ?? { functions, text });
  }

  /** @returns whether it had said something */
  forget(node: NodeId): boolean {
    return this.#byNode.delete(node);
  }

  /** A node that has this function or, if it is named, this operation of it. */
  whoHas(functionName: string, operation?: string): NodeId | undefined {
    for (const [node, { functions }] of this.#byNode) {
      const found = functions.find(({ name }) => name === functionName);
      if (found === undefined) continue;
      if (operation === undefined || operationsOf(found).includes(operation)) return node;
    }
    return undefined;
  }

  isQuery(functionName: string, operation: string): boolean {
    return [...this.lists].some((functions) =>
      functions.some(({ name, queries }) => name === functionName && queries.includes(operation)),
    );
  }

  /** Whether one of them keeps this operation from clients. */
  hides(functionName: string, operation: string): boolean {
    return [...this.lists].some((functions) =>
      functions.some(({ name, internal }) => name === functionName && internal.includes(operation)),
    );
  }
}

function operationsOf({ handlers, queries, internal }: FunctionOfNode): readonly string[] {
  return [...handlers, ...queries, ...internal];
}
