/**
 * The probes `/healthz/live`, `/ready` and `/startup`, for supervisors and load balancers. They
 * need no authentication, so they answer only yes or no.
 */
import { LatticeError } from "../model/error.ts";
import type { LatticeNode } from "../node/lattice-node.ts";
import type { HttpAnswer } from "../transport/http.ts";

/** The health checks by path. Each gets `undefined` while the node is starting. */
const questions: Readonly<Record<string, (node: LatticeNode | undefined) => boolean>> = {
  /** A node is live if it answers. Trouble in the cluster is no reason to restart it. */
  live: (node) => node?.isStopped !== true,
  /** The node has joined or created a cluster, sees enough nodes, is not leaving, and could take over from another. */
  ready: (node) => node?.isReady === true && !node.isWarmingUp,
  /** The node has finished starting. */
  startup: (node) => node !== undefined,
};

export function answerHealth(node: LatticeNode | undefined, question: string): HttpAnswer {
  const isSo = Object.hasOwn(questions, question) ? questions[question] : undefined;
  if (isSo === undefined) {
    const paths = Object.keys(questions).map((name) => `/healthz/${name}`);
    throw new LatticeError("not_found", `ask ${paths.join(", ")}`);
  }
  const yes = isSo(node);
  return {
    status: yes ? 200 : 503,
    headers: { "content-type": "text/plain", "cache-control": "no-store" },
    body: yes ? "yes\n" : "no\n",
  };
}
