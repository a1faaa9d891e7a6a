/** L6: judges a run in which parts only half worked, and no node stopped, by the work that it gave up. */
import type { LatticeNode } from "../../../src/node/lattice-node.ts";
import type { Violations } from "./invariants.ts";
import type { TaskRecord } from "./task-judge.ts";

/** The codes with which simulated handlers refuse calls or throw. */
const ownCodes: ReadonlySet<string> = new Set(["failed_precondition", "handler_error"]);

/** @param nodes all nodes of a cluster that is at rest */
export function judgeSlowness(
  nodes: readonly LatticeNode[],
  tasks: TaskRecord,
  violations: Violations,
): void {
  // The failed calls of timers and of events are kept like those of sends.
  const calls = nodes
    .flatMap((node) => node.failedSends({}))
    .filter(({ code }) => !ownCodes.has(code))
    .map(({ sender, target, code, message }) => `${sender} → ${target}, ${code}: ${message}`);
  const failed = [...calls, ...tasks.givenUp];
  violations.check("L6", failed.length === 0, () => failed.slice(0, 3).join("; "));
}
