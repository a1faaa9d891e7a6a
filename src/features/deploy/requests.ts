/**
 * The requests between nodes about deployed code. Only answers are trusted: no request carries code
 * or says which to run. Otherwise a user without the `deploy` grant could deploy by restoring a
 * crafted backup, because a restored key can send any request.
 */
import type { NodeId } from "../../model/ids.ts";
import type { Runtime } from "../../runtime/feature.ts";
import type { RequestName } from "../../runtime/operations.ts";
import type { Preparation } from "../../runtime/registry/next-code.ts";
import type { Assignment, Examined } from "./impact/examine-keys.ts";
import type { Bundle, History } from "./releases.ts";

export const deployOperation: RequestName<string, string | Uint8Array> = "(deploy)";

export interface PrepareRequest {
  /** The id of the deploy or rollback, and the cluster time at which it began. */
  readonly id: string;
  readonly at: number;
  /** It is "" for the code that a node was started with. */
  readonly bundleId: string;
  readonly isUrgent: boolean;
  /** See `NextCode`. */
  readonly sweep: number;
  /** How far all nodes had got when they were last asked, for operators. */
  readonly share: number;
}

/**
 * The input and the answer of each deploy request. Nodes that do not accept deploys answer `null`.
 */
export interface Requests {
  /**
   * Asks a node to load a bundle or, with `null`, to check the code that it was started with. The
   * answer describes the problem, or is "" if there is none.
   */
  readonly verify: readonly [Bundle | null, string];
  /**
   * Asks a node to build the indexes of a verified bundle, and how far it has got. The answer is `null`
   * if there is nothing to build.
   */
  readonly prepare: readonly [PrepareRequest, Preparation | "unloaded" | null];
  /** Asks a node to read the release history and switch to the newest release. */
  readonly look: readonly [null, { readonly release: number; readonly problem: string }];
  /**
   * Asks a node for the release history whose newest release it runs. The answer is `null` if the
   * node runs no code yet.
   */
  readonly history: readonly [null, History | null];
  /** Asks for one piece of the bundle that a node runs or has verified. */
  readonly piece: readonly [readonly [bundleId: string, index: number], Uint8Array | null];
  /**
   * Asks a node what other code would do to the keys that it leads. The answer is `null` if it has
   * not verified that code.
   */
  readonly examine: readonly [Assignment, Examined | null];
}

/** The timeout of each request. Requests that load a bundle get longer than a load may take. */
const timeoutsMs = {
  verify: 40_000,
  examine: 40_000,
  look: 40_000,
  history: 2_000,
  piece: 10_000,
  prepare: 10_000,
};

/**
 * Sends a deploy request to a node.
 * @throws LatticeError `unavailable` if the node does not answer
 */
export async function ask<N extends keyof Requests>(
  { requests, cluster }: Runtime,
  node: NodeId,
  name: N,
  input: Requests[N][0],
): Promise<Requests[N][1] | null> {
  const answer = await requests.ask(node, deployOperation, JSON.stringify([name, input]), {
    timeoutMs: timeoutsMs[name],
    isWanted: () => cluster.members.get(node)?.status !== "dead",
  });
  return typeof answer === "string" ? (JSON.parse(answer) as Requests[N][1]) : answer;
}

export type Answers = {
  readonly [N in keyof Requests]: (
    input: Requests[N][0],
  ) => Requests[N][1] | Promise<Requests[N][1]>;
};

/** Answers a deploy request from another node. */
export async function answer(
  answers: Answers | undefined,
  json: string,
): Promise<string | Uint8Array> {
  const [name, input] = JSON.parse(json) as [keyof Requests, never];
  const result = (await answers?.[name](input)) ?? null;
  return result instanceof Uint8Array ? result : JSON.stringify(result);
}
