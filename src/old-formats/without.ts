/** Copies a stored record without the fields that today's type of it no longer has. */
export function without<T extends object>(stored: T, retired: readonly string[]): T {
  return Object.fromEntries(
    Object.entries(stored).filter(([name]) => !retired.includes(name)),
  ) as T;
}
