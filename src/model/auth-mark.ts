/** Marks the results of `tokenAuth` and `jwtAuth`, so that one is noticed under a wrong name. */

export function markAsAuth<F extends object>(auth: F): F {
  return Object.assign(auth, { "~auth": true });
}

/** Whether a value was marked, by this copy of the package or another. */
export function isMarkedAsAuth(value: unknown): boolean {
  return typeof value === "function" && "~auth" in value;
}
