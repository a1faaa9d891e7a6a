import type { TestContext } from "node:test";

/** Changes some of the product's limits until a test ends. */
export function lowerLimits<T extends object>(t: TestContext, limits: T, lower: Partial<T>): void {
  const before = { ...limits };
  Object.assign(limits, lower);
  t.after(() => Object.assign(limits, before));
}
