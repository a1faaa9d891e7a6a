/** Judges an invariant that may take some time to hold. */
import type { SimulatedCluster } from "../../../src/testing/simulated-cluster.ts";
import type { InvariantName, Violations } from "./invariants.ts";

/** Runs the cluster until a problem is gone, and returns whether that happened in time. */
export async function eventually(
  { cluster: { time }, violations }: { cluster: SimulatedCluster; violations: Violations },
  { limitMs, pollMs }: { limitMs: number; pollMs: number },
  invariant: InvariantName,
  problem: () => string | undefined,
): Promise<boolean> {
  const untilAt = time.now + limitMs;
  while (problem() !== undefined && time.now < untilAt) await time.sleep(pollMs);
  const left = problem();
  violations.check(invariant, left === undefined, () => left ?? "");
  return left === undefined;
}
