/**
 * The history of deploys, as plain data. The newest release comes first, and determines which code
 * the cluster runs.
 */
import { LatticeError } from "../../model/error.ts";

/** Describes one uploaded bundle of code. */
export interface Bundle {
  /**
   * The bundle's id: the number of the release that it was uploaded for, a dash, and a unique
   * suffix.
   */
  readonly id: string;
  readonly sha256: string;
  readonly bytes: number;
  /** The name of the file that the bundle was built from. */
  readonly file: string;
  /** Is present if the bundle's export `auth` authenticates clients. Releases of 0.8.0 and earlier lack it. */
  readonly hasAuth?: true;
}

/** One deploy or rollback. */
export interface Release {
  /** The release's number, counted from 1. The code that a node was started with is release 0. */
  readonly number: number;
  /** The id of the request that created the release. */
  readonly id: string;
  /**
   * When the release was created, in milliseconds of cluster time. Always later than the release
   * before it.
   */
  readonly at: number;
  readonly by: string;
  /** The release's code. If absent, each node runs the code that it was started with. */
  readonly bundle?: Bundle | undefined;
  /** The release that a rollback goes back to; absent if there is none. */
  readonly previous?: number | undefined;
  /** If this release is a rollback, the number of the release whose code it restores. */
  readonly rollbackTo?: number | undefined;
}

/** A cluster's releases, newest first. */
export type History = readonly Release[];

/** The id and the author of a request to deploy or roll back. */
export type Order = Pick<Release, "id" | "by">;

export const bundlesKept = 10;
const releasesKept = 100;

export function numberOf(history: History): number {
  return history[0]?.number ?? 0;
}

/**
 * Returns the more recent history. Times are compared, because numbers restart if the history is
 * deleted.
 */
export function newerOf(one: History, other: History): History {
  return (other[0]?.at ?? 0) > (one[0]?.at ?? 0) ? other : one;
}

export function withDeploy(history: History, order: Order, bundle: Bundle, now: number): History {
  return extended(history, { ...order, bundle, previous: numberOf(history) }, now);
}

/**
 * Returns the history with a rollback added. Without `wanted`, each rollback goes one release
 * further back.
 * @throws LatticeError `failed_precondition` if there is nothing to go back to, `not_found` if the
 *   release is not kept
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

/** Whether a release puts an `auth` in force that another has replaced: that of an earlier release, or of the start file. */
export function bringsOlderAuth(before: Release | undefined, next: Release): boolean {
  const [had, has] = [before, next].map((release) => release?.bundle?.hasAuth === true);
  return has ? next.rollbackTo !== undefined : had!;
}

/**
 * Whether a bundle is unused for good: no release refers to it, and the release number that it was
 * uploaded for is taken.
 */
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

/** The error of a deploy or rollback that has not moved the history. */
export function refusal(why: string, data?: object): LatticeError {
  return new LatticeError("failed_precondition", `nothing was changed: ${why}`, { data });
}

/** Why a deploy or rollback ends if a later one begins while it builds its indexes. */
export const replaced = "another deploy or rollback has begun since, and takes its place";
