/** The history of deploys, as plain data. Its first release says which code the cluster runs. */
import { LatticeError } from "../../model/error.ts";

/** Code as it was uploaded. */
export interface Bundle {
  /** The number of the release that it was uploaded for, a dash, and something unique. */
  readonly id: string;
  readonly sha256: string;
  readonly bytes: number;
  /** The name of the file that it was made from. */
  readonly file: string;
}

/** One deploy or rollback. */
export interface Release {
  /** From 1. The code that a node was started with counts as release 0. */
  readonly number: number;
  /** Of the request that made it. */
  readonly id: string;
  /** In milliseconds of the cluster's time; later than that of any release before. */
  readonly at: number;
  readonly by: string;
  /** Absent: each node runs the code that it was started with. */
  readonly bundle?: Bundle | undefined;
  /** The release that a rollback goes back to; absent if there is none. */
  readonly previous?: number | undefined;
  /** For a rollback: the release whose code it has. */
  readonly rollbackTo?: number | undefined;
}

/** The newest first. */
export type History = readonly Release[];

/** Who asks for a release. */
export type Order = Pick<Release, "id" | "by">;

export const bundlesKept = 10;
const releasesKept = 100;

export function numberOf(history: History): number {
  return history[0]?.number ?? 0;
}

/** By time, because numbers begin anew if the history is deleted. */
export function newerOf(one: History, other: History): History {
  return (other[0]?.at ?? 0) > (one[0]?.at ?? 0) ? other : one;
}

export function withDeploy(history: History, order: Order, bundle: Bundle, now: number): History {
  return extended(history, { ...order, bundle, previous: numberOf(history) }, now);
}

/**
 * Without a number it goes one step further back each time.
 * @throws LatticeError `failed_precondition` if there is nothing to go back to, `not_found`
 */
export function withRollback(
  history: History,
  order: Order,
  wanted: number | undefined,
  now: number,
): History {
  const rollbackTo = wanted ?? history[0]?.previous;
  if (rollbackTo === undefined) {
    const message = "nothing to roll back: the nodes run the code that they were started with";
    throw new LatticeError("failed_precondition", message);
  }
  const target = history.find(({ number }) => number === rollbackTo);
  if (target === undefined && rollbackTo !== 0) {
    const way = "latticework status lists those that are; deploy any other code again";
    throw new LatticeError("not_found", `release ${rollbackTo} is not kept: ${way}`);
  }
  const { bundle, previous } = target ?? {};
  return extended(history, { ...order, bundle, previous, rollbackTo }, now);
}

/** Whether a bundle is in no release, and can never get into one. */
export function isObsolete(bundleId: string, history: History): boolean {
  const isOver = parseInt(bundleId) <= numberOf(history);
  return isOver && !history.some(({ bundle }) => bundle?.id === bundleId);
}

function extended(history: History, next: Omit<Release, "number" | "at">, now: number): History {
  const at = Math.max(Math.floor(now), (history[0]?.at ?? 0) + 1);
  const bundles = new Set<string>();
  return [{ number: numberOf(history) + 1, at, ...next }, ...history]
    .slice(0, releasesKept)
    .filter(({ bundle }) => {
      if (bundle !== undefined) bundles.add(bundle.id);
      return bundles.size <= bundlesKept;
    });
}
