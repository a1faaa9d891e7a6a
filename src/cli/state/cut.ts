/** A cut that a cluster holds while this command reads it (`features/backup/README.md`). */
import { LatticeError } from "latticework";
import { Patience, type Cluster } from "./cluster.ts";

/** The answer of `/admin/cut`. */
export interface Cut {
  readonly id: string;
  readonly at: string;
  /** By partition, the node that holds it. */
  readonly holders: readonly string[];
  /** Members that took no part. */
  readonly absent: readonly string[];
}

/** Nodes let a cut go after a minute without this. */
const keepMs = 10_000;
/** Each attempt may make calls wait for a moment. */
const attemptPauseMs = 1_000;

/**
 * `undefined` if the cluster cannot take one before its upgrade is finished.
 * @throws LatticeError once attempts have failed for a minute
 */
export async function takeCut(cluster: Cluster): Promise<Cut | undefined> {
  const patience = new Patience(cluster, attemptPauseMs);
  for (;;) {
    try {
      return await cluster.next().send<Cut>("cut", "");
    } catch (error) {
      if (needsUpgrade(error)) return undefined;
      await patience.after(error);
    }
  }
}

/** Whether a node refused a request of format 9, or is too old to know it. */
export function needsUpgrade(error: unknown): boolean {
  if (!(error instanceof LatticeError)) return false;
  return error.code === "failed_precondition" || error.code === "not_found";
}

/** Has the nodes hold a cut for as long as `read` takes. */
export async function holding<T>(
  cluster: Cluster,
  { id }: Cut,
  read: () => Promise<T>,
): Promise<T> {
  // What one node does not pass on, the next one will; at worst the cut lapses.
  const tell = (page: string): Promise<unknown> =>
    cluster
      .next()
      .post(page)
      .catch(() => undefined);
  const timer = setInterval(() => void tell(`cut/${id}`), keepMs);
  try {
    return await read();
  } finally {
    clearInterval(timer);
    await tell(`cut/${id}?end`);
  }
}

/** A node has lost its part of the cut, so only a new cut can help. */
export class CutLost extends LatticeError {
  constructor(cause: LatticeError) {
    super("unavailable", `the backup was interrupted: ${cause.message}`, { cause });
  }
}
