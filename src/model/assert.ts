import { LatticeError } from "./error.ts";

/**
 * States an invariant at the border of a layer. A failure is a bug in this library, never the
 * caller's mistake: it throws `internal`, which drivers turn into a failed call and a log line, not
 * a dead node.
 */
export function assert(condition: unknown, message: string): asserts condition {
  if (!condition) throw new LatticeError("internal", `assertion failed: ${message}`);
}

/** Marks a branch that an exhaustive switch over a discriminated union cannot reach. */
export function unreachable(value: never): never {
  throw new LatticeError("internal", `unreachable: ${JSON.stringify(value)}`);
}
