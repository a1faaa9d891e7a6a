import { LatticeError } from "./error.ts";

/**
 * Checks an invariant at a layer boundary. A failure is a bug in this library, never the user's
 * mistake. It throws an `internal` error, which fails the call and is logged, but does not crash
 * the node.
 */
export function assert(condition: unknown, message: string): asserts condition {
  if (!condition) throw new LatticeError("internal", `assertion failed: ${message}`);
}

/** Marks a branch that an exhaustive switch over a discriminated union cannot reach. */
export function unreachable(value: never): never {
  throw new LatticeError("internal", `unreachable: ${JSON.stringify(value)}`);
}
