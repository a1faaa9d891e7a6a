/**
 * Tracks the functions that other nodes report, since nodes run different code during a deploy.
 * Calling a function that only other nodes have is not the caller's mistake, and works once all
 * nodes run the same version.
 */
import type { NodeId } from "../../model/ids.ts";
import type { FunctionOfNode } from "./function-listing.ts";

interface Told {
  readonly functions: readonly FunctionOfNode[];
  /** The list of functions as JSON, used to find identical lists. */
  readonly text: string;
}

export class OtherFunctions {
  readonly #byNode = new Map<NodeId, Told>();

  /**
   * The distinct lists of functions on other nodes. Except during a deploy, there is at most one.
   */
  get lists(): ReadonlySet<readonly FunctionOfNode[]> {
    return new Set([...this.#byNode.values()].map(({ functions }) => functions));
  }

  get nodes(): Iterable<NodeId> {
    return this.#byNode.keys();
  }

  learn(node: NodeId, functions: readonly FunctionOfNode[]): void {
    const text = JSON.stringify(functions);
    // Nodes with identical lists share one object, because a large cluster would otherwise keep
    // hundreds.
    const same = [...this.#byNode.values()].find((told) => told.text === text);
    this.#byNode.set(node, same ?? { functions, text });
  }

  /** Forgets a node's functions. Returns whether it had reported a list. */
  forget(node: NodeId): boolean {
    return this.#byNode.delete(node);
  }

  /** Returns another node that has the function and, if given, the operation. */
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

  /** Whether any other node hides this operation from clients. */
  hides(functionName: string, operation: string): boolean {
    return [...this.lists].some((functions) =>
      functions.some(({ name, internal }) => name === functionName && internal.includes(operation)),
    );
  }
}

function operationsOf({ handlers, queries, internal }: FunctionOfNode): readonly string[] {
  return [...handlers, ...queries, ...internal];
}
