/**
 * Admits a rollback by a proof of the cluster's secret, for when `auth` admits nobody.
 *
 *     POST /admin/rollback?id=…   lattice-proof: ?              ──▶  401, with the cluster's name and time
 *     POST /admin/rollback?id=…   lattice-proof: time proofs…   ──▶  the rollback
 *
 * A proof covers the time and the query, so a copy of it can only repeat that order, which changes nothing.
 */
import { LatticeError } from "../../model/error.ts";
import type { Principal } from "../../model/principal.ts";
import type { LatticeNode } from "../../node/lattice-node.ts";
import { ClusterSecret, proofHeader } from "../../platform/node/cluster-secret.ts";
import type { RoutedRequest } from "../router.ts";

/** How long after its challenge a proof is accepted. */
const validMs = 60_000;

/** Whoever has proved the secret. The history names them by the query's `by`. */
export const secretHolder: Principal = { id: "", grants: [{ may: "deploy" }] };

export function offersProof({ http, path }: RoutedRequest): boolean {
  return proofHeader in http.headers && path.length === 1 && path[0] === "rollback";
}

/** @throws LatticeError `unauthenticated`, with a new challenge as its data */
export function provenPrincipal({ parts }: LatticeNode, { http, query }: RoutedRequest): Principal {
  const { secrets, cluster } = parts.settings;
  if (secrets.length === 0) {
    const way = "restart it with LATTICEWORK_SECRET, or pass a token";
    throw new LatticeError("unauthenticated", `this node has no secret: ${way}`);
  }
  const now = Math.floor(parts.clusterNow());
  const [time = "", ...proofs] = String(http.headers[proofHeader]).split(" ", 3);
  const isFresh = Math.abs(now - Number(time)) < validMs;
  const isOrder = new URLSearchParams(query).has("id");
  if (
    isFresh &&
    isOrder &&
    new ClusterSecret(secrets, cluster).isOrderProven(`${time} ${query}`, proofs)
  )
    return secretHolder;
  const data = { cluster, time: now };
  throw new LatticeError("unauthenticated", "this is not the cluster's secret", { data });
}
