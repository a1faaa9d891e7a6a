/**
 * Takes a cut, a consistent snapshot of the cluster, and keeps it alive while a backup or an export reads it
 * (`features/backup/README.md`).
 */
import { LatticeError } from "latticework";
import type { Terminal } from "../terminal.ts";
import { Patience, type Cluster } from "./cluster.ts";

/** A consistent snapshot that the nodes hold for a backup, as `/admin/cut` describes it. */
export interface Cut {
  readonly id: string;
  readonly at: string;
  /** The node that holds each partition's snapshot, indexed by partition. */
  readonly holders: readonly string[];
  /** The members that did not take part in the snapshot. */
  readonly absent: readonly string[];
}

/** How often to renew a backup's snapshot. Nodes discard one that is not renewed for a minute. */
const keepMs = 10_000;
/** The pause between attempts to take a snapshot, since each attempt may briefly delay calls. */
const attemptPauseMs = 1_000;
/** How many times a file is begun if nodes die while it is written. */
const attemptsMax = 3;

/**
 * Takes a consistent snapshot.
 * @throws LatticeError once attempts have failed for a minute
 */
export async function takeCut(cluster: Cluster): Promise<Cut> {
  const patience = new Patience(cluster, attemptPauseMs);
  for (;;) {
    try {
      return await cluster.next().send<Cut>("cut", "");
    } catch (error) {
      await patience.after(error);
    }
  }
}

/** Runs `read` while periodically renewing a cut (cluster snapshot), so that it does not expire. */
export async function holding<T>(
  cluster: Cluster,
  { id }: Cut,
  read: () => Promise<T>,
): Promise<T> {
  // Failures are ignored: the next renewal uses another node, and at worst the cut expires.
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

/** Repeats `write`, which takes a cut and writes a file from its beginning, if it loses that cut. */
export async function againIfLost<T>(
  terminal: Terminal,
  write: (isLastAttempt: boolean) => Promise<T>,
): Promise<T> {
  for (let attempt = 1; ; attempt += 1) {
    try {
      return await write(attempt === attemptsMax);
    } catch (error) {
      if (!(error instanceof CutLost) || attempt === attemptsMax) throw error;
      warn(terminal, `${error.message}; beginning again`);
    }
  }
}

export function tellAbsent(
  { absent = [] }: Partial<Pick<Cut, "absent">>,
  terminal: Terminal,
): void {
  if (absent.length === 0) return;
  const lacking = "any calls that were served there without a majority are not included";
  warn(terminal, `no answer from ${absent.join(", ")}: ${lacking}`);
}

function warn(terminal: Terminal, text: string): void {
  terminal.comment(`${terminal.paint("yellow", "●")} ${text}`);
}

/** Thrown when a node has lost its part of a snapshot. */
export class CutLost extends LatticeError {
  constructor(cause: LatticeError) {
    super("unavailable", `the snapshot was lost: ${cause.message}`, { cause });
  }
}
