/** Compares Better Auth among 100,000 users with Better Auth among 1,000. */
import type { ClusterBench, Target } from "../lib/cluster-bench.ts";
import { closed } from "../lib/load.ts";

const [few, many] = ["users-1000", "users-100000"] as const;
const loads = ["signing in", "checking a session", "the admin's first page"].map((operation) =>
  closed(16, { operation, callCount: 500 }),
);

export const signInBench: ClusterBench = {
  name: "sign-in",
  title: "Better Auth over HTTP, without the hashing of passwords, 3 nodes",
  subjects: [many, few],
  references: [few],
  loads,
  warmUpCount: 2_000,
  targets: loads.map((load): Target => ({
    name: "sign-in",
    says: `the nodes' processor time for ${load.operation} among 100,000 users, beside 1,000`,
    measured: "serverUsPerCall",
    of: [many, load],
    to: [few, load],
    atMost: 1.2,
  })),
};

/** The admin's page is left out, because 0.6.0 reads all users for it. */
export function signInAgainst(commit: string): ClusterBench {
  const [own, other, compared] = ["tree-users", "baseline-users", loads.slice(0, 2)] as const;
  return {
    ...signInBench,
    title: `Better Auth among 1,000 users, beside ${commit}`,
    subjects: [own, other],
    references: [other],
    loads: compared,
    targets: compared.map((load): Target => ({
      name: "sign-in",
      says: `the nodes' processor time for ${load.operation}, beside ${commit}`,
      measured: "serverUsPerCall",
      of: [own, load],
      to: [other, load],
      atMost: load.operation === "signing in" ? 1 : 1 / 3,
    })),
  };
}
