/** Finds the nodes that lack this node's bucket. As long as there is one, nothing can be saved. */
import type { NodeId } from "../../../model/ids.ts";
import type { Runtime } from "../../../runtime/feature.ts";
import { answerMs, sameBucketRequest } from "../requests.ts";

export class NodesWithoutBucket {
  readonly #runtime: Runtime;
  readonly #url: string;
  /** Whether each linked node has the bucket. One that has yet to answer counts as having it. */
  readonly #answers = new Map<NodeId, boolean>();

  constructor(runtime: Runtime, url: string) {
    this.#runtime = runtime;
    this.#url = url;
  }

  /** Says which nodes lack the bucket, or is "" if none does. */
  get problem(): string {
    const nodes = [...this.#answers].flatMap(([node, hasIt]) => (hasIt ? [] : node));
    if (nodes.length === 0) return "";
    return `all nodes need --bucket ${this.#url}, which is missing on ${nodes.sort().join(", ")}`;
  }

  /** Asks the nodes that have linked since the last call. */
  look(): void {
    const { requests } = this.#runtime;
    const { peers } = requests;
    for (const node of this.#answers.keys()) if (!peers.includes(node)) this.#answers.delete(node);
    for (const node of peers) {
      if (this.#answers.has(node)) continue;
      this.#answers.set(node, true);
      requests.ask(node, sameBucketRequest, this.#url, { timeoutMs: answerMs }).then(
        (hasIt) => this.#answers.set(node, hasIt),
        () => this.#answers.delete(node),
      );
    }
  }
}
