/** Orders a rollback with a proof of the cluster's secret in place of a token (`gateway/admin/secret-proof.ts`). */
import { randomUUID } from "node:crypto";
import { LatticeError } from "latticework";
import { ClusterSecret, proofHeader } from "../../platform/node/cluster-secret.ts";
import { entrancesOf } from "../addresses.ts";
import type { ExitCode } from "../exit-codes.ts";
import { Operator } from "../operate/operator.ts";
import type { Terminal } from "../terminal.ts";
import type { Invocation } from "../verb.ts";
import { queryOf, tellDeployed, type Deployed, type ReleaseOrder } from "./order-release.ts";

interface Challenge {
  readonly cluster: string;
  readonly time: number;
}

export async function rollBackBySecret(
  words: ReleaseOrder["query"],
  secrets: readonly string[],
  invocation: Invocation,
  terminal: Terminal,
): Promise<ExitCode> {
  const query = queryOf(words, randomUUID());
  const { operator, challenge } = await firstChallenge(invocation);
  terminal.progress("proving the cluster's secret, and waiting for all nodes …");
  const secret = new ClusterSecret(secrets, challenge.cluster);
  const proof = [challenge.time, ...secret.proveOrder(`${challenge.time} ${query}`)].join(" ");
  const deployed = await operator
    .postWith<Deployed>(`rollback?${query}`, { [proofHeader]: proof }, Infinity)
    .catch((error: unknown) => {
      if (!(error instanceof LatticeError)) throw error;
      const more = error.retryable ? ". It may take effect: check latticework status" : "";
      throw new LatticeError(error.code, error.message + more);
    });
  return tellDeployed(deployed, invocation, terminal);
}

/** Finds the first node of `--node` that answers. */
async function firstChallenge(
  invocation: Invocation,
): Promise<{ readonly operator: Operator; readonly challenge: Challenge }> {
  let failure: unknown;
  for (const address of entrancesOf(invocation).addresses) {
    const operator = new Operator(address);
    failure = await operator
      .postWith("rollback", { [proofHeader]: "?" })
      .catch((error: unknown) => error);
    const challenge = failure instanceof LatticeError ? failure.data : undefined;
    if (challenge !== undefined) return { operator, challenge: challenge as unknown as Challenge };
  }
  throw failure;
}
