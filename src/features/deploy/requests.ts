/**
 * What nodes ask each other about code. No request carries code or says which to run: a restored key can
 * send any request, and restoring does not take the grant `deploy`. Only answers are believed.
 */
import type { NodeId } from "../../model/ids.ts";
import type { Runtime } from "../../runtime/feature.ts";
import type { RequestName } from "../../runtime/operations.ts";
import type { Bundle, History } from "./releases.ts";

export const deployOperation: RequestName<string, string | Uint8Array> = "(deploy)";

/** By name: what is given, and the answer of a node that accepts deploys. Others answer `null`. */
export interface Requests {
  /** Load this bundle, or check the code that you were started with. Says why not, or "". */
  readonly verify: readonly [Bundle | null, string];
  /** Read the history, and run what it says. */
  readonly look: readonly [null, { readonly release: number; readonly problem: string }];
  /** `null` while it does not know what to run. */
  readonly history: readonly [null, History | null];
  /** Of the bundle that it runs. */
  readonly piece: readonly [readonly [bundleId: string, index: number], Uint8Array | null];
}

/** Longer than a load may take. */
const timeoutsMs = { verify: 40_000, look: 40_000, history: 2_000, piece: 10_000 };

/** @throws LatticeError `unavailable` if it does not answer */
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

/** The other end of `ask`. */
export async function answer(
  answers: Answers | undefined,
  json: string,
): Promise<string | Uint8Array> {
  const [name, input] = JSON.parse(json) as [keyof Requests, never];
  const result = (await answers?.[name](input)) ?? null;
  return result instanceof Uint8Array ? result : JSON.stringify(result);
}
